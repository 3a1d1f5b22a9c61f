// link promote: fences the source, waits until both clusters are equal, and makes the topics writable (C5 to C7).
#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "broker/tools/cli/kafka_acls.h"
#include "broker/tools/cli/kafka_groups.h"
#include "broker/tools/cli/kafka_topics.h"
#include "broker/tools/cli/links/fence.h"
#include "broker/tools/cli/links/link_command.h"
#include "broker/tools/cli/links/queries.h"
#include "broker/tools/cli/links/writable.h"
#include "coordinator/cli/progress.h"

namespace synod::cli {
namespace {

namespace cluster = broker::cluster;

constexpr absl::Duration kPromotionPoll = absl::Milliseconds(250);
constexpr absl::Duration kPromotionProgress = absl::Seconds(2);

// It keeps nothing but the fence and its record, so it can be interrupted and run again.
class Promotion {
 public:
  Promotion(LinkCommand* command, StoredLink link, std::vector<std::string> topics)
      : command_(*command),
        o_(command->options),
        source_(*command->source),
        local_(*command->local),
        link_(std::move(link)),
        topics_(std::move(topics)) {}

  absl::Status Run() {
    SYNOD_RETURN_IF_ERROR(CheckTopics());
    if (topics_.empty())
      return o_.execute ? MakeWritable(command_, {}, {}) : absl::FailedPreconditionError("no topic is left to promote");
    SYNOD_RETURN_IF_ERROR(Plan());
    if (!o_.execute) {
      command_.Say("plan", "Nothing was changed; add --execute to do this.");
      return absl::OkStatus();
    }
    SYNOD_RETURN_IF_ERROR(SetFence());
    if (const absl::Status equal = AwaitEquality(); !equal.ok()) {
      return {equal.code(), absl::StrCat(equal.message(), ". Nothing was promoted. Run the command again to go on",
                                         fence_ ? ", or `synod link unfence` to admit the source's producers" : "")};
    }
    for (const std::string& warning : warnings_) command_.Say("warning", warning);
    command_.Say("step", absl::StrCat("Both clusters have the same end offsets and last batches in ", ends_.size(),
                                      " partitions."));
    return MakeWritable(command_, topics_, ends_);
  }

 private:
  absl::Status CheckTopics() const {
    for (const cluster::LinkFault& fault : link_.report.faults) {
      // The comparison waits for what is unreachable.
      if (fault.reason != cluster::kLinkUnreachable &&
          (fault.topic.empty() || std::ranges::binary_search(topics_, fault.topic)))
        return absl::FailedPreconditionError(fault.ToString());
    }
    const kafka::Topics& at_source = source_.metadata().topics;
    for (const std::string& name : topics_) {
      const auto topic = link_.topics.find(name);
      if (topic == link_.topics.end() || !at_source.contains(name) ||
          topic->second.IsReplacedBy(IdOfTopic(at_source.at(name))))
        return absl::FailedPreconditionError("topic " + name + " was deleted; use `synod link failover` for it");
      // Otherwise nothing would be compared.
      if (at_source.at(name).partitions.size() < std::max<size_t>(PartitionsOfTopics(local_, {name}).size(), 1))
        return absl::UnavailableError("the source does not list all partitions of topic " + name);
      if (std::ranges::any_of(topic->second.partitions,
                              [](const auto& entry) { return entry.second.unconfirmed || entry.second.stale; }))
        return absl::FailedPreconditionError("topic " + name +
                                             " is not known to be an exact copy; see `synod link describe`. After "
                                             "--attach, the brokers need a few seconds to compare it");
    }
    if (!o_.topics.empty() || link_.link.ended) return absl::OkStatus();
    const cluster::LinkSelection selection(link_.link);
    for (const auto& [name, topic] : at_source) {
      const bool promoted = link_.topics.contains(name) && link_.topics.at(name).promoted;
      if (!selection.HasTopic(name) || promoted || std::ranges::binary_search(topics_, name)) continue;
      return absl::FailedPreconditionError(
          "the source's topic " + name +
          " is new or not copied; see `synod link describe`, or name the topics to promote");
    }
    return absl::OkStatus();
  }

