#include "broker/coordination/image_feed.h"

#include <algorithm>
#include <utility>

#include "broker/cluster/znode_layout.h"

namespace synod::broker::coordination {

using cluster::ZnodeChange;

void ImageFeed::Restart() {
  phase_ = Phase::kWaitingForTree;
  told_ = newest_ = 0;
  early_.clear();
  tree_.clear();
  unseen_.clear();
}

ImageFeed::Delta ImageFeed::OnEvents(std::vector<ZnodeEvent> events, int64_t zxid) {
  told_ = std::max(told_, zxid);
  const int64_t complete = Complete(events, told_);
  switch (phase_) {
    case Phase::kWaitingForTree:
      std::move(events.begin(), events.end(), std::back_inserter(early_));
      return std::nullopt;
    case Phase::kWaitingForEvents:
      for (ZnodeEvent& event : events) Merge(std::move(event));
      return FillIfWhole();
    case Phase::kFollowing:
      break;
  }
  std::vector<ZnodeChange> changes;
  changes.reserve(events.size());
  for (ZnodeEvent& event : events) {
    if (event.deleted) {
      changes.push_back({std::move(event.path), std::nullopt, 0, 0, event.zxid});
    } else if (event.node.has_value()) {
      changes.push_back(*std::move(event.node));
    }
  }
  if (changes.empty() && complete <= image_->zxid()) return std::nullopt;
  return image_->Apply(changes, complete);
}

ImageFeed::Delta ImageFeed::OnTree(std::vector<ZnodeChange> nodes, int64_t newest) {
  if (phase_ != Phase::kWaitingForTree) return std::nullopt;
  phase_ = Phase::kWaitingForEvents;
  newest_ = newest;
  for (ZnodeChange& node : nodes) {
    std::string path = node.path;
    tree_.insert_or_assign(std::move(path), std::move(node));
  }
  for (ZnodeEvent& event : early_) Merge(std::move(event));
  early_.clear();
  return FillIfWhole();
}

// The tree may be later than the event, or earlier.
void ImageFeed::Merge(ZnodeEvent event) {
  const auto known = tree_.find(event.path);
  if (event.deleted) {
    if (known != tree_.end() && known->second.czxid <= event.zxid) tree_.erase(known);
    return;
  }
  if (!event.node.has_value()) return;
  if (known == tree_.end()) {
    tree_.emplace(std::move(event.path), *std::move(event.node));
  } else if (known->second.mzxid < event.node->mzxid) {
    known->second = *std::move(event.node);
  }
}

ImageFeed::Delta ImageFeed::FillIfWhole() {
  if (told_ < newest_ || !unseen_.empty()) return std::nullopt;
  phase_ = Phase::kFollowing;
  std::vector<ZnodeChange> nodes;
  nodes.reserve(tree_.size());
  for (auto& [path, node] : tree_) nodes.push_back(std::move(node));
  tree_.clear();
  return image_->Replace(nodes, told_);
}

int64_t ImageFeed::Complete(const std::vector<ZnodeEvent>& events, int64_t zxid) {
  // A server that has nothing new to tell has told the later changes too; what is still unseen may not be read.
  if (events.empty()) unseen_.clear();
  for (const ZnodeEvent& event : events) {
    if (event.deleted || event.node.has_value()) {
      unseen_.erase(event.path);
    } else if (cluster::ParseImagePath(event.path).kind != cluster::ImagePath::Kind::kOther) {
      unseen_.emplace(event.path, event.zxid);
    }
  }
  for (const auto& [path, first] : unseen_) zxid = std::min(zxid, first - 1);
  return zxid;
}

}  // namespace synod::broker::coordination
