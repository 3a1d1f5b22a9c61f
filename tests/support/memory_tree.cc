#include "tests/support/memory_tree.h"

#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace synod::sim {

using broker::cluster::Value;
using broker::cluster::Write;
using broker::cluster::WriteOutcome;
using broker::cluster::WriteResult;
using Kind = Write::Kind;

namespace {

std::string ParentOf(const std::string& path) { return path.substr(0, path.rfind('/')); }

}  // namespace

WriteOutcome MemoryTree::Commit(const std::vector<Write>& writes, int64_t session, int64_t now_ms, Changes* changes) {
  WriteOutcome outcome;
  size_t bytes = 0;
  for (const Write& write : writes) bytes += write.data.size();
  if (writes.size() > broker::cluster::Store::kMaxWrites || bytes > broker::cluster::Store::kMaxBytes) {
    return {WriteResult::kNotDone, -1, absl::StrCat("too large: ", writes.size(), " writes, ", bytes, " bytes")};
  }
  undo_.clear();
  tree_deletes_ = 0;
  ++zxid_;
  for (size_t i = 0; i < writes.size(); ++i) {
    bool refused = false;
    const char* problem = Apply(writes[i], session, now_ms, &refused);
    if (problem == nullptr) {
      const auto node = nodes_.find(writes[i].path);
      outcome.versions.push_back(node == nodes_.end() ? 0 : node->second.value.version);
      continue;
    }
    for (auto undo = undo_.rbegin(); undo != undo_.rend(); ++undo) {
      if (undo->before.has_value()) {
        nodes_[undo->path] = *undo->before;
      } else {
        nodes_.erase(undo->path);
      }
    }
    --zxid_;
    const std::string message = absl::StrCat(problem, ": ", writes[i].path);
    if (refused) return {WriteResult::kNotDone, -1, message};
    return {WriteResult::kConflict, static_cast<int32_t>(i), message};
  }
  outcome.zxid = zxid_;
  *changes = Touched();
  return outcome;
}

bool MemoryTree::EndSession(int64_t session, Changes* changes) {
  undo_.clear();
  ++zxid_;
  for (auto node = nodes_.begin(); node != nodes_.end();) {
    const auto next = std::next(node);
    const std::string after = next == nodes_.end() ? "" : next->first;
    if (node->second.owner == session) Erase(node);
    node = after.empty() ? nodes_.end() : nodes_.find(after);
  }
  *changes = Touched();
  if (changes->empty()) --zxid_;
  return !changes->empty();
}

void MemoryTree::Jump(int64_t floor, int32_t version_gap, const std::string& except) {
  absl::erase_if(nodes_, [](const auto& node) { return node.second.owner != 0; });
  zxid_ = floor;
  for (auto& [path, node] : nodes_) {
    if (path == except) continue;
    node.value.mzxid = floor;
    node.value.version += version_gap;
  }
}

MemoryTree::Changes MemoryTree::Touched() const {
  Changes changes;
  std::set<std::string> seen;
  for (const Undo& undo : undo_) {
    if (!seen.insert(undo.path).second) continue;
    const auto node = nodes_.find(undo.path);
    if (node == nodes_.end()) {
      if (undo.before.has_value()) changes.push_back({undo.path, std::nullopt, 0, 0, zxid_});
    } else {
      const Value& value = node->second.value;
      changes.push_back({undo.path, value.data, value.version, value.czxid, value.mzxid});
    }
  }
  return changes;
}

