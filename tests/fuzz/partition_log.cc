// The log of a partition: batches of clients and of other replicas, and what crashes, damage and upkeep make of them.
// Whatever a client wrote, the log must stay one that can be read, cleaned and opened.
//
//   input := { u8 what , u8 number , blob batch if it takes one }*
#include "broker/log/partition_log.h"

#include <algorithm>
#include <array>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/log/log_files.h"
#include "broker/model/record_batch.h"
#include "coordinator/base/bytes.h"
#include "coordinator/base/check.h"
#include "coordinator/base/random.h"
#include "tests/fuzz/batches.h"
#include "tests/fuzz/targets.h"
#include "tests/support/sim_file.h"

namespace synod::fuzz {
namespace {

using broker::BatchHeader;
using broker::LeaderEpoch;
using broker::log::PartitionLog;

constexpr char kPath[] = "/logs/t-0";
constexpr int kStepsMax = 24;

enum class Step : uint8_t {
  kLead,      // appends as leader
  kFollow,    // appends as follower
  kSync,      // and writes a checkpoint
  kCrash,     // and opens again
  kStop,      // in order, and opens again
  kTruncate,  // to the offset `number`
  kDelete,    // records below the offset `number`
  kLookUp,    // by time
  kCompact,   // from now on, and once
  kRotDisk,   // one bit
  kMark,      // a marker whose fields are bits of `number`
  kSettle,    // the high watermark is at the offset `number`
  kCount
};

class Partition {
 public:
  Partition() {
    settings_.segment_bytes = 600;
    settings_.index_interval_bytes = 100;
    settings_.min_cleanable_dirty_ratio = 0;
    SYNOD_CHECK(disk_.CreateDirectories("/logs").ok());
    Open(false);
  }

  void Do(ByteReader* in) {
    auto step = static_cast<Step>(in->U8());
    // Higher values wrap among the first steps only, so that a new step does not change the kept inputs.
    if (step >= Step::kCount) step = static_cast<Step>(static_cast<uint8_t>(step) % static_cast<uint8_t>(Step::kMark));
    const uint8_t number = in->U8();
    const bool takes_batch = step == Step::kLead || step == Step::kFollow;
    const std::string batch = takes_batch ? MendedBatch(in->Blob()) : std::string();
    if (!in->ok() || (takes_batch && batch.empty())) return;
    now_ += 1000;
    Do(step, number, batch);
    log_->CheckInvariants();
    CheckReadable();
  }

 private:
  void Open(bool clean) {
    log_.reset();
    const auto open = [&] { return PartitionLog::Open(&disk_, kPath, broker::TopicId{{1}}, settings_, clean, now_); };
    auto log = open();
    if (rotten_ > 1 && absl::IsFailedPrecondition(log.status())) {  // so that nothing tells whose it was
      SYNOD_CHECK(broker::log::RemoveTree(&disk_, kPath).ok());
      log = open();
    }
    SYNOD_CHECK(log.ok()) << "no state of the files is an error: " << log.status().ToString();
    log_ = *std::move(log);
  }

  void Do(Step step, uint8_t number, const std::string& batch) {
    switch (step) {
      case Step::kLead:
        epoch_ = std::max({epoch_, log_->last_epoch(), LeaderEpoch(number)});  // of one that leads they rise
        SYNOD_CHECK(log_->AppendAsLeader(batch, epoch_, now_).ok());
        return;
      case Step::kFollow:
        return Follow(number, batch);
      case Step::kSync:
        return Sync();
      case Step::kCrash: {
        Random random(number);
        log_.reset();
        disk_.Crash(&random);
        return Open(false);
      }
      case Step::kStop:
        SYNOD_CHECK(log_->CloseCleanly().ok());
        return Open(true);
      case Step::kTruncate:
        if (log_->TruncateTo(number).ok()) return;
        SYNOD_CHECK(rotten_ > 0 && log_->damaged_from() >= 0 && log_->damaged_from() < number);
        SYNOD_CHECK(log_->TruncateTo(number).ok()) << "known damage must not refuse a truncation";
        return;
      case Step::kDelete:
        SYNOD_CHECK(log_->RaiseStart(number).ok());
        SYNOD_CHECK(log_->Retain(log_->end_offset(), now_).ok());
        return;
      case Step::kLookUp:
        return LookUp(number);
      case Step::kCompact:
        return Compact();
      case Step::kRotDisk:
        return RotDisk(number);
      case Step::kMark:
        epoch_ = std::max(epoch_, log_->last_epoch());
        SYNOD_CHECK(log_->AppendMarker({number / 2 % 8, 0, number % 2 == 1, number}, epoch_, now_).ok());
        return;
      case Step::kSettle:
        return log_->SettleMarkers(number);
      case Step::kCount:
        return;
    }
  }

