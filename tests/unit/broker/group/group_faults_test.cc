// Consumer groups under faults, from seeds: several coordinators on one ensemble, members that come, go, die, stall and
// commit, links that break, answers that get lost, slots that move. What must hold then (B7, B8):
//   - what a member is assigned in a generation belongs to nobody else in that generation
//   - an acknowledged commit is seen by every fetch that begins after it, at whatever coordinator
//   - once the faults stop, every group settles: all its members in one generation, all partitions given out
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "broker/slots/slot_lookup.h"
#include "tests/support/search_share.h"
#include "tests/unit/broker/group/coordinator_harness.h"

namespace synod::broker::group {
namespace {

constexpr int32_t kPartitions = 6;
constexpr absl::Duration kSession = absl::Seconds(6);

// Who was given which partition in which generation, by whatever coordinator; and what was committed.
struct Truth {
  std::map<std::string, std::string> owners;    // "group/generation/partition" to member id
  std::map<std::string, int64_t> acknowledged;  // "group/partition": the largest offset whose commit was acknowledged
  std::map<std::string, int64_t> attempted;     // and the largest that anybody tried
};

// A consumer as clients are: finds the coordinator, joins, assigns if it leads, sends heartbeats, commits ever larger
// offsets, begins where the last one stopped. One request at a time; an answer to one that it gave up is thrown away.
class Consumer : public std::enable_shared_from_this<Consumer> {
 public:
  Consumer(CoordinatorHarness* cluster, Truth* truth, std::string group, std::string instance)
      : cluster_(cluster), truth_(truth), group_(std::move(group)), instance_(std::move(instance)) {}

  void Begin() { Again(absl::ZeroDuration()); }
  // Without a word, as a process that is killed.
  void Die() { ++turn_; }
  // Hears and says nothing for a while, then goes on where it was.
  void Stall(absl::Duration time) { stalled_until_ = cluster_->loop.now() + time; }
  void Leave() {
    if (GroupCoordinator* const coordinator = Find())
      coordinator->Leave(group_, {{member_id_, Instance()}}, [](auto&&...) {});
    Die();
  }

  int32_t generation() const { return generation_; }
  const std::vector<int32_t>& partitions() const { return partitions_; }
  const std::string& group() const { return group_; }
  const std::string& instance() const { return instance_; }

 private:
  std::optional<std::string> Instance() const { return instance_.empty() ? std::nullopt : std::optional(instance_); }
  MemberIdentity Identity() const { return {member_id_, Instance()}; }

  // By the image of any broker, which may be old.
  GroupCoordinator* Find() {
    if (cluster_->brokers.empty()) return nullptr;
    const auto asked =
        std::next(cluster_->brokers.begin(), static_cast<ptrdiff_t>(cluster_->random.Below(cluster_->brokers.size())));
    const cluster::BrokerInfo* const found = slots::CoordinatorOf(asked->second->image, group_);
    const auto broker = found == nullptr ? cluster_->brokers.end() : cluster_->brokers.find(found->id.value());
    return broker == cluster_->brokers.end() ? nullptr : broker->second->groups.get();
  }

  // The next step, unless this one is over by then.
  void Again(absl::Duration delay) {
    cluster_->loop.PostAfter(delay, [self = shared_from_this(), turn = ++turn_] {
      if (self->turn_ == turn) self->Step();
    });
  }
  // Runs `then` with the answer if it comes in time; else all begins again. Brokers die with requests in their hands.
  template <typename Answer, typename Then>
  auto InTime(Then then) {
    Again(absl::Seconds(70));
    return [self = shared_from_this(), turn = turn_, then](Answer answer) {
      if (self->turn_ != turn) return;
      const absl::Duration wait = self->stalled_until_ - self->cluster_->loop.now();
      if (wait <= absl::ZeroDuration()) return then(std::move(answer));
      self->cluster_->loop.PostAfter(wait, [self, turn, then, answer = std::move(answer)]() mutable {
        if (self->turn_ == turn) then(std::move(answer));
      });
    };
  }

