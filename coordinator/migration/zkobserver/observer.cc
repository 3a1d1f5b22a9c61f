#include "coordinator/migration/zkobserver/observer.h"

#include <algorithm>
#include <condition_variable>
#include <deque>
#include <map>
#include <mutex>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/base/system_clock.h"
#include "coordinator/migration/zkobserver/backoff.h"
#include "coordinator/migration/zkobserver/diagnosis.h"
#include "coordinator/migration/zkobserver/learner.h"
#include "coordinator/migration/zkobserver/socket.h"

namespace synod::zkobserver {
namespace {

constexpr absl::Duration kGreetingLimit = absl::Seconds(3);
// Giving up in the middle of a snapshot would cost the leader another one.
constexpr absl::Duration kSynchronizationSilence = absl::Seconds(60);
// How long a leader of an earlier epoch can be one that has not yet noticed its successor.
constexpr absl::Duration kDeposedLeaderLimit = absl::Seconds(60);
constexpr size_t kMaxTxnsPerEvent = 1000;

bool SameAddress(const SourceServer& a, const SourceServer& b) {
  return a.host == b.host && a.quorum_port == b.quorum_port;
}

absl::Status About(const SourceServer& server, const absl::Status& status) {
  return {status.code(), absl::StrCat(ServerName(server), ": ", status.message())};
}

}  // namespace

class Observer::Impl {
 public:
  explicit Impl(ObserverOptions options) : options_(std::move(options)), servers_(options_.servers) {
    history_.zxid = options_.last_zxid;
    history_.servers = options_.servers;
    thread_ = std::thread([this] { Run(); });
  }
  ~Impl() {
    Cancel();
    thread_.join();
  }

 private:
  friend class Observer;
  struct Queued {
    Event event;
    size_t bytes = 0;
  };
  // How a connection ended.
  struct Ending {
    absl::Status why;
    bool led = false;  // the peer was a leader
    bool fatal = false;
  };

  void Cancel() {
    const std::lock_guard lock(mutex_);
    waker_.Cancel();
    changed_.notify_all();
  }

  void Run() {
    Ending ending{CheckId()};
    ending.fatal = !ending.why.ok();
    std::string reported;
    while (!ending.fatal && !waker_.cancelled()) {
      const uint64_t attachments = attachments_;
      ending = TryAll();
      if (ending.fatal) break;
      // Until the first attachment every round is reported, so that the caller can give up between two of them.
      if (attachments_ == 0 || attachments != attachments_ || reported != ending.why.message())
        Push(Detached{ending.why, false}, 0);
      reported = std::string(ending.why.message());
      waker_.Wait(-1, 0, backoff_.NextPause(clock_.Monotonic())).IgnoreError();
      // Attaching with a full buffer would only burden the leader.
      std::unique_lock lock(mutex_);
      changed_.wait(lock, [this] { return queued_bytes_ == 0 || waker_.cancelled(); });
    }
    if (ending.fatal) Push(Detached{ending.why, true}, 0);
  }

  absl::Status CheckId() const {
    const bool taken = std::any_of(options_.servers.begin(), options_.servers.end(),
                                   [this](const SourceServer& server) { return server.id == options_.id; });
    if (options_.id > 255 && !taken) return absl::OkStatus();
    return absl::InvalidArgumentError(
        absl::StrCat("the observer id ", options_.id,
                     " can be that of a server; choose one above 255 that the source does not use"));
  }

