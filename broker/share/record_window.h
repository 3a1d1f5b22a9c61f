// What one share group has done with the records of one partition: which are finished, on loan or available (Q1, Q3).
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "broker/cluster/group_settings.h"
#include "broker/cluster/share_znodes.h"

namespace synod::broker::share {

// The number of a share session. It is never 0.
using Holder = uint64_t;

// As on the wire.
enum class AckType : int8_t { kGap = 0, kAccept = 1, kRelease = 2, kReject = 3, kRenew = 4 };

// Here and below, a range is the offsets from `first` up to, and without, `end`.
struct Acknowledgement {
  int64_t first = 0;
  int64_t end = 0;
  AckType type = AckType::kAccept;
};

struct Delivery {
  int64_t first = 0;
  int64_t end = 0;
  int16_t count = 0;  // 1 for the first delivery
  bool operator==(const Delivery&) const = default;
};

// Records that wait for their dead letters.
struct LetterRange {
  int64_t first = 0;
  int64_t end = 0;
  int16_t deliveries = 0;
  LetterCause cause = LetterCause::kNone;
  bool operator==(const LetterRange&) const = default;
};

// "3 to 3, 7 to 9", for the log.
template <typename Range>
std::string OffsetsText(const std::vector<Range>& ranges) {
  std::string text;
  for (const Range& range : ranges)
    absl::StrAppend(&text, text.empty() ? "" : ", ", range.first, " to ", range.end - 1);
  return text;
}

// What one fetch can still take.
struct Demand {
  Holder holder = 0;
  int64_t records = 0;
  bool strict = false;      // otherwise a batch is lent to its end
  bool served = false;      // it has records already
  bool only_skips = false;  // it takes nothing, and ends at the first visible record
};

// Pure. Its time depends on the number of runs, and never on the length of a range.
class RecordWindow {
 public:
  // REQUIRES: the start offset is set.
  explicit RecordWindow(const cluster::ShareProgress& stored);
  // A delivery is stored only when it ends, so a failover does not use up the limit.
  cluster::ShareProgress Progress(LeaderEpoch leader_epoch) const;
  // The write that the present loans wait for is sent. A loan that ends before that has reached nobody, and does not
  // count as a delivery.
  void OnWriteSent();

  int64_t start_offset() const { return runs_.begin()->first; }
  // No record from here on was delivered or finished.
  int64_t end_offset() const { return runs_.rbegin()->first; }
  // The lowest available offset from `from` on.
  int64_t NextAvailable(int64_t from) const;
  bool Holds(Holder holder) const;
  // Infinite: nothing is on loan.
  absl::Duration next_expiry() const;
  // Whether Progress() may have changed, or records were lent, since the last call.
  bool TakeChanged() { return std::exchange(changed_, false); }
  // The records that have reached the delivery limit since the last call.
  std::vector<Delivery> TakeGivenUp() { return std::exchange(given_up_, {}); }
  // The same for those that were deleted from the log before they were finished.
  std::vector<Delivery> TakeDeleted() { return std::exchange(deleted_, {}); }

  // Lends available records of one batch, and appends them to `out`. False: later batches must not be offered, because
  // the demand is met, the window is full, or the next record has to be delivered apart from others.
  bool Lend(int64_t first, int64_t end, const cluster::ShareSettings& settings, absl::Duration now, Demand* demand,
            std::vector<Delivery>* out);
  // Finishes the available offsets of a range that holds no visible record.
  void Skip(int64_t first, int64_t end);
  // The same for records that were deleted from the log, which are counted.
  void SkipDeleted(int64_t log_start_offset);
  // All or nothing. False: `holder` does not hold some offset at or above the start offset.
  // REQUIRES: the ranges ascend and do not overlap.
  bool Acknowledge(Holder holder, const std::vector<Acknowledgement>& ranges, const cluster::ShareSettings& settings,
                   absl::Duration now);
  void Release(Holder holder, const cluster::ShareSettings& settings);
  void Expire(const cluster::ShareSettings& settings, absl::Duration now);
  // Those that were waiting at the last OnWriteSent, and still are (Q8).
  std::vector<LetterRange> SentLetterRanges() const;
  // Finishes the records of the range that wait for their letters.
  void FinishLetters(int64_t first, int64_t end);
  // The log may have other records from `offset` on than those that were delivered.
  void ForgetFrom(int64_t offset);

  void CheckInvariants() const;

 private:
  // How a record's last delivery is kept apart from others, in case it crashes its worker.
  enum class Caution : uint8_t {
    kNone,       // it was released, so its worker lives
    kOwnFetch,   // its delivery has ended without an acknowledgement
    kOwnWorker,  // so has its last one, but among others, and therefore that did not count
  };
  struct State {
    int16_t deliveries = 0;  // including the present one, or kFinished
    Holder holder = 0;
    absl::Duration expires = absl::InfiniteDuration();
    bool sent = false;  // see OnWriteSent
    Caution caution = Caution::kNone;
    LetterCause letter = LetterCause::kNone;

    bool finished() const { return deliveries == cluster::ShareProgress::kFinished; }
    bool available() const { return !finished() && holder == 0 && letter == LetterCause::kNone; }
    bool operator==(const State&) const = default;
  };
  using Runs = std::map<int64_t, State>;

  Runs::const_iterator RunAt(int64_t offset) const { return std::prev(runs_.upper_bound(offset)); }
  int64_t EndOf(Runs::const_iterator run) const { return ++run == runs_.end() ? INT64_MAX : run->first; }
  // Calls `change` for each run of the range above the start offset, and then restores the invariants.
  void Change(int64_t first, int64_t end, absl::FunctionRef<void(State*, int64_t first, int64_t end)> change);
  void EndDelivery(State* state, int64_t first, int64_t end, Caution caution, const cluster::ShareSettings& settings);
  // For the loans that end without an acknowledgement.
  void Abandon(const cluster::ShareSettings& settings, absl::FunctionRef<bool(const State&)> ends);
  bool HoldsAll(Holder holder, int64_t first, int64_t end) const;

  // By first offset; a run ends where the next begins. Neighbours differ, the first is not finished, and the last is
  // endless and was never delivered.
  Runs runs_;
  int64_t given_up_count_;
  int64_t deleted_count_;
  std::vector<Delivery> given_up_, deleted_;
  bool has_suspects_ = false;  // some record has had Caution::kOwnWorker
  bool changed_ = false;
};

}  // namespace synod::broker::share
