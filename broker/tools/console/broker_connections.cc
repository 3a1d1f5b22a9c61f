#include "broker/tools/console/broker_connections.h"

#include <sys/socket.h>

#include <array>
#include <condition_variable>
#include <deque>
#include <thread>

#include "coordinator/base/log.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/client/client_socket.h"

namespace synod::console::topics {
namespace {

constexpr size_t kMaxWorkers = 128;
constexpr size_t kMaxQueuedJobs = 64;
constexpr absl::Duration kSocketTimeout = absl::Seconds(5);
constexpr std::chrono::milliseconds kSilentBrokerWait{100};
constexpr std::chrono::minutes kWorkerIdleTime{1};

absl::Status Stopping() { return absl::UnavailableError("the server is stopping"); }

}  // namespace

class BrokerConnections::Worker {
 public:
  Worker(std::string address, const kafka::KafkaSecurity& security, const std::array<int, 2>& cancel)
      : address_(std::move(address)), security_(security), cancel_(cancel[0]), cancel_peer_(cancel[1]), thread_([this] {
          Work();
        }) {}
  ~Worker() {
    Stop();
    thread_.join();
  }

  Time Enqueue(Job job) {
    const std::lock_guard lock(mutex_);
    used_ = Now();
    const bool silent = used_ < silent_until_ || (running_ && used_ - started_ >= kBrokerWait);
    const Time deadline = job.deadline = used_ + (silent ? kSilentBrokerWait : kBrokerWait);
    while (!jobs_.empty() && jobs_.front().deadline < used_) FailFirst(absl::UnavailableError("no response in time"));
    if (jobs_.size() < kMaxQueuedJobs) {
      jobs_.push_back(std::move(job));
      wake_.notify_one();
    } else {
      job.finish(absl::UnavailableError("too many requests are waiting for this broker"));
    }
    return deadline;
  }

  bool IsIdle() {
    const std::lock_guard lock(mutex_);
    return !running_ && Now() - used_ > kWorkerIdleTime;
  }

  void Stop() {
    const std::lock_guard lock(mutex_);
    stopped_ = true;
    while (!jobs_.empty()) FailFirst(Stopping());
    shutdown(cancel_.get(), SHUT_RDWR);
    wake_.notify_one();
  }

 private:
  void FailFirst(const absl::Status& status) {
    jobs_.front().finish(status);
    jobs_.pop_front();
  }

  void Work() {
    std::unique_lock lock(mutex_);
    for (;;) {
      wake_.wait(lock, [this] { return stopped_ || !jobs_.empty(); });
      if (stopped_) return;
      const Job job = std::move(jobs_.front());
      jobs_.pop_front();
      running_ = true;
      const Time start = started_ = Now();
      lock.unlock();
      const bool reused = connection_ != nullptr;
      absl::Status status = Attempt(job);
      // Brokers close connections that are idle or whose SASL session has expired.
      if (reused && absl::IsUnavailable(status) && Now() - start < kBrokerWait) status = Attempt(job);
      if (!status.ok()) SLOG_DEBUG("console: broker {}: {}", Printable(address_), Printable(status.ToString()));
      lock.lock();
      running_ = false;
      const bool timed_out = absl::IsUnavailable(status) && Now() - start >= kBrokerWait;
      silent_until_ = timed_out ? Now() + kBrokerWait : Time::min();
      job.finish(status);
    }
  }

  absl::Status Attempt(const Job& job) {
    if (connection_ == nullptr) {
      SYNOD_ASSIGN_OR_RETURN(connection_,
                             kafka::KafkaConnection::Open(address_, security_, kSocketTimeout, cancel_.get()));
    }
    absl::Status status = job.run(*connection_);
    if (absl::IsUnavailable(status) || absl::IsResourceExhausted(status)) connection_.reset();
    return status;
  }

  const std::string address_;
  const kafka::KafkaSecurity& security_;
  const client::Descriptor cancel_, cancel_peer_;
  std::unique_ptr<kafka::KafkaConnection> connection_;  // used by the worker's thread only

  std::mutex mutex_;
  std::condition_variable wake_;
  std::deque<Job> jobs_;
  Time used_ = Now();
  Time started_;  // of the latest job
  Time silent_until_ = Time::min();
  bool running_ = false;
  bool stopped_ = false;
  std::thread thread_;
};

BrokerConnections::BrokerConnections(std::shared_ptr<const kafka::KafkaSecurity> security)
    : security_(std::move(security)) {}
BrokerConnections::~BrokerConnections() { Stop(); }

Time BrokerConnections::Enqueue(const std::string& address, Job job) {
  const std::lock_guard lock(mutex_);
  std::array<int, 2> cancel{};
  if (!stopped_ && !workers_.contains(address) && workers_.size() < kMaxWorkers &&
      socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, cancel.data()) == 0)
    workers_[address] = std::make_unique<Worker>(address, *security_, cancel);
  if (const auto worker = workers_.find(address); !stopped_ && worker != workers_.end())
    return worker->second->Enqueue(std::move(job));
  job.finish(stopped_ ? Stopping() : absl::UnavailableError("the console cannot open another connection"));
  return Now();
}

void BrokerConnections::CloseIdle() {
  const std::lock_guard lock(mutex_);
  std::erase_if(workers_, [](const auto& entry) { return entry.second->IsIdle(); });
}

void BrokerConnections::Stop() {
  const std::lock_guard lock(mutex_);
  stopped_ = true;
  for (const auto& [address, worker] : workers_) worker->Stop();
}

}  // namespace synod::console::topics
