#include "broker/model/transaction_marker.h"

#include "broker/model/record_batch.h"

namespace synod::broker {
namespace {

// Both begin with a version of two bytes. Then the key has the type, and the value the coordinator epoch, big-endian.
constexpr size_t kMarkerKeyBytes = 4;
constexpr size_t kMarkerValueBytes = 6;

}  // namespace

std::string EncodeMarker(const TransactionMarker& marker, int64_t now_ms) {
  BatchHeader fields;
  fields.attributes = BatchHeader::kTransactional | BatchHeader::kControl;
  fields.producer_id = marker.producer_id;
  fields.producer_epoch = marker.producer_epoch;
  std::string key(kMarkerKeyBytes, '\0');
  key.back() = marker.commit ? '\1' : '\0';
  std::string value(2, '\0');
  for (const int shift : {24, 16, 8, 0})
    value.push_back(static_cast<char>(static_cast<uint32_t>(marker.number) >> shift));
  return BatchBuilder(fields).Add(key, value, now_ms).Build();
}

std::optional<TransactionMarker> DecodeMarker(std::string_view batch) {
  if (batch.size() < kBatchHeaderBytes) return std::nullopt;
  const BatchHeader header = BatchHeader::Decode(batch);
  if (!header.control() || header.codec() != Codec::kNone || header.size_bytes() < kBatchHeaderBytes)
    return std::nullopt;
  Record record;
  if (!RecordReader(batch.substr(kBatchHeaderBytes, header.size_bytes() - kBatchHeaderBytes)).Next(&record))
    return std::nullopt;
  const std::string_view key = record.key.value_or("");
  const std::string_view value = record.value.value_or("");
  if (key.size() < kMarkerKeyBytes || value.size() < kMarkerValueBytes) return std::nullopt;
  if (key[2] != 0 || (key[3] != 0 && key[3] != 1)) return std::nullopt;
  uint32_t number = 0;
  for (size_t i = 2; i < kMarkerValueBytes; ++i) number = number << 8 | static_cast<uint8_t>(value[i]);
  return TransactionMarker{header.producer_id, header.producer_epoch, key[3] == 1, static_cast<int32_t>(number)};
}

}  // namespace synod::broker
