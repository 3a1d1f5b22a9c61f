#include "tests/sim/brokers/transactions/checker.h"

#include <algorithm>
#include <optional>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "broker/cluster/znode_layout.h"
#include "broker/group/pending_offsets.h"
#include "broker/model/record_batch.h"
#include "broker/model/transaction_marker.h"
#include "tests/sim/brokers/offset_path.h"
#include "tests/sim/brokers/transactions/topics.h"

namespace synod::sim {
namespace {

using broker::transaction::Bump;
using broker::transaction::State;

broker::transaction::Participants AsParticipant(const broker::replication::Partition& partition) {
  return {.partitions = {{partition.topic_id(), {partition.name().partition}}}};
}

// The transaction state that follows from a log's batches.
struct Replay {
  explicit Replay(std::string_view batches) {
    std::map<int64_t, int16_t> epochs;
    while (!batches.empty()) {
      const broker::BatchHeader header = broker::BatchHeader::Decode(batches);
      if (const auto marker = broker::DecodeMarker(batches)) {
        markers.emplace_back(header.base_offset, *marker);
        const auto ended = open.extract(header.producer_id);
        if (!ended.empty() && !marker->commit)
          aborted.push_back({header.producer_id, ended.mapped().first_offset, header.base_offset});
      } else if (header.transactional() && header.record_count > 0) {
        open.try_emplace(header.producer_id, broker::log::OpenTransaction{header.base_offset, header.producer_epoch});
        if (header.producer_epoch < epochs[header.producer_id]) fenced_offset = header.base_offset;
      }
      epochs[header.producer_id] = std::max(epochs[header.producer_id], header.producer_epoch);
      batches.remove_prefix(header.size_bytes());
    }
    std::sort(aborted.begin(), aborted.end(),
              [](const auto& a, const auto& b) { return a.first_offset < b.first_offset; });
  }

