#include "coordinator/migration/mirror/history.h"

#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/quota_format.h"
#include "coordinator/migration/convert/convert.h"

namespace synod::mirror {
namespace {

bool IsQuotaUsagePath(std::string_view path) {
  return path.starts_with(kQuotaRoot) && path.substr(kQuotaRoot.size()).starts_with('/') &&
         path.substr(path.rfind('/') + 1) == kUsageName;
}

const zkdata::Node* NodeAt(const zkdata::Image& image, const std::string& path) {
  const auto found = image.nodes().find(path);
  return found == image.nodes().end() ? nullptr : &found->second;
}

}  // namespace

absl::Status CannotAttach(const absl::Status& why) {
  return absl::UnavailableError(
      absl::StrCat("cannot attach to ZooKeeper's leader: ", why.message(),
                   "; its quorum port must be reachable, and with sslQuorum=true --from-zookeeper must be a zoo.cfg"));
}

absl::Status CheckTarget(const v1::DescribeMirrorReply& target) {
  if (target.state().phase() == v1::MirrorState::PHASE_FINISHED)
    return absl::FailedPreconditionError("this Synod ensemble has finished its migration and serves clients");
  if (target.state().phase() == v1::MirrorState::PHASE_NONE && !target.empty())
    return absl::FailedPreconditionError("the Synod ensemble is not empty; migrate into a new ensemble");
  return absl::OkStatus();
}

absl::Status CheckSameEnsemble(const zkdata::Image& earlier, bool complete, const zkdata::Image& later) {
  if (complete && later.zxid() < earlier.zxid()) {
    return absl::DataLossError(absl::StrCat("its zxid ", zkdata::ZxidText(later.zxid()), " is below the mirror's ",
                                            zkdata::ZxidText(earlier.zxid())));
  }
  bool shared = false;
  for (const auto& [path, node] : later.nodes()) {
    if (node.czxid == 0 || !migration::IsMigrated(path)) continue;
    const zkdata::Node* old = NodeAt(earlier, path);
    const bool same_creation = old != nullptr && old->czxid == node.czxid;
    if (same_creation ? old->ctime_ms != node.ctime_ms : complete && node.czxid <= earlier.zxid()) {
      return absl::DataLossError(absl::StrCat("the mirror has not seen it create ", Printable(path), " at zxid ",
                                              zkdata::ZxidText(node.czxid)));
    }
    // An ensemble that was started from an old copy of the files has the same creations and other writes.
    if (complete && same_creation && node.mzxid <= earlier.zxid() &&
        (node.mzxid != old->mzxid || node.mtime_ms != old->mtime_ms)) {
      return absl::DataLossError(absl::StrCat("the mirror has seen other writes to ", Printable(path)));
    }
    shared |= same_creation;
  }
  for (const auto& [id, timeout] : earlier.sessions()) shared |= later.sessions().contains(id);
  if (shared) return absl::OkStatus();
  for (const auto& [path, node] : earlier.nodes()) {
    if (node.czxid != 0 && node.stored_owner == 0 && migration::IsMigrated(path)) {
      return absl::DataLossError(
          absl::StrCat("it has none of the mirror's sessions and znodes, such as ", Printable(path)));
    }
  }
  return absl::OkStatus();
}

absl::Status CheckStored(const zkdata::Image& source, const zkdata::Image& stored) {
  const zkdata::Changes changes = zkdata::Difference(source, stored);
  for (const std::string& path : changes.paths) {
    if (!migration::IsMigrated(path)) continue;
    const zkdata::Node* wanted = NodeAt(source, path);
    const zkdata::Node* found = NodeAt(stored, path);
    if (wanted != nullptr && found != nullptr && IsQuotaUsagePath(path)) {
      zkdata::Node recounted = *found;
      recounted.data = wanted->data;
      if (recounted == *wanted) continue;
    }
    return absl::DataLossError(absl::StrCat("the znode ", Printable(path),
                                            wanted == nullptr  ? " is only in Synod"
                                            : found == nullptr ? " is missing in Synod"
                                                               : " differs"));
  }
  if (changes.sessions.empty()) return absl::OkStatus();
  return absl::DataLossError(absl::StrCat("the session 0x", absl::Hex(*changes.sessions.begin()), " differs"));
}

}  // namespace synod::mirror
