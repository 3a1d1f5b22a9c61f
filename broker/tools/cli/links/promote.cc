// link promote: fences the source, waits until both clusters are equal, and makes the topics writable (C5 to C7).
#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

#include "broker/cluster/links/acl_copy.h"
#include "broker/tools/cli/links/acl_check.h"
#include "broker/tools/cli/links/compare_groups.h"
#include "broker/tools/cli/links/compare_logs.h"
#include "broker/tools/cli/links/fence.h"
#include "broker/tools/cli/links/inventory.h"
#include "broker/tools/cli/links/link_command.h"
#include "broker/tools/cli/links/queries.h"
#include "broker/tools/cli/links/writable.h"
#include "coordinator/cli/progress.h"
#include "coordinator/cli/waiting.h"

namespace synod::cli {
namespace {

namespace cluster = broker::cluster;

constexpr absl::Duration kPromotionPoll = absl::Milliseconds(250);
constexpr absl::Duration kPromotionProgress = absl::Seconds(2);
constexpr size_t kBatchesComparedAtOnce = 1000;

std::string WholeSeconds(absl::Duration time) { return absl::FormatDuration(absl::Ceil(time, absl::Seconds(1))); }

// It keeps nothing but the fence and its record, so it can be interrupted and run again. Behind the fence, its number
// of round trips does not depend on the number of partitions or groups, and it downloads no records.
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
    if (topics_.empty()) {
      if (!o_.execute) return absl::FailedPreconditionError("no topic is left to promote");
      SYNOD_ASSIGN_OR_RETURN(groups_, CompareGroups(command_, link_, topics_, nullptr));
      SayFindings();
      return MakeWritable(command_, {}, {});
    }
    SYNOD_RETURN_IF_ERROR(Plan());
    if (!o_.execute) {
      SayFindings();
      command_.Say("plan", "Nothing was changed; add --execute to do this.");
      return absl::OkStatus();
    }
    SYNOD_RETURN_IF_ERROR(CompareCopiedBatches());
    SYNOD_RETURN_IF_ERROR(SetFence());
    began_at_ = client::MonotonicNow();
    if (const absl::Status equal = Await([this] { return Compare(); }); !equal.ok()) {
      return {equal.code(), absl::StrCat(equal.message(), ". Nothing was promoted. Run the command again to go on",
                                         fence_ ? ", or `synod link unfence` to admit the source's producers" : "")};
    }
    SayFindings();
    command_.Say("step", absl::StrCat("Both clusters have the same end offsets and last leader epochs in ",
                                      Counted(ends_.size(), "partition"), "."));
    return MakeWritable(command_, topics_, ends_);
  }

