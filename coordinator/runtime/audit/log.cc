#include "coordinator/runtime/audit/log.h"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "coordinator/base/log.h"
#include "coordinator/runtime/audit/line.h"
#include "coordinator/runtime/audit/log_file.h"

namespace synod::audit {
namespace {

using Steady = std::chrono::steady_clock;

constexpr std::chrono::milliseconds kBatchInterval{10};  // spares a busy event loop one wake-up call for each line
constexpr std::chrono::seconds kIdleInterval{1};
constexpr std::chrono::seconds kCloseWithin{1};
// Beyond the queue's limit, so that a flood of other lines does not lock administrators out.
constexpr size_t kSyncedExtraBytes = 1 << 20;

uint64_t CountLines(std::string_view text) { return static_cast<uint64_t>(std::count(text.begin(), text.end(), '\n')); }

absl::Status NotAudited(absl::string_view why) {
  return absl::UnavailableError(absl::StrCat("the operation was refused because it cannot be audited: ", why));
}

}  // namespace

class Log::Queue {
 public:
  using Done = absl::AnyInvocable<void(absl::Status)>;

  explicit Queue(LogOptions options) : options_(std::move(options)), file_(options_.path) {}

  absl::Status OpenFile() {
    absl::Status opened = file_.Follow();
    if (opened.ok()) return opened;
    return absl::FailedPreconditionError(absl::StrCat(opened.message(), "; set ", options_.key, " to a writable file"));
  }

  void Add(const Record& record) {
    const std::lock_guard lock(mutex_);
    if (closing_) return;
    if (queued_bytes() >= options_.queue_bytes) return Drop(1);
    if (lines_.empty() && writer_idle_) wake_writer_.notify_one();
    lines_ += FormatLine(absl::Now(), options_.node, record);
  }

  void AddSynced(const Record& record, Done done) {
    std::unique_lock lock(mutex_);
    const Steady::time_point now = Steady::now();
    const auto timeout = absl::ToChronoNanoseconds(options_.sync_timeout);
    const bool hanging = writing_since_ && now - *writing_since_ >= timeout;
    if (closing_ || hanging || queued_bytes() >= options_.queue_bytes + kSyncedExtraBytes) {
      const absl::Status refusal = closing_ ? NotAudited("the server is shutting down") : TooSlow();
      Drop(1);
      lock.unlock();
      return done(refusal);
    }
    lines_ += FormatLine(absl::Now(), options_.node, record);
    waiters_.push_back({next_batch_, now + timeout, std::move(done), std::nullopt});
    sync_wanted_ = true;
    wake_writer_.notify_one();
    changed_.notify_all();
  }

  void SetNode(std::string node) {
    const std::lock_guard lock(mutex_);
    options_.node = std::move(node);
  }

  Counters counters() const {
    const std::lock_guard lock(mutex_);
    return counters_;
  }

  // False: the writer hangs.
  bool Close() {
    std::unique_lock lock(mutex_);
    closing_ = true;
    wake_writer_.notify_one();
    const bool finished = changed_.wait_for(lock, kCloseWithin, [this] { return writer_finished_; });
    if (!finished) SLOG_ERROR("the audit log {} does not respond; its last lines are lost", options_.path);
    closed_ = true;
    changed_.notify_all();
    return finished;
  }

  void RunWriter() {
    std::unique_lock lock(mutex_);
    for (bool last = false; !last;) {
      wake_writer_.wait_for(lock, kBatchInterval, [this] { return sync_wanted_ || closing_; });
      writer_idle_ = true;
      wake_writer_.wait_for(lock, kIdleInterval, [this] { return !lines_.empty() || closing_; });
      writer_idle_ = false;
      last = closing_;
      WriteBatch(lock);
    }
    writer_finished_ = true;
    changed_.notify_all();
  }

  void RunResponder() {
    std::unique_lock lock(mutex_);
    while (!closed_ || !waiters_.empty()) {
      if (waiters_.empty()) {
        changed_.wait(lock);
      } else if (const Steady::time_point deadline = waiters_.front().deadline;
                 !closed_ && !waiters_.front().result && Steady::now() < deadline) {
        changed_.wait_until(lock, deadline);
      } else {
        Waiter waiter = std::move(waiters_.front());
        waiters_.pop_front();
        lock.unlock();
        waiter.done(waiter.result.value_or(TooSlow()));
        waiter.done = nullptr;
        lock.lock();
      }
    }
  }

 private:
  struct Waiter {
    uint64_t batch;
    Steady::time_point deadline;
    Done done;
    std::optional<absl::Status> result;
  };

  size_t queued_bytes() const { return lines_.size() + writing_bytes_; }
  absl::Status TooSlow() const {
    return NotAudited(absl::StrCat("the audit log ", options_.path, " does not respond"));
  }

  void Drop(uint64_t lines) {
    counters_.dropped += lines;
    unreported_ += lines;
  }

