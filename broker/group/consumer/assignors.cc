#include "broker/group/consumer/assignors.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <utility>

namespace synod::broker::group {
namespace {

class UniformAssignor final : public Assignor {
 public:
  explicit UniformAssignor(AssignmentProblem* problem)
      : problem_(*problem),
        held_(problem->members.size()),
        by_load_(problem->subscriptions.size()),
        subscriptions_of_(problem->owners.size()) {}

  bool Step(size_t* work) override {
    const size_t comparisons = comparisons_;
    if (subscriptions_indexed_ < problem_.subscriptions.size()) {
      *work += IndexSubscription(subscriptions_indexed_++);
    } else if (topics_kept_ < problem_.owners.size()) {
      *work += KeepOwners(topics_kept_++);
    } else if (members_ranked_ < held_.size()) {
      *work += Rank(members_ranked_++);
    } else if (!unowned_.empty()) {
      *work += AssignUnowned();
    } else if (!givers_.empty() || moved_) {
      *work += Balance();
    } else {
      return false;
    }
    *work += comparisons_ - comparisons;
    return true;
  }

 private:
  static constexpr size_t kBalanceComparisonsMax = 4'000'000;
  using Load = std::pair<size_t, size_t>;  // partitions, member
  using Item = std::pair<size_t, size_t>;  // partition, topic

  Load LoadOf(size_t member) const { return {held_[member].size(), member}; }
  std::set<Load>& PeersOf(size_t member) { return by_load_[problem_.members[member]]; }

  // The steps. Each returns its work, besides the comparisons of loads.

  size_t IndexSubscription(size_t subscription) {
    for (const size_t topic : problem_.subscriptions[subscription]) subscriptions_of_[topic].push_back(subscription);
    return 2 * problem_.subscriptions[subscription].size();
  }

  size_t KeepOwners(size_t topic) {
    for (size_t partition = 0; partition < problem_.owners[topic].size(); ++partition) {
      size_t& owner = problem_.owners[topic][partition];
      if (owner != kNoOwner && std::ranges::binary_search(subscriptions_of_[topic], problem_.members[owner])) {
        held_[owner].emplace_back(partition, topic);
      } else {
        owner = kNoOwner;
        unowned_[{subscriptions_of_[topic].size(), topic}].push_back(partition);
      }
    }
    return 10 * problem_.owners[topic].size();
  }

  size_t Rank(size_t member) {
    std::ranges::sort(held_[member]);  // moves take from the end, and thus from all topics
    PeersOf(member).insert(LoadOf(member));
    return 20 + 10 * held_[member].size();
  }

  size_t AssignUnowned() {
    const size_t topic = unowned_.begin()->first.second;
    const std::vector<size_t>& partitions = unowned_.begin()->second;
    Give({partitions[given_of_first_++], topic}, LeastLoaded(topic).second);
    if (given_of_first_ == partitions.size()) {
      unowned_.erase(unowned_.begin());
      given_of_first_ = 0;
    }
    comparisons_max_ = comparisons_ + kBalanceComparisonsMax;
    return 20;
  }

  // Takes from the most loaded member until it has nothing to give, then from the next. If anything moved, another
  // pass follows.
  size_t Balance() {
    if (givers_.empty()) {
      moved_ = false;
      for (size_t member = 0; member < held_.size(); ++member) givers_.insert(LoadOf(member));
      return 20 * held_.size();
    }
    const size_t giver = givers_.extract(std::prev(givers_.end())).value().second;
    std::vector<Item>& held = held_[giver];
    const auto item = std::find_if(held.rbegin(), held.rend(), [&](const Item& one) {
      return comparisons_ < comparisons_max_ && LeastLoaded(one.second).first + 1 < held.size();
    });
    if (item == held.rend()) return held.size();
    const Load taker = LeastLoaded(item->second);
    givers_.erase(taker);
    Give(*item, taker.second);
    PeersOf(giver).erase(LoadOf(giver));
    held.erase(std::next(item).base());
    PeersOf(giver).insert(LoadOf(giver));
    givers_.insert({LoadOf(giver), LoadOf(taker.second)});
    moved_ = true;
    return 60;
  }

  Load LeastLoaded(size_t topic) {
    Load least{SIZE_MAX, kNoOwner};
    for (const size_t subscription : subscriptions_of_[topic]) least = std::min(least, *by_load_[subscription].begin());
    comparisons_ += subscriptions_of_[topic].size();
    return least;
  }

  void Give(Item item, size_t member) {
    PeersOf(member).erase(LoadOf(member));
    held_[member].push_back(item);
    PeersOf(member).insert(LoadOf(member));
    problem_.owners[item.second][item.first] = member;
  }

  AssignmentProblem& problem_;
  std::vector<std::vector<Item>> held_;                // by member
  std::vector<std::set<Load>> by_load_;                // by subscription
  std::vector<std::vector<size_t>> subscriptions_of_;  // by topic
  size_t subscriptions_indexed_ = 0;
  size_t topics_kept_ = 0;
  size_t members_ranked_ = 0;
  // Partitions by their topic's number of subscriptions and by topic, so that topics with little choice come first.
  std::map<std::pair<size_t, size_t>, std::vector<size_t>> unowned_;
  size_t given_of_first_ = 0;
  std::set<Load> givers_;  // that are left in this pass
  bool moved_ = true;      // in this pass; true before the first
  size_t comparisons_ = 0;
  size_t comparisons_max_ = kBalanceComparisonsMax;
};

class RangeAssignor final : public Assignor {
 public:
  explicit RangeAssignor(AssignmentProblem* problem)
      : problem_(*problem), members_left_(problem->owners.size()), next_(problem->owners.size()) {}

  bool Step(size_t* work) override {
    if (served_ == problem_.members.size()) return false;
    const bool counting = counted_ < problem_.members.size();
    const size_t member = counting ? counted_++ : served_++;
    const std::vector<size_t>& topics = problem_.subscriptions[problem_.members[member]];
    *work += topics.size();
    for (const size_t topic : topics) {
      if (counting) {
        ++members_left_[topic];
      } else {
        GiveRange(topic, member);
      }
    }
    return true;
  }

 private:
  void GiveRange(size_t topic, size_t member) {
    std::vector<size_t>& owners = problem_.owners[topic];
    const size_t takers = members_left_[topic]--;
    for (size_t share = (owners.size() - next_[topic] + takers - 1) / takers; share > 0; --share)
      owners[next_[topic]++] = member;
  }

  AssignmentProblem& problem_;
  std::vector<size_t> members_left_;  // by topic
  std::vector<size_t> next_;          // by topic: its first partition without an owner
  size_t counted_ = 0;                // members
  size_t served_ = 0;
};

}  // namespace

std::unique_ptr<Assignor> MakeUniformAssignor(AssignmentProblem* problem) {
  return std::make_unique<UniformAssignor>(problem);
}

std::unique_ptr<Assignor> MakeRangeAssignor(AssignmentProblem* problem) {
  return std::make_unique<RangeAssignor>(problem);
}

}  // namespace synod::broker::group
