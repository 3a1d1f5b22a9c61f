#include "coordinator/migration/convert/findings.h"

#include <algorithm>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "coordinator/access/external_schemes.h"
#include "coordinator/access/schemes.h"
#include "coordinator/base/host_port.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/quota_format.h"
#include "coordinator/base/znode_path.h"
#include "coordinator/migration/convert/convert.h"
#include "coordinator/raft/roster/server_line.h"
#include "coordinator/state/statemachine/exact_import.h"

namespace synod::migration {
namespace {

constexpr size_t kExamplesMax = 3;
constexpr size_t kExampleBytesMax = 200;

std::string Excerpt(std::string_view text) {
  return Printable(text.substr(0, kExampleBytesMax)) + (text.size() > kExampleBytesMax ? "..." : "");
}

void CountExample(std::string_view example, Finding* finding) {
  if (++finding->count <= kExamplesMax) finding->examples.push_back(Excerpt(example));
}

bool IsAclWithinLimits(const access::Acl& acl) {
  const auto fits = [](const access::AclEntry& entry) {
    return std::max(entry.scheme.size(), entry.id.size()) <= access::kMaxAclTextBytes;
  };
  return acl.size() <= access::kMaxAclEntries && access::TextBytes(acl) <= access::kMaxAclListBytes &&
         std::all_of(acl.begin(), acl.end(), fits);
}

// Whether the hash in "user:base64" is as long as one of SHA-2 or SHA-3.
bool HasLongDigest(const std::string& id) {
  std::string hash;
  if (!absl::Base64Unescape(id.substr(id.find(':') + 1), &hash)) return false;
  return hash.size() == 28 || hash.size() == 32 || hash.size() == 48 || hash.size() == 64;
}

// What Curator makes its connect string of: the client parts, with the line's host in place of a wildcard address.
std::set<std::string> PublishedAddresses(const std::string& server_lines) {
  std::set<std::string> addresses;
  for (const absl::string_view text : absl::StrSplit(server_lines, '\n')) {
    if (!absl::StartsWith(text, "server.")) continue;
    const absl::StatusOr<roster::ServerLine> line = roster::ParseServerLine(text.substr(text.find('=') + 1));
    if (!line.ok() || line->client_port == 0) continue;
    const bool wildcard = line->client_host.find_first_not_of("[0.:]") == std::string::npos;
    addresses.insert(absl::AsciiStrToLower(HostPort(wildcard ? line->host : line->client_host, line->client_port)));
  }
  return addresses;
}

bool LetsRead(const access::Acl& acl, const access::AclEntry& client) {
  return std::any_of(acl.begin(), acl.end(), [&](const access::AclEntry& entry) {
    return (entry.permissions & access::kRead) != 0 &&
           (entry.scheme == "world" || (entry.scheme == client.scheme && entry.id == client.id));
  });
}

// Used once, for one image.
class Examiner {
 public:
  Examiner(const zkdata::Image& image, const TargetLimits& limits) : image_(image), limits_(limits) {}

  std::vector<Finding> Run() {
    for (const auto& [path, node] : image_.nodes()) {
      if (IsMigrated(path)) {
        ExamineNode(path, node);
      } else if (!IsSystemPath(path)) {
        CountExample(path, Warning("znodes below /zookeeper/config", "They are not migrated; move them elsewhere"));
      }
    }
    if (limits_.ensemble) ExamineConfig(*limits_.ensemble);
    for (const auto& [id, timeout_ms] : image_.sessions()) ExamineSession(id, timeout_ms);
    if (const std::string problem = statemachine::ZxidProblem(Zxid(image_.zxid())); !problem.empty()) {
      CountExample(zkdata::ZxidText(image_.zxid()),
                   Blocker(absl::StrCat("zxids that Synod cannot continue (", problem, ")"),
                           "Copy the znodes through the client API instead"));
    }
    std::vector<Finding> findings;
    for (const bool blocking : {true, false}) {
      for (const auto& [problem, finding] : findings_) {
        if (finding.blocking == blocking) findings.push_back(finding);
      }
    }
    return findings;
  }

 private:
  Finding* Warning(const std::string& problem, const char* advice) {
    Finding& finding = findings_[problem];
    finding.problem = problem;
    finding.advice = advice;
    return &finding;
  }

  Finding* Blocker(const std::string& problem, const char* advice) {
    Finding* finding = Warning(problem, advice);
    finding->blocking = true;
    return finding;
  }

