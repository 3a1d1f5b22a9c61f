// Keeps a Synod ensemble equal to a running ZooKeeper ensemble; see docs/internals/decisions/0029-live-migration.md.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "coordinator/base/clock.h"
#include "coordinator/migration/mirror/target.h"
#include "coordinator/migration/zkdata/image.h"
#include "coordinator/migration/zkobserver/observer.h"

namespace synod::mirror {

struct MirrorOptions {
  zkobserver::ObserverOptions observer;                      // last_zxid is set by the mirror
  std::string source;                                        // stored in Synod, for `--status` and later runs
  bool replace = false;                                      // accept a source that does not continue what Synod holds
  absl::Duration attach_timeout = absl::InfiniteDuration();  // for failed attempts before the first attachment
  // Told of attachments, outages and warnings, as sentences without a final period.
  std::function<void(std::string_view)> notice;
  // Judges the source's tree at the first attachment, before anything is sent, and in Verify.
  std::function<absl::Status(const zkdata::Image&)> admit;
};

struct MirrorProgress {
  bool attached = false;            // to the source's leader
  uint64_t attachments = 0;         // so far
  zkobserver::SourceServer leader;  // of the latest attachment, like the next two
  std::vector<zkobserver::SourceServer> servers;
  int64_t epoch = 0;
  std::optional<int64_t> stored_zxid;  // the latest at which Synod equalled the source; nullopt during the first copy
  uint64_t lag_transactions = 0;       // received and not yet committed by Synod
  absl::Duration lag_time;             // since the oldest of them was received
  uint64_t unsent_znodes = 0;
  bool digest_verified = false;  // the last digest that the source sent matched; false if it has sent none
  bool digest_differs = false;   // the last digest did not match, which may be a wrong prediction by the leader
  absl::Status source_error;     // why it is not attached
  absl::Status target_error;     // why the current batch is being sent again
};

// One thread, which calls Step in a loop. Every error is final, unless a method says otherwise.
class Mirror {
 public:
  Mirror(MirrorOptions options, Target* target, const Clock* clock);

  // Takes an existing mirror over and starts the observer. A new mirror begins only once the source has been read and
  // admitted, so that a wrong address leaves Synod open.
  absl::Status Start();
  // Applies what the observer has received and advances the sending. It waits at most `wait` for either.
  // Aborted: another process has taken over. DataLoss: the source's digest or history does not match.
  absl::Status Step(absl::Duration wait);

  // Synod has committed all of image(), and the phase that SetFinishing asked for.
  bool stored() const;
  // Like Step, but takes nothing from the observer, so that stored() becomes true under any write load.
  absl::Status StepSending(absl::Duration wait);
  // Reads Synod's whole state and compares it with image(): data, Stat fields, ACLs and sessions. DataLoss: they
  // differ. It also fails if the last digest differs, or MirrorOptions::admit does. Unavailable is not final. REQUIRES:
  // stored().
  absl::Status Verify();
  // Selects PHASE_FINISHING or PHASE_MIRRORING, from the next batch on. A batch is sent even if nothing changed.
  void SetFinishing(bool finishing);
  // Opens Synod to clients. `zxid` is the highest that a client of the source can have seen. After Unavailable it may
  // be called again. REQUIRES: stored().
  absl::Status Finish(int64_t zxid);

  // The source's state after the last commit that Step took.
  const zkdata::Image& image() const { return image_; }
  MirrorProgress progress() const;
  // For KeepAlive, RequestSync and leader_zxid; only Step may call Next. REQUIRES: Start has succeeded.
  zkobserver::Observer& observer() { return *observer_; }
  // The latest answer to RequestSync, once. All commits before it are in image().
  std::optional<zkobserver::Synced> TakeSynced();

 private:
  // Transactions that Synod has not committed.
  struct Backlog {
    uint64_t transactions = 0;
    std::optional<absl::Duration> since;
  };

  // Consecutive transactions whose digest did not match. The leader predicts a digest before it applies a transaction,
  // and is sometimes wrong until its pipeline has drained, so one mismatch proves nothing.
  struct Mismatch {
    int64_t zxid = 0;  // of the first, like the times
    int64_t source_time_ms = 0;
    absl::Duration received;
    uint64_t transactions = 0;
    uint64_t digest = 0;  // the source's latest
  };

  absl::Status TakeOver(const std::string& source);
  absl::Status Handle(zkobserver::Event event);
  absl::Status OnAttached(zkobserver::Attached attached);
  absl::Status OnCommits(zkobserver::Commits commits);
  absl::Status OnDetached(const zkobserver::Detached& detached);
  absl::Status CheckDigest(int64_t zxid, int64_t time_ms, uint64_t digest);
  absl::Status MismatchError() const;
  // Nothing is sent of commits that may be another ensemble's.
  bool held() const { return unproven_ && mismatch_.has_value(); }
  // The source's word, so that a process that takes over does not forget a mismatch.
  uint64_t PositionDigest() const { return mismatch_ ? mismatch_->digest : image_.digest(); }
  absl::Status Send(absl::Duration wait);
  absl::Status OnAnswer(const absl::StatusOr<v1::MirrorState>& answer);
  void MarkChanged();

  MirrorOptions options_;
  Target& target_;
  const Clock& clock_;
  absl::Duration started_;
  MirrorProgress progress_;
  std::optional<zkobserver::Synced> synced_;

  // Synod's state, once `batches_` and then `changes_` are applied to it.
  zkdata::Image image_;
  bool complete_ = false;           // image_ is a state of the source, not part of a copy
  bool unproven_ = false;           // no digest has matched since the latest DIFF
  bool warned_of_digests_ = false;  // the user has been told that the source sends no digests
  std::optional<Mismatch> mismatch_;
  zkdata::Changes changes_;
  bool changed_ = false;  // an update is due, even if changes_ is empty
  Backlog unplanned_;

  uint64_t generation_ = 0;  // 0: not begun
  uint64_t sequence_ = 0;    // of the last batch that Synod has committed
  bool finishing_ = false;
  std::deque<v1::MirrorBatch> batches_;  // the rest of one update
  Backlog planned_;
  bool in_flight_ = false;
  absl::Duration retry_at_;
  absl::Duration last_answer_;

  std::unique_ptr<zkobserver::Observer> observer_;
};

}  // namespace synod::mirror
