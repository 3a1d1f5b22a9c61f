#include "broker/tools/console/record_batch.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/log/compression/compression.h"
#include "broker/model/record_fields.h"
#include "broker/tools/schemas/framing.h"

namespace synod::console::topics {
namespace {

constexpr size_t kKeptValueBytes = 16 << 10;
constexpr size_t kKeptHeaderBytes = 1 << 10;
constexpr size_t kKeptHeaders = 100;
constexpr size_t kInspectedHeaders = 10'000;  // for those that name a schema
constexpr size_t kMaxSnappyBlockBytes = 32 << 20;
constexpr int kMaxZstdWindowLog = 25;  // 32 MiB: enough for levels up to 20

// A cursor for record_fields.h that decompresses piece by piece. A few kilobytes can expand to hundreds of megabytes,
// which a coordinator must not hold. Unusable after a method has returned false.
class RecordStream {
 public:
  using Field = std::optional<Excerpt>;

  // Records before offset `from` have no headers, and are not given to `sink`.
  RecordStream(const broker::BatchHeader& batch, std::string_view records, int64_t from, const FieldSink& sink)
      : batch_(batch), from_(from), sink_(sink) {
    if (batch.codec() == broker::Codec::kNone) {
      piece_ = records;
    } else {
      codecs_.Begin(batch.codec(), records);
    }
  }

  bool Next(Record* record) {
    int32_t length = 0;
    end_ = broker::log::kMaxUnpackedBytes;
    if (!Int(&length) || length < 0 || static_cast<size_t>(length) > left()) return false;
    end_ = position_ + static_cast<size_t>(length);
    kept_ = kKeptValueBytes;
    field_ = 0;
    if (!Consume(1) || !broker::ReadRecordFields(*this, &deltas_, &record->key, &record->value).empty()) return false;
    record->time_ms = deltas_.timestamp(batch_);
    record->offset = offset();
    kept_ = kKeptHeaderBytes;
    size_t visited = 0;
    const auto add = [this, record, &visited](Field& name, Field& value) {
      record->header_count = last_int_;
      if (value && name->bytes == schemas::kKeySchemaHeader) record->key_schema = value->bytes;
      if (value && name->bytes == schemas::kValueSchemaHeader) record->value_schema = value->bytes;
      const bool cut = name->size > std::ssize(name->bytes);
      if (++visited <= kKeptHeaders) record->headers.push_back({std::move(name->bytes), std::move(value), cut});
      return visited < kInspectedHeaders || sink_ != nullptr;
    };
    return (record->offset < from_ || broker::VisitHeaders(*this, add).empty()) && Consume(left());
  }

  size_t left() const { return end_ - position_; }
  bool Long(int64_t* value) { return broker::FieldCursor(TakeVarint()).Long(value); }
  bool Int(int32_t* value) {
    if (!broker::FieldCursor(TakeVarint()).Int(value)) return false;
    last_int_ = *value;
    return true;
  }
  bool Bytes(Field* field) {
    int32_t size = 0;
    if (!broker::FieldCursor(TakeVarint()).Int(&size)) return false;
    const size_t number = field_++;
    if (size < 0) return size == -1;
    std::string& kept = field->emplace(Excerpt{"", size}).bytes;
    const auto take = [&](std::string_view part) {
      kept.append(part.substr(0, kept_ - kept.size()));
      if (sink_ != nullptr && offset() >= from_) sink_(number, size, part);
    };
    if (size == 0) take("");
    return Consume(static_cast<size_t>(size), take);
  }

 private:
  int64_t offset() const {
    return static_cast<int64_t>(static_cast<uint64_t>(batch_.base_offset) + deltas_.offset_delta);
  }

  bool Consume(size_t count) {
    return Consume(count, [](std::string_view) {});
  }
  template <typename Take>
  bool Consume(size_t count, const Take& take) {
    if (count > left()) return false;
    for (position_ += count; count > 0;) {
      if (piece_.empty()) {
        size_t size = 0;
        if (codecs_.finished() || !codecs_.Continue(kMaxSnappyBlockBytes, &buffer_, &size).ok()) return false;
        piece_ = {buffer_.data(), size};
      }
      const std::string_view part = piece_.substr(0, count);
      take(part);
      piece_.remove_prefix(part.size());
      count -= part.size();
    }
    return true;
  }

  // A varint may span two pieces.
  std::string TakeVarint() {
    std::string bytes;
    const auto append = [&bytes](std::string_view part) { bytes.append(part); };
    while (bytes.size() < 10 && Consume(1, append) && (bytes.back() & 0x80) != 0) {
    }
    return bytes;
  }

  const broker::BatchHeader& batch_;
  const int64_t from_;
  const FieldSink& sink_;
  broker::log::Codecs codecs_{kMaxZstdWindowLog};
  std::string buffer_;
  std::string_view piece_;  // not consumed yet
  size_t position_ = 0;
  size_t end_ = 0;        // of the record
  size_t kept_ = 0;       // of each field
  size_t field_ = 0;      // the number of the next one
  int32_t last_int_ = 0;  // while headers are visited, their number
  broker::Record deltas_;
};

}  // namespace

size_t Record::Bytes() const {
  const auto size = [](const std::optional<Excerpt>& field) { return field ? field->bytes.size() : 0; };
  size_t bytes = sizeof(Record) + size(key) + size(value) + key_schema.size() + value_schema.size();
  for (const RecordHeader& header : headers) bytes += sizeof(header) + header.name.size() + size(header.value);
  return bytes;
}

std::optional<RecordBatch> RecordBatch::Take(std::string_view* bytes) {
  if (bytes->size() < broker::kBatchHeaderBytes) return std::nullopt;
  RecordBatch batch;
  batch.header_ = broker::BatchHeader::Decode(*bytes);
  const size_t size = batch.header_.size_bytes();
  if (size < broker::kBatchHeaderBytes || size > bytes->size()) return std::nullopt;
  batch.bytes_ = bytes->substr(0, size);
  bytes->remove_prefix(size);
  return batch;
}

absl::Status RecordBatch::Read(int64_t from, const std::function<bool(Record)>& visit, const FieldSink& sink) const {
  const auto undecodable = [this] {
    return absl::DataLossError(absl::StrCat("the batch at offset ", header_.base_offset, " cannot be decoded"));
  };
  if (!header_.Fault().empty()) return undecodable();
  if ((header_.attributes & broker::BatchHeader::kControl) != 0 || end_offset() <= from) return absl::OkStatus();
  if (!broker::ChecksumMatches(bytes_))
    return absl::DataLossError(
        absl::StrCat("the checksum of the batch at offset ", header_.base_offset, " does not match"));
  RecordStream stream(header_, bytes_.substr(broker::kBatchHeaderBytes), from, sink);
  for (int32_t i = 0; i < header_.record_count; ++i) {
    Record record;
    if (!stream.Next(&record)) return undecodable();
    if (record.offset >= from && !visit(std::move(record))) break;
  }
  return absl::OkStatus();
}

}  // namespace synod::console::topics
