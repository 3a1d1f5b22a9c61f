// Protobuf's standard JSON mapping, with the field names of the .proto file and with default values. The library's own
// printer silently omits unknown fields, extensions and groups, and fails on an Any of an unknown type.
#pragma once

#include <google/protobuf/descriptor.h>
#include <google/protobuf/dynamic_message.h>

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "broker/tools/schemas/formats.h"

namespace synod::schemas {

// InvalidArgument: the bytes are not such a message, have a field that the JSON would lack, or exceed a limit.
absl::StatusOr<std::string> ProtobufToJson(const google::protobuf::Descriptor& type, std::string_view bytes,
                                           JsonStyle style, google::protobuf::DynamicMessageFactory* factory);

}  // namespace synod::schemas
