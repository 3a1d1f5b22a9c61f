#include "coordinator/cli/migration/pruner.h"

#include <algorithm>
#include <ostream>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/znode_path.h"
#include "coordinator/cli/progress.h"
#include "coordinator/cli/subtree.h"

namespace synod::cli {
namespace {

constexpr size_t kPruneBatch = 250;
constexpr size_t kPruneProblemsShown = 10;
constexpr char kStillHasChildren[] = ": not deleted, because a znode below it is ephemeral, new or protected";

}  // namespace

bool IsInSubtree(std::string_view path, std::string_view root) {
  return root == "/" || path == root || (path.starts_with(root) && path[root.size()] == '/');
}

bool IsInSystemSubtree(const std::string& chroot, const std::string& path) {
  return IsInSubtree(chroot + path, "/zookeeper");
}

Pruner::Pruner(Environment& env, std::string chroot, std::string root)
    : env_(env), chroot_(std::move(chroot)), root_(std::move(root)) {}

void Pruner::Keep(const std::string& path, uint32_t next_sequence) {
  source_.insert(path);
  source_used_ = source_used_ || path != root_ || next_sequence != 0;
}

bool Pruner::Visit(const std::string& path, const client::Stat& stat) {
  if (path == spared_ || IsInSystemSubtree(chroot_, path)) return false;
  if (path == root_) return true;
  if (stat.ephemeral_owner != 0) {
    const std::string parent(ParentPath(path));
    if (in_use_.empty() && parent != root_ && !source_.contains(parent)) in_use_ = path;
    return false;
  }
  if (!source_.contains(path)) extra_.push_back({path, stat});
  return true;
}

int Pruner::RefuseMistake() const {
  if (extra_.empty() || (source_used_ && in_use_.empty())) return kExitOk;
  // The client's other znodes, such as the topics of a broker, cannot be told from obsolete ones.
  if (source_used_) {
    return env_.Refuse(
        absl::StrCat("--mirror deleted nothing, because a client of the target holds the ephemeral znode ", in_use_,
                     ", whose parent the source does not have; mirror only the subtree that "
                     "is moving, or stop that client if its data may be deleted"));
  }
  return env_.Refuse(absl::StrCat("the source is empty and has never had a znode, so --mirror did not delete the ",
                                  Grouped(extra_.size()), " znodes below ", root_,
                                  "; check the source, or delete them yourself"));
}

int Pruner::Abort(int code) const {
  if (!env_.settings.json) Print();
  return code;
}

client::Error Pruner::DeleteRange(client::BlockingClient& target, size_t begin, size_t end) {
  using client::Compare;
  std::vector<Compare> same;  // an ephemeral may have taken a znode's place since the walk
  std::vector<client::Operation> deletes;
  for (size_t i = end; i-- > begin;) {
    same.push_back(
        Compare::Number(extra_[i].path, Compare::Target::kCzxid, Compare::Relation::kEqual, extra_[i].stat.czxid));
    deletes.push_back(client::Operation::Delete(extra_[i].path));
  }
  const auto outcome = target.Txn(std::move(same), std::move(deletes));
  client::Error error = outcome.ok() ? outcome->error : outcome.error();
  if (error.ok() && outcome->succeeded) {
    for (size_t i = begin; i < end; ++i) extra_[i].deleted = true;
    return {};
  }
  const bool not_empty = error.code == client::ErrorCode::kNotEmpty;
  const bool single = end - begin == 1;
  if (!error.ok() && !not_empty && error.code != client::ErrorCode::kNoAuth &&
      (single || error.code != client::ErrorCode::kTooLarge))
    return error;
  if (single) {
    if (!error.ok())
      problems_.push_back(extra_[begin].path + (not_empty ? kStillHasChildren : ": not deleted: " + error.ToString()));
    return {};
  }
  const size_t middle = begin + (end - begin) / 2;
  const client::Error later = DeleteRange(target, middle, end);
  return later.ok() ? DeleteRange(target, begin, middle) : later;
}

int Pruner::Prune(client::BlockingClient& target) {
  problems_.clear();  // of CheckSource
  const client::Error walked = Walk(target, root_, {client::ReadStrength::kLinearizable}, [this](WalkedNode& node) {
    if (env_.interrupted()) return WalkStep::kStop;
    if (!node.denied) return Visit(node.path, node.stat) ? WalkStep::kGoOn : WalkStep::kSkipChildren;
    if (node.path != spared_ && !IsInSystemSubtree(chroot_, node.path))
      problems_.push_back(node.path + ": not examined; use --auth with an identity that has READ permission");
    return WalkStep::kSkipChildren;
  });
  if (env_.interrupted()) return env_.Interrupted("nothing was deleted; run the same command again");
  if (!walked.ok() && walked.code != client::ErrorCode::kNoNode) return env_.Fail(walked, root_);
  if (const int code = RefuseMistake(); code != kExitOk) return code;
  for (size_t end = extra_.size(); end > 0; end -= std::min(end, kPruneBatch)) {
    if (env_.interrupted()) return Abort(env_.Interrupted("run the same command again to delete the rest"));
    const client::Error error = DeleteRange(target, end - std::min(end, kPruneBatch), end);
    if (!error.ok()) return Abort(env_.Fail(error, extra_[end - 1].path));
  }
  return kExitOk;
}

int Pruner::Prune(ZooKeeperPeer& target) {
  for (std::vector<std::string> waiting = {root_}; !waiting.empty();) {
    const size_t rest = waiting.size() - std::min(waiting.size(), kPruneBatch);
    const auto nodes = target.Read({waiting.begin() + static_cast<ptrdiff_t>(rest), waiting.end()});
    if (!nodes.ok()) return env_.Fail(nodes.status());
    waiting.resize(rest);
    for (const PeerNode& node : *nodes) {
      if (node.missing || !Visit(node.path, node.stat)) continue;
      for (const std::string& name : node.children) {
        std::string child = ChildPath(node.path, name);
        if (child != spared_) waiting.push_back(std::move(child));  // it need not even be readable
      }
    }
  }
  if (const int code = RefuseMistake(); code != kExitOk) return code;
  for (size_t end = extra_.size(); end > 0; end -= std::min(end, kPruneBatch)) {
    if (env_.interrupted()) return Abort(env_.Interrupted("run the same command again to delete the rest"));
    std::vector<std::string> paths;
    for (size_t i = end; i > 0 && paths.size() < kPruneBatch; --i) paths.push_back(extra_[i - 1].path);
    const auto results = target.Delete(paths);
    if (!results.ok()) return Abort(env_.Fail(results.status()));
    for (size_t i = 0; i < paths.size(); ++i) {
      const absl::Status& result = (*results)[i];
      extra_[end - 1 - i].deleted = result.ok();
      if (result.ok()) continue;
      problems_.push_back(absl::IsFailedPrecondition(result) ? paths[i] + kStillHasChildren
                                                             : absl::StrCat("not deleted: ", result.message()));
    }
  }
  return kExitOk;
}

std::vector<std::string> Pruner::Unconfirmed() const {
  std::vector<std::string> paths(source_.begin(), source_.end());  // order-free: sorted below
  std::sort(paths.begin(), paths.end());
  return paths;
}

uint64_t Pruner::deleted() const {
  return static_cast<uint64_t>(std::count_if(extra_.begin(), extra_.end(), [](const Extra& e) { return e.deleted; }));
}

std::vector<std::string> Pruner::DeletedSubtrees() const {
  std::set<std::string_view> gone;
  for (const Extra& extra : extra_) {
    if (extra.deleted) gone.insert(extra.path);
  }
  std::vector<std::string> tops;
  for (const std::string_view path : gone) {
    if (!gone.contains(ParentPath(path))) tops.emplace_back(path);
  }
  return tops;
}

void Pruner::Print() const {
  for (const std::string& path : DeletedSubtrees()) env_.io.out << "Deleted " << env_.Shown(path) << "\n";
  env_.io.out << Grouped(deleted()) << " znodes that the source does not have were deleted" << std::endl;
}

int Pruner::Verdict() const {
  if (problems_.empty()) return kExitOk;
  for (size_t i = 0; i < std::min(problems_.size(), kPruneProblemsShown); ++i) env_.Notice(problems_[i]);
  return env_.Refuse(absl::StrCat("the mirror is incomplete: ", Grouped(problems_.size()),
                                  " znodes could not be examined or deleted; stop the target's clients, check the "
                                  "permissions, and run the command again"));
}

}  // namespace synod::cli
