// The console's client of the brokers. It has no thread or connection before the first request, or after 15
// minutes without one.
#pragma once

#include "coordinator/server/console/kafka_api.h"

namespace synod::console {

extern const KafkaApiFactory kKafkaApiFactory;

}  // namespace synod::console