  void ExamineNode(const std::string& path, const zkdata::Node& node) {
    const tree::ExactFields fields = ExactFieldsOf(image_, node);
    if (const std::string problem = statemachine::ZnodeProblem(path, nullptr, fields); !problem.empty()) {
      CountExample(path,
                   Blocker(absl::StrCat("znodes that Synod cannot hold (", problem, ")"), "Delete them in ZooKeeper"));
    }
    if (node.data && node.data->size() > limits_.max_data_bytes) {
      CountExample(path, Blocker(absl::StrCat("znodes with more than ", limits_.max_data_bytes, " bytes of data"),
                                 "Raise jute.maxbuffer in the configuration of every Synod server"));
    }
    if (!limits_.ttl_enabled && fields.ttl_ms != 0) {
      CountExample(path, Warning("TTL znodes", "Clients cannot create more of them; set extendedTypesEnabled=true"));
    }
    const auto [known, is_new] = findings_of_acl_.try_emplace(node.acl.get());
    if (is_new) known->second = ExamineAcl(*node.acl);
    for (Finding* finding : known->second) CountExample(path, finding);
    if (!limits_.ensemble) return;
    if (limits_.ensemble->enforce_quota && BaseName(path) == kLimitsName) ExamineQuota(path, node);
    if (!limits_.ensemble->skip_acl) ExamineParent(path, node);
  }

  void ExamineQuota(const std::string& limits_path, const zkdata::Node& node) {
    const std::string_view holder = ParentPath(limits_path);
    if (!holder.starts_with(kQuotaRoot)) return;
    const std::string path(holder.substr(kQuotaRoot.size()));
    // The root and the system znodes have no quota.
    if (!path.starts_with('/') || (path + "/").starts_with("/zookeeper/")) return;
    const QuotaLimits quota = ParseQuotaLimits(node.data.value_or(""));
    if (quota.count_hard < 0 && quota.byte_hard < 0) return;

    // The stored usage can be stale, and Synod counts it again.
    int64_t count = 0, bytes = 0;
    const auto add = [&](const zkdata::Node& each) {
      ++count;
      bytes += each.data ? static_cast<int64_t>(each.data->size()) : 0;
    };
    const zkdata::Image::Nodes& nodes = image_.nodes();
    if (const auto top = nodes.find(path); top != nodes.end()) add(top->second);
    const std::string prefix = path + "/";
    for (auto it = nodes.lower_bound(prefix); it != nodes.end() && it->first.starts_with(prefix); ++it) add(it->second);

    std::string reached;
    if (quota.count_hard >= 0 && count >= quota.count_hard)
      absl::StrAppend(&reached, " with ", count, " of ", quota.count_hard, " znodes");
    if (quota.byte_hard >= 0 && bytes >= quota.byte_hard)
      absl::StrAppend(&reached, reached.empty() ? " with " : " and ", bytes, " of ", quota.byte_hard, " bytes");
    if (reached.empty()) {
      return CountExample(path,
                          Warning("subtrees below their hard quota",
                                  "Synod refuses writes beyond it, which ZooKeeper does only with "
                                  "enforceQuota=true; to allow them, set enforceQuota=false on every Synod server"));
    }
    CountExample(
        path + reached,
        Warning("subtrees at or above their hard quota",
                "Synod refuses every write that adds to them, which ZooKeeper does only with enforceQuota=true; "
                "raise the quota, or set enforceQuota=false on every Synod server"));
  }

  // Libraries call exists on each ancestor before they create a znode.
  void ExamineParent(const std::string& path, const zkdata::Node& node) {
    const auto parent = image_.nodes().find(std::string(ParentPath(path)));
    if (IsSystemPath(path) || parent == image_.nodes().end() || parent->second.acl == node.acl) return;
    const auto may_read = [&](const access::AclEntry& client) { return LetsRead(*parent->second.acl, client); };
    if (std::all_of(node.acl->begin(), node.acl->end(), may_read)) return;
    if (!closed_parents_.insert(parent->first).second) return;
    CountExample(parent->first,
                 Warning("znodes that the users of a child may not read",
                         "Synod answers `exists` on them with NoAuth, as ZooKeeper 3.9 does and 3.8.0 does not; grant "
                         "READ to clients that check the parents of their znodes"));
  }

  void ExamineConfig(const EnsembleSettings& ensemble) {
    const auto config = image_.nodes().find("/zookeeper/config");
    if (config == image_.nodes().end()) return;
    const access::Acl& acl = *config->second.acl;
    if (!ensemble.skip_acl && acl != access::Acl{{access::kRead, "world", "anyone"}}) {
      CountExample(config->first, Warning("system znodes whose ACL is not migrated",
                                          "On Synod, every client may read it and only administrators may reconfigure; "
                                          "set the ACL again after the migration"));
    }
    const std::set<std::string> theirs = PublishedAddresses(config->second.data.value_or(""));
    const std::set<std::string> ours = PublishedAddresses(ensemble.server_lines);
    std::set<std::string> served = ours;
    for (const std::string& address : ensemble.client_addresses) served.insert(absl::AsciiStrToLower(address));
    for (const std::string& address : theirs) {
      if (served.contains(address)) continue;
      CountExample(address,
                   Warning("client addresses in ZooKeeper's server lines that are not Synod's",
                           "Curator replaces its connect string with ZooKeeper's addresses, so it will not find Synod "
                           "even if the string lists both; redirect these addresses to Synod at the cut-over, or first "
                           "restart its applications with ensembleTracker(false)"));
    }
    for (const std::string& address : ours) {
      if (theirs.contains(address)) continue;
      CountExample(address,
                   Warning("client addresses in Synod's server lines that are not in ZooKeeper's",
                           "Curator replaces its connect string with Synod's addresses once it connects, so its hosts "
                           "must reach them, and it will not find its way back to ZooKeeper; to prevent that, use "
                           "clientPort in place of the client parts of Synod's server lines"));
    }
  }

