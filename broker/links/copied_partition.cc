#include "broker/links/copied_partition.h"

#include <algorithm>
#include <utility>

#include "broker/cluster/losses.h"
#include "broker/model/agreed_start.h"
#include "broker/replication/log_damage.h"
#include "broker/replication/replica_rewind.h"
#include "broker/replication/replica_start.h"
#include "coordinator/base/check.h"

namespace synod::broker::links {
namespace {

constexpr absl::Duration kIdleAfter = absl::Seconds(2);
// Elections and restarts on either side are no faults.
constexpr absl::Duration kPassingTrouble = absl::Seconds(10);
constexpr absl::Duration kLossReportWait = absl::Seconds(1);
// Most logs have a record sooner, and then nothing has to be stored.
constexpr absl::Duration kLongEmpty = absl::Minutes(1);

LocalLog LocalLogOf(const replication::Partition& partition) {
  const log::PartitionLog& log = *partition.log();
  const cluster::LinkedTopic* const topic = partition.directory()->image().links().Following(partition.topic_id());
  return {.start = log.start_offset(),
          .end = log.end_offset(),
          .high_watermark = partition.high_watermark(),
          .last_epoch = log.last_epoch(),
          .own_epoch = partition.epoch(),
          .tombstone_ms = log.settings().compact ? log.settings().delete_retention_ms : -1,
          .stale_before_ms = topic == nullptr ? 0 : topic->stale_before_ms};
}

}  // namespace

std::shared_ptr<CopiedPartition> CopiedPartition::Open(const LinkContext* context,
                                                       const replication::Replicas* replicas,
                                                       const replication::Partition& partition,
                                                       const cluster::LinkedTopic& topic) {
  const LocalLog log = LocalLogOf(partition);
  std::optional<BatchHeader> last;
  if (log.start < log.end) {
    if (!partition.directory()->responsive()) return nullptr;
    std::string batch;
    const absl::Status read = partition.log()->Read(log.end - 1, log.end, 1, /*at_least_one=*/true, &batch).status();
    if (absl::IsUnavailable(read)) partition.directory()->volume().reads->Post(partition.log()->LoadMissing(0));
    if (!read.ok()) return nullptr;
    if (!batch.empty()) last = BatchHeader::Decode(batch);
  }
  cluster::LinkedPartition stored = topic.partition(partition.name().partition);
  stored.current_ms = std::max(stored.current_ms, topic.since_ms);
  // What follows an attached log was written after its last batch.
  if (stored.current_ms == 0 && last.has_value() && last->max_timestamp <= context->clock->WallMillis())
    stored.current_ms = std::max<int64_t>(last->max_timestamp, 0);
  return std::make_shared<CopiedPartition>(context, replicas, partition, Cursor(stored, last, log));
}

CopiedPartition::CopiedPartition(const LinkContext* context, const replication::Replicas* replicas,
                                 const replication::Partition& partition, const Cursor& cursor)
    : context_(*context),
      replicas_(*replicas),
      name_(partition.name()),
      topic_id_(partition.topic_id()),
      epoch_(partition.epoch()),
      began_at_(context->clock->Monotonic()),
      cursor_(cursor),
      fetch_after_(partition.log()->end_offset()) {}

replication::Partition* CopiedPartition::replica() const {
  replication::Partition* const partition = replicas_.Find(topic_id_, name_.partition);
  return partition != nullptr && partition->linked() && partition->epoch() == epoch_ ? partition : nullptr;
}

LocalLog CopiedPartition::local() const { return LocalLogOf(*replica()); }

// ---- the source's metadata ----

void CopiedPartition::Route(const SourceTopic* topic) {
  const cluster::LinkedTopic* const linked = context_.image->links().Following(topic_id_);
  if (replica() == nullptr || linked == nullptr || cursor_.state().stale) return;
  const auto gone = [&](const char* detail) {
    if (linked->source_id.empty()) cursor_.Doubt();  // nothing else tells a new topic of this name from the old one
    Fail({cluster::kLinkSourceGone, detail});
  };
  if (topic == nullptr || topic->error == ErrorCode::kUnknownTopicOrPartition)
    return gone("the source has no such topic");
  if (topic->error != ErrorCode::kNone) return Fail(FaultOf("Metadata", Code(topic->error)));
  if (linked->IsReplacedBy(topic->id)) return gone("the source's topic was deleted and created again");
  if (name_.partition >= std::ssize(topic->partitions)) return gone("the source has no such partition");
  const SourceLeader& leader = topic->partitions[name_.partition];
  if (routed_ && (leader == leader_ || leader.epoch < leader_.epoch)) return;
  if (leader.broker == kNoBroker) return Fail({cluster::kLinkUnreachable, "the source's partition has no leader"});
  // Such a leader cannot know the last batch, so its answers would prove nothing.
  if (const LeaderEpoch last = local().last_epoch; leader.epoch < last) {
    const bool lasts = cursor_.state().unconfirmed || context_.clock->Monotonic() - worked_at_ > kPassingTrouble;
    if (lasts) cursor_.Doubt();
    return Fail({lasts ? cluster::kLinkDiverged : cluster::kLinkUnreachable,
                 absl::StrCat("the log has records of leader epoch ", last.value(), ", but the source is at ",
                              leader.epoch.value(), "; see `synod link rewind`")});
  }
  ++request_;
  source_id_ = topic->id;
  leader_ = leader;
  routed_ = true;
  idle_ = false;
  cursor_.Restart(local());
}

void CopiedPartition::Fail(cluster::LinkFault fault) {
  ++request_;
  routed_ = false;
  fault_ = std::move(fault);
}

void CopiedPartition::Pause() {
  Fail(fault_.reason == cluster::kLinkUnreachable ? cluster::LinkFault() : fault_);
  worked_at_ = context_.clock->Monotonic();
}

bool CopiedPartition::WantsMetadata(absl::Duration now) const { return !routed_ && now - worked_at_ < kPassingTrouble; }

// ---- requests ----

bool CopiedPartition::Ready() const {
  const replication::Partition* const partition = replica();
  return partition != nullptr && partition->high_watermark() >= fetch_after_;
}

void CopiedPartition::IdleIfQuiet(absl::Duration now) {
  if (idle_ || !fetched_ || now - served_at_ < kIdleAfter || !Ready()) return;
  idle_ = cursor_.verified() && cursor_.step() == Cursor::Step::kFetch && cursor_.Lag(local(), 0).records == 0;
}

protocol::FetchRequest::Topics::Partitions CopiedPartition::NextFetch() const {
  // A fetch of no bytes still gets one batch, and makes a Synod source verify its own copy (B46).
  const bool rejected = fault_.reason == cluster::kLinkInvalid;
  return {.partition = name_.partition,
          .current_leader_epoch = leader_.epoch.value(),
          .fetch_offset = cursor_.FetchOffset(local()),
          .partition_max_bytes = rejected ? 0 : fetch_bytes_};
}

void CopiedPartition::Take(const protocol::OffsetForLeaderEpochResponse::Topics::Partitions& answer) {
  if (answer.error_code != 0) return Fail(FaultOf("OffsetForLeaderEpoch", answer.error_code));
  if (cluster::LinkFault fault = cursor_.OnEpochEnd(local(), answer.end_offset); !fault.reason.empty())
    Fail(std::move(fault));
}

void CopiedPartition::Take(const protocol::ListOffsetsResponse::Topics::Partitions& answer) {
  if (answer.error_code != 0) return Fail(FaultOf("ListOffsets", answer.error_code));
  const LocalLog before = local();
  const TopicSettings& settings = replica()->log()->settings();
  const int64_t lost = FirstUnwantedLoss(before.end, answer.offset, answer.deleted_below, settings.expires());
  const bool misses = lost < answer.offset && Misses(before);
  Cursor next = cursor_;
  cluster::LinkFault fault = next.OnStart(before, answer.offset);
  // Starting over destroys the evidence. Until the loss is durable, the cursor stays, and so it asks again.
  if (fault.reason.empty() && misses && !ReportMissed(lost, answer.offset)) {
    if (context_.clock->Monotonic() - missed_at_ > kLossReportWait)
      Fail({cluster::kLinkBlocked, "no log directory can record the offsets that the source has deleted"});
    return;
  }
  cursor_ = next;
  if (!fault.reason.empty()) return Fail(std::move(fault));
  const int64_t start = misses ? missed_end_ : answer.offset;
  FollowStart(start, answer.deleted_below);
  if (replica() == nullptr) return;
  cursor_.OnLogChanged(local(), {});
  if (local().end < start) return Fail({cluster::kLinkBlocked, "the log directory is full or offline"});
  if (misses) {
    context_.events->Add({name_.ToString(), "the link's source deleted records before they were copied",
                          absl::StrCat("offsets ", lost, " to ", start - 1), /*warning=*/true});
  }
}

// A backup of this copy, or a further link, must also know which deletions were requested.
void CopiedPartition::FollowStart(int64_t start, int64_t deleted_below) {
  const bool expires = replica()->log()->settings().expires();
  replica()->start().FollowSource(start, FirstUnwantedLoss(0, start, deleted_below, expires));
}

bool CopiedPartition::Misses(const LocalLog& log) const {
  const cluster::LinkedTopic* const topic = context_.image->links().Following(topic_id_);
  if (topic == nullptr || log.start < log.end) return true;
  // An empty log begins where the source does if it was attached, or has yet to follow the source from offset 0.
  if (topic->since_ms == 0 && cursor_.state().unconfirmed) return false;
  if (log.end > 0) return true;
  // A cut empties the log if compaction has passed it. The stored time is then that of the former log.
  const bool emptied = topic->partition(name_.partition).rewind_offset > 0;
  return !emptied && cursor_.state().current_ms > topic->since_ms;
}

bool CopiedPartition::FollowsFromZero(const cluster::LinkedTopic& topic) const {
  return replica() != nullptr && replica()->log()->end_offset() == 0 && cursor_.state().current_ms > topic.since_ms &&
         (!routed_ || context_.clock->Monotonic() - began_at_ > kLongEmpty);
}

bool CopiedPartition::ReportMissed(int64_t from, int64_t source_start) {
  // The source's start can move on while the report is written. That is another loss.
  if (missed_end_ <= from || missed_end_ > source_start) {
    missed_end_ = source_start;
    missed_at_ = context_.clock->Monotonic();
  }
  const std::string event = absl::StrCat(topic_id_.ToString(), "/", name_.partition, "/", from, "/", missed_end_);
  return replica()->directory()->losses()->Report(
      {.id = cluster::LossId(cluster::kNotCopiedLoss, event),
       .kind = cluster::kNotCopiedLoss,
       .reason =
           absl::StrCat("the source of link ", context_.name,
                        " deleted these records before they were copied; raise its retention, or the link's throttle"),
       .ranges = {{name_, from, missed_end_}}});
}

void CopiedPartition::Take(const protocol::FetchResponse::Responses::Partitions& answer, ReceiveBuffer* buffer,
                           int64_t asked_ms, size_t response_bytes) {
  if (answer.error_code == Code(ErrorCode::kOffsetOutOfRange)) {
    idle_ = false;
    return cursor_.OnOutOfRange();
  }
  if (answer.error_code != 0) return Fail(FaultOf("Fetch", answer.error_code));
  const LocalLog before = local();
  std::string_view records = answer.records.value_or("");
  const size_t fetched = records.size();
  const bool was_verified = cursor_.verified();
  cursor_.OnTombstonesFrom(answer.tombstones_from);
  cluster::LinkFault fault =
      cursor_.OnRecords(before, answer.high_watermark, asked_ms, context_.clock->WallMillis(), &records);
  idle_ &= answer.high_watermark <= before.end;
  if (fault.reason.empty() || !records.empty()) {
    if (!replica()->rewind().NoteCompaction(records, answer.compacted_offset, answer.high_watermark))
      return Fail({cluster::kLinkBlocked, "the log directory is full or offline"});
  }
  if (!records.empty()) {
    // A log of many markers is appended in small parts, so it is fetched in those.
    const size_t next = records.size() < fetched / 2 ? records.size() : fetch_bytes_;
    fetch_bytes_ = static_cast<int32_t>(std::min<size_t>(2 * next, kFetchBytes));
    Append(records, buffer, &fault);
  } else if (fetched > 0) {
    fetch_bytes_ = kFetchBytes;
  }
  if (!fault.reason.empty()) return Fail(std::move(fault));
  if (!cursor_.verified() || replica() == nullptr) return;
  fetched_ = true;
  if (answer.log_start_offset <= before.end) FollowStart(answer.log_start_offset, answer.deleted_below);
  // An answer with nothing but the last batch does not show that the next one can be copied.
  const bool no_progress = records.empty() && answer.high_watermark > before.end;
  if (no_progress && !was_verified) return;
  starved_ = no_progress && fetched == response_bytes;
  if (starved_) {
    fault_ = {cluster::kLinkUnreachable, absl::StrCat("the source does not send its records from offset ", before.end)};
    return;
  }
  worked_at_ = context_.clock->Monotonic();
  fault_.reason.clear();
}

void CopiedPartition::Append(std::string_view records, ReceiveBuffer* buffer, cluster::LinkFault* fault) {
  served_at_ = context_.clock->Monotonic();
  fetch_after_ = local().end;
  const absl::Status status = replica()->AppendCopied(ShareFrom(buffer, records));
  if (replica() != nullptr) cursor_.OnLogChanged(local(), records);
  if (!status.ok())
    *fault = {absl::IsInvalidArgument(status) ? cluster::kLinkInvalid : cluster::kLinkBlocked,
              std::string(status.message())};
}

void CopiedPartition::AddTo(cluster::LinkReport* report, bool receiving) {
  if (replica() == nullptr) return;
  const absl::Duration now = context_.clock->Monotonic();
  cluster::LinkLag lag = cursor_.Lag(local(), context_.clock->WallMillis());
  // A new leader knows only a much earlier time.
  lag.seconds = std::min(lag.seconds, absl::ToInt64Seconds(now - began_at_));
  if (context_.link().paused) lag.seconds = std::max<int64_t>(lag.seconds, 1);
  ++report->partitions;
  lag.at_least = !routed_ || !cursor_.verified() || !fetched_;
  report->AddLag(name_, lag);
  cluster::LinkFault fault = fault_;
  if (cursor_.state().stale) {
    fault = {cluster::kLinkStale,
             "the source may have removed tombstones that were not copied; `synod link rewind` copies the partition "
             "again, and a higher delete.retention.ms there prevents this"};
  } else if (fault.reason.empty() && !Ready()) {
    fault = {cluster::kLinkBlocked, "the copied records are not replicated; see `synod health`"};
  }
  const bool may_pass = fault.reason == cluster::kLinkUnreachable || fault.reason == cluster::kLinkBlocked;
  if (may_pass && now - worked_at_ < kPassingTrouble) fault.reason.clear();
  // The fault is that of an earlier request.
  if (receiving && fault.reason == cluster::kLinkUnreachable) fault.reason.clear();
  // The copy goes on after a gap, but it must not be promoted while the source may have the records.
  if (const std::vector<replication::Gap> gaps = replica()->damage().repair().Gaps();
      fault.reason.empty() && !gaps.empty()) {
    fault = {cluster::kLinkBlocked,
             absl::StrCat("the copy has lost the offsets ", gaps.front().range.from, " to ", gaps.front().range.to - 1,
                          ", which the source may still have; delete the copy, and the link copies it again")};
  }
  const bool changed = std::exchange(logged_reason_, fault.reason) != fault.reason;
  if (fault.reason.empty()) return;
  fault.topic = name_.topic;
  fault.partition = name_.partition;
  if (changed) context_.LogFault(fault);
  report->Add(std::move(fault));
}

void CopiedPartition::CheckInvariants() const {
  cursor_.CheckInvariants();
  SYNOD_CHECK(fetch_bytes_ > 0 && fetch_bytes_ <= kFetchBytes) << fetch_bytes_;
  if (routed_) {
    SYNOD_CHECK(leader_.broker > kNoBroker && leader_.epoch > kNoEpoch) << name_.ToString();
    SYNOD_CHECK(!cursor_.state().stale) << name_.ToString() << " is stale and still copies (C4)";
    SYNOD_CHECK(!idle_ || (cursor_.verified() && cursor_.step() == Cursor::Step::kFetch)) << name_.ToString();
  }
  if (replica() == nullptr) return;
  const LocalLog log = local();
  SYNOD_CHECK_LE(fetch_after_, log.end) << name_.ToString();
  if (routed_) cursor_.CheckInvariants(log);
}

}  // namespace synod::broker::links
