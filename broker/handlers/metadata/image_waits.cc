#include "broker/handlers/metadata/image_waits.h"

#include <set>
#include <utility>
#include <vector>

namespace synod::broker::handlers {

void ImageWaits::Until(const std::string& topic, absl::Duration timeout, std::function<bool()> reached,
                       absl::AnyInvocable<void(bool)> done) {
  if (reached()) return done(true);
  const Key key(topic, next_++);
  waits_.emplace(key, Wait{std::move(reached), std::move(done)});
  executor_->PostAfter(timeout, scope_.Bind([this, key] {
    auto wait = waits_.extract(key);
    if (!wait.empty()) wait.mapped().done(false);
  }));
}

void ImageWaits::EndWhen(const std::string& topic, std::function<bool()> reached, Done done) {
  Until(topic, kNobodyWaits, std::move(reached), [done = std::move(done)](bool in_time) mutable {
    done(in_time ? EntryResult{}
                 : EntryResult{ErrorCode::kRequestTimedOut,
                               "timed out waiting for the change to appear in the cluster metadata"});
  });
}

void ImageWaits::OnImage(const cluster::ImageDelta& delta) {
  if (waits_.empty()) return;
  std::set<std::string> topics = delta.topics;
  topics.insert(delta.topic_configs.begin(), delta.topic_configs.end());
  for (const TopicPartition& partition : delta.partitions) topics.insert(partition.topic);
  topics.insert("");
  // A leader is one only while its broker is there, whatever topic it is of; and elections asked for are of any.
  if (!delta.brokers.empty() || delta.admin) {
    for (const auto& [key, wait] : waits_) topics.insert(key.first);
  }
  for (const std::string& topic : topics) Look(topic);
}

void ImageWaits::Look(const std::string& topic) {
  std::vector<Key> reached;
  for (auto at = waits_.lower_bound(Key(topic, 0)); at != waits_.end() && at->first.first == topic; ++at) {
    if (at->second.reached()) reached.push_back(at->first);
  }
  // An answer may begin or end other waits.
  for (const Key& key : reached) {
    auto wait = waits_.extract(key);
    if (!wait.empty()) wait.mapped().done(true);
  }
}

}  // namespace synod::broker::handlers