  std::map<int64_t, broker::log::OpenTransaction> open;
  std::vector<broker::log::AbortedTransaction> aborted;
  std::vector<std::pair<int64_t, broker::TransactionMarker>> markers;  // with their offsets
  int64_t fenced_offset = -1;  // of records that follow a later epoch of their producer
};

bool HasBatchAt(std::string_view batches, int64_t offset) {
  while (!batches.empty() && broker::BatchHeader::Decode(batches).base_offset < offset)
    batches.remove_prefix(broker::BatchHeader::Decode(batches).size_bytes());
  return !batches.empty() && broker::BatchHeader::Decode(batches).base_offset == offset;
}

}  // namespace

TransactionChecker::TransactionChecker(World* world, EnsembleBelow* below, const ClusterJudge* cluster,
                                       const ClusterJudge::Brokers* brokers, TransactionTruth* truth)
    : world_(world), below_(below), cluster_(cluster), brokers_(brokers), truth_(truth) {
  below->Observe([this](const Changes& changes) { See(changes); });
}

// ---- every write of the ensemble ----

void TransactionChecker::See(const Changes& changes) {
  bool relevant = false;
  for (const broker::cluster::ZnodeChange& change : changes) {
    if (Application* const application = ApplicationAt(change.path)) {
      SeeRecord(application, change.data ? broker::transaction::DecodeRecord(*change.data).value() : Record());
      relevant = true;
    } else if (change.path.starts_with(kCopyGroupsPrefix)) {
      SeeGroupZnode(change);
      relevant = true;
    }
  }
  if (relevant) CheckListed();
}

void TransactionChecker::OnRestore(const Changes& nodes) {
  truth_->OnRestore();
  pending_.clear();
  for (const broker::cluster::ZnodeChange& node : nodes) {
    if (node.path.starts_with(kCopyGroupsPrefix)) SeeGroupZnode(node);
    if (Application* const application = ApplicationAt(node.path)) {
      application->stored = broker::transaction::DecodeRecord(*node.data).value();
      truth_->Count("unfinished transactions restored", application->stored.unfinished() ? 1 : 0);
    }
  }
}

Application* TransactionChecker::ApplicationAt(const std::string& path) const {
  if (!path.starts_with(broker::cluster::kTransactionsPath)) return nullptr;
  for (Application& application : truth_->applications()) {
    if (path.ends_with(application.id)) return &application;
  }
  return nullptr;
}

void TransactionChecker::SeeRecord(Application* application, const Record& record) {
  const Record& before = application->stored;
  const std::string what = absl::StrCat(application->id, ": transaction ", before.number);
  const bool continues = before.unfinished() && record.unfinished() && record.number == before.number;
  if (before.state == State::kOngoing && !(continues && record.participants.Includes(before.participants)))
    truth_->Violated(what + " lost a participant before it was decided (T3)");
  if (before.decided() && continues && record.state != before.state)
    truth_->Violated(what + " changed its decision (T1)");
  if (record.producer.id == before.producer.id && record.producer.epoch < before.producer.epoch)
    truth_->Violated(application->id + ": its epoch went back (T6)");
  if (record.state == State::kOngoing && !continues)
    timeouts_[application->id] = world_->now() + absl::Milliseconds(record.timeout_ms);
  if (before.exists() && !truth_->IsForgotten(before.producer.id)) {
    if (before.state == State::kOngoing && record.decided()) SeeDecision(*application, record);
    if (before.decided() && !continues) CheckFinished(*application);
    if (record.producer.id != before.producer.id)
      truth_->Count(record.exists() ? "producer epochs exhausted" : "transactional ids expired");
  }
  truth_->OnStored(application, record);
}

void TransactionChecker::SeeDecision(const Application& application, const Record& record) {
  const int64_t producer_id = application.stored.producer.id;
  bool first = commits_.try_emplace({producer_id, record.number}, record.state == State::kPrepareCommit).second;
  for (const Partition* leader : Leaders()) {
    const auto last = leader->log()->LastMarker(producer_id);
    first = first && !(last && last->number == record.number);
  }
  if (!first)
    truth_->Violated(
        absl::StrCat(application.id, ": transaction ", record.number, " had ended before its decision (T1)"));
  if (record.state == State::kPrepareCommit) return;
  if (record.bump != Bump::kForced)
    return truth_->Count(record.bump == Bump::kSuccessor ? "transactions aborted by a successor"
                                                         : "transactions aborted by their producer");
  truth_->Count(world_->now() >= timeouts_[application.id] ? "transactions timed out"
                                                           : "transactions aborted before their timeout");
}

// "/consumers/G/pending/NAME" or "/consumers/G/offsets/T/P"
void TransactionChecker::SeeGroupZnode(const broker::cluster::ZnodeChange& change) {
  const std::vector<std::string> parts = absl::StrSplit(change.path, '/');
  if (parts.size() == 5 && parts[3] == "pending") {
    pending_.erase(change.path);
    if (!change.data) return;
    broker::group::PendingOffsets offsets(parts[2]);
    if (!offsets.Load(*change.data)) return truth_->Violated(change.path + " is malformed");
    pending_[change.path] = {parts[2], *offsets.Transactions().begin()};
  }
  if (parts.size() != 6 || !change.data) return;
  for (const Application& application : truth_->applications()) {
    if (!application.atomic() || !application.position || change.path != GroupOffsetPath(parts[2], application.input))
      continue;
    if (application.stored.state != State::kPrepareCommit || *change.data != absl::StrCat(*application.position))
      truth_->Violated(absl::StrCat(change.path, " was set to ", *change.data, " without such a commit (T1)"));
  }
}

void TransactionChecker::CheckFinished(const Application& application) {
  const Record& record = application.stored;
  const std::string what = absl::StrCat(application.id, ": transaction ", record.number, " counts as finished, but ");
  for (const Partition* leader : Leaders()) {
    if (!record.participants.Includes(AsParticipant(*leader))) continue;
    const auto last = leader->log()->LastMarker(record.marker().id);
    // A new leader may not know yet how far its predecessor's high watermark was.
    if (!last || last->number != record.number ||
        (last->offset >= leader->high_watermark() && leader->log()->EpochAt(last->offset) == leader->epoch()))
      truth_->Violated(absl::StrCat(what, leader->name().ToString(), " has not replicated its marker (T4)"));
  }
  if (application.finishing == nullptr) return;
  for (const std::string& group : application.finishing->groups) {
    const auto offset = below_->Get(GroupOffsetPath(group, application.input));
    if (!offset || offset->data != absl::StrCat(application.finishing->to))
      truth_->Violated(absl::StrCat(what, "group ", group, " lacks its offset (T4)"));
  }
}

// ---- logs ----

std::vector<const TransactionChecker::Partition*> TransactionChecker::Leaders() const {
  std::vector<const Partition*> leaders;
  for (const broker::TopicPartition& output : kOutputs) {
    const auto state = cluster_->states().states().find(output);
    if (state == cluster_->states().states().end() || state->second.leader == broker::kNoBroker) continue;
    SimBroker& broker = *(*brokers_)[static_cast<size_t>(state->second.leader.value()) - 1];
    if (!broker.up() || broker.leaving()) continue;
    const Partition* const replica = broker.node()->replicas()->Find(output.topic, output.partition);
    // One whose disk has lost the end of its log is about to resign.
    if (replica != nullptr && broker.tampered() && replica->log()->end_in_doubt()) continue;
    if (replica != nullptr && replica->leadership() != nullptr && replica->epoch() == state->second.leader_epoch)
      leaders.push_back(replica);
  }
  return leaders;
}

const TransactionChecker::Record* TransactionChecker::Listing(
    int64_t producer_id, const broker::transaction::Participants& participants) const {
  for (const Application& application : truth_->applications()) {
    const Record& record = application.stored;
    if (record.unfinished() && record.marker().id == producer_id && record.participants.Includes(participants))
      return &record;
  }
  return nullptr;
}

void TransactionChecker::CheckListed() {
  for (const Partition* leader : Leaders()) {
    for (const auto& [producer_id, open] : leader->log()->open_transactions()) {
      if (truth_->IsForgotten(producer_id) || Listing(producer_id, AsParticipant(*leader)) != nullptr) continue;
      truth_->Violated(absl::StrCat(leader->name().ToString(), ": no znode lists the transaction of producer ",
                                    producer_id, " at offset ", open.first_offset, " (T3)"));
    }
  }
  for (const auto& [path, pending] : pending_) {
    const Record* const record = Listing(pending.transaction.producer_id, {.groups = {pending.group}});
    if (record == nullptr || record->number != pending.transaction.number)
      truth_->Violated("no znode lists the transaction of " + path + " (T3)");
  }
}

void TransactionChecker::CheckReplica(SimBroker& broker, const broker::TopicPartition& partition, bool quiet) {
  if (!broker.up() || broker.leaving()) return;
  const Partition* const replica = broker.node()->replicas()->Find(partition.topic, partition.partition);
  if (replica == nullptr) return;
  const broker::log::PartitionLog& log = *replica->log();
  const std::optional<std::string> batches = broker.Bytes(partition, log.end_offset());
  if (!batches || log.damaged_from() >= 0) return;  // ClusterJudge::Damaged waits for its repair
  truth_->Count("replicas replayed");
  const std::string where = absl::StrCat(partition.ToString(), " of broker ", broker.id(), ": ");
  const Replay replay(*batches);
  const auto aborted = log.AbortedTransactions(0, log.end_offset());
  auto open = log.open_transactions();
  // A repair may fetch from a replica that is ahead, and has compacted the first batches of a transaction away.
  for (auto each = open.begin(); partition.topic == kBalancesTopic && broker.tampered() && each != open.end();) {
    const auto replayed = replay.open.find(each->first);
    const bool gone = !HasBatchAt(*batches, each->second.first_offset);
    if (gone && replayed != replay.open.end())
      each->second.first_offset = std::max(each->second.first_offset, replayed->second.first_offset);
    each = gone && replayed == replay.open.end() ? open.erase(each) : std::next(each);
  }
  if (replay.open != open) truth_->Violated(where + "its open transactions are not those of its log (T10)");
  // Compaction may remove the first batches of an aborted transaction before its index entry.
  if (partition.topic != kBalancesTopic && replay.aborted != aborted)
    truth_->Violated(where + "its aborted transactions are not those of its log (T10)");
  if (replay.fenced_offset >= 0)
    truth_->Violated(absl::StrCat(where, "offset ", replay.fenced_offset, " has a fenced epoch (T6)"));
  std::map<int64_t, broker::log::StoredMarker> last;
  for (const auto& [offset, marker] : replay.markers) {
    // A repair repeats an abort marker that its source has compacted away (B44). The read below judges its effect.
    if (partition.topic == kBalancesTopic && !marker.commit && marker.number < 0) continue;
    const int32_t floor = std::exchange(last[marker.producer_id], {marker.number, offset}).number;
    if (truth_->IsForgotten(marker.producer_id)) continue;
    const auto decision = commits_.find({marker.producer_id, marker.number});
    if (decision == commits_.end() || decision->second != marker.commit)
      truth_->Violated(absl::StrCat(where, "the marker at offset ", offset, " has no such decision (T1)"));
    // Numbers wrap.
    if (floor >= 0 && ((floor - marker.number) & INT32_MAX) < INT32_MAX / 2)
      truth_->Violated(absl::StrCat(where, "the marker at offset ", offset, " is not above its predecessor (T5)"));
  }
  for (const auto& [producer_id, marker] : last) {
    if (log.LastMarker(producer_id) != marker)
      truth_->Violated(absl::StrCat(where, "it does not know the marker at offset ", marker.offset,
                                    " as its producer's last (T10)"));
  }
  if (quiet) truth_->OnRead(partition, 0, *batches, aborted);
}

// ---- the end ----

void TransactionChecker::CheckDeadlines(absl::Duration healthy, absl::Duration sweep) {
  // The coordinator stores that a transaction is finished a second later.
  constexpr absl::Duration kStoredWithin = absl::Seconds(1);
  const auto overdue = [&](absl::Duration due) { return world_->now() > std::max(due, healthy) + sweep; };
  std::map<int64_t, absl::Duration> due;  // by producer id
  for (const Application& application : truth_->applications()) {
    const Record& record = application.stored;
    if (!record.unfinished()) continue;
    const absl::Duration timeout = due[record.marker().id] = std::max(timeouts_[application.id], healthy);
    if (overdue(record.decided() ? timeout + kStoredWithin : timeout))
      truth_->Violated(
          absl::StrCat(application.id, ": transaction ", record.number, " outlives its timeout and a sweep (T11)"));
  }
  for (const Partition* leader : Leaders()) {
    for (const auto& [producer_id, open] : leader->log()->open_transactions()) {
      if (overdue(due[producer_id]))
        truth_->Violated(absl::StrCat(leader->name().ToString(), ": the transaction at offset ", open.first_offset,
                                      " outlives its timeout and a sweep (T11)"));
    }
  }
  for (const auto& [path, pending] : pending_) {
    if (overdue(due[pending.transaction.producer_id]))
      truth_->Violated(path + " outlives its timeout and a sweep (T11)");
  }
}

std::string TransactionChecker::Unfinished() const {
  for (const Application& application : truth_->applications()) {
    if (application.stored.unfinished()) return application.id + " has an unfinished transaction";
  }
  for (const Partition* leader : Leaders()) {
    if (leader->last_stable_offset() != leader->log()->end_offset())
      return leader->name().ToString() + " is not stable to its end";
  }
  return "";
}

}  // namespace synod::sim
