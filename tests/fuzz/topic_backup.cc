// The objects of a topic backup. The input is read as an object, and behind valid checksums as a point's body and as a
// chunk: one byte with the size of the footer's content, that content, and the batches.
#include <snappy.h>

#include <string>
#include <vector>

#include "broker/tools/backup/format.h"
#include "coordinator/base/bytes.h"
#include "coordinator/base/check.h"
#include "coordinator/base/crc32c.h"
#include "tests/fuzz/targets.h"
#include "tests/support/zookeeper_records.h"

namespace synod::fuzz {
namespace {

topic_backup::PointName FuzzedPointName() { return {1, topic_backup::WriterName(1, 2)}; }

// As docs/internals/formats/topic_backup.md describes it.
std::string BackupObject(const std::string& name, std::string_view body, std::string_view content) {
  ByteWriter footer;
  footer.Blob(name);
  footer.U32(Crc32c(body));
  footer.Append(content);
  const auto size = static_cast<uint32_t>(footer.size());
  footer.U32(1);
  footer.U32(size);
  footer.U32(Crc32c(footer.bytes()));
  return std::string(body).append(footer.bytes()).append("SYNODTB");
}

absl::StatusOr<std::vector<topic_backup::Piece>> DecodeFuzzedChunk(std::string_view input) {
  ByteReader in(input);
  const std::string_view content = in.Take(in.U8());
  const testing::ExactBytes object(BackupObject("chunk", in.Take(in.remaining()), content));
  return topic_backup::DecodeChunk("chunk", object.view(), /*whole=*/true);
}

}  // namespace

void RunTopicBackup(const Target&, std::string_view input) {
  const topic_backup::PointName name = FuzzedPointName();
  topic_backup::DecodeChunk("chunk", testing::ExactBytes(input).view(), /*whole=*/false).IgnoreError();
  if (const auto pieces = DecodeFuzzedChunk(input); pieces.ok()) {
    for (const topic_backup::Piece& piece : *pieces) SYNOD_CHECK(piece.from <= piece.to && piece.bytes < input.size());
  }
  std::string compressed;
  snappy::Compress(input.data(), input.size(), &compressed);
  const auto point = topic_backup::DecodePoint(name, BackupObject(name.ToString(), compressed, ""));
  if (!point.ok()) return;
  for (const auto& [topic, copy] : point->topics) SYNOD_CHECK(copy.LiveOffsets() >= 0);
  SYNOD_CHECK(topic_backup::DecodePoint(name, EncodePoint(*point)).ok());
}

std::vector<Seed> TopicBackupSeeds() {
  const std::string batch = RecordBatchSeeds().front().bytes;
  const broker::BatchHeader header = broker::BatchHeader::Decode(batch);
  ByteWriter content;
  content.Varint(1);
  for (const int64_t number : {int64_t{0}, header.base_offset, header.next_offset()}) content.SignedVarint(number);
  content.Varint(batch.size());
  const std::string chunk = std::string(1, static_cast<char>(content.size())).append(content.bytes()).append(batch);
  SYNOD_CHECK(DecodeFuzzedChunk(chunk).ok());

  topic_backup::Point point{.name = FuzzedPointName(), .cluster_id = "cluster"};
  topic_backup::TopicCopy& copy = point.topics["orders"];
  copy.settings = {{"retention.ms", "1"}};
  copy.partitions = {{0, header.next_offset(), header}};
  copy.groups["billing"][0] = {1, "metadata"};
  copy.spans = {{point.name.writer, 0, 0, 1}};
  const std::string object = EncodePoint(point);
  std::string body;
  SYNOD_CHECK(snappy::Uncompress(object.data(), object.size() - topic_backup::FooterBytes(object), &body));
  return {{"chunk", chunk}, {"point", body}};
}

}  // namespace synod::fuzz
