#include "coordinator/state/tree/tree_loader.h"

#include <algorithm>
#include <cstdint>

#include "absl/strings/str_cat.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/state/tree/path.h"
#include "coordinator/state/tree/znode_record.h"

namespace synod::tree {
namespace {

absl::Status Damaged(std::string_view path, absl::string_view what) {
  return absl::DataLossError(absl::StrCat("znode ", Sv(path), ": ", what));
}

// Most records follow a sibling, and then only "/name" is new. `valid` is a valid path, or empty.
std::string_view UncheckedPart(std::string_view path, std::string_view valid) {
  const size_t name_bytes = BaseName(path).size();
  const std::string_view directory = path.substr(0, path.size() - name_bytes);
  if (name_bytes == 0 || directory.empty() || !valid.starts_with(directory)) return path;
  return path.substr(directory.size() - 1);
}

}  // namespace

Handle TreeLoader::FindPrefix(size_t length) const {
  const auto found = std::find_if(prefixes_.rbegin(), prefixes_.rend(),
                                  [length](const Prefix& prefix) { return prefix.length <= length; });
  return found != prefixes_.rend() && found->length == length ? found->handle : kNoHandle;
}

absl::Status TreeLoader::Add(std::string_view path, std::string_view value) {
  if (!IsValidPath(UncheckedPart(path, last_path_))) return Damaged(path, "malformed path");
  if (path <= last_path_) return Damaged(path, path == last_path_ ? "duplicate record" : "record out of order");
  ZnodeRecord record;
  if (absl::Status status = DecodeZnode(value, &record); !status.ok()) return Damaged(path, status.message());
  while (!prefixes_.empty() && !path.starts_with(std::string_view(last_path_.data(), prefixes_.back().length))) {
    prefixes_.pop_back();
  }
  last_path_ = path;
  Handle parent = kNoHandle;
  if (path != "/") {
    parent = FindPrefix(ParentPath(path).size());
    if (parent == kNoHandle) return Damaged(path, "its parent is missing");
    if (store_.at(parent).kind == NodeKind::kEphemeral) return Damaged(path, "its parent is ephemeral");
  } else if (record.kind == NodeKind::kEphemeral) {
    return Damaged(path, "ephemeral");
  }
  if (acls_ != nullptr && acls_->Find(record.acl) == nullptr) return Damaged(path, "refers to an unknown ACL");
  if (parent != kNoHandle && store_.child_count(parent) == 0) directories_.push_back(parent);
  const Handle handle = writer_.LoadNode(parent, path, record);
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