  void Step() {
    GroupCoordinator* const coordinator = Find();
    if (coordinator == nullptr) return Again(absl::Milliseconds(100));
    if (generation_ < 0) return Join(coordinator);
    if (cluster_->random.OneIn(5)) return Resume();
    if (cluster_->random.OneIn(2) && !partitions_.empty()) return CommitNext(coordinator);
    coordinator->Heartbeat(group_, Identity(), generation_, InTime<ErrorCode>([this](ErrorCode error) {
                             if (error == ErrorCode::kNone) return Again(absl::Seconds(1));
                             React(error);
                           }));
  }

  void React(ErrorCode error) {
    switch (error) {
      case ErrorCode::kUnknownMemberId:
      case ErrorCode::kFencedInstanceId:  // a real one would stop; here its place is its own
        member_id_.clear();
        [[fallthrough]];
      case ErrorCode::kRebalanceInProgress:
      case ErrorCode::kIllegalGeneration:
        generation_ = -1;
        partitions_.clear();
        return Again(absl::ZeroDuration());
      case ErrorCode::kNotCoordinator:
      case ErrorCode::kCoordinatorNotAvailable:
      case ErrorCode::kCoordinatorLoadInProgress:
        return Again(absl::Milliseconds(100));
      default:
        FAIL() << "an error that no client expects: " << ErrorCodeName(error);
    }
  }

  void Join(GroupCoordinator* coordinator) {
    JoinRequest request = GroupHarness::Request(member_id_);
    request.member = Identity();
    request.session_timeout = kSession;
    request.rebalance_timeout = absl::Seconds(10);
    request.takes_id_first = cluster_->random.OneIn(2);
    coordinator->Join(group_, request, InTime<JoinAnswer>([this](JoinAnswer answer) {
                        if (answer.error == ErrorCode::kMemberIdRequired) {
                          member_id_ = answer.member_id;
                          return Again(absl::ZeroDuration());
                        }
                        if (answer.error != ErrorCode::kNone) return React(answer.error);
                        member_id_ = answer.member_id;
                        Sync(answer);
                      }));
  }

  void Sync(const JoinAnswer& joined) {
    GroupCoordinator* const coordinator = Find();
    if (coordinator == nullptr) return Again(absl::Milliseconds(100));
    SyncRequest request{Identity(), joined.generation, joined.protocol_type, joined.protocol, {}};
    std::vector<std::vector<int32_t>> parts(joined.members.size());
    for (int32_t i = 0; i < kPartitions && !parts.empty(); ++i)
      parts[static_cast<size_t>(i) % parts.size()].push_back(i);
    for (size_t i = 0; i < parts.size(); ++i)
      request.assignments.push_back({joined.members[i].identity.member_id, absl::StrJoin(parts[i], ",")});
    coordinator->Sync(group_, request, InTime<SyncAnswer>([this, generation = joined.generation](SyncAnswer answer) {
                        if (answer.error != ErrorCode::kNone) return React(answer.error);
                        generation_ = generation;
                        partitions_.clear();
                        for (const auto& text : absl::StrSplit(answer.assignment, ',', absl::SkipEmpty()))
                          partitions_.push_back(std::stoi(std::string(text)));
                        for (const int32_t partition : partitions_) {
                          const std::string key = absl::StrCat(group_, "/", generation, "/", partition);
                          const std::string who =
                              instance_.empty() ? member_id_ : instance_;  // a restarted one has its own part again
                          EXPECT_EQ(truth_->owners.emplace(key, who).first->second, who) << key << " was given to two";
                        }
                        Resume();
                      }));
  }

