#include "coordinator/state/statemachine/mirror_check.h"

#include <map>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/znode_path.h"
#include "coordinator/state/statemachine/command_codec.h"
#include "coordinator/state/statemachine/exact_import.h"

namespace synod::statemachine {
namespace {

// The shape that the tree would have after the steps so far. Each step returns why it is impossible, or nothing.
class PlannedTree {
 public:
  explicit PlannedTree(const tree::DataTree& tree) : tree_(tree) {}

  std::string Delete(std::string_view path) {
    if (IsSystemPath(path)) return "a system znode cannot be deleted";
    Shape& shape = At(path);
    if (!shape.exists) return {};
    if (shape.children != 0) return "it cannot be deleted before its children";
    shape = {};
    --At(ParentPath(path)).children;
    return {};
  }

  std::string Put(const MirroredZnode& znode) {
    std::string problem = ZnodeProblem(znode.path, znode.acl ? &*znode.acl : nullptr, znode.fields);
    if (!problem.empty()) return problem;
    Shape& shape = At(znode.path);
    if (!shape.exists) {
      Shape& parent = At(ParentPath(znode.path));
      if (!parent.exists) return "its parent does not exist";
      if (parent.ephemeral) return "its parent is ephemeral";
      ++parent.children;
    }
    shape.exists = true;
    shape.ephemeral = znode.fields.ephemeral_owner != SessionId(0);
    return shape.ephemeral && shape.children != 0 ? "it is ephemeral and has children" : "";
  }

 private:
  struct Shape {
    bool exists = false;
    bool ephemeral = false;
    int64_t children = 0;
  };

  Shape& At(std::string_view path) {
    auto [entry, added] = shapes_.try_emplace(path);
    tree::Stat stat;
    if (added && tree_.Exists(access::Caller::Unrestricted(), path, &stat) == tree::Error::kOk)
      entry->second = {true, stat.ephemeral_owner != SessionId(0), stat.num_children};
    return entry->second;
  }

  const tree::DataTree& tree_;
  std::map<std::string_view, Shape> shapes_;  // the keys point into the batch
};

std::string AboutZnode(std::string_view path, const std::string& problem) {
  constexpr size_t kShownBytes = 1024;
  return absl::StrCat("znode ", Printable(path.substr(0, kShownBytes)), ": ", problem);
}

}  // namespace

std::string BatchSizeProblem(const MirrorBatchOp& batch, uint32_t max_data_bytes) {
  const size_t items =
      batch.sessions.size() + batch.deleted_paths.size() + batch.znodes.size() + batch.deleted_sessions.size();
  if (items > kMaxMirrorBatchItems)
    return absl::StrCat("the batch has ", items, " items; the limit is ", kMaxMirrorBatchItems);
  size_t bytes = 0;
  for (const std::string& path : batch.deleted_paths) bytes += path.size();
  for (const MirroredZnode& znode : batch.znodes) {
    const size_t data_bytes = znode.data ? znode.data->size() : 0;
    if (data_bytes > max_data_bytes) {
      return AboutZnode(znode.path, absl::StrCat("it has ", data_bytes, " bytes of data; the limit is ", max_data_bytes,
                                                 ": raise jute.maxbuffer on every server"));
    }
    bytes += znode.path.size() + data_bytes + (znode.acl ? access::TextBytes(*znode.acl) : 0);
  }
  const size_t limit = max_data_bytes + kMirrorBatchExtraBytes;
  return bytes <= limit ? std::string() : absl::StrCat("the batch has ", bytes, " bytes; the limit is ", limit);
}

std::string BatchProblem(const MirrorBatchOp& batch, const tree::DataTree& tree) {
  for (const MirroredSession& session : batch.sessions) {
    if (const std::string problem = SessionProblem(session); !problem.empty())
      return absl::StrCat("session 0x", absl::Hex(session.id.value()), ": ", problem);
  }
  PlannedTree planned(tree);
  for (const std::string& path : batch.deleted_paths) {
    if (const std::string problem = planned.Delete(path); !problem.empty()) return AboutZnode(path, problem);
  }
  for (const MirroredZnode& znode : batch.znodes) {
    if (const std::string problem = planned.Put(znode); !problem.empty()) return AboutZnode(znode.path, problem);
  }
  return batch.position ? ZxidProblem(batch.position->zxid) : std::string();
}

}  // namespace synod::statemachine
