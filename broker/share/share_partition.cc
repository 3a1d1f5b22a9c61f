#include "broker/share/share_partition.h"

#include <algorithm>
#include <iterator>

#include "absl/strings/str_cat.h"
#include "broker/cluster/offsets_topic.h"
#include "broker/handlers/records/load_missing.h"
#include "broker/handlers/records/read_failure.h"
#include "coordinator/base/check.h"
#include "coordinator/base/log.h"
#include "coordinator/base/printable.h"

namespace synod::broker::share {
namespace {

constexpr absl::Duration kRetryPause = absl::Milliseconds(250);
// Well below the request timeout of clients.
constexpr absl::Duration kWriteTimeout = absl::Seconds(10);
// A leader with nothing to lend writes nothing, and so would not notice a reset.
constexpr absl::Duration kIdleCheckInterval = absl::Minutes(1);
constexpr size_t kLetterProblemBytesMax = 400;

EntryResult EnsembleProblem() {
  return {ErrorCode::kKafkaStorageError,
          "the ensemble is unavailable or full, so the share group's progress cannot be read or stored"};
}

EntryResult MalformedProblem() {
  return {ErrorCode::kKafkaStorageError, "the share group's stored progress is malformed; reset its offsets"};
}

EntryResult ReadProblem(ErrorCode error) {
  if (error != ErrorCode::kCorruptMessage) return {error, "the leader cannot read its log"};
  return {error, "every replica has lost the next records; see `synod topic accept-gaps`"};
}

}  // namespace

std::shared_ptr<SharePartition> ShareWorld::Open(const std::string& group, const PartitionId& id) {
  SharePartition*& known = partitions[{group, id}];
  if (known != nullptr) return known->shared_from_this();
  auto created = std::make_shared<SharePartition>(this, group, id);
  known = created.get();
  return created;
}

SharePartition::~SharePartition() {
  if (partition_ != nullptr) partition_->Unwatch(this);
  world_.parts.replicas->deadlines()->Cancel(write_deadline_);
  world_.parts.replicas->deadlines()->Cancel(expiry_);
  world_.partitions.erase({group_, id_});
}

cluster::ShareSettings SharePartition::Settings() const {
  return cluster::SettingsOfShareGroup(*world_.parts.options, *world_.parts.image, group_);
}

std::string SharePartition::Subject() const {
  return absl::StrCat("share group ", group_, ", ", partition_->name().ToString());
}

template <typename Function>
auto SharePartition::WhileValid(Function function) {
  return [weak = weak_from_this(), attempt = attempt_, function = std::move(function)](auto&&... arguments) mutable {
    const std::shared_ptr<SharePartition> self = weak.lock();
    if (self != nullptr && self->CheckLeader() == ErrorCode::kNone && self->attempt_ == attempt)
      function(std::forward<decltype(arguments)>(arguments)...);
  };
}

void SharePartition::Watch(Holder holder, Borrower* borrower) {
  borrowers_[holder] = borrower;
  if (window_) Store();  // the group may have been reset while it had no members
}

// ---- the partition ----

ErrorCode SharePartition::CheckLeader() {
  const cluster::ClusterImage& image = *world_.parts.image;
  replication::Partition* const found = world_.parts.replicas->Find(id_.topic, id_.partition);
  const bool leads = found != nullptr && found->CheckLeader(-1) == ErrorCode::kNone;
  if (partition_ != nullptr && (!leads || found != partition_)) {
    std::exchange(partition_, nullptr)->Unwatch(this);
    Drop();
  }
  if (!leads) {
    std::string name;
    const cluster::TopicInfo* const topic = cluster::ReadableTopic(image, id_.topic, &name);
    if (topic == nullptr) return ErrorCode::kUnknownTopicId;
    if (topic == &cluster::OffsetsTopic()) return ErrorCode::kInvalidTopicException;
    return image.partition({name, id_.partition}) == nullptr ? ErrorCode::kUnknownTopicOrPartition
                                                             : ErrorCode::kNotLeaderOrFollower;
  }
  if (partition_ == nullptr) (partition_ = found)->Watch(this);
  // Locks survive a new epoch of the same leader. If another has served the group meanwhile, the next write fails.
  if (window_ && epoch_ != partition_->epoch()) FollowEpoch(epoch_);
  return ErrorCode::kNone;
}

void SharePartition::OnChange(Change change) {
  if (change == Change::kAppended) return;
  if (change == Change::kGone) {
    partition_ = nullptr;
    Drop();
  }
  WakeSoon();
}

void SharePartition::FollowEpoch(LeaderEpoch stored) {
  int64_t common_end = partition_->log()->EndOfEpoch(stored).end_offset;
  if (common_end < 0) common_end = partition_->log()->end_offset();  // a linked partition has only its source's epochs
  if (stored != kNoEpoch && stored != partition_->epoch() && common_end < window_->end_offset()) {
    world_.events.Add({Subject(), "the log ends below the group's position",
                       absl::StrCat("delivering from offset ", common_end, " instead of ", window_->end_offset()),
                       /*warning=*/true});
    window_->ForgetFrom(common_end);
  }
  epoch_ = partition_->epoch();
  Store();
  Settle();
  WakeSoon();
}

// ---- reading the progress ----

void SharePartition::ReadTopic() {
  if (!world_.parts.replicas->session_held()) return Drop(EnsembleProblem());
  reading_ = true;
  world_.queue.Read(cluster::ShareTopicPath(group_, id_.topic),
                    WhileValid([this](bool answered, const cluster::Value* value) {
                      if (!answered) return Drop(EnsembleProblem());
                      const absl::StatusOr<cluster::ShareTopic> topic =
                          value == nullptr ? cluster::ShareTopic() : cluster::DecodeShareTopic(value->data);
                      if (!topic.ok()) return Drop(MalformedProblem());
                      if (id_.partition < topic->partitions) return ReadProgress(*topic);
                      Drop({ErrorCode::kUnknownTopicOrPartition,
                            "the share group is not subscribed to this partition; join it first"});
                    }));
}

void SharePartition::ReadProgress(const cluster::ShareTopic& topic) {
  path_ = cluster::SharePartitionPath(group_, id_.topic, topic.incarnation, id_.partition);
  cluster::ShareProgress fresh;
  if (id_.partition >= topic.initial_partitions) fresh.start_offset = 0;
  world_.queue.Read(path_, WhileValid([this, fresh](bool answered, const cluster::Value* value) {
                      if (!answered) return Drop(EnsembleProblem());
                      auto stored = value == nullptr ? fresh : cluster::DecodeShareProgress(value->data);
                      if (!stored.ok()) return Drop(MalformedProblem());
                      if (stored->leader_epoch > partition_->epoch())
                        return Drop({ErrorCode::kNotLeaderOrFollower, "a later leader serves the share group"});
                      version_ = value == nullptr ? -1 : value->version;
                      stored_bytes_ = value == nullptr ? 0 : value->data.size();
                      Start(*std::move(stored), 0);
                    }));
}

void SharePartition::Start(cluster::ShareProgress stored, int round) {
  if (stored.start_offset == cluster::ShareProgress::kUnset) {
    if (borrowers_.empty()) return Drop({ErrorCode::kUnknownTopicOrPartition, "only a worker's fetch sets the start"});
    const cluster::ShareSettings settings = Settings();
    // With read_committed, an open transaction may still commit records below the high watermark.
    const int64_t end = settings.read_committed ? partition_->last_stable_offset() : partition_->high_watermark();
    absl::StatusOr<log::TimeMatch> match = log::TimeMatch();
    if (settings.start_age == absl::InfiniteDuration()) {
      match->offset = partition_->log()->start_offset();
    } else if (settings.start_age > absl::ZeroDuration()) {
      const int64_t since_ms = world_.parts.clock->WallMillis() - absl::ToInt64Milliseconds(settings.start_age);
      match = handlers::FindTimeUnlessDamaged(*partition_, std::max<int64_t>(since_ms, 0), end);
    }
    if (absl::IsUnavailable(match.status())) {
      return handlers::LoadMissing(world_.parts, *partition_, round,
                                   WhileValid([this, stored, round] { Start(stored, round + 1); }));
    }
    if (!match.ok()) return Drop(ReadProblem(handlers::OnSearchFailed(world_.parts, *partition_, match.status())));
    stored.start_offset = match->offset >= 0 ? match->offset : end;
  }
  reading_ = false;
  window_.emplace(stored);
  FollowEpoch(stored.leader_epoch);
}

// ---- members ----

void SharePartition::Lend(const cluster::ShareSettings& settings, Demand* demand, size_t* bytes_left, Loan* loan) {
  if (!window_) {
    if (!reading_ && Now() >= retry_at_) ReadTopic();
    return;
  }
  if (!writing_ && Now() - stored_at_ > kIdleCheckInterval && world_.queue.waiting_writes() == 0) Store();
  if (loading_ || !HasAvailable(*partition_, *window_, settings)) return;
  const absl::Status status = LendFromLog(*partition_, settings, Now(), &*window_, demand, bytes_left, loan);
  loading_ = !status.ok();
  const auto resume = [this] {
    loading_ = false;
    Wake();
  };
  if (absl::IsUnavailable(status)) {
    handlers::LoadMissing(world_.parts, *partition_, 0, WhileValid(resume));
  } else if (!status.ok()) {
    SLOG_WARN_LIMITED("{}: cannot read the log: {}", Subject(), std::string(status.message()));
    problem_ = ReadProblem(handlers::ErrorOfRead(*partition_, status, window_->NextAvailable(0)));
    // Without a pause, the next waiting fetch would read again at once, and its result would wake this one.
    world_.parts.replicas->deadlines()->After(kRetryPause, WhileValid(resume));
    partition_->CheckInSync();  // another replica may have to lead
  }
  Settle();
}

bool SharePartition::SkipHiddenRecords() {
  constexpr size_t kBytesPerCall = 256 << 10;
  if (!borrowers_.empty() || CheckLeader() != ErrorCode::kNone || !problem_.ok()) return false;
  const int64_t before = window_ ? window_->NextAvailable(0) : -1;
  Demand demand{.records = INT64_MAX, .only_skips = true};
  size_t bytes_left = kBytesPerCall;
  Loan loan;
  Lend(Settings(), &demand, &bytes_left, &loan);
  return reading_ || loading_ || writing_ || (window_ && window_->NextAvailable(0) != before);
}

bool SharePartition::Acknowledge(Holder holder, const std::vector<Acknowledgement>& ranges,
                                 const cluster::ShareSettings& settings) {
  if (!window_ || !window_->Acknowledge(holder, ranges, settings, Now())) return false;
  Settle();
  return true;
}

bool SharePartition::Release(Holder holder) {
  if (CheckLeader() != ErrorCode::kNone || !Holds(holder)) return false;
  window_->Release(holder, Settings());
  Settle();
  return true;
}

void SharePartition::Settle() {
  if (window_->TakeChanged()) {
    Store();
    WakeSoon();
  }
  if (const absl::Duration next = window_->next_expiry(); next < expiry_at_) {
    expiry_at_ = next;
    world_.parts.replicas->deadlines()->Cancel(expiry_);
    expiry_ = world_.parts.replicas->deadlines()->After(next - Now(), WhileValid([this] {
                                                          expiry_at_ = absl::InfiniteDuration();
                                                          window_->Expire(Settings(), Now());
                                                          Settle();
                                                        }));
  }
}

void SharePartition::WakeSoon() {
  if (std::exchange(waking_, true)) return;
  world_.parts.loop->Post([weak = weak_from_this()] {
    const std::shared_ptr<SharePartition> self = weak.lock();
    if (self == nullptr) return;
    self->waking_ = false;
    self->Wake();
  });
}

void SharePartition::Wake() {
  std::map<uint64_t, Borrower*> in_order;
  for (const auto& [holder, borrower] : borrowers_) {
    if (borrower->wait_number() != 0) in_order[borrower->wait_number()] = borrower;
  }
  if (in_order.empty()) return;
  const cluster::ShareSettings settings = Settings();
  for (const auto& [number, borrower] : in_order) {
    if (CheckLeader() == ErrorCode::kNone && window_ && !HasAvailable(*partition_, *window_, settings)) return;
    borrower->Offer(id_);
  }
}

// ---- storing ----

void SharePartition::WhenStored(absl::AnyInvocable<void(bool)> done) {
  waiting_.push_back(std::move(done));
  Store();
}

// Before the write that finishes them, and never summarized, so that no crash and no burst leaves a record without a
// trace.
void SharePartition::LogUnprocessed() {
  const std::vector<Delivery> given_up = window_->TakeGivenUp(), deleted = window_->TakeDeleted();
  if (!deleted.empty())
    SLOG_WARN("{}: skipped offsets {}, which were deleted before they were finished", Subject(), OffsetsText(deleted));
  if (given_up.empty()) return;
  SLOG_WARN("{}: gave up records at the delivery limit: offsets {}, after {} deliveries", Subject(),
            OffsetsText(given_up), given_up.front().count);
  uint64_t count = 0;
  for (const Delivery& range : given_up) count += static_cast<uint64_t>(range.end - range.first);
  sent_.emplace_back([world = &world_, count](bool stored) { world->given_up += stored ? count : 0; });
}

void SharePartition::Store() {
  unsent_ = true;
  if (std::exchange(writing_, true)) return;
  write_deadline_ = world_.parts.replicas->deadlines()->After(kWriteTimeout, WhileValid([this] {
                                                                ++world_.failed_writes;
                                                                Drop(EnsembleProblem());
                                                              }));
  auto make = [self = shared_from_this(), attempt = attempt_]() -> std::optional<cluster::Write> {
    if (self->CheckLeader() != ErrorCode::kNone || self->attempt_ != attempt) return std::nullopt;
    self->unsent_ = false;
    self->window_->OnWriteSent();
    self->LogUnprocessed();
    std::ranges::move(std::exchange(self->waiting_, {}), std::back_inserter(self->sent_));
    cluster::ShareProgress progress = self->window_->Progress(self->epoch_);
    progress.letter_problem = self->letter_problem_;
    std::string data = cluster::EncodeShareProgress(progress);
    self->stored_bytes_ = data.size();
    return self->version_ < 0 ? cluster::Write::Create(self->path_, std::move(data))
                              : cluster::Write::Set(self->path_, std::move(data), self->version_);
  };
  // A write that succeeds is confirmed even if the leadership has moved since.
  auto done = [this, attempt = attempt_](cluster::WriteResult result, int32_t version) {
    if (attempt_ == attempt) OnWritten(result, version);
  };
  world_.queue.Write({std::move(make), std::move(done), stored_bytes_});
}

void SharePartition::OnWritten(cluster::WriteResult result, int32_t version) {
  if (result != cluster::WriteResult::kDone) {
    const bool overwritten = result == cluster::WriteResult::kConflict;
    world_.failed_writes += overwritten ? 0 : 1;
    Drop(overwritten ? EntryResult() : EnsembleProblem());
    return WakeSoon();
  }
  world_.parts.replicas->deadlines()->Cancel(write_deadline_);
  version_ = version;
  stored_at_ = Now();
  writing_ = false;
  problem_ = {};
  for (auto& done : std::exchange(sent_, {})) done(true);
  if (unsent_) Store();
  if (letters_ == nullptr) WriteLetters();
}

void SharePartition::WriteLetters() {
  std::vector<LetterRange> ranges = window_->SentLetterRanges();
  if (ranges.empty()) return;
  const auto finished = [this](const std::vector<LetterRange>& done) {
    for (const LetterRange& range : done) window_->FinishLetters(range.first, range.end);
    EndLetters();
    Store();
    Settle();
  };
  const auto stuck = [this](const std::string& problem) {
    const std::string text = Printable(problem.substr(0, kLetterProblemBytesMax));
    const bool is_news = std::exchange(letter_problem_, text) != text;
    if (is_news) SLOG_WARN_LIMITED("{}: waits for the dead-letter topic {}", Subject(), text);
    // Without members, only a write notices that the group was reset or deleted.
    if (is_news || Now() - stored_at_ > kIdleCheckInterval) Store();
  };
  letters_ = std::make_unique<LetterWriter>(world_.parts, world_.routes, group_, *partition_, std::move(ranges),
                                            LetterWriter::Callbacks{WhileValid(finished), WhileValid(stuck)});
  world_.writing_letters[{group_, id_}] = shared_from_this();
}

void SharePartition::EndLetters() {
  letter_problem_.clear();
  if (std::exchange(letters_, nullptr) == nullptr) return;
  // The caller may hold no reference.
  world_.parts.loop->Post(world_.scope.Bind([world = &world_, key = std::pair(group_, id_)] {
    const auto kept = world->writing_letters.find(key);
    if (kept != world->writing_letters.end() && kept->second->letters_ == nullptr) world->writing_letters.erase(kept);
  }));
}

void SharePartition::Drop(EntryResult problem) {
  if (problem.error == ErrorCode::kKafkaStorageError) SLOG_WARN_LIMITED("{}: {}", Subject(), problem.message);
  if (letters_ != nullptr) {
    SLOG_WARN(
        "share group {}, topic id {}, partition {}: this broker stops writing the dead letters of offsets {}; they get "
        "none if the topic was deleted, or the group was reset or deleted",
        group_, id_.topic.ToString(), id_.partition, OffsetsText(window_->SentLetterRanges()));
  }
  ++attempt_;
  window_.reset();
  EndLetters();
  reading_ = loading_ = writing_ = unsent_ = false;
  retry_at_ = problem.ok() ? -absl::InfiniteDuration() : Now() + kRetryPause;
  problem_ = std::move(problem);
  expiry_at_ = absl::InfiniteDuration();
  world_.parts.replicas->deadlines()->Cancel(expiry_);
  world_.parts.replicas->deadlines()->Cancel(write_deadline_);
  for (auto* const callbacks : {&sent_, &waiting_}) {
    for (auto& done : std::exchange(*callbacks, {})) done(false);
  }
}

void SharePartition::CheckInvariants() const {
  SYNOD_CHECK(writing_ || (!unsent_ && sent_.empty() && waiting_.empty())) << group_ << ": nothing will be stored (Q7)";
  if (!window_) {
    SYNOD_CHECK(!writing_ && !loading_ && letters_ == nullptr) << group_;
    return;
  }
  SYNOD_CHECK(partition_ != nullptr && !reading_) << group_;
  SYNOD_CHECK_LE(expiry_at_, window_->next_expiry()) << Subject() << " (Q6)";
  SYNOD_CHECK(writing_ || letters_ != nullptr || window_->SentLetterRanges().empty()) << Subject() << " (Q8)";
  window_->CheckInvariants();
}

}  // namespace synod::broker::share
