// Connections to the brokers of a cluster: sends the requests of tools/client to the broker that must answer them.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "broker/tools/client/connection.h"
#include "broker/tools/client/groups.h"
#include "broker/tools/client/metadata.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/client/stream_loop.h"

namespace synod::cli {

using broker::TopicPartition;
using kafka::KafkaSecurity;
using kafka::Offsets;

std::string ToString(const TopicPartition& partition);  // orders/2

// KafkaStatus for the error code of a response.
absl::Status BrokerStatus(int16_t error_code, std::string_view what);

// The timeout for a request of a command that gives up after `wait`. Even the shortest wait allows for one answer.
absl::Duration TimeoutWithin(absl::Duration wait, absl::Duration timeout);

// Blocks; one thread. It knows the brokers of the last Refresh, and the leaders of the topics that it named.
class BrokerConnections {
 public:
  using Choice = std::function<absl::StatusOr<int32_t>()>;

  // `servers` is Kafka's bootstrap.servers. Connects when it is first used. Errors begin with `broker_title` and an id.
  BrokerConnections(std::string servers, std::shared_ptr<const KafkaSecurity> security, absl::Duration timeout,
                    std::string broker_title = "broker");

  const std::string& servers() const { return servers_; }
  const std::shared_ptr<const KafkaSecurity>& security() const { return security_; }
  int32_t timeout_ms() const { return static_cast<int32_t>(absl::ToInt64Milliseconds(timeout_)); }
  const kafka::Metadata& metadata() const { return metadata_; }

  // Reads the metadata again, and forgets which brokers have failed.
  absl::Status Refresh(kafka::TopicNames topics = std::nullopt);
  // NotFound: there is none of this name. Does not change metadata().
  absl::StatusOr<kafka::Topic> Topic(const std::string& name);
  // -1: it has none, or does not exist.
  int32_t LeaderOf(const TopicPartition& partition) const;
  // Leaves out the partitions without a leader.
  std::map<int32_t, std::vector<TopicPartition>> ByLeader(const std::vector<TopicPartition>& partitions) const;

  // Returns `query(connection)`, which is a StatusOr. A broker that has failed once is not waited for again.
  template <typename Query>
  std::invoke_result_t<Query, kafka::KafkaConnection&> Ask(int32_t broker, const Query& query) {
    SYNOD_ASSIGN_OR_RETURN(kafka::KafkaConnection* const connection, Connect(broker));
    auto result = query(*connection);
    if (!result.ok()) return Fail(broker, result.status());
    return result;
  }

  // The same with all `brokers` at once: `query(id, connection)` runs on a thread for each.
  template <typename Query, typename Result = std::invoke_result_t<Query, int32_t, kafka::KafkaConnection&>>
  std::map<int32_t, Result> AskEach(const std::vector<int32_t>& brokers, const Query& query) {
    std::map<int32_t, Result> results;
    for (const int32_t id : brokers) results[id];
    RunOnEach(brokers,
              [&](int32_t id, kafka::KafkaConnection& to) { return (results.at(id) = query(id, to)).status(); });
    for (auto& [id, result] : results) {
      if (failures_.contains(id)) result = failures_.at(id);
    }
    return results;
  }

  // The same with any of servers() that has just responded. Unauthenticated: a login failed.
  template <typename Query>
  std::invoke_result_t<Query, kafka::KafkaConnection&> AskAny(const Query& query) {
    if (any_ == nullptr || !any_->ReadVersions().ok()) SYNOD_RETURN_IF_ERROR(Bootstrap());
    auto result = query(*any_);
    if (!result.ok()) any_.reset();
    return result;
  }

  // Repeats `attempt` and the last Refresh while it is Aborted. After the timeout that becomes Unavailable.
  template <typename Attempt>
  std::invoke_result_t<Attempt> Retry(const Attempt& attempt) {
    for (const absl::Duration deadline = client::MonotonicNow() + timeout_;;) {
      auto result = attempt();
      if (!absl::IsAborted(result.status())) return result;
      if (client::MonotonicNow() >= deadline)
        return absl::UnavailableError(absl::StrCat(result.status().message(), "; see `synod health`"));
      absl::SleepFor(absl::Milliseconds(100));
      SYNOD_RETURN_IF_ERROR(Refresh(topics_));
    }
  }

  // Waits until the broker that `choose` names responds, and asks it once. DeadlineExceeded: there was no answer.
  template <typename Query>
  std::invoke_result_t<Query, kafka::KafkaConnection&> SendOnce(const Choice& choose, const Query& change) {
    const absl::StatusOr<int32_t> id = AwaitResponding(choose);
    auto result = id.ok() ? Ask(*id, change) : id.status();
    if (absl::IsUnavailable(result.status())) return absl::DeadlineExceededError(result.status().message());
    return result;
  }

 private:
  absl::Status Bootstrap();
  absl::StatusOr<int32_t> AwaitResponding(const Choice& choose);
  absl::StatusOr<kafka::KafkaConnection*> Connect(int32_t broker);
  void RunOnEach(const std::vector<int32_t>& brokers,
                 const std::function<absl::Status(int32_t, kafka::KafkaConnection&)>& query);
  absl::Status Fail(int32_t broker, const absl::Status& status);

  const std::string servers_;
  const std::shared_ptr<const KafkaSecurity> security_;
  const absl::Duration timeout_;
  const std::string broker_title_;
  kafka::TopicNames topics_;  // of metadata_
  kafka::Metadata metadata_;
  std::unique_ptr<kafka::KafkaConnection> any_;  // to one of servers_
  std::map<int32_t, std::unique_ptr<kafka::KafkaConnection>> connections_;
  std::map<int32_t, absl::Status> failures_;
};

// Makes Unavailable Aborted, for BrokerConnections::Retry.
template <typename T>
absl::StatusOr<T> RetryIfUnavailable(absl::StatusOr<T> result) {
  if (absl::IsUnavailable(result.status())) return absl::AbortedError(result.status().message());
  return result;
}

}  // namespace synod::cli