  // One round over the servers. The last leader comes last: it may be frozen.
  Ending TryAll() {
    std::vector<SourceServer> candidates = history_.servers;
    for (const SourceServer& given : options_.servers) {
      const auto same = [&](const SourceServer& server) { return SameAddress(server, given); };
      if (std::none_of(candidates.begin(), candidates.end(), same)) candidates.push_back(given);
    }
    std::stable_partition(candidates.begin(), candidates.end(),
                          [this](const SourceServer& server) { return !SameAddress(server, last_leader_); });
    std::vector<std::string> reasons;
    absl::Status lasting;
    bool outdated = false;
    for (const SourceServer& server : candidates) {
      Ending ending = Try(server);
      ending.why = About(server, ending.why);
      if (ending.led || waker_.cancelled()) return ending;
      reasons.emplace_back(ending.why.message());
      if (ending.fatal) lasting.Update(ending.why);
      if (absl::IsFailedPrecondition(ending.why)) {
        outdated = true;
        outdated_since_ = std::min(outdated_since_, clock_.Monotonic());
        if (clock_.Monotonic() - outdated_since_ > kDeposedLeaderLimit) {
          lasting.Update(absl::DataLossError(ending.why.message()));
        }
      }
    }
    if (!outdated) outdated_since_ = absl::InfiniteDuration();
    if (!lasting.ok()) return {lasting, false, true};
    return {absl::UnavailableError(absl::StrCat("found no leader: ", absl::StrJoin(reasons, "; ")))};
  }

  Ending Try(const SourceServer& server) {
    const auto connected = Socket::Connect(server.host, server.quorum_port, kGreetingLimit, &waker_);
    if (!connected.ok()) return {connected.status()};
    Socket& socket = **connected;
    Learner learner(&options_, server, &socket, &history_,
                    [this](Event event, size_t bytes) { return Deliver(std::move(event), bytes); });
    absl::Status status = socket.StartTls(options_.tls.get());
    if (absl::IsAborted(status))
      status = absl::AbortedError("it closed the TLS handshake; does it have sslQuorum=true?");
    if (status.ok()) status = learner.Greet();
    if (!status.ok()) return NotGreeted(server, status);

    last_leader_ = server;
    closings_.clear();
    outdated_since_ = absl::InfiniteDuration();
    socket.set_timeout(std::max(options_.silence_limit, kSynchronizationSilence));
    const absl::Duration start = clock_.Monotonic();
    status = learner.Synchronize();
    const absl::Duration synchronized = clock_.Monotonic();
    if (learner.got_snapshot()) backoff_.OnSnapshot(start, synchronized);
    if (status.ok()) {
      socket.set_timeout(options_.silence_limit);
      status = Follow(socket, learner);
      backoff_.OnDetached(clock_.Monotonic() - synchronized);
    }
    return {status, true, learner.fatal()};
  }

  // A wrong setting is fatal only at the start. Later the source may be in the middle of a rolling change.
  Ending NotGreeted(const SourceServer& server, absl::Status status) {
    // A leader that is stepping down also closes connections, but not twice.
    if (absl::IsAborted(status) && ++closings_[ServerName(server)] == 2) {
      const absl::Status reason = DiagnoseClosedPort(server, options_.tls.get(), &waker_);
      if (!reason.ok()) status = reason;
    }
    const bool lasting =
        absl::IsInvalidArgument(status) || absl::IsUnimplemented(status) || absl::IsUnauthenticated(status);
    return {status, false, lasting && attachments_ == 0};
  }

  absl::Status Follow(Socket& socket, Learner& learner) {
    for (bool first = true;; first = false) {
      std::optional<zkdata::Image::Sessions> sessions;
      std::vector<std::pair<uint64_t, bool>> syncs;
      {
        const std::lock_guard lock(mutex_);
        leader_zxid_ = history_.leader_zxid;
        if (std::exchange(sessions_changed_, false) || first) sessions = sessions_;
        syncs.swap(syncs_);
      }
      if (sessions) SYNOD_RETURN_IF_ERROR(learner.KeepAlive(*sessions));
      for (const auto& [number, await_ping] : syncs) SYNOD_RETURN_IF_ERROR(learner.RequestSync(number, await_ping));
      SYNOD_ASSIGN_OR_RETURN(const bool readable, socket.AwaitInput());
      if (readable) SYNOD_RETURN_IF_ERROR(learner.Step());
    }
  }

  absl::Status Deliver(Event event, size_t bytes) {
    {
      const std::lock_guard lock(mutex_);
      if (bytes > 0 && queued_bytes_ > 0 && queued_bytes_ + bytes > options_.buffer_bytes) {
        return absl::ResourceExhaustedError(
            absl::StrCat("detached because ", queued_bytes_, " bytes of transactions are waiting to be mirrored"));
      }
      if (std::holds_alternative<Attached>(event)) {
        ++attachments_;
        syncs_.clear();  // they were meant for an earlier connection
      }
      leader_zxid_ = history_.leader_zxid;
      if (servers_ != history_.servers) servers_ = history_.servers;
    }
    Push(std::move(event), bytes);
    return absl::OkStatus();
  }

