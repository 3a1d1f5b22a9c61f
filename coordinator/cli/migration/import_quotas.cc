#include "coordinator/cli/migration/import_quotas.h"

#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/base/znode_path.h"
#include "coordinator/cli/migration/import_counters.h"
#include "coordinator/cli/migration/zookeeper_peer.h"
#include "coordinator/cli/znodes/quota_text.h"

namespace synod::cli {
namespace {

// By the path relative to the source's chroot: "" or "/...".
absl::StatusOr<std::map<std::string, QuotaLimits>> ReadSourceQuotas(const ZooKeeperImportOptions& o,
                                                                    absl::Duration timeout) {
  SYNOD_ASSIGN_OR_RETURN(const auto source,
                         ZooKeeperPeer::Connect(o.hosts.substr(0, o.hosts.find('/')), o.auth, timeout));
  const std::string top = QuotaNode(ZooKeeperChroot(o.hosts));
  std::map<std::string, QuotaLimits> quotas;
  for (std::vector<std::string> level = {top}; !level.empty();) {
    SYNOD_ASSIGN_OR_RETURN(const std::vector<PeerNode> nodes, source->Read(std::exchange(level, {})));
    for (const PeerNode& node : nodes) {
      if (node.missing) continue;
      if (node.path != top && BaseName(node.path) == kLimitsName)
        quotas[std::string(ParentPath(node.path).substr(top.size()))] = ParseQuotaLimits(node.data.value_or(""));
      for (const std::string& name : node.children) level.push_back(ChildPath(node.path, name));
    }
  }
  return quotas;
}

}  // namespace

int ImportQuotas(Environment& env, const ZooKeeperImportOptions& o, const std::string& into, ImportedQuotas* out) {
  const auto quotas = ReadSourceQuotas(o, env.settings.timeout);
  if (absl::IsUnavailable(quotas.status())) return env.Fail(quotas.status());
  if (!quotas.ok()) out->warnings.push_back(absl::StrCat("the quotas were not copied: ", quotas.status().message()));
  if (!quotas.ok() || quotas->empty()) return kExitOk;
  const auto target = ClientWithoutChroot(env);
  if (target == nullptr) return kExitUsage;
  for (const auto& [below, limits] : *quotas) {
    std::string path = absl::StrCat(env.Chroot(), into == "/" ? "" : into, below);
    if (path.empty()) path = "/";
    if (o.on_existing != client::OnExisting::kSet &&
        target->Get(QuotaLimitsNode(path), client::ReadStrength::kLinearizable).ok())
      continue;
    const auto done = target->Multi(SetQuotaOperations(path, limits));
    const client::Error error = done.ok() ? done->error : done.error();
    if (error.ok()) {
      ++out->copied;
    } else if (ExitCodeOf(error) == kExitRefused) {
      out->warnings.push_back(absl::StrCat("the quota of ", path, " was not copied: ", error.ToString()));
    } else {
      return env.Fail(error, QuotaNode(path));
    }
  }
  return kExitOk;
}

}  // namespace synod::cli
