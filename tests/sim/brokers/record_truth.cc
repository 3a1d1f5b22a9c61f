#include "tests/sim/brokers/record_truth.h"

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace synod::sim {
namespace {

struct Name {
  size_t stream = 0;
  size_t number = 0;
};

// "3:17:xxxx": record 17 of stream 3.
Name NameOf(const std::string& value) {
  const std::vector<absl::string_view> parts = absl::StrSplit(value, ':');
  Name name;
  if (parts.size() != 3 || !absl::SimpleAtoi(parts[0], &name.stream) || !absl::SimpleAtoi(parts[1], &name.number))
    return {SIZE_MAX, 0};
  return name;
}

}  // namespace

int RecordTruth::NewStream(TopicPartition partition, Promise promise) {
  streams_.push_back({std::move(partition), promise, {}});
  return static_cast<int>(streams_.size()) - 1;
}

std::string RecordTruth::NextValue(int stream, size_t padding) {
  std::vector<Record>& records = streams_[static_cast<size_t>(stream)].records;
  records.emplace_back();
  return absl::StrCat(stream, ":", records.size() - 1, ":", std::string(padding, 'x'));
}

void RecordTruth::OnAcknowledged(int stream, int64_t number, int64_t offset, absl::Duration now) {
  Stream& of = streams_[static_cast<size_t>(stream)];
  of.records[static_cast<size_t>(number)] = {true, offset, now};
  ++acknowledged_;
  if (of.promise != Promise::kMayBeLost) OnReplicated(of.partition, offset + 1);
}

void RecordTruth::OnReplicated(const TopicPartition& partition, int64_t end) {
  int64_t& known = acknowledged_end_[partition];
  known = std::max(known, end);
}

int64_t RecordTruth::acknowledged_end(const TopicPartition& partition) const {
  const auto found = acknowledged_end_.find(partition);
  return found == acknowledged_end_.end() ? 0 : found->second;
}

void RecordTruth::GiveUp(const TopicPartition& partition, int64_t offset) {
  acknowledged_end_[partition] = std::min(acknowledged_end(partition), offset);
  for (Stream& stream : streams_) {
    if (stream.partition != partition) continue;
    for (Record& record : stream.records) {
      if (record.offset >= offset) record = {};
    }
  }
}

void RecordTruth::OnRead(const TopicPartition& partition, int64_t offset, std::string_view value) {
  ++read_;
  const auto [seen, is_new] = seen_[partition].try_emplace(offset, value);
  if (!is_new && seen->second != value) {
    Violated(absl::StrCat(partition.ToString(), " offset ", offset, ": one consumer read ", seen->second.substr(0, 12),
                          ", another ", std::string(value.substr(0, 12))));
  }
}

void RecordTruth::JudgeLog(const TopicPartition& partition, const RecordLog& log, int64_t start) {
  const std::string where = partition.ToString();
  std::vector<std::vector<std::vector<int64_t>>> offsets(streams_.size());
  for (size_t i = 0; i < streams_.size(); ++i) offsets[i].resize(streams_[i].records.size());
  int64_t next = start;
  for (const auto& [offset, value] : log) {
    for (const auto& [from, to] : gaps_[partition]) {
      if (from <= next && next < to) next = std::min(to, offset);
    }
    if (offset != next++) return Violated(absl::StrCat(where, " has nothing at offset ", next - 1));
    const Name name = NameOf(value);
    if (name.stream >= streams_.size() || name.number >= streams_[name.stream].records.size() ||
        streams_[name.stream].partition != partition) {
      return Violated(absl::StrCat(where, " offset ", offset, " has what nobody wrote there: ", value.substr(0, 20)));
    }
    offsets[name.stream][name.number].push_back(offset);
  }
  for (const auto& [offset, value] : seen_[partition]) {
    const auto found = log.find(offset);
    if (found == log.end() || found->second != value)
      return Violated(
          absl::StrCat(where, " offset ", offset, ": a consumer read ", value.substr(0, 12), ", and it is gone"));
  }
  for (size_t i = 0; i < streams_.size(); ++i) {
    if (streams_[i].partition == partition) JudgeStream(i, offsets[i], start);
  }
}

void RecordTruth::JudgeStream(size_t index, const std::vector<std::vector<int64_t>>& offsets, int64_t start) {
  const Stream& stream = streams_[index];
  // The log may start among the first copies of records that were sent again. Then earlier ones follow its first.
  size_t first = 0;
  if (start > 0 && stream.promise != Promise::kExactlyOnce) {
    const auto position = [](const std::vector<int64_t>& copies) { return copies.empty() ? INT64_MAX : copies[0]; };
    first = static_cast<size_t>(std::ranges::min_element(offsets, {}, position) - offsets.begin());
  }
  int64_t last = -1;
  for (size_t n = 0; n < offsets.size(); ++n) {
    const Record& record = stream.records[n];
    if (record.offset >= 0 && record.offset < start) continue;
    const std::string what = absl::StrCat(stream.partition.ToString(), ": record ", index, ":", n);
    if (offsets[n].empty()) {
      if (record.acknowledged && (only_handovers_ || stream.promise != Promise::kMayBeLost))
        return Violated(absl::StrCat(what, " was acknowledged at offset ", record.offset, " and is lost"));
      continue;
    }
    if (stream.promise == Promise::kExactlyOnce && offsets[n].size() > 1)
      return Violated(absl::StrCat(what, " stands at offsets ", offsets[n][0], " and ", offsets[n][1]));
    const bool told_right = std::count(offsets[n].begin(), offsets[n].end(), record.offset) > 0;
    if (record.acknowledged && record.offset >= 0 && stream.promise != Promise::kMayBeLost && !told_right)
      return Violated(absl::StrCat(what, " was acknowledged at ", record.offset, " and stands at ", offsets[n][0]));
    if (n < first) continue;
    if (offsets[n][0] < last) return Violated(absl::StrCat(what, " stands before its predecessor"));
    last = offsets[n][0];
  }
}

void RecordTruth::JudgeTable(const TopicPartition& partition, const Table& table) {
  const auto stream =
      std::find_if(streams_.begin(), streams_.end(), [&](const Stream& each) { return each.partition == partition; });
  std::map<std::string, int64_t> last;  // the number of each key's last record
  for (size_t n = 0; n < stream->records.size(); ++n) last[TableKey(static_cast<int64_t>(n))] = static_cast<int64_t>(n);
  for (const auto& [key, number] : last) {
    const Record& record = stream->records[static_cast<size_t>(number)];
    if (!record.acknowledged) continue;
    const auto row = table.find(key);
    // A retry may put an older record after it.
    const bool replaced = row != table.end() && row->second.offset > record.offset;
    const bool right =
        row == table.end() ? IsTableTombstone(number) : NameOf(row->second.value).number == static_cast<size_t>(number);
    if (right || replaced) continue;
    return Violated(absl::StrCat(partition.ToString(), ": ", key,
                                 IsTableTombstone(number) ? " was deleted" : " was set", " at offset ", record.offset,
                                 ", which its table does not show (B19)"));
  }
}

void RecordTruth::JudgeNewLife(const TopicPartition& partition, const RecordLog& log, absl::Duration born) {
  for (const auto& [offset, value] : log) {
    const Name name = NameOf(value);
    if (name.stream >= streams_.size()) continue;
    const Record& record = streams_[name.stream].records[name.number];
    if (record.acknowledged && record.at < born) {
      return Violated(absl::StrCat(partition.ToString(), " offset ", offset, " shows ", value.substr(0, 12),
                                   " of the topic that was deleted"));
    }
  }
}

}  // namespace synod::sim
