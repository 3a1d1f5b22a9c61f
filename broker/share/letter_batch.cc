#include "broker/share/letter_batch.h"

#include <algorithm>
#include <map>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "broker/log/compression/compression.h"
#include "broker/model/record_batch.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::share {
namespace {

// These bound the loop's time for one batch of letters.
constexpr size_t kUnpackedBytesMax = 16 << 20;
constexpr size_t kSourceBytesPerBatch = 4 << 20;
constexpr int32_t kLettersPerBatch = 1000;
// A record's lengths, time and offset, and the lengths of a letter's headers.
constexpr size_t kLetterOverheadBytes = 48;

// Finds ascending offsets in a log.
class SourceRecords {
 public:
  explicit SourceRecords(const replication::Partition& partition) : partition_(partition) {}

  // Whether Find would have to read, although enough has been read.
  bool IsTired(int64_t offset) const { return offset >= end_ && bytes_read_ >= kSourceBytesPerBatch; }

  // Valid until the next call. It has no key and no value if there is no such record.
  absl::StatusOr<Record> Find(int64_t offset) {
    if (offset < partition_.log()->start_offset() || offset >= partition_.high_watermark()) return Record();
    if (offset >= end_) SYNOD_RETURN_IF_ERROR(ReadBatchAt(offset));
    const auto found = records_.find(offset);
    return found == records_.end() ? Record() : found->second;
  }

 private:
  absl::Status ReadBatchAt(int64_t offset) {
    records_.clear();
    batch_.clear();
    SYNOD_RETURN_IF_ERROR(
        partition_.log()->Read(offset, partition_.high_watermark(), 1, /*at_least_one=*/true, &batch_).status());
    if (batch_.empty()) return absl::OkStatus();
    const BatchHeader header = BatchHeader::Decode(batch_);
    end_ = header.next_offset();
    std::string_view records = std::string_view(batch_).substr(0, header.size_bytes()).substr(kBatchHeaderBytes);
    if (header.codec() != Codec::kNone) {
      const bool fits = log::Decompress(header.codec(), records, kUnpackedBytesMax, &unpacked_).ok();
      bytes_read_ += fits ? unpacked_.size() : kUnpackedBytesMax;
      records = fits ? std::string_view(unpacked_) : "";
    }
    bytes_read_ += batch_.size();
    RecordReader reader(header.control() ? "" : records);
    for (Record record; reader.Next(&record);) records_[header.base_offset + record.offset_delta] = record;
    return absl::OkStatus();
  }

  const replication::Partition& partition_;
  std::string batch_, unpacked_;
  std::map<int64_t, Record> records_;
  int64_t end_ = 0;
  size_t bytes_read_ = 0;
};

}  // namespace

absl::StatusOr<LetterBatch> MakeLetters(const replication::Partition& source, const std::vector<LetterRange>& ranges,
                                        const LetterStyle& style) {
  SourceRecords records(source);
  BatchBuilder builder;
  std::vector<LetterRange> done;
  const std::string partition = absl::StrCat(source.name().partition);
  const std::string topic_id = source.topic_id().ToString();
  for (const LetterRange& range : ranges) {
    const std::string deliveries = absl::StrCat(range.deliveries);
    for (int64_t offset = range.first; offset < range.end; ++offset) {
      if (builder.count() == kLettersPerBatch || records.IsTired(offset)) return LetterBatch{builder.Build(), done};
      absl::StatusOr<Record> record = style.copies_records ? records.Find(offset) : Record();
      if (!record.ok() && builder.count() > 0) return LetterBatch{builder.Build(), done};
      SYNOD_RETURN_IF_ERROR(record.status());
      const std::string offset_text = absl::StrCat(offset);
      const std::vector<RecordHeader> headers = {
          {kLetterTopicHeader, source.name().topic}, {kLetterPartitionHeader, partition},
          {kLetterOffsetHeader, offset_text},        {kLetterGroupHeader, style.group},
          {kLetterDeliveriesHeader, deliveries},     {kLetterMessageHeader, MessageOf(range.cause)},
          {kLetterTopicIdHeader, topic_id}};
      size_t bytes = kBatchHeaderBytes + kLetterOverheadBytes;
      for (const RecordHeader& header : headers) bytes += header.key.size() + header.value->size();
      const size_t copied = record->key.value_or("").size() + record->value.value_or("").size();
      if (builder.count() > 0 && builder.records().size() + bytes + copied > style.bytes_max)
        return LetterBatch{builder.Build(), done};
      if (bytes + copied > style.bytes_max) *record = Record();
      builder.Add(record->key, record->value, style.now_ms, headers);
      if (offset == range.first) done.push_back(range);
      done.back().end = offset + 1;
    }
  }
  return LetterBatch{builder.Build(), done};
}

}  // namespace synod::broker::share
