#include "broker/cluster/acl_image.h"

#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/cluster/acl_znodes.h"
#include "broker/cluster/features.h"
#include "coordinator/base/log.h"

namespace synod::broker::cluster {

bool AclImage::Publish(const ClusterImage& image) {
  if (image.cluster_id_lost()) return false;
  const size_t applied = std::erase_if(pending_, [&](const auto& entry) {
    // The rest of this transaction is still to come, and may delete /cluster/id.
    if (entry.second.mzxid == image.zxid() + 1) return false;
    Apply(entry.second);
    return true;
  });
  table_.SetComplete(forbidden_directories_.empty());
  // Neither a broker that is rolled back nor the loss of /synod/features lifts the Deny ranges on this broker.
  const EnabledFeatures& features = image.features();
  const bool malformed = features.version >= 0 && features.enabled.empty();
  const bool ranges_changed = (malformed || features.enabled.contains(kAclRangesFeature)) && table_.EnableRanges();
  return applied > 0 || ranges_changed;
}

void AclImage::Apply(const ZnodeChange& change) {
  constexpr char kForbidden[] = "its ZooKeeper ACL does not let this broker read it";
  std::string problem;
  forbidden_directories_.erase(change.path);
  if (const std::optional<access::ResourcePattern> resource = ParseAclPath(change.path)) {
    absl::StatusOr<AclsByResource> entries = AclsByResource();
    if (change.data.has_value()) entries = DecodeAcls(*resource, *change.data);
    if (!entries.ok()) {
      problem = absl::StrCat(change.forbidden ? kForbidden : entries.status().message(),
                             "; only super users can access ", resource->ToString(), " until it is repaired");
    }
    for (auto [at, end] = held_.equal_range(change.path); at != end; ++at) table_.Set(at->second, access::AclEntries());
    held_.erase(change.path);
    table_.Set(*resource, entries.ok() ? std::optional(access::AclEntries()) : std::nullopt);
    for (const auto& [pattern, of_pattern] : std::move(entries).value_or(AclsByResource())) {
      table_.Set(pattern, of_pattern);
      if (pattern != *resource) held_.emplace(change.path, pattern);
    }
  } else if (change.forbidden && IsAclDirectory(change.path)) {
    forbidden_directories_.insert(change.path);
    problem = absl::StrCat(kForbidden, "; only super users have access until that is changed and the broker restarted");
  }
  problems_.erase(change.path);
  if (problem.empty()) return;
  SLOG_ERROR_LIMITED("{}: {}", change.path, problem);
  problems_[change.path] = std::move(problem);
}

}  // namespace synod::broker::cluster
