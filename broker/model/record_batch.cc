#include "broker/model/record_batch.h"

#include <algorithm>
#include <cstring>

#include "broker/model/record_fields.h"
#include "coordinator/base/check.h"
#include "coordinator/base/crc32c.h"

namespace synod::broker {
namespace {

// Where the fields of the header begin.
constexpr size_t kLeaderEpochAt = 12;
constexpr size_t kCrcAt = 17;
constexpr size_t kAttributesAt = 21;
constexpr size_t kMaxTimestampAt = 35;
constexpr int32_t kShortestLength = kBatchHeaderBytes - 12;

template <typename T>
T Load(const char* from) {
  T value = 0;
  for (size_t i = 0; i < sizeof(T); ++i)
    value = static_cast<T>((static_cast<uint64_t>(value) << 8) | static_cast<uint8_t>(from[i]));
  return value;
}

template <typename T>
void Store(T value, char* to) {
  for (size_t i = 0; i < sizeof(T); ++i)
    to[i] = static_cast<char>(static_cast<uint64_t>(value) >> (8 * (sizeof(T) - 1 - i)));
}

void PutVarint(int64_t value, std::string* out) {
  uint64_t v = (static_cast<uint64_t>(value) << 1) ^ static_cast<uint64_t>(value >> 63);
  for (; v >= 0x80; v >>= 7) out->push_back(static_cast<char>(v | 0x80));
  out->push_back(static_cast<char>(v));
}

void PutBytes(std::optional<std::string_view> bytes, std::string* out) {
  PutVarint(bytes ? static_cast<int64_t>(bytes->size()) : -1, out);
  if (bytes) out->append(*bytes);
}

// Reads the first record of `rest` and removes it. Returns what is wrong with it; empty: nothing.
std::string_view TakeRecord(std::string_view* rest, Record* record) {
  FieldCursor outer(*rest);
  std::optional<std::string_view> body;
  if (!outer.Bytes(&body) || !body || body->empty()) return "its length is invalid or exceeds the batch";
  FieldCursor fields(body->substr(1));  // the first byte holds attributes, of which none is defined
  const std::string_view fault = ReadRecordFields(fields, record, &record->key, &record->value);
  if (!fault.empty()) return fault;
  record->length = body->size();
  record->headers = fields.rest();
  *rest = outer.rest();
  return VisitHeaders(fields, [](const FieldCursor::Field&, const FieldCursor::Field&) { return true; });
}

}  // namespace

std::string_view CodecName(Codec codec) {
  constexpr std::array<std::string_view, 5> kNames = {"none", "gzip", "snappy", "lz4", "zstd"};
  const size_t i = static_cast<size_t>(codec);
  return i < kNames.size() ? kNames[i] : "unknown";
}

BatchHeader BatchHeader::Decode(std::string_view bytes) {
  SYNOD_CHECK_GE(bytes.size(), kBatchHeaderBytes);
  const char* p = bytes.data();
  BatchHeader h;
  h.base_offset = Load<int64_t>(p);
  h.batch_length = Load<int32_t>(p + 8);
  h.leader_epoch = Load<int32_t>(p + kLeaderEpochAt);
  h.magic = Load<int8_t>(p + 16);
  h.crc = Load<uint32_t>(p + kCrcAt);
  h.attributes = Load<int16_t>(p + kAttributesAt);
  h.last_offset_delta = Load<int32_t>(p + 23);
  h.base_timestamp = Load<int64_t>(p + 27);
  h.max_timestamp = Load<int64_t>(p + kMaxTimestampAt);
  h.producer_id = Load<int64_t>(p + 43);
  h.producer_epoch = Load<int16_t>(p + 51);
  h.base_sequence = Load<int32_t>(p + 53);
  h.record_count = Load<int32_t>(p + 57);
  return h;
}

std::array<char, kBatchHeaderBytes> BatchHeader::Encode() const {
  std::array<char, kBatchHeaderBytes> bytes{};
  char* p = bytes.data();
  Store(base_offset, p);
  Store(batch_length, p + 8);
  Store(leader_epoch, p + kLeaderEpochAt);
  Store(magic, p + 16);
  Store(crc, p + kCrcAt);
  Store(attributes, p + kAttributesAt);
  Store(last_offset_delta, p + 23);
  Store(base_timestamp, p + 27);
  Store(max_timestamp, p + kMaxTimestampAt);
  Store(producer_id, p + 43);
  Store(producer_epoch, p + 51);
  Store(base_sequence, p + 53);
  Store(record_count, p + 57);
  return bytes;
}

int32_t AdvanceSequence(int32_t sequence, int32_t n) {
  return static_cast<int32_t>((static_cast<uint32_t>(sequence) + static_cast<uint32_t>(n)) & 0x7fffffffu);
}

int32_t BatchHeader::last_sequence() const {
  return base_sequence < 0 ? -1 : AdvanceSequence(base_sequence, last_offset_delta);
}

std::string_view BatchHeader::Fault() const {
  if (magic != 2) return "its format is not magic 2";
  if (batch_length < kShortestLength) return "it is shorter than a batch header";
  if (base_offset < 0 || last_offset_delta < 0) return "its offsets are negative";
  if (base_offset > INT64_MAX - last_offset_delta - 1) return "its offsets overflow";
  if (record_count < 0 || record_count > last_offset_delta + int64_t{1}) return "it has more records than offsets";
  if ((attributes & kCodecMask) > static_cast<int16_t>(Codec::kZstd)) return "its compression codec is unknown";
  return {};
}

bool ChecksumMatches(std::string_view batch) {
  return batch.size() >= kBatchHeaderBytes &&
         Crc32c(batch.substr(kAttributesAt)) == Load<uint32_t>(batch.data() + kCrcAt);
}

std::array<char, kBatchHeaderBytes> StampedHeader(std::string_view batch, int64_t base_offset, LeaderEpoch epoch) {
  SYNOD_CHECK_GE(batch.size(), kBatchHeaderBytes);
  std::array<char, kBatchHeaderBytes> header;
  std::memcpy(header.data(), batch.data(), header.size());
  Store(base_offset, header.data());
  Store(epoch.value(), header.data() + kLeaderEpochAt);
  return header;
}

std::array<char, kBatchHeaderBytes> StampedHeader(std::string_view batch, int64_t base_offset, LeaderEpoch epoch,
                                                  int64_t append_time_ms) {
  std::array<char, kBatchHeaderBytes> header = StampedHeader(batch, base_offset, epoch);
  char* p = header.data();
  Store(static_cast<int16_t>(Load<int16_t>(p + kAttributesAt) | BatchHeader::kAppendTime), p + kAttributesAt);
  Store(append_time_ms, p + kMaxTimestampAt);
  const uint32_t crc =
      Crc32c(batch.substr(kBatchHeaderBytes), Crc32c({p + kAttributesAt, kBatchHeaderBytes - kAttributesAt}));
  Store(crc, p + kCrcAt);
  return header;
}

[[gnu::flatten]] bool RecordReader::Next(Record* record) {
  if (rest_.empty() || !ok()) return false;
  fault_ = TakeRecord(&rest_, record);
  return ok();
}

std::string EncodeBatch(BatchHeader fields, std::string_view records) {
  fields.batch_length = static_cast<int32_t>(kShortestLength + records.size());
  std::array<char, kBatchHeaderBytes> header = fields.Encode();
  const std::string_view covered(header.data() + kAttributesAt, kBatchHeaderBytes - kAttributesAt);
  Store(Crc32c(records, Crc32c(covered)), header.data() + kCrcAt);
  std::string batch;
  batch.reserve(header.size() + records.size());
  batch.append(header.data(), header.size());
  batch.append(records);
  return batch;
}

BatchBuilder& BatchBuilder::Add(std::optional<std::string_view> key, std::optional<std::string_view> value,
                                int64_t timestamp_ms, const std::vector<RecordHeader>& headers) {
  std::string encoded;
  PutVarint(static_cast<int64_t>(headers.size()), &encoded);
  for (const RecordHeader& header : headers) {
    PutBytes(header.key, &encoded);
    PutBytes(header.value, &encoded);
  }
  Record record;
  record.key = key;
  record.value = value;
  record.headers = encoded;
  AddAt(fields_.record_count == 0 ? 0 : fields_.last_offset_delta + 1, timestamp_ms, record);
  return *this;
}

void BatchBuilder::AddAt(int32_t offset_delta, int64_t timestamp_ms, const Record& record) {
  if (fields_.record_count == 0 && fields_.base_timestamp < 0) fields_.base_timestamp = timestamp_ms;
  fields_.max_timestamp = std::max(fields_.max_timestamp, timestamp_ms);
  fields_.last_offset_delta = std::max(fields_.last_offset_delta, offset_delta);
  ++fields_.record_count;
  std::string body(1, '\0');
  PutVarint(static_cast<int64_t>(static_cast<uint64_t>(timestamp_ms) - static_cast<uint64_t>(fields_.base_timestamp)),
            &body);
  PutVarint(offset_delta, &body);
  PutBytes(record.key, &body);
  PutBytes(record.value, &body);
  body.append(record.headers);
  PutVarint(static_cast<int64_t>(body.size()), &records_);
  records_.append(body);
}

}  // namespace synod::broker
