// librdkafka, which produces and consumes: owners for its handles, and its errors as absl::Status.
#pragma once

#include <librdkafka/rdkafka.h>

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "broker/tools/cli/broker_connections.h"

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
using KafkaMessage = Owned<rd_kafka_message_t, rd_kafka_message_destroy>;
using PartitionList = Owned<rd_kafka_topic_partition_list_t, rd_kafka_topic_partition_list_destroy>;

// What an error of librdkafka means here. Unavailable: nobody answered, nothing was done. DeadlineExceeded: a request
// was sent and not answered; a change may have been done. NotFound, AlreadyExists, and FailedPrecondition for all else
// that a broker refuses.
absl::Status KafkaStatus(rd_kafka_resp_err_t error, std::string_view what);

PartitionList ToList(const Offsets& offsets);

struct KafkaOptions {
  std::map<std::string, std::string> properties;                // librdkafka's own
  std::function<void(const rd_kafka_message_t&)> on_delivered;  // of producers: each record's end, good or bad
};

// One thread uses it.
class KafkaClient {
 public:
  // InvalidArgument: a property that librdkafka does not take. It gets the servers, security and timeout of `brokers`.
  static absl::StatusOr<std::unique_ptr<KafkaClient>> Create(rd_kafka_type_t type, const BrokerConnections& brokers,
                                                             KafkaOptions options);
  ~KafkaClient();
  KafkaClient(const KafkaClient&) = delete;
  KafkaClient& operator=(const KafkaClient&) = delete;

  rd_kafka_t* handle() const { return handle_; }

  // What broke since the last call; empty: nothing.
  std::string TakeTrouble();
  // The errors since the last call that no function has returned, including those of automatic commits.
  std::set<rd_kafka_resp_err_t> TakeErrors();

 private:
  KafkaClient(KafkaOptions options, std::shared_ptr<const KafkaSecurity> security)
      : options_(std::move(options)), security_(std::move(security)) {}
  static void OnError(rd_kafka_t* handle, int error, const char* reason, void* self);
  static void OnCommitted(rd_kafka_t* handle, rd_kafka_resp_err_t error, rd_kafka_topic_partition_list_t*, void* self);
  static void OnDelivered(rd_kafka_t* handle, const rd_kafka_message_t* message, void* self);

  const KafkaOptions options_;
  const std::shared_ptr<const KafkaSecurity> security_;
  rd_kafka_t* handle_ = nullptr;
  std::string trouble_;
  std::set<rd_kafka_resp_err_t> errors_;
};

}  // namespace synod::cli
