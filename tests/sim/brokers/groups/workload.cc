#include "tests/sim/brokers/groups/workload.h"

#include <algorithm>
#include <set>

#include "absl/strings/str_cat.h"

namespace synod::sim {

void GroupWorkload::Start() {
  for (size_t place = 0; place < running_.size(); ++place) Replace(place);
  ReplaceLater();
}

void GroupWorkload::Replace(size_t place) {
  Random& random = client_.random();
  if (running_[place] != nullptr) running_[place]->Stop(/*gracefully=*/!random.OneIn(4));
  SimConsumer::Options options;
  options.number = kFetchLanes + static_cast<int>(consumers_.size());
  options.classic = random.Below(5) < 3;
  options.tenant = tenant_ != nullptr && !options.classic && !calm_ && random.OneIn(2);
  options.regex = options.tenant || random.OneIn(3);
  if (place == 0) options.instance_id = "instance";
  if (!options.classic && random.OneIn(5)) options.assignor = "range";
  running_[place] = &consumers_.emplace_back(options.tenant ? tenant_ : &client_, checker_, options);
}

void GroupWorkload::ReplaceLater() {
  client_.After(absl::Milliseconds(client_.random().Between(50, 1500)), [this] {
    if (calm_) return;
    Replace(client_.random().Below(running_.size()));
    ReplaceLater();
  });
}

void GroupWorkload::Calm() {
  calm_ = true;
  for (size_t place = 0; place < running_.size(); ++place) {
    if (running_[place]->options().tenant) Replace(place);
    running_[place]->StopDroppingReplies();
  }
}

std::string GroupWorkload::WhyNotQuiet() const {
  std::multiset<broker::group::PartitionId> owned;
  std::set<size_t> counts;
  bool uniform = true;
  bool classic = true;
  for (const SimConsumer* consumer : running_) {
    owned.insert(consumer->belief().owned.begin(), consumer->belief().owned.end());
    counts.insert(consumer->belief().owned.size());
    uniform &= !consumer->options().assignor;
    classic &= consumer->options().classic;
  }
  if (classic != checker_->is_classic()) return "the mixed group does not take the protocol of its members";
  if (!std::ranges::equal(owned, checker_->AllPartitions()))
    return absl::StrCat("the members of the mixed group own ", owned.size(), " partitions, not each once (G7)");
  return uniform && *counts.rbegin() > *counts.begin() + 1 ? "the mixed group is not balanced (G7)" : "";
}

void GroupWorkload::Stop() {
  for (SimConsumer* consumer : running_) consumer->Stop(/*gracefully=*/true);
}

}  // namespace synod::sim
