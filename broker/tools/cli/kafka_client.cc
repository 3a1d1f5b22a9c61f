#include "broker/tools/cli/kafka_client.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "broker/tools/cli/kafka_security.h"
#include "broker/tools/client/connection.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/client/stream_loop.h"

namespace synod::cli {
namespace {

using Conf = Owned<rd_kafka_conf_t, rd_kafka_conf_destroy>;
using TopicHandle = Owned<rd_kafka_topic_t, rd_kafka_topic_destroy>;
using AdminOptions = Owned<rd_kafka_AdminOptions_t, rd_kafka_AdminOptions_destroy>;
using Queue = Owned<rd_kafka_queue_t, rd_kafka_queue_destroy>;
using MetadataAnswer = Owned<const rd_kafka_metadata_t, rd_kafka_metadata_destroy>;

KafkaTopic ToTopic(const rd_kafka_metadata_topic_t& from) {
  KafkaTopic topic{from.topic, {}};
  for (int i = 0; i < from.partition_cnt; ++i) {
    const rd_kafka_metadata_partition_t& p = from.partitions[i];
    topic.partitions.push_back(
        {p.id, p.leader, {p.replicas, p.replicas + p.replica_cnt}, {p.isrs, p.isrs + p.isr_cnt}});
  }
  std::sort(topic.partitions.begin(), topic.partitions.end(), [](const auto& a, const auto& b) { return a.id < b.id; });
  return topic;
}

}  // namespace

std::string ToString(const TopicPartition& partition) {
  return absl::StrCat(partition.topic, "/", partition.partition);
}

absl::Status KafkaStatus(rd_kafka_resp_err_t error, std::string_view what) {
  const std::string text = absl::StrCat(absl::string_view(what.data(), what.size()), ": ", rd_kafka_err2str(error));
  switch (error) {
    case RD_KAFKA_RESP_ERR_NO_ERROR:
      return absl::OkStatus();
    case RD_KAFKA_RESP_ERR__TIMED_OUT:
    case RD_KAFKA_RESP_ERR__TIMED_OUT_QUEUE:
    case RD_KAFKA_RESP_ERR_REQUEST_TIMED_OUT:
    case RD_KAFKA_RESP_ERR__MSG_TIMED_OUT:
      return absl::DeadlineExceededError(text);
    case RD_KAFKA_RESP_ERR__TRANSPORT:
    case RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN:
    case RD_KAFKA_RESP_ERR__RESOLVE:
    case RD_KAFKA_RESP_ERR__WAIT_COORD:
    case RD_KAFKA_RESP_ERR_COORDINATOR_NOT_AVAILABLE:
    case RD_KAFKA_RESP_ERR_COORDINATOR_LOAD_IN_PROGRESS:
    case RD_KAFKA_RESP_ERR_NOT_COORDINATOR:
    case RD_KAFKA_RESP_ERR_NOT_CONTROLLER:
    case RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE:
      return absl::UnavailableError(text);
    case RD_KAFKA_RESP_ERR__UNKNOWN_TOPIC:
    case RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART:
    case RD_KAFKA_RESP_ERR_GROUP_ID_NOT_FOUND:
      return absl::NotFoundError(text);
    case RD_KAFKA_RESP_ERR_TOPIC_ALREADY_EXISTS:
      return absl::AlreadyExistsError(text);
    default:
      return absl::FailedPreconditionError(text);
  }
}

PartitionList ToList(const Offsets& offsets) {
  PartitionList list(rd_kafka_topic_partition_list_new(static_cast<int>(offsets.size())));
  for (const auto& [partition, offset] : offsets)
    rd_kafka_topic_partition_list_add(list.get(), partition.topic.c_str(), partition.partition)->offset = offset;
  return list;
}

absl::StatusOr<std::unique_ptr<KafkaClient>> KafkaClient::Create(rd_kafka_type_t type, KafkaOptions options) {
  std::unique_ptr<KafkaClient> client(new KafkaClient(std::move(options)));
  Conf conf(rd_kafka_conf_new());
  char why[512] = "";
  auto properties = client->options_.properties;
  const KafkaSecurity* const security = client->options_.security.get();
  if (security != nullptr) properties.insert(security->properties.begin(), security->properties.end());
  properties["bootstrap.servers"] = client->options_.brokers;
  properties["client.id"] = "synod";
  // By default librdkafka reports the last stable offset as the end of a log.
  if (type == RD_KAFKA_CONSUMER) properties.try_emplace("isolation.level", "read_uncommitted");
  // No request outlives the caller's patience, nor does the end of a client whose broker is gone.
  properties["socket.timeout.ms"] = std::to_string(std::clamp(client->timeout_ms(), 1000, 60'000));
  for (const auto& [name, value] : properties) {
    if (rd_kafka_conf_set(conf.get(), name.c_str(), value.c_str(), why, sizeof why) != RD_KAFKA_CONF_OK)
      return absl::InvalidArgumentError(why);
  }
  rd_kafka_conf_set_opaque(conf.get(), client.get());
  // What goes wrong is told by whoever asked, not by lines of a library in between.
  rd_kafka_conf_set_log_cb(conf.get(), [](const rd_kafka_t*, int, const char*, const char*) {});
  rd_kafka_conf_set_error_cb(conf.get(), &KafkaClient::OnError);
  if (client->options_.on_delivered) rd_kafka_conf_set_dr_msg_cb(conf.get(), &KafkaClient::OnDelivered);
  const bool bearer = security != nullptr && security->mechanism_name == "OAUTHBEARER";
  if (bearer) {
    rd_kafka_conf_enable_sasl_queue(conf.get(), 1);
    rd_kafka_conf_set_oauthbearer_token_refresh_cb(conf.get(), [](rd_kafka_t* handle, const char*, void* self) {
      RefreshBearerToken(*static_cast<KafkaClient*>(self)->options_.security, handle);
    });
  }
  client->handle_ = rd_kafka_new(type, conf.get(), why, sizeof why);
  if (client->handle_ == nullptr) return absl::InvalidArgumentError(why);
  (void)conf.release();  // the handle's now
  if (bearer) {
    const Owned<rd_kafka_error_t, rd_kafka_error_destroy> error(
        rd_kafka_sasl_background_callbacks_enable(client->handle_));
    if (error != nullptr) return absl::InternalError(rd_kafka_error_string(error.get()));
  }
  return client;
}

KafkaClient::~KafkaClient() {
  if (handle_ != nullptr) rd_kafka_destroy(handle_);
}

int KafkaClient::timeout_ms() const {
  return static_cast<int>(std::clamp<int64_t>(absl::ToInt64Milliseconds(options_.timeout), 1, 3'600'000));
}

void KafkaClient::OnError(rd_kafka_t*, int error, const char* reason, void* self) {
  // "2/2 brokers are down" says less than the error before it.
  if (error == RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN) return;
  KafkaClient& client = *static_cast<KafkaClient*>(self);
  client.trouble_ = reason;
  const bool login = error == RD_KAFKA_RESP_ERR__AUTHENTICATION;
  // With TLS 1.3 a refused client certificate is an error of the first read.
  if (!login && error != RD_KAFKA_RESP_ERR__SSL && client.trouble_.find("SSL routines") == std::string::npos) return;
  client.refusing_.insert(client.trouble_.substr(0, client.trouble_.find(": ")));
  client.refusal_ = reason;
  client.refused_login_ = login;
}

void KafkaClient::OnDelivered(rd_kafka_t*, const rd_kafka_message_t* message, void* self) {
  static_cast<KafkaClient*>(self)->options_.on_delivered(*message);
}

std::string KafkaClient::TakeTrouble() {
  rd_kafka_poll(handle_, 0);
  return std::exchange(trouble_, "");
}

absl::Status KafkaClient::NobodyAnswers() {
  const std::string trouble = TakeTrouble();
  return absl::UnavailableError(absl::StrCat("no broker at ", options_.brokers, " responded in time",
                                             trouble.empty() ? "" : " (", trouble, trouble.empty() ? "" : ")"));
}

absl::Status KafkaClient::AwaitSecureConnection() {
  const std::vector<std::string> addresses = absl::StrSplit(options_.brokers, absl::ByAnyChar(", "), absl::SkipEmpty());
  const absl::Duration deadline = client::MonotonicNow() + options_.timeout;
  do {
    const rd_kafka_metadata_t* got = nullptr;
    const auto error = rd_kafka_metadata(handle_, 0, nullptr, &got, std::min(timeout_ms(), 200));
    const MetadataAnswer unused(got);
    if (error != RD_KAFKA_RESP_ERR__TRANSPORT) return absl::OkStatus();
    rd_kafka_poll(handle_, 0);
  } while (!refused_login_ && refusing_.size() < addresses.size() && client::MonotonicNow() < deadline);
  if (refusing_.empty()) return NobodyAnswers();
  if (refused_login_) return absl::UnauthenticatedError(refusal_);
  // librdkafka does not say what is wrong with a certificate.
  for (const std::string& address : addresses) {
    const std::string problem = kafka::KafkaConnection::TlsProblem(address, options_.security->tls);
    if (!problem.empty()) return absl::UnavailableError(absl::StrCat("cannot connect to ", address, ": ", problem));
  }
  return absl::UnavailableError(refusal_);
}

absl::StatusOr<KafkaCluster> KafkaClient::Metadata(rd_kafka_topic_t* only) {
  if (answers_ < 0 && options_.security != nullptr && options_.security->protocol != "PLAINTEXT")
    SYNOD_RETURN_IF_ERROR(AwaitSecureConnection());
  const rd_kafka_metadata_t* got = nullptr;
  const auto error = rd_kafka_metadata(handle_, only == nullptr ? 1 : 0, only, &got, timeout_ms());
  if (error == RD_KAFKA_RESP_ERR__TRANSPORT || error == RD_KAFKA_RESP_ERR__TIMED_OUT) return NobodyAnswers();
  if (error != RD_KAFKA_RESP_ERR_NO_ERROR) return KafkaStatus(error, "cluster metadata");
  const MetadataAnswer metadata(got);
  // The first answer may come from an address whose number nobody knows yet.
  answers_ = metadata->orig_broker_id;
  if (answers_ < 0 && metadata->broker_cnt > 0) answers_ = metadata->brokers[0].id;
  KafkaCluster cluster;
  for (int i = 0; i < metadata->broker_cnt; ++i) {
    const rd_kafka_metadata_broker_t& b = metadata->brokers[i];
    cluster.brokers.push_back({b.id, absl::StrCat(b.host, ":", b.port)});
  }
  std::sort(cluster.brokers.begin(), cluster.brokers.end(), [](const auto& a, const auto& b) { return a.id < b.id; });
  for (int i = 0; i < metadata->topic_cnt; ++i) {
    const rd_kafka_metadata_topic_t& topic = metadata->topics[i];
    if (only != nullptr && topic.err != RD_KAFKA_RESP_ERR_NO_ERROR) return KafkaStatus(topic.err, topic.topic);
    cluster.topics.push_back(ToTopic(topic));
  }
  std::sort(cluster.topics.begin(), cluster.topics.end(), [](const auto& a, const auto& b) { return a.name < b.name; });
  return cluster;
}

absl::StatusOr<KafkaCluster> KafkaClient::Cluster() {
  auto cluster = Metadata(nullptr);
  if (!cluster.ok()) return cluster;
  cluster->controller = rd_kafka_controllerid(handle_, timeout_ms());
  if (char* id = rd_kafka_clusterid(handle_, timeout_ms()); id != nullptr) {
    cluster->id = id;
    rd_kafka_mem_free(handle_, id);
  }
  return cluster;
}

absl::StatusOr<KafkaTopic> KafkaClient::Topic(const std::string& name) {
  const TopicHandle topic(rd_kafka_topic_new(handle_, name.c_str(), nullptr));
  if (topic == nullptr) return KafkaStatus(rd_kafka_last_error(), name);
  auto found = Metadata(topic.get());
  if (!found.ok()) return found.status();
  if (found->topics.empty()) return KafkaStatus(RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART, name);
  return std::move(found->topics[0]);
}

absl::StatusOr<Offsets> KafkaClient::OffsetsAt(const std::vector<TopicPartition>& partitions, int64_t time) {
  Offsets asked, answered;
  for (const TopicPartition& partition : partitions) asked[partition] = time;
  const PartitionList list = ToList(asked);
  const auto error = rd_kafka_offsets_for_times(handle_, list.get(), timeout_ms());
  if (error != RD_KAFKA_RESP_ERR_NO_ERROR) return KafkaStatus(error, "offsets");
  for (int i = 0; i < list->cnt; ++i) {
    const rd_kafka_topic_partition_t& p = list->elems[i];
    if (p.err == RD_KAFKA_RESP_ERR_NO_ERROR) answered[{p.topic, p.partition}] = p.offset;
  }
  return answered;
}

absl::StatusOr<std::map<TopicPartition, LogRange>> KafkaClient::Logs(const std::vector<TopicPartition>& partitions,
                                                                     std::optional<int64_t> time) {
  // One partition without a leader would keep the answers of all others waiting.
  auto cluster = Metadata(nullptr);
  if (!cluster.ok()) return cluster.status();
  std::set<TopicPartition> led;
  for (const KafkaTopic& topic : cluster->topics) {
    for (const KafkaPartition& p : topic.partitions) {
      if (p.leader >= 0) led.insert({topic.name, p.id});
    }
  }
  std::vector<TopicPartition> asked;
  std::copy_if(partitions.begin(), partitions.end(), std::back_inserter(asked),
               [&led](const TopicPartition& p) { return led.count(p) != 0; });
  std::map<TopicPartition, LogRange> logs;
  if (asked.empty()) return logs;
  auto first = OffsetsAt(asked, RD_KAFKA_OFFSET_BEGINNING);
  if (!first.ok()) return first.status();
  auto end = OffsetsAt(asked, RD_KAFKA_OFFSET_END);
  if (!end.ok()) return end.status();
  auto at_time = time.has_value() ? OffsetsAt(asked, *time) : Offsets();
  if (!at_time.ok()) return at_time.status();
  for (const auto& [partition, offset] : *first) {
    const auto found = end->find(partition);
    if (found == end->end()) continue;
    LogRange& log = logs[partition] = {offset, found->second, std::nullopt, std::nullopt};
    const auto then = at_time->find(partition);
    if (then != at_time->end() && then->second >= 0) log.at_time = then->second;
  }
  return logs;
}

absl::StatusOr<KafkaEvent> KafkaClient::Ask(
    const std::function<void(rd_kafka_t*, const rd_kafka_AdminOptions_t*, rd_kafka_queue_t*)>& send, Whom whom) {
  // Asked first, so that a request which times out was sent to somebody: whether a change may have been done hangs on
  // it.
  if (answers_ < 0) {
    if (auto cluster = Metadata(nullptr); !cluster.ok()) return cluster.status();
  }
  const AdminOptions options(rd_kafka_AdminOptions_new(handle_, RD_KAFKA_ADMIN_OP_ANY));
  char why[256] = "";
  // The broker's own limit comes first: its answer says more than our silence.
  auto error = rd_kafka_AdminOptions_set_operation_timeout(options.get(), timeout_ms(), why, sizeof why);
  if (error == RD_KAFKA_RESP_ERR_NO_ERROR)
    error = rd_kafka_AdminOptions_set_request_timeout(options.get(), std::min(timeout_ms() + 1000, 3'600'000), why,
                                                      sizeof why);
  if (error == RD_KAFKA_RESP_ERR_NO_ERROR && whom == Whom::kAnybody)
    error = rd_kafka_AdminOptions_set_broker(options.get(), answers_, why, sizeof why);
  if (error != RD_KAFKA_RESP_ERR_NO_ERROR) return absl::InvalidArgumentError(why);
  const Queue queue(rd_kafka_queue_new(handle_));
  send(handle_, options.get(), queue.get());
  // The request's timeout ends this wait.
  KafkaEvent event(rd_kafka_queue_poll(queue.get(), -1));
  if (const auto failed = rd_kafka_event_error(event.get()); failed != RD_KAFKA_RESP_ERR_NO_ERROR)
    return absl::Status(KafkaStatus(failed, "").code(), rd_kafka_event_error_string(event.get()));
  return event;
}

}  // namespace synod::cli
