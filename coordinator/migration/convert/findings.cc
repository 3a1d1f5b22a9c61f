#include "coordinator/migration/convert/findings.h"

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "coordinator/access/external_schemes.h"
#include "coordinator/access/schemes.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/znode_path.h"
#include "coordinator/migration/convert/convert.h"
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