  void Push(Event event, size_t bytes) {
    const std::lock_guard lock(mutex_);
    queued_bytes_ += bytes;
    auto* const commits = std::get_if<Commits>(&event);
    auto* const previous = queue_.empty() ? nullptr : std::get_if<Commits>(&queue_.back().event);
    if (commits != nullptr && previous != nullptr && previous->txns.size() < kMaxTxnsPerEvent) {
      for (zkdata::Txn& txn : commits->txns) previous->txns.push_back(std::move(txn));
      queue_.back().bytes += bytes;
    } else {
      queue_.push_back({std::move(event), bytes});
    }
    changed_.notify_all();
  }

  std::optional<Event> Pop(absl::Duration timeout) {
    std::unique_lock lock(mutex_);
    const auto limit = absl::ToChronoNanoseconds(std::clamp(timeout, absl::ZeroDuration(), absl::Hours(24)));
    if (queue_.empty() && !changed_.wait_for(lock, limit, [this] { return !queue_.empty(); })) return std::nullopt;
    std::optional<Event> event = std::move(queue_.front().event);
    queued_bytes_ -= queue_.front().bytes;
    queue_.pop_front();
    if (queued_bytes_ == 0) changed_.notify_all();
    return event;
  }

  const ObserverOptions options_;
  const SystemClock clock_{};
  Waker waker_;

  // The observer's thread only.
  History history_;
  Backoff backoff_;
  SourceServer last_leader_;
  uint64_t attachments_ = 0;
  std::map<std::string, uint64_t> closings_;  // by server, since a leader last answered
  absl::Duration outdated_since_ = absl::InfiniteDuration();

  // The caller's thread only.
  bool failed_ = false;

  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<Queued> queue_;
  size_t queued_bytes_ = 0;
  int64_t leader_zxid_ = 0;
  std::vector<SourceServer> servers_;
  zkdata::Image::Sessions sessions_;
  bool sessions_changed_ = false;
  std::vector<std::pair<uint64_t, bool>> syncs_;
  uint64_t last_sync_ = 0;

  std::thread thread_;
};

Observer::Observer(ObserverOptions options) : impl_(std::make_unique<Impl>(std::move(options))) {}
Observer::~Observer() = default;

std::optional<Event> Observer::Next(absl::Duration timeout) {
  if (impl_->failed_) return std::nullopt;
  std::optional<Event> event = impl_->Pop(timeout);
  // Checked on the caller's thread, because the socket must be read meanwhile.
  if (const auto* attached = event ? std::get_if<Attached>(&*event) : nullptr; attached != nullptr && attached->image) {
    if (const absl::Status settled = attached->image->CheckSettled(); !settled.ok()) {
      impl_->failed_ = true;
      impl_->Cancel();
      return Detached{absl::InternalError(absl::StrCat("the leader's snapshot is not consistent: ", settled.message())),
                      true};
    }
  }
  return event;
}

int64_t Observer::leader_zxid() const {
  const std::lock_guard lock(impl_->mutex_);
  return impl_->leader_zxid_;
}

std::vector<SourceServer> Observer::servers() const {
  const std::lock_guard lock(impl_->mutex_);
  return impl_->servers_;
}

const tls::Context* Observer::tls_context() const { return impl_->options_.tls.get(); }

void Observer::KeepAlive(zkdata::Image::Sessions sessions) {
  const std::lock_guard lock(impl_->mutex_);
  impl_->sessions_ = std::move(sessions);
  impl_->sessions_changed_ = true;
  impl_->waker_.Wake();
}

uint64_t Observer::RequestSync(bool await_ping) {
  const std::lock_guard lock(impl_->mutex_);
  impl_->syncs_.emplace_back(++impl_->last_sync_, await_ping);
  impl_->waker_.Wake();
  return impl_->last_sync_;
}

}  // namespace synod::zkobserver
