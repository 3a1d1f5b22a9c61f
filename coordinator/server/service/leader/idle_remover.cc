#include "coordinator/server/service/leader/idle_remover.h"

#include <algorithm>
#include <string>
#include <utility>

namespace synod::service {
namespace {

constexpr absl::Duration kProposalLost = absl::Seconds(10);
constexpr size_t kProposedMax = 1000;  // at a time

}  // namespace

void IdleRemover::Update(bool leading_and_caught_up, Term term, absl::Duration now) {
  if (leading_and_caught_up == active_ && term == term_) return;
  active_ = leading_and_caught_up;
  term_ = term;
  allowed_ = 0;
  refilled_ = now;
  proposed_.clear();
}

std::vector<tree::IdleNode> IdleRemover::Due(const tree::DataTree& tree, tree::IdleBounds bounds, absl::Duration now) {
  if (!active_ || per_minute_ == 0) return {};
  const double per_second = per_minute_ / 60.0;
  allowed_ = std::min(allowed_ + per_second * absl::ToDoubleSeconds(now - refilled_), std::max(per_second, 1.0));
  refilled_ = now;
  for (auto it = proposed_.begin(); it != proposed_.end();) {
    it = now - it->second >= kProposalLost ? proposed_.erase(it) : std::next(it);
  }
  if (allowed_ < 1 || proposed_.size() >= kProposedMax) return {};
  // The oldest due come first, so those already proposed are among the first found.
  const auto wanted = std::min({static_cast<size_t>(allowed_), kProposedMax - proposed_.size(), kProposedMax / 4});
  // Beside an older release, the removal of an unused container is refused (L6). That must not hold up the others.
  if (proposed_.size() >= kProposedMax / 2) bounds.unused = Zxid(0);
  std::vector<tree::IdleNode> due;
  for (tree::IdleNode& node : tree.FindIdle(bounds, proposed_.size() + wanted)) {
    if (due.size() == wanted) break;
    if (!proposed_.try_emplace(node.path, now).second) continue;
    due.push_back(std::move(node));
  }
  allowed_ -= static_cast<double>(due.size());
  return due;
}

void IdleRemover::NotProposed(std::string_view path) {
  auto it = proposed_.find(std::string(path));
  if (it != proposed_.end()) proposed_.erase(it);
}

}  // namespace synod::service
