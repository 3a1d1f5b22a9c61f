#include "coordinator/migration/mirror/plan.h"

#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/migration/convert/convert.h"

namespace synod::mirror {
namespace {

// An upper bound of a session's encoding, and of the tag and length of any item.
constexpr size_t kItemOverheadBytes = 48;

class BatchCutter {
 public:
  explicit BatchCutter(const BatchLimits& limits) : limits_(limits) {}

  // The batch for the next item.
  v1::MirrorBatch& Reserve(size_t bytes) {
    bytes += kItemOverheadBytes;
    if (items_ > 0 && (items_ >= limits_.items || bytes_ + bytes > limits_.bytes)) {
      batches_.emplace_back();
      items_ = bytes_ = 0;
    }
    ++items_;
    bytes_ += bytes;
    return batches_.back();
  }
  std::deque<v1::MirrorBatch> Take() { return std::move(batches_); }

 private:
  const BatchLimits limits_;
  std::deque<v1::MirrorBatch> batches_ = std::deque<v1::MirrorBatch>(1);
  size_t items_ = 0;
  size_t bytes_ = 0;
};

absl::StatusOr<v1::MirroredZnode> MirroredZnodeOf(const zkdata::Image& image, const std::string& path,
                                                  const zkdata::Node& node) {
  const std::optional<zkdata::Lifetime> lifetime = image.LifetimeOf(node);
  if (!lifetime || node.acl == nullptr) {
    return absl::DataLossError(absl::StrCat("ZooKeeper's znode ", Printable(path),
                                            lifetime ? " has no ACL" : " belongs to a session that does not exist",
                                            "; delete it there and run the command again"));
  }
  v1::MirroredZnode znode;
  znode.set_path(path);
  if (node.data) znode.set_data(*node.data);
  znode.set_null_data(!node.data);
  for (const access::AclEntry& entry : *node.acl) {
    v1::MirroredAclEntry* added = znode.add_acl();
    added->set_permissions(entry.permissions);
    added->set_scheme(entry.scheme);
    added->set_id(entry.id);
  }
  znode.set_czxid(node.czxid);
  znode.set_mzxid(node.mzxid);
  znode.set_pzxid(node.pzxid);
  znode.set_ctime_ms(node.ctime_ms);
  znode.set_mtime_ms(node.mtime_ms);
  znode.set_version(node.version);
  znode.set_aversion(node.aversion);
  znode.set_children_created(static_cast<uint32_t>(node.stored_cversion));
  if (lifetime->kind == zkdata::Lifetime::Kind::kEphemeral) znode.set_ephemeral_owner(lifetime->session);
  if (lifetime->kind == zkdata::Lifetime::Kind::kTtl) znode.set_ttl_ms(lifetime->ttl_ms);
  znode.set_container(lifetime->kind == zkdata::Lifetime::Kind::kContainer);
  return znode;
}

}  // namespace

absl::StatusOr<std::deque<v1::MirrorBatch>> PlanUpdate(const zkdata::Image& image, const zkdata::Changes& changes,
                                                       const BatchLimits& limits) {
  BatchCutter cutter(limits);
  for (const int64_t id : changes.sessions) {
    const auto found = image.sessions().find(id);
    if (found == image.sessions().end()) continue;
    v1::MirroredSession* session = cutter.Reserve(0).add_sessions();
    session->set_id(id);
    session->set_timeout_ms(static_cast<uint32_t>(found->second));
    session->set_password(zkdata::SessionPassword(id));
  }
  // A path sorts after its parent's.
  for (auto path = changes.paths.rbegin(); path != changes.paths.rend(); ++path) {
    if (migration::IsMigrated(*path) && !image.nodes().contains(*path))
      cutter.Reserve(path->size()).add_deleted_paths(*path);
  }
  for (const std::string& path : changes.paths) {
    const auto found = image.nodes().find(path);
    if (found == image.nodes().end() || !migration::IsMigrated(path)) continue;
    SYNOD_ASSIGN_OR_RETURN(v1::MirroredZnode znode, MirroredZnodeOf(image, path, found->second));
    v1::MirrorBatch& batch = cutter.Reserve(znode.ByteSizeLong());
    *batch.add_znodes() = std::move(znode);
  }
  for (const int64_t id : changes.sessions) {
    if (!image.sessions().contains(id)) cutter.Reserve(0).add_deleted_sessions(id);
  }
  std::deque<v1::MirrorBatch> batches = cutter.Take();
  batches.back().mutable_position()->set_zxid(image.zxid());
  batches.back().mutable_position()->set_digest(image.digest());
  return batches;
}

}  // namespace synod::mirror