  // Where the last one stopped.
  void Resume() {
    GroupCoordinator* const coordinator = Find();
    if (coordinator == nullptr) return Again(absl::Milliseconds(100));
    const auto before = truth_->acknowledged;
    const auto fetched = InTime<CoordinatorHarness::Fetched>([this](const CoordinatorHarness::Fetched& offsets) {
      if (offsets.error != ErrorCode::kNone) return React(offsets.error);
      for (const int32_t partition : partitions_) next_[partition] = offsets.at("t", partition) + 1;
      Again(absl::ZeroDuration());
    });
    coordinator->FetchOffsets(group_, [this, self = shared_from_this(), before, fetched](ErrorCode error,
                                                                                         const Offsets* offsets) {
      CoordinatorHarness::Fetched answer{error, {}};
      for (int32_t i = 0; i < kPartitions && offsets != nullptr; ++i) {
        const CommittedOffset* const value = offsets->Find("t", i);
        const std::string key = absl::StrCat(group_, "/", i);
        const auto acknowledged = before.find(key);
        const int64_t offset = value == nullptr ? -1 : value->offset;
        EXPECT_GE(offset, acknowledged == before.end() ? -1 : acknowledged->second) << key << ": a commit went back";
        if (value == nullptr) continue;
        answer.offsets[{"t", i}] = *value;
        EXPECT_TRUE(value->metadata.empty() || value->metadata == absl::StrCat(offset))
            << key << ": another's metadata";
      }
      fetched(answer);
    });
  }

  void CommitNext(GroupCoordinator* coordinator) {
    const int32_t partition = partitions_[cluster_->random.Below(partitions_.size())];
    const std::string key = absl::StrCat(group_, "/", partition);
    // Offsets are drawn from one counter, so that "went back" means the same to all who ever owned the partition.
    const int64_t offset = std::max(next_[partition], truth_->attempted[key] + 1);
    next_[partition] = truth_->attempted[key] = offset;
    Commit commit = CoordinatorHarness::OneOffset(group_, "t", partition, offset);
    commit.member = Identity();
    commit.generation = generation_;
    commit.topics[0].partitions[0].value.metadata = cluster_->random.OneIn(3) ? absl::StrCat(offset) : "";
    const auto reply = InTime<ErrorCode>([this](ErrorCode error) {
      if (error == ErrorCode::kNone) return Again(absl::Milliseconds(200));
      React(error);
    });
    coordinator->CommitOffsets(commit, [this, self = shared_from_this(), key, offset, reply](const Commit& answer) {
      const ErrorCode error = answer.topics[0].partitions[0].error;
      if (error == ErrorCode::kNone) truth_->acknowledged[key] = std::max(truth_->acknowledged[key], offset);
      reply(error);
    });
  }

  CoordinatorHarness* const cluster_;
  Truth* const truth_;
  const std::string group_;
  const std::string instance_;  // empty: a dynamic member
  std::string member_id_;
  int32_t generation_ = -1;
  std::vector<int32_t> partitions_;
  std::map<int32_t, int64_t> next_;
  uint64_t turn_ = 0;
  absl::Duration stalled_until_;
};

class Chaos {
 public:
  explicit Chaos(uint64_t seed) : cluster_(seed, {.delay_max = absl::Milliseconds(20)}) {
    cluster_.CreateTopic("t", kPartitions);
    for (int32_t id = 1; id <= 3; ++id) cluster_.Start(id);
    cluster_.Run(absl::Milliseconds(100));
    cluster_.AssignSlots();
    for (int i = 0; i < 9; ++i) StartConsumer();
  }
  ~Chaos() {
    for (const auto& consumer : consumers_) consumer->Die();
  }

  void Disturb() {
    Random& random = cluster_.random;
    const auto id = static_cast<int32_t>(random.Between(1, 3));
    const auto broker = cluster_.brokers.find(id);
    const bool lives = broker != cluster_.brokers.end();
    const auto victim = consumers_.begin() + static_cast<ptrdiff_t>(random.Below(consumers_.size()));
    switch (random.Below(12)) {
      case 0:
        if (lives) cluster_.Kill(id);
        break;
      case 1:
        if (lives) broker->second->client->Cut();
        break;
      case 2:
        if (lives) broker->second->client->Expire();
        break;
      case 3:
        // A slot moves, and its owner does not see it.
        if (const auto owner = cluster_.OwnerOf(slots::SlotOf((*victim)->group()));
            owner && lives && broker->second->registration) {
          const auto former = cluster_.brokers.find(owner->broker.value());
          if (former != cluster_.brokers.end()) former->second->client->HoldImage(true);
          cluster_.Give(slots::SlotOf((*victim)->group()), {id, *broker->second->registration});
        }
        break;
      case 4:
        if (lives) broker->second->client->lose_one_in = random.OneIn(2) ? 20 : 0;
        break;
      case 5:
        if (lives) broker->second->client->refuse_one_in = random.OneIn(2) ? 20 : 0;
        break;
      case 6:
        // A slot moves though its owner lives.
        if (lives && broker->second->registration)
          cluster_.Give(slots::SlotOf((*victim)->group()), {id, *broker->second->registration});
        break;
      case 7:
        (*victim)->Stall(absl::Seconds(random.Below(12)));
        break;
      case 8:
      case 9:
        Replace(victim);
        break;
      default:
        if (!lives) {
          cluster_.Start(id);
        } else if (random.OneIn(2)) {
          broker->second->client->HoldImage(false);
          broker->second->client->Heal();
        }
    }
    cluster_.Run(absl::Milliseconds(random.Below(1500)));
    if (random.OneIn(2)) cluster_.AssignSlots();
  }

