// The control batch that ends a transaction in one partition, in Kafka's format.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace synod::broker {

struct TransactionMarker {
  int64_t producer_id = -1;
  int16_t producer_epoch = -1;
  bool commit = false;
  int32_t number = -1;  // of the transaction, stored as the control record's coordinator epoch; -1: unknown
  bool operator==(const TransactionMarker&) const = default;
};

// A whole batch with base offset 0.
std::string EncodeMarker(const TransactionMarker& marker, int64_t now_ms);
// Of the first batch in `batch`, whose checksum is not verified. nullopt: it is no commit or abort marker.
std::optional<TransactionMarker> DecodeMarker(std::string_view batch);

}  // namespace synod::broker
