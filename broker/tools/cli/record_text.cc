#include "broker/tools/cli/record_text.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "coordinator/cli/json_output.h"
#include "coordinator/cli/progress.h"

namespace synod::cli {
namespace {

std::string Records(int64_t count) {
  return Grouped(static_cast<uint64_t>(count)) + (count == 1 ? " record" : " records");
}

}  // namespace

std::string RecordText(const Record& record, const std::optional<std::string>& key_separator) {
  const std::string value = record.value.value_or("");
  return key_separator.has_value() ? record.key.value_or("") + *key_separator + value : value;
}

std::string RecordJson(const Record& record) {
  JsonValue json = {{"topic", record.topic},       {"partition", record.partition},
                    {"offset", record.offset},     {"timestamp_ms", NullIfNegative(record.timestamp_ms)},
                    {"key", DataJson(record.key)}, {"value", DataJson(record.value)}};
  for (const auto& [name, value] : record.headers)
    json["headers"].push_back({{"name", name}, {"value", DataJson(value)}});
  return JsonText(json);
}

std::optional<std::pair<std::string, std::string>> SplitKey(std::string_view line, const std::string& separator) {
  const size_t at = line.find(separator);
  if (at == std::string_view::npos) return std::nullopt;
  return std::make_pair(std::string(line.substr(0, at)), std::string(line.substr(at + separator.size())));
}

void Production::Written(int32_t partition, int64_t offset) {
  Part& part = parts_[partition];
  ++part.records;
  if (offset < 0) return;
  part.first = part.first < 0 ? offset : std::min(part.first, offset);
  part.last = std::max(part.last, offset);
}

int64_t Production::written() const {
  int64_t count = 0;
  for (const auto& [partition, part] : parts_) count += part.records;
  return count;
}

int64_t Production::failed() const {
  int64_t count = 0;
  for (const auto& [reason, records] : failures_) count += records;
  return count;
}

std::string Production::Text(const std::string& topic) const {
  std::string text = absl::StrCat("Produced ", Records(written()), " to ", topic);
  const char* before = ": ";
  for (const auto& [partition, part] : parts_) {
    absl::StrAppend(&text, before, "partition ", partition);
    before = ", ";
    // Other producers' records may lie between the first and the last.
    if (part.first == part.last && part.first >= 0) absl::StrAppend(&text, " offset ", part.first);
    if (part.first != part.last) absl::StrAppend(&text, " offsets ", part.first, "-", part.last);
  }
  return text;
}

std::string Production::Failures() const {
  std::vector<std::string> lines;
  for (const auto& [reason, records] : failures_) lines.push_back(Records(records) + " failed: " + reason);
  return absl::StrJoin(lines, "; ");
}

std::string Production::Json(const std::string& topic) const {
  JsonValue partitions = JsonValue::array();
  for (const auto& [partition, part] : parts_) {
    partitions.push_back({{"partition", partition},
                          {"records", part.records},
                          {"first_offset", NullIfNegative(part.first)},
                          {"last_offset", NullIfNegative(part.last)}});
  }
  return JsonText({{"topic", topic}, {"records", written()}, {"failed", failed()}, {"partitions", partitions}});
}

}  // namespace synod::cli