  void Calm() {
    for (int32_t id = 1; id <= 3; ++id) {
      if (cluster_.brokers.count(id) == 0) cluster_.Start(id);
      auto& client = *cluster_.brokers[id]->client;
      client.lose_one_in = client.refuse_one_in = 0;
      client.HoldImage(false);
      client.Heal();
    }
    for (int i = 0; i < 90; ++i) {
      cluster_.Run(absl::Seconds(1));
      cluster_.AssignSlots();
    }
  }

  void ExpectSettled() {
    std::map<std::string, std::set<int32_t>> generations;
    std::map<std::string, std::multiset<int32_t>> partitions;
    for (const auto& consumer : consumers_) {
      generations[consumer->group()].insert(consumer->generation());
      partitions[consumer->group()].insert(consumer->partitions().begin(), consumer->partitions().end());
    }
    for (const auto& [group, members] : generations) {
      EXPECT_EQ(members.size(), 1u) << group << " is not in one generation";
      EXPECT_EQ(partitions[group], (std::multiset<int32_t>{0, 1, 2, 3, 4, 5})) << group;
    }
    EXPECT_FALSE(truth_.acknowledged.empty());
    for (const auto& [key, offset] : truth_.acknowledged) {
      const size_t slash = key.find('/');
      const auto stored =
          cluster_.ensemble.Get(absl::StrCat("/consumers/", key.substr(0, slash), "/offsets/t", key.substr(slash)));
      EXPECT_GE(std::stoll(stored ? stored->data : "-1"), offset) << key;
    }
  }

 private:
  void StartConsumer() {
    const std::string group = absl::StrCat("group", cluster_.random.Below(3));
    StartConsumer(group, cluster_.random.OneIn(4) ? absl::StrCat("static", ++instances_) : "");
  }
  void StartConsumer(const std::string& group, const std::string& instance) {
    consumers_.push_back(std::make_shared<Consumer>(&cluster_, &truth_, group, instance));
    consumers_.back()->Begin();
  }
  // By another one, or by the next process of the same static member.
  void Replace(std::vector<std::shared_ptr<Consumer>>::iterator victim) {
    const std::shared_ptr<Consumer> old = *victim;
    consumers_.erase(victim);
    const bool restarts = !old->instance().empty() && cluster_.random.OneIn(2);
    restarts || cluster_.random.OneIn(2) ? old->Die() : old->Leave();
    restarts ? StartConsumer(old->group(), old->instance()) : StartConsumer();
  }

  CoordinatorHarness cluster_;
  Truth truth_;
  std::vector<std::shared_ptr<Consumer>> consumers_;
  int instances_ = 0;
};

TEST(GroupFaults, NothingIsGivenTwiceNoCommitGoesBackAndAllSettles) {
  for (uint64_t seed = 1; seed <= SearchShare(60u) && !::testing::Test::HasFailure(); ++seed) {
    SCOPED_TRACE(absl::StrCat("seed ", seed));
    Chaos chaos(seed);
    for (int i = 0; i < 100; ++i) chaos.Disturb();
    chaos.Calm();
    chaos.ExpectSettled();
  }
}

}  // namespace
}  // namespace synod::broker::group
