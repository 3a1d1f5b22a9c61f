#include "broker/tools/console/record_batch.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/tools/client/fields.h"
#include "broker/tools/console/decompressor.h"

namespace synod::console::topics {
namespace {

constexpr int64_t kKeptValueBytes = 16 << 10;
constexpr int64_t kKeptHeaderBytes = 1 << 10;
constexpr int64_t kKeptHeaders = 100;
constexpr int64_t kMaxBatchBytes = 256 << 20;  // the brokers' own limit after decompression

// The decompressed records of a batch. After an error it returns zeros, and ok() is false.
class RecordInput {
 public:
  explicit RecordInput(Decompressor* source) : source_(source) {}
  bool ok() const { return ok_; }
  int64_t position() const { return position_; }

  // Appends to `out`, unless that is null.
  void Consume(int64_t count, std::string* out = nullptr) {
    ok_ = ok_ && count >= 0 && count <= kMaxBatchBytes - position_;
    while (count > 0 && Fill()) {
      const std::string_view part = piece_.substr(0, static_cast<size_t>(count));
      if (out != nullptr) out->append(part);
      piece_.remove_prefix(part.size());
      position_ += std::ssize(part);
      count -= std::ssize(part);
    }
  }

  int64_t Varint() {
    uint64_t value = 0;
    for (int shift = 0; shift < 64 && Fill(); shift += 7) {
      const auto byte = static_cast<uint8_t>(piece_.front());
      Consume(1);
      value |= uint64_t{byte & 0x7fU} << shift;
      if (byte < 0x80) break;
    }
    return static_cast<int64_t>(value >> 1) ^ -static_cast<int64_t>(value & 1);
  }

  std::optional<Excerpt> Field(int64_t kept) {
    Excerpt field;
    field.size = Varint();
    if (field.size < 0) return std::nullopt;
    Consume(std::min(field.size, kept), &field.bytes);
    Consume(field.size - std::min(field.size, kept));
    return field;
  }

 private:
  bool Fill() {
    if (ok_ && piece_.empty()) piece_ = source_->Next();
    return ok_ = ok_ && !piece_.empty();
  }

  Decompressor* const source_;
  std::string_view piece_;
  int64_t position_ = 0;
  bool ok_ = true;
};

// Producers choose the operands, so the sum may overflow.
int64_t WrappingSum(int64_t a, int64_t b) {
  return static_cast<int64_t>(static_cast<uint64_t>(a) + static_cast<uint64_t>(b));
}

}  // namespace

size_t Record::Bytes() const {
  const auto size = [](const std::optional<Excerpt>& field) { return field ? field->bytes.size() : 0; };
  size_t bytes = sizeof(Record) + size(key) + size(value);
  for (const RecordHeader& header : headers) bytes += sizeof(header) + header.name.size() + size(header.value);
  return bytes;
}

std::optional<RecordBatch> RecordBatch::Take(std::string_view* bytes) {
  constexpr int64_t kPrefixBytes = 12, kHeaderBytes = 49;
  kafka::FieldReader in(*bytes);
  RecordBatch batch;
  batch.base_offset_ = in.Integer(8);
  const int64_t length = in.Integer(4);
  in.Bytes(9);  // leader epoch, magic and checksum; the brokers store only format 2
  batch.attributes_ = in.Int16();
  batch.end_offset_ = WrappingSum(batch.base_offset_, in.Integer(4) + 1);
  batch.base_time_ = in.Integer(8);
  batch.max_time_ = in.Integer(8);
  in.Bytes(14);  // producer id, epoch and sequence
  batch.count_ = in.Int32();
  batch.records_ = in.Bytes(static_cast<uint64_t>(length - kHeaderBytes));
  if (!in.ok()) return std::nullopt;
  bytes->remove_prefix(static_cast<size_t>(kPrefixBytes + length));
  return batch;
}

absl::Status RecordBatch::Read(int64_t from, const std::function<bool(Record)>& visit) const {
  constexpr int kCodecMask = 0x07, kLogAppendTime = 0x08, kControl = 0x20;
  if ((attributes_ & kControl) != 0 || end_offset_ <= from) return absl::OkStatus();
  const auto undecodable = [this] {
    return absl::DataLossError(absl::StrCat("the batch at offset ", base_offset_, " cannot be decoded"));
  };
  const std::unique_ptr<Decompressor> source = Decompressor::Create(attributes_ & kCodecMask, records_);
  if (source == nullptr) return undecodable();
  RecordInput in(source.get());
  for (int32_t i = 0; i < count_; ++i) {
    const int64_t length = std::clamp<int64_t>(in.Varint(), 0, kMaxBatchBytes);
    const int64_t end = in.position() + length;
    in.Consume(1);  // attributes
    Record record;
    record.time_ms = WrappingSum(base_time_, in.Varint());
    if ((attributes_ & kLogAppendTime) != 0) record.time_ms = max_time_;
    record.offset = WrappingSum(base_offset_, in.Varint());
    const bool wanted = record.offset >= from;
    if (wanted) {
      record.key = in.Field(kKeptValueBytes);
      record.value = in.Field(kKeptValueBytes);
      for (int64_t left = std::min(in.Varint(), kKeptHeaders); in.ok() && left > 0; --left) {
        std::string name = in.Field(kKeptHeaderBytes).value_or(Excerpt()).bytes;
        record.headers.push_back({std::move(name), in.Field(kKeptHeaderBytes)});
      }
    }
    in.Consume(end - in.position());
    if (!in.ok()) return undecodable();
    if (wanted && !visit(std::move(record))) break;
  }
  return absl::OkStatus();
}

}  // namespace synod::console::topics
