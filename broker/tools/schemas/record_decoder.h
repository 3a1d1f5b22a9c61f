// Keys and values with a schema as JSON, for `synod consume` and the console.
#pragma once

#include <mutex>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "broker/tools/schemas/decoder_process.h"
#include "broker/tools/schemas/framing.h"
#include "broker/tools/schemas/registry.h"

namespace synod::schemas {

// Thread-safe; calls take turns. It has no connection and no process before the first one.
class RecordDecoder {
 public:
  explicit RecordDecoder(RegistryConfig config, JsonStyle style = JsonStyle::kForScripts)
      : registry_(std::move(config)), process_(style) {}

  // Blocks for up to kRegistryTimeout and a second of processor time. An error says why, for people.
  absl::StatusOr<std::string> ToJson(const Framed& framed) {
    if (framed.payload.size() > kMaxPayloadBytes) return TooLarge();
    const std::lock_guard lock(mutex_);
    const absl::StatusOr<const Schema*> schema = registry_.Find(framed);
    return schema.ok() ? process_.ToJson(framed, **schema) : schema.status();
  }
  static absl::Status TooLarge() { return absl::InvalidArgumentError("it is larger than 4 MiB"); }

 private:
  std::mutex mutex_;
  Registry registry_;
  DecoderProcess process_;
};

}  // namespace synod::schemas
