// The brokers, by librdkafka: owners for its handles, its answers as plain values, its errors as absl::Status.
#pragma once

#include <librdkafka/rdkafka.h>

#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "broker/model/ids.h"
#include "broker/tools/cli/log_position.h"
#include "broker/tools/client/security.h"

namespace synod::cli {

// Gives a C object back by the function that its library has for it.
template <auto kDestroy>
struct GiveBack {
  template <typename T>
  void operator()(T* object) const {
    kDestroy(object);
  }
};
template <typename T, auto kDestroy>
using Owned = std::unique_ptr<T, GiveBack<kDestroy>>;
using KafkaEvent = Owned<rd_kafka_event_t, rd_kafka_event_destroy>;
using KafkaMessage = Owned<rd_kafka_message_t, rd_kafka_message_destroy>;
using PartitionList = Owned<rd_kafka_topic_partition_list_t, rd_kafka_topic_partition_list_destroy>;

using broker::TopicPartition;
std::string ToString(const TopicPartition& partition);  // orders/2
using Offsets = std::map<TopicPartition, int64_t>;

struct KafkaPartition {
  int32_t id = 0;
  int32_t leader = -1;  // -1: none
  std::vector<int32_t> replicas, in_sync;
};
struct KafkaTopic {
  std::string name;
  std::vector<KafkaPartition> partitions;
};
struct KafkaBroker {
  int32_t id = 0;
  std::string address;
};
struct KafkaCluster {
  std::string id;
  int32_t controller = -1;  // -1: none
  std::vector<KafkaBroker> brokers;
  std::vector<KafkaTopic> topics;  // by name
};

// What an error of librdkafka means here. Unavailable: nobody answered, nothing was done. DeadlineExceeded: a request
// was sent and not answered; a change may have been done. NotFound, AlreadyExists, and FailedPrecondition for all else
// that a broker refuses.
absl::Status KafkaStatus(rd_kafka_resp_err_t error, std::string_view what);

PartitionList ToList(const Offsets& offsets);

using kafka::KafkaSecurity;

struct KafkaOptions {
  std::string brokers;  // host:port,host:port; one that answers is enough
  absl::Duration timeout = absl::Seconds(10);
  std::map<std::string, std::string> properties;                // librdkafka's own
  std::function<void(const rd_kafka_message_t&)> on_delivered;  // of producers: each record's end, good or bad
  std::shared_ptr<const KafkaSecurity> security = nullptr;      // null: PLAINTEXT
};

// One thread uses it, and every call waits for its answer, for no longer than the timeout.
class KafkaClient {
 public:
  // InvalidArgument: a property that librdkafka does not take. Connects when first asked for something.
  static absl::StatusOr<std::unique_ptr<KafkaClient>> Create(rd_kafka_type_t type, KafkaOptions options);
  ~KafkaClient();
  KafkaClient(const KafkaClient&) = delete;
  KafkaClient& operator=(const KafkaClient&) = delete;

  rd_kafka_t* handle() const { return handle_; }
  const std::string& brokers() const { return options_.brokers; }
  const std::shared_ptr<const KafkaSecurity>& security() const { return options_.security; }
  int timeout_ms() const;

  // Brokers and all topics.
  absl::StatusOr<KafkaCluster> Cluster();
  // The same without the id and the controller, for which it would wait.
  absl::StatusOr<KafkaCluster> BrokersAndTopics() { return Metadata(nullptr); }
  // NotFound: there is none of this name. It is not created by asking.
  absl::StatusOr<KafkaTopic> Topic(const std::string& name);
  // The logs of these partitions, with `at_time` if a time (ms since 1970) is given. Those without a leader, who alone
  // could tell, are missing.
  absl::StatusOr<std::map<TopicPartition, LogRange>> Logs(const std::vector<TopicPartition>& partitions,
                                                          std::optional<int64_t> time = std::nullopt);

  // Sends a request of the admin API and returns its answer, in which single topics or groups may still have failed.
  // Changes of topics are the controller's; what everybody knows is asked of a broker that answers, controller or not.
  enum class Whom { kUsual, kAnybody };
  absl::StatusOr<KafkaEvent> Ask(
      const std::function<void(rd_kafka_t*, const rd_kafka_AdminOptions_t*, rd_kafka_queue_t*)>& send,
      Whom whom = Whom::kUsual);

  // Unavailable, with what the last connection that failed died of.
  absl::Status NobodyAnswers();
  // What broke since the last call; empty: nothing.
  std::string TakeTrouble();

 private:
  explicit KafkaClient(KafkaOptions options) : options_(std::move(options)) {}
  static void OnError(rd_kafka_t* handle, int error, const char* reason, void* self);
  static void OnDelivered(rd_kafka_t* handle, const rd_kafka_message_t* message, void* self);
  // Waits for the first connection, but not after a login has failed, or TLS with every bootstrap broker.
  absl::Status AwaitSecureConnection();
  absl::StatusOr<KafkaCluster> Metadata(rd_kafka_topic_t* only);
  // For each partition the first offset whose record is of that time or later, RD_KAFKA_OFFSET_END if there is none.
  // For RD_KAFKA_OFFSET_BEGINNING and _END instead of a time: where the log begins, and where the next record will go.
  absl::StatusOr<Offsets> OffsetsAt(const std::vector<TopicPartition>& partitions, int64_t time);

  const KafkaOptions options_;
  rd_kafka_t* handle_ = nullptr;
  int32_t answers_ = -1;  // a broker that did; -1: none yet
  std::string trouble_;
  std::set<std::string> refusing_;  // the connections on which TLS or SASL has failed, by librdkafka's names
  std::string refusal_;             // the last such failure
  bool refused_login_ = false;      // it was SASL's
};

}  // namespace synod::cli
