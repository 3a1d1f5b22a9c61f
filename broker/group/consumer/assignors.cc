#include "broker/group/consumer/assignors.h"

#include <algorithm>
#include <iterator>
#include <numeric>
#include <set>
#include <utility>

namespace synod::broker::group {
namespace {

class UniformAssignor {
 public:
  explicit UniformAssignor(AssignmentProblem* problem)
      : problem_(*problem),
        held_(problem->members.size()),
        by_load_(problem->subscriptions.size()),
        subscriptions_of_(problem->owners.size()) {
    for (size_t subscription = 0; subscription < problem_.subscriptions.size(); ++subscription) {
      for (const size_t topic : problem_.subscriptions[subscription]) subscriptions_of_[topic].push_back(subscription);
    }
  }

  void Run() {
    KeepOwners();
    AssignUnowned();
    work_ = 0;
    for (bool moved = true; moved;) moved = Balance();
  }

 private:
  // Comparisons of loads while balancing. It runs on the loop.
  static constexpr size_t kWorkMax = 4'000'000;
  using Load = std::pair<size_t, size_t>;  // partitions, member
  using Item = std::pair<size_t, size_t>;  // partition, topic

  Load LoadOf(size_t member) const { return {held_[member].size(), member}; }
  std::set<Load>& PeersOf(size_t member) { return by_load_[problem_.members[member]]; }

  void KeepOwners() {
    for (size_t topic = 0; topic < problem_.owners.size(); ++topic) {
      for (size_t partition = 0; partition < problem_.owners[topic].size(); ++partition) {
        size_t& owner = problem_.owners[topic][partition];
        if (owner != kNoOwner && std::ranges::binary_search(subscriptions_of_[topic], problem_.members[owner])) {
          held_[owner].emplace_back(partition, topic);
        } else {
          owner = kNoOwner;
        }
      }
    }
    for (size_t member = 0; member < held_.size(); ++member) {
      std::ranges::sort(held_[member]);  // moves take from the end, and thus from all topics
      PeersOf(member).insert(LoadOf(member));
    }
  }

  // Topics with little choice come first.
  void AssignUnowned() {
    std::vector<size_t> topics(problem_.owners.size());
    std::iota(topics.begin(), topics.end(), 0);
    std::ranges::stable_sort(topics, {}, [this](size_t topic) { return subscriptions_of_[topic].size(); });
    for (const size_t topic : topics) {
      for (size_t partition = 0; partition < problem_.owners[topic].size(); ++partition) {
        if (problem_.owners[topic][partition] == kNoOwner) Give({partition, topic}, LeastLoaded(topic).second);
      }
    }
  }

  // Takes from the most loaded member until it has nothing to give, then from the next. Returns whether any moved.
  bool Balance() {
    std::set<Load> givers;
    for (size_t member = 0; member < held_.size(); ++member) givers.insert(LoadOf(member));
    bool moved = false;
    while (!givers.empty() && work_ < kWorkMax) {
      const size_t giver = givers.extract(std::prev(givers.end())).value().second;
      std::vector<Item>& held = held_[giver];
      const auto item = std::find_if(held.rbegin(), held.rend(),
                                     [&](const Item& one) { return LeastLoaded(one.second).first + 1 < held.size(); });
      if (item == held.rend()) continue;
      const Load taker = LeastLoaded(item->second);
      givers.erase(taker);
      Give(*item, taker.second);
      PeersOf(giver).erase(LoadOf(giver));
      held.erase(std::next(item).base());
      PeersOf(giver).insert(LoadOf(giver));
      givers.insert({LoadOf(giver), LoadOf(taker.second)});
      moved = true;
    }
    return moved;
  }

  Load LeastLoaded(size_t topic) {
    Load least{SIZE_MAX, kNoOwner};
    for (const size_t subscription : subscriptions_of_[topic]) least = std::min(least, *by_load_[subscription].begin());
    work_ += subscriptions_of_[topic].size();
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
  size_t work_ = 0;
};

}  // namespace

void AssignUniformly(AssignmentProblem* problem) { UniformAssignor(problem).Run(); }

void AssignRanges(AssignmentProblem* problem) {
  std::vector<size_t> members_left(problem->owners.size());
  for (const size_t subscription : problem->members) {
    for (const size_t topic : problem->subscriptions[subscription]) ++members_left[topic];
  }
  std::vector<size_t> next(problem->owners.size());
  for (size_t member = 0; member < problem->members.size(); ++member) {
    for (const size_t topic : problem->subscriptions[problem->members[member]]) {
      std::vector<size_t>& owners = problem->owners[topic];
      const size_t takers = members_left[topic]--;
      for (size_t share = (owners.size() - next[topic] + takers - 1) / takers; share > 0; --share)
        owners[next[topic]++] = member;
    }
  }
}

}  // namespace synod::broker::group
