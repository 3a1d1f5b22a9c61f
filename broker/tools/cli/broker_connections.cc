#include "broker/tools/cli/broker_connections.h"

#include <algorithm>
#include <future>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "broker/model/error_code.h"
#include "broker/tools/cli/kafka_client.h"
#include "coordinator/base/absl_view.h"

namespace synod::cli {
namespace {

// Takes the forms that librdkafka takes, which gets the same list.
std::string BootstrapAddress(std::string server) {
  if (const size_t scheme = server.find("://"); scheme != std::string::npos) server.erase(0, scheme + 3);
  const size_t port = server.rfind(':');
  if (server.find(':') != port && !server.starts_with('[')) return "[" + server + "]:9092";
  if (port == std::string::npos || server.ends_with(']')) return server + ":9092";
  return port == 0 ? "localhost" + server : server;
}

absl::StatusOr<std::unique_ptr<kafka::KafkaConnection>> OpenAnswering(const std::string& address,
                                                                      const KafkaSecurity& security,
                                                                      absl::Duration timeout) {
  SYNOD_ASSIGN_OR_RETURN(auto connection, kafka::KafkaConnection::Open(address, security, timeout));
  // Not ApiVersions, which a SASL listener answers without a login.
  absl::Status status = kafka::GetMetadata(*connection, std::vector<std::string>()).status();
  if (status.ok()) return connection;
  if (absl::StartsWith(status.message(), Sv(client::kTlsMismatch))) return status;
  return absl::UnavailableError(
      absl::StrCat(status.message(), "; is it running, with security.protocol ", security.protocol, "?"));
}

}  // namespace

std::string ToString(const TopicPartition& partition) {
  return absl::StrCat(partition.topic, "/", partition.partition);
}

absl::Status BrokerStatus(int16_t error_code, std::string_view what) {
  return KafkaStatus(static_cast<rd_kafka_resp_err_t>(error_code), what);
}

absl::Duration TimeoutWithin(absl::Duration wait, absl::Duration timeout) {
  return std::min(timeout, std::max(wait, absl::Seconds(5)));
}

BrokerConnections::BrokerConnections(std::string servers, std::shared_ptr<const KafkaSecurity> security,
                                     absl::Duration timeout, std::string broker_title)
    : servers_(std::move(servers)),
      security_(std::move(security)),
      timeout_(std::min(timeout, absl::Hours(1))),
      broker_title_(std::move(broker_title)) {}

absl::Status BrokerConnections::Refresh(kafka::TopicNames topics) {
  SYNOD_ASSIGN_OR_RETURN(metadata_, AskAny([&](auto& to) { return kafka::GetMetadata(to, topics); }));
  topics_ = std::move(topics);
  failures_.clear();
  return absl::OkStatus();
}

absl::StatusOr<kafka::Topic> BrokerConnections::Topic(const std::string& name) {
  SYNOD_ASSIGN_OR_RETURN(kafka::Metadata found,
                         AskAny([&](auto& to) { return kafka::GetMetadata(to, std::vector{name}); }));
  const auto topic = found.topics.find(name);
  if (topic == found.topics.end()) return BrokerStatus(Code(broker::ErrorCode::kUnknownTopicOrPartition), name);
  SYNOD_RETURN_IF_ERROR(BrokerStatus(topic->second.error_code, name));
  return std::move(topic->second);
}

int32_t BrokerConnections::LeaderOf(const TopicPartition& partition) const {
  const kafka::Partition* const found = metadata_.Find(partition);
  return found == nullptr ? -1 : found->leader;
}

std::map<int32_t, std::vector<TopicPartition>> BrokerConnections::ByLeader(
    const std::vector<TopicPartition>& partitions) const {
  std::map<int32_t, std::vector<TopicPartition>> led;
  for (const TopicPartition& partition : partitions) led[LeaderOf(partition)].push_back(partition);
  led.erase(-1);
  return led;
}

absl::StatusOr<int32_t> BrokerConnections::AwaitResponding(const Choice& choose) {
  const auto probe = [&]() -> absl::StatusOr<int32_t> {
    SYNOD_ASSIGN_OR_RETURN(const int32_t id, choose());
    // A paused broker still accepts connections.
    SYNOD_RETURN_IF_ERROR(Ask(id, [](kafka::KafkaConnection& to) { return to.ReadVersions(); }).status());
    // The broker's own limit for a change comes first, because its answer says more than silence.
    connections_.at(id)->set_timeout(timeout_ + absl::Seconds(1));
    return id;
  };
  return Retry([&] { return RetryIfUnavailable(probe()); });
}

absl::Status BrokerConnections::Bootstrap() {
  const std::vector<std::string> listed = absl::StrSplit(servers_, absl::ByAnyChar(", "), absl::SkipEmpty());
  const absl::Duration deadline = client::MonotonicNow() + timeout_;
  std::string problem, mismatch;
  size_t mismatches = 0;  // in a row
  for (size_t turn = 0; mismatches < listed.size() && client::MonotonicNow() < deadline; ++turn) {
    // A paused server must leave time for the others. The first round gives up on it early.
    const size_t index = turn % listed.size();
    absl::Duration wait = (deadline - client::MonotonicNow()) / (listed.size() - index);
    if (turn + 1 < listed.size()) wait = std::min(wait, absl::Milliseconds(500));
    const std::string address = BootstrapAddress(listed[index]);
    auto connection = OpenAnswering(address, *security_, wait);
    if (connection.ok()) {
      any_ = *std::move(connection);
      any_->set_timeout(timeout_);
      return absl::OkStatus();
    }
    problem = absl::StrCat(address, ": ", connection.status().message());
    if (absl::IsUnauthenticated(connection.status())) return absl::UnauthenticatedError(problem);
    mismatches = absl::StartsWith(connection.status().message(), Sv(client::kTlsMismatch)) ? mismatches + 1 : 0;
    if (mismatches > 0) mismatch = problem;
    if (index + 1 == listed.size()) absl::SleepFor(absl::Milliseconds(100));
  }
  if (!mismatch.empty()) return absl::UnavailableError("cannot connect to " + mismatch);
  return absl::UnavailableError(
      absl::StrCat("no broker at ", servers_, " responded in time", problem.empty() ? "" : " (" + problem + ")"));
}

absl::StatusOr<kafka::KafkaConnection*> BrokerConnections::Connect(int32_t broker) {
  if (const auto failure = failures_.find(broker); failure != failures_.end()) return failure->second;
  if (const auto open = connections_.find(broker); open != connections_.end()) return open->second.get();
  const auto known = metadata_.brokers.find(broker);
  if (known == metadata_.brokers.end()) return Fail(broker, absl::UnavailableError("not online"));
  auto connection = kafka::KafkaConnection::Open(known->second.address, *security_, timeout_);
  if (!connection.ok()) return Fail(broker, connection.status());
  return (connections_[broker] = *std::move(connection)).get();
}

void BrokerConnections::RunOnEach(const std::vector<int32_t>& brokers,
                                  const std::function<absl::Status(int32_t, kafka::KafkaConnection&)>& query) {
  const auto run = [&](int32_t id, std::unique_ptr<kafka::KafkaConnection>* connection) -> absl::Status {
    if (*connection == nullptr) {
      if (!metadata_.brokers.contains(id)) return absl::UnavailableError("not online");
      SYNOD_ASSIGN_OR_RETURN(*connection,
                             kafka::KafkaConnection::Open(metadata_.brokers.at(id).address, *security_, timeout_));
    }
    return query(id, **connection);
  };
  std::map<int32_t, std::future<absl::Status>> running;
  for (const int32_t id : brokers) {
    if (!failures_.contains(id) && !running.contains(id))
      running[id] = std::async(std::launch::async, run, id, &connections_[id]);
  }
  for (auto& [id, outcome] : running) {
    const absl::Status status = outcome.get();
    if (status.ok()) continue;
    const bool connected = connections_.at(id) != nullptr;
    const absl::Status named = Fail(id, status);
    if (connected) continue;
    connections_.erase(id);
    failures_[id] = named;
  }
}

absl::Status BrokerConnections::Fail(int32_t broker, const absl::Status& status) {
  absl::Status named(status.code(), absl::StrCat(broker_title_, " ", broker, ": ", status.message()));
  // A broker that refuses one request, or does not serve it, still answers others.
  if (absl::IsFailedPrecondition(status) && connections_[broker] != nullptr) return named;
  connections_.erase(broker);
  return failures_[broker] = named;
}

}  // namespace synod::cli
