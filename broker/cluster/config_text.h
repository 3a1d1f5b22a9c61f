// Values of settings, written as Kafka writes them.
#pragma once

#include <string>

#include "absl/strings/string_view.h"
#include "broker/cluster/topic_setting_table.h"

namespace synod::broker::cluster {

// As Java prints a finite number: "1.0", "0.25", "1.0E-4".
std::string DoubleText(double number);
// " TRUE" becomes "true", "+05" "5", and "a, b" "a,b". A value that is not of the type is only trimmed.
std::string NormalizedValue(ConfigType type, absl::string_view value);

}  // namespace synod::broker::cluster