  // Releases the lock while it uses the file.
  void WriteBatch(std::unique_lock<std::mutex>& lock) {
    const std::string lines = std::exchange(lines_, {});
    const uint64_t batch = next_batch_++, gap = unreported_;
    const bool sync = std::exchange(sync_wanted_, false) || closing_;
    const std::string notice =
        gap == 0 ? ""
                 : FormatLine(absl::Now(), options_.node,
                              {.operation = "linesDropped", .result = Result::kFailure, .detail = absl::StrCat(gap)});
    writing_bytes_ = lines.size();
    writing_since_ = Steady::now();
    lock.unlock();

    std::string_view lines_left = lines, notice_left = notice;
    const absl::Status followed = file_.Follow();
    absl::Status status = sync || (lines.empty() && gap == 0) ? absl::OkStatus() : CheckRoom();
    if (status.ok() && !lines.empty()) status = file_.Append(&lines_left);
    if (status.ok() && gap != 0) status = file_.Append(&notice_left);
    if (status.ok() && sync) status = file_.Sync();
    status.Update(followed);  // the old file may have been deleted
    const uint64_t lost = CountLines(lines_left), written = CountLines(lines) - lost;

    lock.lock();
    writing_bytes_ = 0;
    writing_since_.reset();
    counters_.written += written;
    Drop(lost);
    if (notice_left.empty()) unreported_ -= gap;
    for (Waiter& waiter : waiters_) {
      if (waiter.batch == batch) waiter.result = status.ok() ? status : NotAudited(status.message());
    }
    if (sync) changed_.notify_all();
    if (!closed_) Report(status, gap);  // afterwards the process's log may be gone
  }

  absl::Status CheckRoom() const {
    for (const std::string& directory : options_.data_directories) {
      if (!file_.CrowdsOut(directory, options_.keep_free_bytes)) continue;
      return absl::ResourceExhaustedError(absl::StrCat("the audit log ", options_.path, " leaves the last ",
                                                       options_.keep_free_bytes >> 20, " MB of its disk to ",
                                                       directory));
    }
    return absl::OkStatus();
  }

  void Report(const absl::Status& status, uint64_t gap) {
    const bool failed_before = std::exchange(failing_, !status.ok());
    if (failing_ && !failed_before) {
      SLOG_ERROR_LIMITED("{}; audit lines are being lost. Free some space, or change {}", std::string(status.message()),
                         options_.key);
    } else if (!failing_ && gap != 0) {
      SLOG_WARN_LIMITED("the audit log {} dropped {} lines", options_.path, gap);
    }
  }

  LogOptions options_;  // only `node` changes, under mutex_
  LogFile file_;        // the writer's

  mutable std::mutex mutex_;  // guards the following
  std::condition_variable wake_writer_;
  std::condition_variable changed_;
  std::string lines_;
  size_t writing_bytes_ = 0;
  std::optional<Steady::time_point> writing_since_;
  uint64_t next_batch_ = 0;
  std::deque<Waiter> waiters_;  // by deadline
  Counters counters_;
  uint64_t unreported_ = 0;  // dropped lines that the file does not mention yet
  bool sync_wanted_ = false;
  bool writer_idle_ = false;
  bool writer_finished_ = false;
  bool failing_ = false;
  bool closing_ = false;
  bool closed_ = false;
};

absl::StatusOr<std::unique_ptr<Log>> Log::Open(LogOptions options) {
  auto queue = std::make_shared<Queue>(std::move(options));
  if (absl::Status opened = queue->OpenFile(); !opened.ok()) return opened;
  return std::unique_ptr<Log>(new Log(std::move(queue)));
}

Log::Log(std::shared_ptr<Queue> queue)
    : queue_(std::move(queue)),
      writer_([queue = queue_] { queue->RunWriter(); }),
      responder_([queue = queue_] { queue->RunResponder(); }) {}

Log::~Log() { Close(); }

void Log::Write(Record record) { queue_->Add(record); }
void Log::WriteSynced(Record record, absl::AnyInvocable<void(absl::Status)> done) {
  queue_->AddSynced(record, std::move(done));
}
void Log::SetNode(std::string node) { queue_->SetNode(std::move(node)); }
Counters Log::counters() const { return queue_->counters(); }

void Log::Close() {
  if (!responder_.joinable()) return;
  queue_->Close() ? writer_.join() : writer_.detach();
  responder_.join();
}

absl::Status WriteAndWait(Sink* sink, Record record) {
  std::mutex mutex;
  std::condition_variable answered;
  std::optional<absl::Status> result;
  sink->WriteSynced(std::move(record), [&](absl::Status status) {
    const std::lock_guard lock(mutex);
    result = std::move(status);
    answered.notify_one();
  });
  std::unique_lock lock(mutex);
  answered.wait(lock, [&] { return result.has_value(); });
  return *result;
}

}  // namespace synod::audit
