#include "coordinator/cli/migration/source_counters.h"

#include <algorithm>
#include <memory>

#include "coordinator/base/status_macros.h"
#include "coordinator/cli/migration/import_counters.h"
#include "coordinator/cli/migration/zookeeper_counters.h"

namespace synod::cli {
namespace {

bool ListsChild(const PeerNode& node, const char* name) { return std::ranges::count(node.children, name) > 0; }

// Synod answers reads of /keeper too, but does not list it.
absl::StatusOr<bool> HasKeepersZnodes(ZooKeeperPeer& peer) {
  absl::StatusOr<std::vector<PeerNode>> nodes = peer.Read({"/"});
  if (nodes.ok()) {
    if (!ListsChild(nodes->front(), "keeper")) return false;
    nodes = peer.Read({"/keeper"});
  }
  if (nodes.ok()) return IsKeepersOwn(nodes->front());
  if (!absl::IsPermissionDenied(nodes.status())) return nodes.status();
  SYNOD_ASSIGN_OR_RETURN(const auto stats, peer.Stats({"/keeper/api_version"}));
  return !absl::IsNotFound(stats.front().status());
}

}  // namespace

bool IsKeepersOwn(const PeerNode& node) {
  if (node.path != "/keeper" || node.missing) return false;
  return node.stat.czxid == 0 || (ListsChild(node, "api_version") && ListsChild(node, "feature_flags"));
}

absl::StatusOr<SourceCounters> SourceCounters::Detect(const std::string& hosts, const std::vector<std::string>& auth,
                                                      absl::Duration timeout) {
  SYNOD_ASSIGN_OR_RETURN(const std::unique_ptr<ZooKeeperPeer> peer,
                         ZooKeeperPeer::Connect(hosts.substr(0, hosts.find('/')), auth, timeout));
  SYNOD_ASSIGN_OR_RETURN(const bool has_znodes, HasKeepersZnodes(*peer));
  // Early releases of Keeper have no /keeper.
  return SourceCounters(!has_znodes && !AskSrvr(peer->Server(), timeout).starts_with("ClickHouse Keeper"));
}

uint32_t SourceCounters::NextOf(const client::Stat& stat) const {
  // A root has children that nobody has created, and so its cversion can be slightly negative.
  const bool below_zero = stat.cversion < 0 && stat.cversion >= -stat.num_children;
  if (exact_ || below_zero) return NextSequenceOf(stat);
  return std::max(static_cast<uint32_t>(stat.cversion), NextSequenceOf(stat));
}

}  // namespace synod::cli
