// Connections to the brokers, each with its own thread, so that one frozen broker does not delay the others' answers.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "broker/tools/client/connection.h"

namespace synod::console::topics {

using Time = std::chrono::steady_clock::time_point;
inline Time Now() { return std::chrono::steady_clock::now(); }

// How long a caller waits for one broker.
inline constexpr std::chrono::milliseconds kBrokerWait{2500};

// Runs on a worker's thread, perhaps twice, and perhaps after the caller has given up: it must own what it uses.
// Unavailable and ResourceExhausted close the connection.
template <typename T>
using Query = std::function<absl::StatusOr<T>(kafka::KafkaConnection&)>;

// A query that has been submitted. One thread.
template <typename T>
class Pending {
 public:
  Pending(std::string address, std::future<absl::StatusOr<T>> result, Time deadline)
      : address_(std::move(address)), result_(std::move(result)), deadline_(deadline) {}

  const std::string& address() const { return address_; }
  // Whether Take would return at once.
  bool Await(std::chrono::milliseconds time) const {
    return result_.wait_for(time) == std::future_status::ready || Now() >= deadline_;
  }
  // Once. Unavailable at the deadline, or `extension` after it.
  absl::StatusOr<T> Take(std::chrono::milliseconds extension = {}) {
    if (result_.wait_until(deadline_ + extension) == std::future_status::ready) return result_.get();
    return absl::UnavailableError("no response in time");
  }

 private:
  std::string address_;
  std::future<absl::StatusOr<T>> result_;
  Time deadline_;
};

// At most one connection to each address, opened on first use. Thread-safe.
class BrokerConnections {
 public:
  explicit BrokerConnections(std::shared_ptr<const kafka::KafkaSecurity> security);
  ~BrokerConnections();

  // The deadline is kBrokerWait, but much shorter while the broker is known not to respond.
  template <typename T>
  Pending<T> Submit(const std::string& address, Query<T> query) {
    const auto promise = std::make_shared<std::promise<absl::StatusOr<T>>>();
    const auto value = std::make_shared<T>();
    auto result = promise->get_future();
    Job job;
    job.run = [value, query = std::move(query)](kafka::KafkaConnection& connection) -> absl::Status {
      absl::StatusOr<T> answer = query(connection);
      if (!answer.ok()) return answer.status();
      *value = *std::move(answer);
      return absl::OkStatus();
    };
    job.finish = [promise, value](const absl::Status& status) {
      promise->set_value(status.ok() ? absl::StatusOr<T>(std::move(*value)) : absl::StatusOr<T>(status));
    };
    return {address, std::move(result), Enqueue(address, std::move(job))};
  }

  // Closes the connections that have not been used for a minute.
  void CloseIdle();
  // Makes the running and all later queries fail.
  void Stop();

 private:
  struct Job {
    std::function<absl::Status(kafka::KafkaConnection&)> run;
    std::function<void(const absl::Status&)> finish;  // called exactly once
    Time deadline;
  };
  class Worker;

  // Returns the deadline.
  Time Enqueue(const std::string& address, Job job);

  const std::shared_ptr<const kafka::KafkaSecurity> security_;
  std::mutex mutex_;
  bool stopped_ = false;
  std::map<std::string, std::unique_ptr<Worker>> workers_;
};

}  // namespace synod::console::topics
