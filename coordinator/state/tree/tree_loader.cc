#include "coordinator/state/tree/tree_loader.h"

#include <algorithm>
#include <cstdint>
#include <cstring>

#include "absl/strings/str_cat.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/state/tree/path.h"
#include "coordinator/state/tree/znode_record.h"

namespace synod::tree {
namespace {

[[gnu::noinline]] absl::Status Damaged(std::string_view path, absl::string_view what) {
  return absl::DataLossError(absl::StrCat("znode ", Sv(path), ": ", what));
}

size_t CommonPrefixLength(std::string_view a, std::string_view b) {
  constexpr size_t kWord = sizeof(uint64_t);
  const size_t limit = std::min(a.size(), b.size());
  size_t length = 0;
  while (length + kWord <= limit && std::memcmp(a.data() + length, b.data() + length, kWord) == 0) length += kWord;
  while (length < limit && a[length] == b[length]) ++length;
  return length;
}

}  // namespace

Handle TreeLoader::FindPrefix(size_t length) const {
  const auto found = std::find_if(prefixes_.rbegin(), prefixes_.rend(),
                                  [length](const Prefix& prefix) { return prefix.length <= length; });
  return found != prefixes_.rend() && found->length == length ? found->handle : kNoHandle;
}

[[gnu::noinline]] absl::Status TreeLoader::BeginRun(std::string_view path) {
  parent_ = kNoHandle;
  name_offset_ = path.size() - BaseName(path).size();
  if (path == "/") return absl::OkStatus();
  const Handle parent = FindPrefix(ParentPath(path).size());
  if (parent == kNoHandle) return Damaged(path, "its parent is missing");
  if (store_.at(parent).kind == NodeKind::kEphemeral) return Damaged(path, "its parent is ephemeral");
  if (store_.child_count(parent) == 0) directories_.push_back(parent);
  parent_ = parent;
  return absl::OkStatus();
}

// Flattened, because calling the many small functions below it would take a third of its time. Those that a run of
// siblings rarely needs are marked noinline.
[[gnu::flatten]] absl::Status TreeLoader::Add(std::string_view path, std::string_view value) {
  const size_t common = CommonPrefixLength(path, last_path_);
  const std::string_view rest = path.substr(common);
  // Most records follow a sibling, and then only "/name" has not been checked.
  const bool sibling = parent_ != kNoHandle && common >= name_offset_ && path.size() > name_offset_ &&
                       std::find(rest.begin(), rest.end(), '/') == rest.end();
  if (!IsValidPath(sibling ? path.substr(name_offset_ - 1) : path)) return Damaged(path, "malformed path");
  if (rest.empty() ||
      (common < last_path_.size() && static_cast<uint8_t>(rest[0]) < static_cast<uint8_t>(last_path_[common]))) {
    return Damaged(path, path == last_path_ ? "duplicate record" : "record out of order");
  }
  ZnodeRecord record;
  if (absl::Status status = DecodeZnode(value, &record); !status.ok()) return Damaged(path, status.message());
  while (!prefixes_.empty() && prefixes_.back().length > common) prefixes_.pop_back();
  last_path_.resize(path.size());
  std::copy(rest.begin(), rest.end(), last_path_.data() + common);
  if (!sibling) SYNOD_RETURN_IF_ERROR(BeginRun(path));
  if (parent_ == kNoHandle && record.kind == NodeKind::kEphemeral) return Damaged(path, "ephemeral");
  if (acls_ != nullptr && record.acl != known_acl_) {
    if (acls_->Find(record.acl) == nullptr) return Damaged(path, "refers to an unknown ACL");
    known_acl_ = record.acl;
  }
  const Handle handle = writer_.LoadNode(parent_, path, path.substr(name_offset_), record);
  prefixes_.push_back({path.size(), handle});
  if ((store_.at(handle).flags & Znode::kLimits) != 0) limits_.push_back(handle);
  return absl::OkStatus();
}

absl::Status TreeLoader::Finish(bool exact_counters) {
  table_.IndexLoaded();
  for (Handle handle : limits_) quotas_.LimitsChanged(handle, store_.Path(handle), true);
  for (std::string_view path : {"/", "/zookeeper", "/zookeeper/config", "/zookeeper/quota"}) {
    const Handle handle = table_.Find(path);
    if (handle == kNoHandle) return Damaged(path, "missing");
    if (store_.at(handle).kind == NodeKind::kEphemeral) return Damaged(path, "ephemeral");
  }
  if (exact_counters) return absl::OkStatus();
  const Handle root = table_.Find("/");
  const Handle zookeeper = table_.Find("/zookeeper");
  for (Handle handle : directories_) {
    // Every child but the system nodes was counted when it was created.
    const uint64_t uncounted = handle == root ? 1 : handle == zookeeper ? 2 : 0;
    if (store_.child_count(handle) > store_.directory(handle)->create_counter + uncounted) {
      return Damaged(store_.Path(handle), "more children than were ever created");
    }
  }
  return absl::OkStatus();
}

}  // namespace synod::tree
