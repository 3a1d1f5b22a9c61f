// Why brokers refuse records. librdkafka reports only the name of an error, and a timeout for all that it retries.
#pragma once

#include <librdkafka/rdkafka.h>

#include <string>

#include "broker/tools/cli/broker_connections.h"

namespace synod::cli {

// Whether later records would get the same error, whatever they hold.
bool RefusesAllRecords(rd_kafka_resp_err_t error);

// The likely cause and what to do, from the topic's settings and metadata. Empty if they do not explain the error.
std::string ExplainRefusal(BrokerConnections& brokers, const std::string& topic, rd_kafka_resp_err_t error,
                           bool has_keys);

}  // namespace synod::cli
