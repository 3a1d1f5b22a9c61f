#include "broker/tools/cli/kafka_client.h"

#include <sasl/sasl.h>

#include <algorithm>
#include <chrono>
#include <future>
#include <mutex>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "broker/tools/cli/kafka_security.h"
#include "coordinator/base/system_tarball.h"

namespace synod::cli {
namespace {

using Conf = Owned<rd_kafka_conf_t, rd_kafka_conf_destroy>;

// librdkafka authenticates with Kerberos through a plugin of Cyrus SASL, which its first client loads.
void LocateSaslPlugins() {
  static std::once_flag once;
  std::call_once(once, [] {
    if (auto tarball = RunningTarball()) sasl_set_path(SASL_PATH_TYPE_PLUGIN, tarball->plugins.data());
  });
}

}  // namespace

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

absl::StatusOr<std::unique_ptr<KafkaClient>> KafkaClient::Create(rd_kafka_type_t type, const BrokerConnections& brokers,
                                                                 KafkaOptions options) {
  std::unique_ptr<KafkaClient> client(new KafkaClient(std::move(options), brokers.security()));
  LocateSaslPlugins();
  Conf conf(rd_kafka_conf_new());
  char why[512] = "";
  auto properties = client->options_.properties;
  const KafkaSecurity& security = *brokers.security();
  properties.insert(security.properties.begin(), security.properties.end());
  properties["bootstrap.servers"] = brokers.servers();
  properties["client.id"] = "synod";
  // No request outlives the caller's patience, nor does the end of a client whose broker is gone.
  properties["socket.timeout.ms"] = std::to_string(std::clamp(brokers.timeout_ms(), 1000, 60'000));
  for (const auto& [name, value] : properties) {
    if (rd_kafka_conf_set(conf.get(), name.c_str(), value.c_str(), why, sizeof why) != RD_KAFKA_CONF_OK)
      return absl::InvalidArgumentError(why);
  }
  rd_kafka_conf_set_opaque(conf.get(), client.get());
  // What goes wrong is told by whoever asked, not by lines of a library in between.
  rd_kafka_conf_set_log_cb(conf.get(), [](const rd_kafka_t*, int, const char*, const char*) {});
  rd_kafka_conf_set_error_cb(conf.get(), &KafkaClient::OnError);
  if (client->options_.on_delivered) rd_kafka_conf_set_dr_msg_cb(conf.get(), &KafkaClient::OnDelivered);
  if (type == RD_KAFKA_CONSUMER) rd_kafka_conf_set_offset_commit_cb(conf.get(), &KafkaClient::OnCommitted);
  const bool bearer = security.mechanism_name == "OAUTHBEARER";
  if (bearer) {
    rd_kafka_conf_enable_sasl_queue(conf.get(), 1);
    rd_kafka_conf_set_oauthbearer_token_refresh_cb(conf.get(), [](rd_kafka_t* handle, const char*, void* self) {
      RefreshBearerToken(*static_cast<KafkaClient*>(self)->security_, handle);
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
  if (handle_ == nullptr) return;
  // librdkafka 2.0 waits forever for a broker's thread once a partition that it was reading has vanished. The security
  // settings are kept for a token refresh that may still be running.
  constexpr std::chrono::seconds kDestroyTimeout(3);
  std::packaged_task<void()> destroy([handle = handle_, security = security_] { rd_kafka_destroy(handle); });
  const std::future<void> done = destroy.get_future();
  std::thread thread(std::move(destroy));
  done.wait_for(kDestroyTimeout) == std::future_status::ready ? thread.join() : thread.detach();
}

void KafkaClient::OnError(rd_kafka_t*, int error, const char* reason, void* self) {
  static_cast<KafkaClient*>(self)->errors_.insert(static_cast<rd_kafka_resp_err_t>(error));
  // "2/2 brokers are down" says less than the error before it.
  if (error != RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN) static_cast<KafkaClient*>(self)->trouble_ = reason;
}

void KafkaClient::OnCommitted(rd_kafka_t*, rd_kafka_resp_err_t error, rd_kafka_topic_partition_list_t*, void* self) {
  if (error != RD_KAFKA_RESP_ERR_NO_ERROR) static_cast<KafkaClient*>(self)->errors_.insert(error);
}

void KafkaClient::OnDelivered(rd_kafka_t*, const rd_kafka_message_t* message, void* self) {
  static_cast<KafkaClient*>(self)->options_.on_delivered(*message);
}

std::string KafkaClient::TakeTrouble() {
  rd_kafka_poll(handle_, 0);
  return std::exchange(trouble_, "");
}

std::set<rd_kafka_resp_err_t> KafkaClient::TakeErrors() {
  rd_kafka_poll(handle_, 0);
  return std::exchange(errors_, {});
}

}  // namespace synod::cli
