#include "tests/sim/brokers/table.h"

#include "absl/strings/str_cat.h"
#include "broker/log/compression/compression.h"
#include "broker/model/record_batch.h"
#include "coordinator/base/check.h"

namespace synod::sim {

bool IsTableTombstone(int64_t number) { return number % 3 == 2; }

std::string TableKey(int64_t number) {
  if (number % 3 == 0) return absl::StrCat("shared", number % 30);
  return absl::StrCat("own", IsTableTombstone(number) ? number - 1 - 3 * (number * number % 23) : number);
}

Table TableOf(std::string_view batches) {
  Table table;
  while (!batches.empty()) {
    const broker::BatchHeader header = broker::BatchHeader::Decode(batches);
    std::string buffer;
    std::string_view unpacked;
    SYNOD_CHECK(broker::log::UnpackRecords(batches.substr(0, header.size_bytes()), &buffer, &unpacked).ok());
    broker::RecordReader records(unpacked);
    for (broker::Record record; records.Next(&record);) {
      const std::string key(record.key.value_or(""));
      table.erase(key);
      if (record.value) table[key] = {std::string(*record.value), header.base_offset + record.offset_delta};
    }
    batches.remove_prefix(header.size_bytes());
  }
  return table;
}

std::string FirstDifference(const Table& a, const Table& b) {
  for (const auto& [key, row] : a) {
    if (!b.contains(key) || b.at(key).value != row.value) return key;
  }
  for (const auto& [key, row] : b) {
    if (!a.contains(key)) return key;
  }
  return "";
}

}  // namespace synod::sim