  absl::Status Plan() {
    const std::vector<TopicPartition> partitions = PartitionsOfTopics(source_, topics_);
    SYNOD_ASSIGN_OR_RETURN(const Offsets ends, AllOffsets(source_, partitions, kafka::kLatest));
    SYNOD_ASSIGN_OR_RETURN(first_lag_, LagBehind(ends, /*final=*/false));
    if (first_lag_ > o_.max_lag) {
      return absl::FailedPreconditionError(
          absl::StrCat("the copy is ", Grouped(first_lag_), " records behind; wait, or raise --max-lag"));
    }
    SYNOD_RETURN_IF_ERROR(CheckReplicated(partitions));
    SYNOD_ASSIGN_OR_RETURN(const size_t groups, CompareGroups(ends, /*final=*/false));
    for (const auto& producer : ProducersOf(source_, partitions).value_or(std::vector<PartitionProducer>())) {
      if (producer.open_from >= 0)
        warnings_.push_back(absl::StrCat(producer.partition.ToString(), " has an open transaction from offset ",
                                         producer.open_from, ", which must end first"));
    }
    for (const std::string& warning : warnings_) {
      if (!o_.execute) command_.Say("warning", warning);
    }
    SYNOD_RETURN_IF_ERROR(CheckProducerIds(command_, partitions));
    if (!o_.fenced) {
      SYNOD_ASSIGN_OR_RETURN(fence_, SourceFence::Choose(&source_, topics_));
      SYNOD_RETURN_IF_ERROR(fence_->CheckReaders());
    }
    command_.Say("plan", absl::StrCat("Topics: ", SomeNames(topics_), " (", partitions.size(), " partitions, ",
                                      Grouped(first_lag_), " records behind)"));
    command_.Say("plan", fence_ ? absl::StrCat("1. Fence them at the source with ", fence_->description(), ".")
                                : "1. Rely on you to have stopped their producers.");
    command_.Say("plan", absl::StrCat("2. Wait until they have no open transaction, and have not grown for ",
                                      absl::FormatDuration(o_.settle), "."));
    command_.Say("plan",
                 absl::StrCat("3. Compare their ends, and the offsets of ", groups, " groups, in both clusters."));
    command_.Say("plan", "4. Stop copying them, and make them writable here.");
    return absl::OkStatus();
  }

  absl::Status SetFence() {
    if (!fence_) return absl::OkStatus();
    // A fence that somebody else has set is neither hidden from the copy nor removed later.
    SYNOD_ASSIGN_OR_RETURN(const std::vector<std::string> open, fence_->Unfenced());
    SYNOD_RETURN_IF_ERROR(command_.store.Change(o_.name, open, [](StoredLink::Topic* topic, auto*) {
      topic->fenced = true;
      return absl::OkStatus();
    }));
    SYNOD_RETURN_IF_ERROR(fence_->Set(true));
    command_.Say("step", "The source is fenced.");
    return absl::OkStatus();
  }

  absl::Status AwaitEquality() {
    began_at_ = moved_at_ = client::MonotonicNow();
    for (absl::Duration told_at = -absl::InfiniteDuration();; absl::SleepFor(kPromotionPoll)) {
      absl::Status status = Compare();
      if (!absl::IsUnavailable(status) && !absl::IsAborted(status)) return status;
      if (command_.env.interrupted()) return absl::CancelledError("interrupted");
      const absl::Duration now = client::MonotonicNow();
      if (now - began_at_ > o_.wait)
        return absl::UnavailableError(
            absl::StrCat("after --wait ", absl::FormatDuration(o_.wait), ": ", status.message()));
      if (now - told_at < kPromotionProgress) continue;
      told_at = now;
      command_.Say("progress", absl::StrCat("Waiting: ", status.message()));
    }
  }