const char* MemoryTree::Apply(const Write& write, int64_t session, int64_t now_ms, bool* refused) {
  const auto node = nodes_.find(write.path);
  const bool there = node != nodes_.end();
  if (write.path.size() < 2 || write.path.front() != '/' || write.path.back() == '/') {
    *refused = true;
    return "bad path";
  }
  if (there && write.version != -1 && write.version != node->second.value.version) return "another version";
  switch (write.kind) {
    case Kind::kCreate:
      return there ? "there already" : Create(write, session, now_ms);
    case Kind::kPut:
      if (!there) return Create(write, session, now_ms);
      if (!write.keep_existing) Store(write.path, write.data, node->second.owner, now_ms);
      return nullptr;
    case Kind::kSet:
      if (!there) return "no such node";
      Store(write.path, write.data, node->second.owner, now_ms);
      return nullptr;
    case Kind::kDelete:
      if (!there) return "no such node";
      if (HasChildren(write.path)) return "not empty";
      Erase(node);
      return nullptr;
    case Kind::kDeleteTree:
      return DeleteTree(write.path, refused);
    case Kind::kCheck:
      return there ? nullptr : "no such node";
  }
  return "no such kind";
}

const char* MemoryTree::Create(const Write& write, int64_t session, int64_t now_ms) {
  const std::string parent = ParentOf(write.path);
  if (!parent.empty()) {
    const auto above = nodes_.find(parent);
    if (above == nodes_.end()) {
      if (!write.make_parents) return "no parent";
      Write make = Write::Create(parent, "");
      make.make_parents = true;
      if (const char* problem = Create(make, session, now_ms)) return problem;
    } else if (above->second.owner != 0) {
      return "the parent is ephemeral";
    }
  }
  Store(write.path, write.data, write.ephemeral ? session : 0, now_ms);
  return nullptr;
}

const char* MemoryTree::DeleteTree(const std::string& path, bool* refused) {
  std::vector<std::string> paths;
  for (auto node = nodes_.lower_bound(path + "/"); node != nodes_.end() && absl::StartsWith(node->first, path + "/");
       ++node) {
    paths.push_back(node->first);
  }
  if (nodes_.count(path) != 0) paths.insert(paths.begin(), path);
  tree_deletes_ += paths.size();
  *refused = tree_deletes_ > max_tree_delete;
  if (*refused) return "too many nodes to delete";
  for (auto deepest = paths.rbegin(); deepest != paths.rend(); ++deepest) Erase(nodes_.find(*deepest));
  return nullptr;
}

void MemoryTree::Store(const std::string& path, std::string data, int64_t owner, int64_t now_ms) {
  const auto node = nodes_.find(path);
  if (node == nodes_.end()) {
    undo_.push_back({path, std::nullopt});
    nodes_[path] = {{std::move(data), 0, zxid_, zxid_, now_ms}, owner};
    return;
  }
  undo_.push_back({path, node->second});
  Value& value = node->second.value;
  value = {std::move(data), value.version + 1, value.czxid, zxid_, now_ms};
}

void MemoryTree::Erase(Nodes::iterator node) {
  undo_.push_back({node->first, std::move(node->second)});
  nodes_.erase(node);
}

bool MemoryTree::HasChildren(const std::string& path) const {
  const auto below = nodes_.lower_bound(path + "/");
  return below != nodes_.end() && absl::StartsWith(below->first, path + "/");
}

std::optional<Value> MemoryTree::Get(const std::string& path) const {
  const auto node = nodes_.find(path);
  if (node == nodes_.end()) return std::nullopt;
  return node->second.value;
}

std::vector<std::pair<std::string, Value>> MemoryTree::Children(const std::string& path) const {
  const std::string prefix = path == "/" ? path : path + "/";
  std::vector<std::pair<std::string, Value>> children;
  auto node = nodes_.lower_bound(prefix);
  while (node != nodes_.end() && absl::StartsWith(node->first, prefix)) {
    const std::string name = node->first.substr(prefix.size());
    if (const size_t slash = name.find('/'); slash != std::string::npos) {
      node = nodes_.lower_bound(absl::StrCat(prefix, name.substr(0, slash), "0"));  // '0' follows '/'
      continue;
    }
    children.emplace_back(name, node->second.value);
    ++node;
  }
  return children;
}

MemoryTree::Changes MemoryTree::All() const {
  Changes all;
  for (const auto& [path, node] : nodes_) {
    all.push_back({path, node.value.data, node.value.version, node.value.czxid, node.value.mzxid});
  }
  return all;
}

}  // namespace synod::sim
