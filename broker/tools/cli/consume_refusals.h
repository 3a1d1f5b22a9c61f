// Tells the errors that a consumer can wait out from those that would only be repeated.
#pragma once

#include "absl/status/status.h"
#include "broker/tools/cli/consume_options.h"
#include "broker/tools/cli/kafka_client.h"

namespace synod::cli {

// Names the topic or the group, and what to do. OK: the error can pass, or there is none. NotFound: the topic.
absl::Status ConsumerRefusal(rd_kafka_resp_err_t error, const ConsumeOptions& o);

// The same for the errors that librdkafka reports to callbacks: those of commits, logins and metadata. Where such an
// error has passing causes too, it asks one of `brokers`.
absl::Status TakeBackgroundRefusal(KafkaClient& client, const ConsumeOptions& o, const BrokerConnections& brokers);

}  // namespace synod::cli