  // Unavailable says what it waits for.
  absl::Status Compare() {
    SYNOD_RETURN_IF_ERROR(source_.Refresh());
    SYNOD_RETURN_IF_ERROR(local_.Refresh());
    SYNOD_ASSIGN_OR_RETURN(link_, command_.ReadLink());
    SYNOD_RETURN_IF_ERROR(CheckTopics());
    const std::vector<TopicPartition> partitions = PartitionsOfTopics(source_, topics_);
    const auto still_quiet = [&] {
      absl::Status quiet = ReadFinalEnds(partitions);
      if (!quiet.ok()) moved_at_ = client::MonotonicNow();
      return quiet;
    };
    SYNOD_RETURN_IF_ERROR(still_quiet());
    SYNOD_ASSIGN_OR_RETURN(const int64_t lag, LagBehind(ends_, /*final=*/true));
    const absl::Duration now = client::MonotonicNow();
    const auto rounded = [](absl::Duration time) { return absl::FormatDuration(absl::Ceil(time, absl::Seconds(1))); };
    if (lag > 0) {
      const double rest = static_cast<double>(lag) / static_cast<double>(std::max<int64_t>(first_lag_ - lag, 1));
      return absl::UnavailableError(
          absl::StrCat(Grouped(lag), " records are still to be copied",
                       lag < first_lag_ ? "; about " + rounded((now - began_at_) * rest) + " left" : ""));
    }
    SYNOD_RETURN_IF_ERROR(CompareLastBatches(now + kPromotionProgress));
    if (now - moved_at_ < o_.settle)
      return absl::UnavailableError("the source must not grow; " + rounded(moved_at_ + o_.settle - now) + " left");
    SYNOD_RETURN_IF_ERROR(CompareGroups(ends_, /*final=*/true).status());
    SYNOD_RETURN_IF_ERROR(CheckProducerIds(command_, partitions));
    return still_quiet();
  }

  absl::Status CompareLastBatches(absl::Duration until) {
    for (const auto& [partition, end] : ends_) {
      if (compared_[partition] == end) continue;
      if (client::MonotonicNow() > until)
        return absl::UnavailableError(
            absl::StrCat("comparing the last batch of partition ", compared_.size(), " of ", ends_.size()));
      SYNOD_ASSIGN_OR_RETURN(const auto there, BatchAt(source_, partition, end - 1));
      SYNOD_ASSIGN_OR_RETURN(const auto here, BatchAt(local_, partition, end - 1));
      if (there && here && !cluster::IsSameBatch(*there, *here))
        return absl::FailedPreconditionError(absl::StrCat(partition.ToString(), " has diverged at offset ", end - 1));
      compared_[partition] = end;
    }
    return absl::OkStatus();
  }

  // With too few replicas, records that were acknowledged by the leader alone can lie above the high watermark.
  absl::Status CheckReplicated(const std::vector<TopicPartition>& partitions) const {
    for (const TopicPartition& name : partitions) {
      const kafka::Partition* const partition = source_.metadata().Find(name);
      if (partition == nullptr || partition->in_sync.size() < partition->replicas.size())
        return absl::UnavailableError(name.ToString() + " is under-replicated at the source");
    }
    return absl::OkStatus();
  }

  absl::Status ReadFinalEnds(const std::vector<TopicPartition>& partitions) {
    if (fence_) {
      SYNOD_ASSIGN_OR_RETURN(const std::vector<std::string> open, fence_->Unfenced());
      if (!open.empty()) return absl::UnavailableError("a broker of the source lacks the fence of " + SomeNames(open));
    }
    SYNOD_RETURN_IF_ERROR(CheckReplicated(partitions));
    SYNOD_ASSIGN_OR_RETURN(const Offsets stable,
                           AllOffsets(source_, partitions, kafka::kLatest, kafka::Isolation::kReadCommitted));
    SYNOD_ASSIGN_OR_RETURN(Offsets ends, AllOffsets(source_, partitions, kafka::kLatest));
    ends_.swap(ends);
    for (const TopicPartition& name : partitions) {
      if (ends.contains(name) && ends[name] != ends_[name])
        return absl::UnavailableError(name.ToString() + " still grows at the source; a super user is not fenced");
      if (stable.at(name) < ends_[name])
        return absl::UnavailableError(name.ToString() + " has an open transaction at the source");
    }
    return absl::OkStatus();
  }