  // Each finding once.
  std::vector<Finding*> ExamineAcl(const access::Acl& acl) {
    if (acl.empty()) return {Blocker("znodes with an empty ACL", "Set their ACL to world:anyone:cdrwa in ZooKeeper")};
    if (!IsAclWithinLimits(acl)) {
      return {Blocker(
          absl::StrCat("znodes with an ACL of more than ", access::kMaxAclEntries, " entries, ",
                       access::kMaxAclTextBytes, " bytes in an id or ", access::kMaxAclListBytes, " bytes in all"),
          "Shorten their ACL in ZooKeeper")};
    }
    std::vector<Finding*> found;
    for (const access::AclEntry& entry : acl) {
      Finding* finding = ExamineAclEntry(entry);
      if (finding != nullptr && std::find(found.begin(), found.end(), finding) == found.end()) found.push_back(finding);
    }
    return found;
  }

  Finding* ExamineAclEntry(const access::AclEntry& entry) {
    const std::string subject = absl::StrCat("znodes with an ACL entry of the scheme \"", Excerpt(entry.scheme), "\"");
    const access::Scheme* scheme = access::FindScheme(entry.scheme);
    if (scheme == nullptr) {
      return Warning(subject + ", which Synod does not have",
                     "The entries are kept but grant nothing; add entries of the schemes digest, ip, sasl or x509");
    }
    if (!scheme->valid_acl_id(entry.id)) {
      return Warning(subject + " and an id that Synod does not accept",
                     "The entries are kept but may grant nothing; correct them");
    }
    const std::vector<std::string>& ready = limits_.acl_schemes;
    if (access::IsExternalScheme(entry.scheme) && std::find(ready.begin(), ready.end(), entry.scheme) == ready.end()) {
      return Warning(subject + ", which is not set up",
                     entry.scheme == access::kSaslScheme
                         ? "The entries grant nothing until every Synod server has a JAAS file"
                         : "The entries grant nothing until every Synod server accepts client certificates");
    }
    if (entry.scheme == "digest" && HasLongDigest(entry.id)) {
      return Warning(subject + " and a hash other than SHA-1",
                     "The entries are kept but grant nothing; add entries with SHA-1 hashes");
    }
    return nullptr;
  }

  void ExamineSession(int64_t id, int64_t timeout_ms) {
    const std::string name = absl::StrCat("0x", absl::Hex(id));
    if (timeout_ms < limits_.min_session_timeout_ms) {
      CountExample(name, Warning(absl::StrCat("sessions with a timeout below ", limits_.min_session_timeout_ms, " ms"),
                                 "They get a longer one when they reconnect; lower minSessionTimeout to keep it"));
    } else if (timeout_ms > limits_.max_session_timeout_ms) {
      CountExample(name, Warning(absl::StrCat("sessions with a timeout above ", limits_.max_session_timeout_ms, " ms"),
                                 "They get a shorter one when they reconnect; raise maxSessionTimeout to keep it"));
    }
  }

  const zkdata::Image& image_;
  const TargetLimits& limits_;
  std::map<std::string, Finding> findings_;  // by problem
  absl::flat_hash_map<const access::Acl*, std::vector<Finding*>> findings_of_acl_;
  std::set<std::string> closed_parents_;  // those that are counted
};

}  // namespace

std::vector<Finding> Examine(const zkdata::Image& image, const TargetLimits& limits) {
  return Examiner(image, limits).Run();
}

bool AnyBlocking(const std::vector<Finding>& findings) {
  return std::any_of(findings.begin(), findings.end(), [](const Finding& finding) { return finding.blocking; });
}

std::string FindingText(const Finding& finding) {
  return absl::StrCat(finding.blocking ? "error: " : "warning: ", finding.problem, ": ", finding.count, " (",
                      absl::StrJoin(finding.examples, ", "), finding.count > finding.examples.size() ? ", ..." : "",
                      "). ", finding.advice, ".");
}

}  // namespace synod::migration