 private:
  absl::Status CheckTopics() {
    if (link_.link.paused)
      return absl::FailedPreconditionError(absl::StrCat("link ", link_.name, " is paused; run `synod link resume ",
                                                        link_.name, "`, and let it catch up"));
    for (const cluster::LinkFault& fault : link_.report.faults) {
      // The comparison waits for what is unreachable.
      if (fault.reason != cluster::kLinkUnreachable && fault.reason != cluster::kLinkAclNotCopied &&
          (fault.topic.empty() || std::ranges::binary_search(topics_, fault.topic)))
        return absl::FailedPreconditionError(fault.ToString());
    }
    SYNOD_RETURN_IF_ERROR(CheckSourceTopics(command_, link_, topics_));
    for (const std::string& name : topics_) {
      if (link_.topics.at(name).excluded)
        return absl::FailedPreconditionError(
            absl::StrCat("topic ", name, " is excluded, so its copy is incomplete; use `synod link alter ", link_.name,
                         " --stop-excluding-topics`, fail it over, or delete it here"));
      // Otherwise nothing would be compared.
      if (source_.metadata().topics.at(name).partitions.size() <
          std::max<size_t>(PartitionsOfTopics(local_, {name}).size(), 1))
        return absl::UnavailableError("the source does not list all partitions of topic " + name);
      if (std::ranges::any_of(link_.topics.at(name).partitions,
                              [](const auto& entry) { return entry.second.unconfirmed || entry.second.stale; }))
        return absl::FailedPreconditionError("topic " + name +
                                             " is not known to be an exact copy; see `synod link describe`. After "
                                             "--attach, the brokers need a few seconds to compare it");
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
    const auto compare_groups = [this]() -> absl::Status {
      SYNOD_ASSIGN_OR_RETURN(groups_, CompareGroups(command_, link_, topics_, nullptr));
      return absl::OkStatus();
    };
    SYNOD_RETURN_IF_ERROR(o_.execute ? Await(compare_groups) : compare_groups());
    if (!o_.execute) SYNOD_RETURN_IF_ERROR(WarnOfOpenTransactions(partitions, ends));
    SYNOD_RETURN_IF_ERROR(CheckProducerIds(command_, partitions));
    if (!o_.fenced) {
      SYNOD_ASSIGN_OR_RETURN(fence_, SourceFence::Choose(&source_, topics_));
      SYNOD_RETURN_IF_ERROR(fence_->CheckReaders());
    }
    const auto groups =
        std::ranges::count_if(groups_.at_source, [](const auto& entry) { return !entry.second.offsets.empty(); });
    command_.Say("plan", absl::StrCat("Topics: ", SomeNames(topics_), " (", partitions.size(), " partitions, ",
                                      Grouped(first_lag_), " records behind)"));
    command_.Say("plan", absl::StrCat("1. Compare their last batches, and ",
                                      fence_ ? absl::StrCat("fence them at the source with ", fence_->description())
                                             : "rely on you to have stopped their producers",
                                      "."));
    command_.Say("plan", absl::StrCat("2. Wait until they have no open transaction, and have not grown for ",
                                      absl::FormatDuration(o_.settle), "."));
    command_.Say("plan",
                 absl::StrCat("3. Compare their ends, and the offsets of ", groups, " groups, in both clusters."));
    command_.Say("plan", "4. Stop copying them, and make them writable here.");
    return absl::OkStatus();
  }

  absl::Status WarnOfOpenTransactions(const std::vector<TopicPartition>& partitions, const Offsets& earlier_ends) {
    SYNOD_ASSIGN_OR_RETURN(const Offsets stable,
                           AllOffsets(source_, partitions, kafka::kLatest, kafka::Isolation::kReadCommitted));
    for (const TopicPartition& name : partitions) {
      if (stable.at(name) < earlier_ends.at(name))
        command_.Say("warning", absl::StrCat(name.ToString(), " has an open transaction from offset ", stable.at(name),
                                             ", which must end first"));
    }
    return absl::OkStatus();
  }

  void SayFindings() {
    SayInventory(command_, link_, topics_, groups_.at_source);
    for (const std::string& warning : groups_.warnings) command_.Say("warning", warning);
    WarnOfUncopiedAcls(command_, link_);
  }

  // It shows that the logs have one origin. Batches can be large, so it precedes the fence, and --wait applies to each
  // part of it. A fence of this link tells a later run that it is done.
  absl::Status CompareCopiedBatches() {
    SYNOD_ASSIGN_OR_RETURN(const std::vector<std::string> open, fence_ ? fence_->Unfenced() : topics_);
    std::erase_if(copied_, [&](const auto& entry) {
      return link_.topics.at(entry.first.topic).fenced && !std::ranges::binary_search(open, entry.first.topic);
    });
    const size_t all = copied_.size();
    while (!copied_.empty()) {
      Offsets part;
      while (!copied_.empty() && part.size() < kBatchesComparedAtOnce) part.insert(copied_.extract(copied_.begin()));
      SYNOD_RETURN_IF_ERROR(Await([&] { return CompareLastBatches(command_, part); }));
      if (command_.env.interrupted()) return absl::CancelledError("interrupted");
      command_.Say("progress", absl::StrCat("Compared the last batches of ", all - copied_.size(), " of ",
                                            Counted(all, "partition"), "."));
    }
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
    command_.Say("progress", "Fencing the source.");
    SYNOD_RETURN_IF_ERROR(fence_->Set(true));
    command_.Say("step", "The source is fenced.");
    return absl::OkStatus();
  }

  // Repeats `attempt` with new metadata while it is Unavailable, which says what it waits for.
  absl::Status Await(const std::function<absl::Status()>& attempt) {
    const auto overdue = [this](const std::string& why) {
      return absl::UnavailableError(absl::StrCat("after --wait ", absl::FormatDuration(o_.wait), ": ", why));
    };
    const auto tell = [this](const std::string& why) { Tell(why); };
    bool first = true;
    return WaitUntilClear(command_.env,
                          {o_.wait, overdue, tell, absl::ZeroDuration(), kPromotionProgress, kPromotionPoll},
                          [&](const Interrupts&) -> absl::StatusOr<std::string> {
                            if (!std::exchange(first, false)) SYNOD_RETURN_IF_ERROR(Reread());
                            SYNOD_RETURN_IF_ERROR(attempt());
                            return "";
                          });
  }

  void Tell(const std::string& why) {
    if (std::exchange(told_, why) != why) command_.Say("progress", "Waiting: " + why);
  }

  absl::Status Reread() {
    SYNOD_RETURN_IF_ERROR(source_.Refresh());
    SYNOD_RETURN_IF_ERROR(local_.Refresh());
    SYNOD_ASSIGN_OR_RETURN(link_, command_.ReadLink());
    return CheckTopics();
  }

  absl::Status Compare() {
    SYNOD_RETURN_IF_ERROR(WatchEnds());
    SYNOD_ASSIGN_OR_RETURN(const int64_t lag, LagBehind(ends_, /*final=*/true));
    const absl::Duration now = client::MonotonicNow();
    if (lag > 0) {
      const double rest = static_cast<double>(lag) / static_cast<double>(std::max<int64_t>(first_lag_ - lag, 1));
      return absl::UnavailableError(
          absl::StrCat(Grouped(lag), " records are still to be copied",
                       lag < first_lag_ ? "; about " + WholeSeconds((now - began_at_) * rest) + " left" : ""));
    }
    if (now - moved_at_ < o_.settle) {
      const std::string why = "the source must not grow; " + WholeSeconds(moved_at_ + o_.settle - now) + " left";
      // It is a step of its own, so it is told even if it is over before the next report of progress.
      if (!std::exchange(settling_, true)) Tell(why);
      return absl::UnavailableError(why);
    }
    SYNOD_RETURN_IF_ERROR(CompareLastEpochs(command_, ends_));
    SYNOD_ASSIGN_OR_RETURN(groups_, CompareGroups(command_, link_, topics_, &ends_));
    SYNOD_RETURN_IF_ERROR(CheckProducerIds(command_, PartitionsOfTopics(source_, topics_)));
    // No topic, partition or record may have appeared during the comparisons.
    SYNOD_RETURN_IF_ERROR(Reread());
    return WatchEnds();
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

  // The quiet time begins with the first look, and again whenever the source is not known to have been quiet.
  absl::Status WatchEnds() {
    const bool first = ends_.empty();
    absl::Status quiet = ReadFinalEnds(PartitionsOfTopics(source_, topics_));
    if (first || !quiet.ok()) moved_at_ = client::MonotonicNow();
    return quiet;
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
    const Offsets before = std::exchange(ends_, std::move(ends));
    for (const TopicPartition& name : partitions) {
      if (!before.empty() && !before.contains(name))
        return absl::UnavailableError(name.ToString() + " is new at the source");
      if (!before.empty() && before.at(name) != ends_.at(name))
        return absl::UnavailableError(name.ToString() + " still grows at the source; a super user is not fenced");
      if (stable.at(name) < ends_.at(name))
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
      if (!final) copied_[name] = std::min(own.at(name), ends.at(name));
    }
    return lag;
  }

  LinkCommand& command_;
  const LinkOptions& o_;
  BrokerConnections &source_, &local_;
  StoredLink link_;
  const std::vector<std::string> topics_;  // sorted
  std::optional<SourceFence> fence_;
  int64_t first_lag_ = 0;
  Offsets copied_;  // the ends that both clusters had before the fence
  Offsets ends_;    // at the source, behind the fence
  absl::Duration began_at_, moved_at_;
  bool settling_ = false;
  std::string told_;
  ComparedGroups groups_;
};

}  // namespace

absl::Status PromoteLink(LinkCommand& command) {
  SYNOD_ASSIGN_OR_RETURN(StoredLink link, command.ReadLink());
  SYNOD_ASSIGN_OR_RETURN(std::vector<std::string> topics, link.Select(command.options.topics));
  return Promotion(&command, std::move(link), std::move(topics)).Run();
}

}  // namespace synod::cli