  absl::StatusOr<int64_t> LagBehind(const Offsets& ends, bool final) {
    const std::vector<TopicPartition> partitions = PartitionsOfTopics(source_, topics_);
    SYNOD_ASSIGN_OR_RETURN(const Offsets own, AllOffsets(local_, partitions, kafka::kLatest));
    int64_t lag = 0;
    for (const TopicPartition& name : partitions) {
      if (final && own.at(name) > ends.at(name))
        return absl::UnavailableError(name.ToString() + " is longer here than at the source");
      lag += std::clamp<int64_t>(ends.at(name) - own.at(name), 0, INT64_MAX - lag);
    }
    return lag;
  }

  absl::StatusOr<std::map<std::string, ReadingGroup>> SourceGroups(bool stable) {
    SYNOD_ASSIGN_OR_RETURN(auto groups, GroupsReading(source_, cluster::LinkSelection(link_.link), topics_, stable));
    std::vector<std::string> active;
    for (const auto& [name, group] : groups) {
      if (group.active) active.push_back(name);
    }
    if (active.empty() || o_.active_groups) return groups;
    return absl::FailedPreconditionError("these groups have members at the source: " + SomeNames(active) +
                                         "; stop them, or add --active-groups to let them read some records again");
  }

  // Returns the number of groups. The copies are read first, so that a commit meanwhile does not put them ahead.
  absl::StatusOr<size_t> CompareGroups(const Offsets& ends, bool final) {
    warnings_.clear();
    const std::vector<TopicPartition> partitions = PartitionsOfTopics(source_, topics_);
    SYNOD_ASSIGN_OR_RETURN(Offsets own_starts, AllOffsets(local_, partitions, kafka::kEarliest));
    SYNOD_ASSIGN_OR_RETURN(Offsets starts, AllOffsets(source_, partitions, kafka::kEarliest));
    SYNOD_ASSIGN_OR_RETURN(auto copies, GroupsReading(local_, cluster::LinkSelection(link_.link), topics_));
    SYNOD_ASSIGN_OR_RETURN(const auto groups, SourceGroups(final));
    for (const auto& [name, copy] : copies) {
      if (!groups.contains(name)) warnings_.push_back("group " + name + " has offsets here, and none at the source");
    }
    for (const auto& [name, group] : groups) {
      const ReadingGroup& copy = copies[name];
      for (const auto& [partition, committed] : group.offsets) {
        if (!ends.contains(partition)) continue;
        const int64_t own = copy.offsets.contains(partition) ? copy.offsets.at(partition) : -1;
        const int64_t next = std::max(own, own_starts[partition]);
        const bool skips = next > std::max(committed, starts[partition]);
        if (!skips && (!final || own >= std::min(committed, ends.at(partition)))) continue;
        const std::string difference =
            absl::StrCat("group ", name, " continues at offset ", skips ? next : own, " of ", partition.ToString(),
                         " here, and at ", committed, " at the source");
        if (skips && !copy.active && !o_.force)
          return absl::FailedPreconditionError(difference +
                                               "; reset it here, or add --force to let it skip the records between");
        if (!skips && !copy.active && (!group.active || own < 0)) return absl::UnavailableError(difference);
        warnings_.push_back(difference);
      }
    }
    return groups.size();
  }

  LinkCommand& command_;
  const LinkOptions& o_;
  BrokerConnections &source_, &local_;
  StoredLink link_;
  const std::vector<std::string> topics_;  // sorted
  std::optional<SourceFence> fence_;
  int64_t first_lag_ = 0;
  Offsets ends_;      // at the source
  Offsets compared_;  // the ends at which the last batches were equal
  absl::Duration began_at_, moved_at_;
  std::vector<std::string> warnings_;
};

}  // namespace

absl::Status PromoteLink(LinkCommand& command) {
  SYNOD_ASSIGN_OR_RETURN(StoredLink link, command.ReadLink());
  SYNOD_ASSIGN_OR_RETURN(std::vector<std::string> topics, link.Select(command.options.topics));
  return Promotion(&command, std::move(link), std::move(topics)).Run();
}

}  // namespace synod::cli