  // Where the leader's log has it: at the end of this one, or a little behind.
  void Follow(uint8_t gap, std::string batch) {
    const auto head = StampedHeader(batch, log_->end_offset() + gap % 4, std::max(log_->last_epoch(), epoch_));
    batch.replace(0, head.size(), head.data(), head.size());
    const absl::Status appended = log_->AppendAsFollower(batch, now_);
    SYNOD_CHECK(appended.ok() || absl::IsInvalidArgument(appended)) << appended.ToString();
  }

  void Sync() {
    log_->WantCheckpoint();
    auto work = log_->BeginSync();
    SYNOD_CHECK(work.ok()) << work.status().ToString();
    for (const auto& file : work->files) SYNOD_CHECK(file->Sync().ok());
    for (const std::string& path : work->paths) SYNOD_CHECK(broker::log::SyncPath(&disk_, path).ok());
    for (const std::string& directory : work->directories) SYNOD_CHECK(disk_.SyncDirectory(directory).ok());
    SYNOD_CHECK(log_->FinishSync(*work).ok());
  }

  void LookUp(uint8_t number) {
    const int64_t end = log_->end_offset();
    for (const int64_t time : {int64_t{-1}, kBatchTime + number, INT64_MAX}) {
      const auto match = log_->FindTime(time, end);
      SYNOD_CHECK(match.ok() || rotten_ > 0) << match.status().ToString();
      if (match.ok() && match->offset >= 0) SYNOD_CHECK(match->offset < end && match->offset >= log_->start_offset());
    }
    SYNOD_CHECK(log_->FindLargestTime(end).ok() || rotten_ > 0);
  }

  void Compact() {
    settings_.compact = true;
    log_->SetSettings(settings_);
    Sync();
    auto compaction = log_->BeginCompaction(log_->end_offset(), now_);
    if (!compaction) return;
    const absl::Status run = compaction->run();
    SYNOD_CHECK(run.ok() || rotten_ > 0) << run.ToString();
    SYNOD_CHECK(compaction->finish(run).ok());
    while (log_->PollCompaction()) Sync();
  }

  void RotDisk(uint8_t number) {
    if (log_->end_offset() == 0) return;
    Sync();
    const std::vector<std::string> files = disk_.Files(kPath);
    const std::string& path = files[number % files.size()];
    const size_t size = disk_.Contents(path).size();
    if (size == 0) return;
    // What this process wrote itself it does not check again.
    log_.reset();
    disk_.FlipBit(path, (size_t{number} * 31) % size, number % 8);
    disk_.KillProcess();
    ++rotten_;
    Open(false);
  }

