#include "broker/replication/quarantine/rollback_guard.h"

#include <algorithm>
#include <cstddef>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "broker/cluster/losses.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "broker/replication/directories/log_directories.h"
#include "coordinator/base/log.h"

namespace synod::broker::replication {
namespace {

// A rollback that loses only the changes of this much time can go unnoticed.
constexpr absl::Duration kMarkDelay = absl::Milliseconds(500);
constexpr absl::Duration kMarkSaveTimeout = absl::Seconds(2);
constexpr absl::Duration kVerifyRetry = absl::Milliseconds(100);
constexpr size_t kMaxHeldCalls = 100'000;  // as many as the client library queues

constexpr char kRolledBack[] = "the ensemble was rolled back and has lost writes that this broker saw";

cluster::Loss RollbackLoss(BrokerId finder, int64_t floor, int64_t now_ms) {
  return {.id = cluster::LossId(cluster::kMetadataRollbackLoss, absl::StrCat(floor)),
          .kind = cluster::kMetadataRollbackLoss,
          .time_ms = now_ms,
          .reason = absl::StrCat("broker ", finder.value(),
                                 " found that the ensemble was rolled back, for example to a snapshot of its machine. "
                                 "Later committed offsets, settings, ACLs and other znodes are lost. Partitions are "
                                 "recovered from the brokers' disks: see `synod topic recover`, and `synod topic "
                                 "quarantine` for newer topics")};
}

}  // namespace

void RollbackGuard::Start(const LogDirectories* directories, Task verified) {
  directories_ = directories;
  verified_ = std::move(verified);
  known_ = directories_->journal().mark();
  Verify();
}

void RollbackGuard::OnImage(const cluster::ImageDelta& delta) {
  seen_zxid_ = std::max(seen_zxid_, parts_.image->zxid());
  const int64_t history = parts_.image->history().id;
  if (std::exchange(image_history_, history) != history && history != known_.history.mzxid) Verify();
  if (!delta.empty()) MarkSoon();
}

// A session that survives a rollback needs no guard: if a mark was lost, the numbers of its writes have a gap (S2).
void RollbackGuard::OnSessionLost(bool ended) {
  if (ended) Release(/*send=*/false);
  if (directories_ != nullptr) Verify();
}

// ---- the store ----

void RollbackGuard::Commit(std::vector<cluster::Write> writes, absl::AnyInvocable<void(cluster::WriteOutcome)> done) {
  if (!open_) {
    return Hold([this, writes = std::move(writes), done = std::move(done)](bool send) mutable {
      if (send) return Commit(std::move(writes), std::move(done));
      done({cluster::WriteResult::kNotDone, -1, "this broker has no session with the ensemble"});
    });
  }
  if (CanMark() && std::ranges::count(writes, cluster::kProducerIdBlockPath, &cluster::Write::path) > 0)
    return CommitWithMark(std::move(writes), std::move(done));
  parts_.store->Commit(std::move(writes),
                       scope_.Bind([this, done = std::move(done)](cluster::WriteOutcome outcome) mutable {
                         seen_zxid_ = std::max(seen_zxid_, outcome.zxid);
                         if (outcome.result == cluster::WriteResult::kDone) MarkSoon();
                         done(std::move(outcome));
                       }));
}

void RollbackGuard::Read(std::vector<std::string> paths, absl::AnyInvocable<void(Values)> done) {
  if (open_) return parts_.store->Read(std::move(paths), std::move(done));
  Hold([this, paths = std::move(paths), done = std::move(done)](bool send) mutable {
    send ? Read(std::move(paths), std::move(done)) : done(std::nullopt);
  });
}

void RollbackGuard::List(std::string path, bool with_data, absl::AnyInvocable<void(Children)> done) {
  if (open_) return parts_.store->List(std::move(path), with_data, std::move(done));
  Hold([this, path = std::move(path), with_data, done = std::move(done)](bool send) mutable {
    send ? List(std::move(path), with_data, std::move(done)) : done(std::nullopt);
  });
}

void RollbackGuard::Hold(Held call) {
  held_.push_back(std::move(call));
  if (held_.size() > kMaxHeldCalls) Release(/*send=*/false);
}

void RollbackGuard::Release(bool send) {
  for (Held& call : std::exchange(held_, {})) {
    if (send) {
      call(true);
    } else {
      parts_.loop->Post(scope_.Bind([call = std::move(call)]() mutable { call(false); }));
    }
  }
}

// ---- verifying ----

std::vector<std::string> RollbackGuard::paths() const {
  return {std::string(cluster::kClusterIdPath), cluster::MarkPath(parts_.self)};
}

void RollbackGuard::Verify() {
  if (restarting_) return;
  open_ = false;
  parts_.store->Read(paths(), scope_.Bind([this, attempt = ++attempt_, known = known_](const Values& values) {
    if (attempt == attempt_) OnRead(known, values);
  }));
}

void RollbackGuard::VerifyLater() {
  parts_.loop->PostAfter(kVerifyRetry, scope_.Bind([this, attempt = attempt_] {
    if (attempt == attempt_) Verify();
  }));
}

void RollbackGuard::OnRead(const cluster::RollbackMark& known, const Values& values) {
  if (!values.has_value()) return VerifyLater();
  if (const std::optional<cluster::HistoryName> history = HistoryIn(values)) {
    if (running_) {
      if (const char* const reason = ReasonToRestart(known, *history, values->back())) return Restart(reason);
    } else if (cluster::IsRolledBack(known, *history, values->back())) {
      return BeginHistory(*values->front());
    }
    mark_exists_ = values->back().has_value();
    if (std::exchange(known_.history, *history) != *history) {
      known_.zxid = 0;
      MarkSoon();
    }
  }
  open_ = true;
  Release(/*send=*/true);
  if (!std::exchange(running_, true)) std::exchange(verified_, nullptr)();
}

RollbackGuard::Check RollbackGuard::NewCheck() {
  return [this, token = scope_.token(), running = running_, known = known_, seen = seen_zxid_](const Values& values,
                                                                                               int64_t zxid) {
    if (token.cancelled() || !running || restarting_) return false;
    const std::optional<cluster::HistoryName> history = HistoryIn(values);
    if (!history.has_value()) return false;
    const char* reason = ReasonToRestart(known, *history, values->back());
    if (reason == nullptr && zxid < seen) {
      reason = "the ensemble's zxid is lower than one that this broker saw";
      // The mark's znode is older than that, so the next start finds the rollback.
      if (*history == known_.history) known_.zxid = seen;
    }
    if (reason != nullptr) Restart(reason);
    return reason == nullptr;
  };
}

std::optional<cluster::HistoryName> RollbackGuard::HistoryIn(const Values& values) const {
  if (!values.has_value() || !values->front().has_value()) return std::nullopt;
  const absl::StatusOr<std::string> id = cluster::DecodeClusterId(values->front()->data);
  const std::string& expected = parts_.image->expected_cluster_id();
  if (!id.ok() || (!expected.empty() && *id != expected)) return std::nullopt;
  return cluster::HistoryName::Of(*values->front());
}

const char* RollbackGuard::ReasonToRestart(const cluster::RollbackMark& known, const cluster::HistoryName& history,
                                           const std::optional<cluster::Value>& mark_znode) {
  if (cluster::IsRolledBack(known, history, mark_znode)) return kRolledBack;
  if (history.repeats_zxids() && history.floor != known.history.floor)
    return "another broker found that the ensemble was rolled back";
  return nullptr;
}

void RollbackGuard::Restart(const char* reason) {
  open_ = false;
  restarting_ = true;
  ++attempt_;
  if (stopped_) return;
  SLOG_WARN("{}: this broker closes its logs and starts again", reason);
  Save([this] { parts_.restart(); });
}

// The version makes it one history, however many brokers try. The others then read a newer one than they know.
void RollbackGuard::BeginHistory(const cluster::Value& cluster_id) {
  const int64_t now_ms = parts_.clock->WallMillis();
  const int64_t floor = cluster::NextHistoryFloor(
      now_ms, std::max({known_.history.start(), known_.zxid, cluster::HistoryName::Of(cluster_id).start()}));
  const std::string data = cluster::EncodeClusterIdWithFloor(*cluster::DecodeClusterId(cluster_id.data), floor);
  parts_.store->Commit(
      {cluster::Write::Set(std::string(cluster::kClusterIdPath), data, cluster_id.version),
       cluster::RecordLoss(RollbackLoss(parts_.self, floor, now_ms))},
      scope_.Bind([this, attempt = attempt_](const cluster::WriteOutcome& outcome) {
        if (outcome.result == cluster::WriteResult::kDone) {
          SLOG_ERROR("{}: all partitions are recovered from the brokers' disks, as after a restore", kRolledBack);
        } else if (outcome.result != cluster::WriteResult::kConflict) {
          SLOG_WARN_LIMITED("{}, but /cluster/id cannot be rewritten yet: {}", kRolledBack, outcome.message);
        }
        if (attempt == attempt_) VerifyLater();
      }));
}

// ---- marking ----

bool RollbackGuard::CanMark() const {
  return !stopped_ && !restarting_ && known_.history.mzxid != 0 && !parts_.image->cluster_id_lost();
}

void RollbackGuard::MarkSoon() {
  if (!CanMark() || std::exchange(mark_due_, true)) return;
  parts_.loop->PostAfter(kMarkDelay, scope_.Bind([this] {
    mark_due_ = false;
    if (!open_) return MarkSoon();
    if (CanMark()) CommitWithMark({}, [](const cluster::WriteOutcome&) {});
  }));
}

void RollbackGuard::CommitWithMark(std::vector<cluster::Write> writes,
                                   absl::AnyInvocable<void(cluster::WriteOutcome)> done) {
  const auto index = static_cast<int32_t>(writes.size());
  const std::string path = cluster::MarkPath(parts_.self);
  // An ensemble at its memory limit still takes a write that adds nothing (L11).
  writes.push_back(mark_exists_ ? cluster::Write::Set(path, "", -1) : cluster::Write::Put(path, ""));
  writes.back().make_parents = !mark_exists_;
  auto answered = [this, index, history = known_.history,
                   done = std::move(done)](cluster::WriteOutcome outcome) mutable {
    if (outcome.result != cluster::WriteResult::kDone) {
      if (outcome.failed == index) mark_exists_ = false;
      MarkSoon();
      return done(std::move(outcome));
    }
    outcome.versions.pop_back();
    if (history != known_.history || stopped_) return done(std::move(outcome));
    mark_exists_ = true;
    known_.zxid = std::max(known_.zxid, outcome.zxid);
    seen_zxid_ = std::max(seen_zxid_, outcome.zxid);
    Save([outcome = std::move(outcome), done = std::move(done)]() mutable { done(std::move(outcome)); });
  };
  parts_.store->Commit(std::move(writes), scope_.Bind(std::move(answered)));
}

void RollbackGuard::Save(Task saved) {
  known_.number = std::max(known_.number, directories_->journal().mark().number) + 1;
  saving_.emplace(known_.number, std::move(saved));
  const auto on_synced = scope_.Bind([this](const cluster::RollbackMark& mark) {
    parts_.loop->Post(scope_.Bind([this, number = mark.number] { OnSaved(number); }));
  });
  for (const auto& directory : *directories_) {
    if (directory->is_open()) directory->journal()->NoteMark(known_, on_synced);
  }
  parts_.loop->PostAfter(kMarkSaveTimeout, scope_.Bind([this, number = known_.number] { OnSaved(number); }));
}

void RollbackGuard::OnSaved(int64_t number) {
  while (!saving_.empty() && saving_.begin()->first <= number) std::move(saving_.extract(saving_.begin()).mapped())();
}

}  // namespace synod::broker::replication