  // From the first record to the last, except for damage that the disk is to blame for.
  void CheckReadable() {
    int64_t offset = log_->start_offset();
    SYNOD_CHECK_LE(offset, log_->end_offset());
    while (offset < log_->end_offset()) {
      std::string bytes;
      const auto got = log_->Read(offset, INT64_MAX, 1 << 20, /*at_least_one=*/true, &bytes);
      SYNOD_CHECK(got.ok() || rotten_ > 0) << got.status().ToString();
      if (absl::IsDataLoss(got.status())) {
        SYNOD_CHECK_GE(log_->damaged_from(), 0);
        offset = log_->SkipUnreadable(offset);
        continue;
      }
      if (!got.ok() || *got == 0) return;
      for (std::string_view rest = bytes; !rest.empty();) {
        const BatchHeader batch = BatchHeader::Decode(rest);
        SYNOD_CHECK(batch.Fault().empty() && broker::ChecksumMatches(rest.substr(0, batch.size_bytes())));
        SYNOD_CHECK_GE(batch.last_offset(), offset);
        offset = batch.next_offset();
        rest.remove_prefix(batch.size_bytes());
      }
    }
  }

  sim::SimDisk disk_;
  broker::TopicSettings settings_;
  int64_t now_ = kBatchTime;
  LeaderEpoch epoch_{0};
  int rotten_ = 0;  // how often something synced was damaged
  std::unique_ptr<PartitionLog> log_;
};

}  // namespace

void RunPartitionLog(const Target&, std::string_view input) {
  ByteReader in(input);
  Partition partition;
  for (int i = 0; i < kStepsMax && in.ok() && in.remaining() > 0; ++i) partition.Do(&in);
}

std::vector<Seed> PartitionLogSeeds() {
  ByteWriter all, torn, strange;
  const auto step = [](Step what, uint8_t number, ByteWriter* out) {
    out->U8(static_cast<uint8_t>(what));
    out->U8(number);
  };
  for (const std::string& batch : ExampleBatches()) {
    step(Step::kLead, 1, &all);
    all.Blob(batch);
    step(Step::kFollow, 0, &all);
    all.Blob(batch);
    step(Step::kLead, 2, &torn);
    torn.Blob(batch);
  }
  for (const Step what : {Step::kLookUp, Step::kCompact, Step::kStop, Step::kDelete, Step::kTruncate})
    step(what, 4, &all);
  for (const Step what : {Step::kSync, Step::kRotDisk, Step::kCrash, Step::kTruncate}) step(what, 9, &torn);
  // Times and numbers of records that nobody looked into when they were written.
  for (int32_t i = 0; i < 9; ++i) {
    BatchHeader odd = BatchHeader::Decode(ExampleBatches()[0]);
    odd.producer_id = -1;
    odd.base_sequence = -1;
    odd.record_count = 1;
    odd.last_offset_delta = 0;
    odd.max_timestamp = i % 2 == 0 ? INT64_MAX : INT64_MIN;
    broker::BatchBuilder records(odd);
    for (const std::string& key : {std::string("a"), "b" + std::to_string(i), "c" + std::to_string(i)})
      records.AddAt(0, i == 0 ? INT64_MIN : i, {.key = key, .value = "value", .headers = {"\0", 1}});
    step(Step::kLead, 1, &strange);
    strange.Blob(broker::EncodeBatch(odd, records.records()));
  }
  for (const Step what : {Step::kLookUp, Step::kSync, Step::kCompact, Step::kLookUp, Step::kStop})
    step(what, 2, &strange);
  ByteWriter transactions;
  for (uint8_t i = 0; i < 8; ++i) {
    const BatchHeader fields{
        .attributes = BatchHeader::kTransactional, .producer_id = i % 2, .producer_epoch = 0, .base_sequence = i / 2};
    step(Step::kLead, 1, &transactions);
    transactions.Blob(broker::BatchBuilder(fields).Add("key", "value", kBatchTime).Build());
    step(Step::kMark, i % 4, &transactions);
  }
  step(Step::kSettle, 14, &transactions);
  for (const Step what : {Step::kCompact, Step::kStop, Step::kTruncate, Step::kRotDisk}) step(what, 9, &transactions);
  return {{"all", all.Take()},
          {"transactions", transactions.Take()},
          {"damaged", torn.Take()},
          {"strange", strange.Take()}};
}

}  // namespace synod::fuzz
