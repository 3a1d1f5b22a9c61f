#include "broker/cluster/recovery_codec.h"

#include <algorithm>
#include <iterator>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "coordinator/base/json_depth.h"

namespace synod::broker::cluster {
namespace {

// Reads JSON values without throwing. After the first value of a wrong type, ok() is false.
class JsonReader {
 public:
  using Value = nlohmann::json;

  explicit JsonReader(std::string_view data)
      : root_(IsJsonTooDeep(data) ? Value()
                                  : Value::parse(data.begin(), data.end(), nullptr, /*allow_exceptions=*/false)) {}

  const Value& root() const { return root_; }
  bool ok() const { return ok_; }

  const Value& Member(const char* name) {
    const auto member = root_.find(name);
    return Require(member != root_.end()) ? *member : none_;
  }
  const Value& OptionalList(const char* name) const { return root_.contains(name) ? root_[name] : empty_; }
  const Value& At(const Value& array, size_t index) {
    return Require(array.is_array() && index < array.size()) ? array[index] : none_;
  }
  const Value& Array(const Value& value) { return Require(value.is_array()) ? value : none_; }
  std::string String(const Value& value) { return Require(value.is_string()) ? value.get<std::string>() : ""; }
  int64_t Int64(const Value& value) { return Require(value.is_number_integer()) ? value.get<int64_t>() : 0; }
  int32_t Int32(const Value& value, int32_t least) {
    const int64_t wide = Int64(value);
    return Require(wide >= least && wide <= INT32_MAX) ? static_cast<int32_t>(wide) : 0;
  }
  std::vector<BrokerId> Brokers(const Value& value) {
    std::vector<BrokerId> brokers;
    for (const Value& item : Array(value)) {
      const BrokerId id(Int32(item, 0));
      if (Require(!Contains(brokers, id))) brokers.push_back(id);
    }
    return brokers;
  }
  StoredStart Start(const Value& line) {
    const StoredStart stored{LeaderEpoch(Int32(At(line, 1), 0)), {Int64(At(line, 2)), Int64(At(line, 3))}};
    Require(0 <= stored.start.deleted && stored.start.deleted <= stored.start.offset);
    return stored;
  }
  JournalEntry Entry(const Value& value) {
    const Value& cleanup = At(value, 7);
    JournalEntry entry{LeaderEpoch(Int32(At(value, 0), -1)),
                       BrokerId(Int32(At(value, 1), -1)),
                       Brokers(At(value, 2)),
                       Brokers(At(value, 3)),
                       Brokers(At(value, 4)),
                       Brokers(At(value, 5)),
                       Brokers(At(value, 6)),
                       {Int64(At(cleanup, 0)), Int64(At(cleanup, 1)), Int64(At(cleanup, 2)) != 0, Int64(At(cleanup, 3)),
                        Int64(At(cleanup, 4))}};
    Require(entry.epoch == kNoEpoch || (entry.leader != kNoBroker && !entry.replicas.empty()));
    return entry;
  }

 private:
  bool Require(bool condition) {
    ok_ = ok_ && condition;
    return condition;
  }

  const Value root_;
  const Value none_;
  const Value empty_ = Value::array();
  bool ok_ = true;
};

std::set<int32_t> WaitingFor(const RecoveryStatus& status, BrokerId broker) {
  std::set<int32_t> all;
  for (const auto& [cause, partitions] : status.waiting) {
    if (cause.first == broker) all.insert(partitions.begin(), partitions.end());
  }
  return all;
}

JsonReader::Value WithoutFor(const RecoveryStatus& status) {
  JsonReader::Value lines = JsonReader::Value::array();
  for (const auto& [broker, partitions] : status.without_for)
    lines.push_back(JsonReader::Value::array({broker.value(), partitions}));
  return lines;
}

}  // namespace

Cleanup CleanupOf(const TopicSettings& settings) {
  Cleanup cleanup;
  if (settings.delete_old) {
    cleanup.retention_ms = settings.retention_ms;
    cleanup.retention_bytes = settings.retention_bytes;
  }
  if (settings.compact) {
    cleanup.compact = true;
    cleanup.min_compaction_lag_ms = settings.min_compaction_lag_ms;
    cleanup.delete_retention_ms = settings.delete_retention_ms;
  }
  return cleanup;
}

std::string EncodeJournalEntry(const JournalEntry& entry) {
  const Cleanup& cleanup = entry.cleanup;
  return absl::StrCat("[", entry.epoch.value(), ",", entry.leader.value(), ",", ToString(entry.replicas), ",",
                      ToString(entry.adding), ",", ToString(entry.removing), ",", ToString(entry.witnesses), ",",
                      ToString(entry.in_sync), ",[", cleanup.retention_ms, ",", cleanup.retention_bytes, ",",
                      cleanup.compact ? 1 : 0, ",", cleanup.min_compaction_lag_ms, ",", cleanup.delete_retention_ms,
                      "]]");
}

absl::StatusOr<JournalEntry> DecodeJournalEntry(std::string_view data) {
  JsonReader in(data);
  JournalEntry entry = in.Entry(in.root());
  if (!in.ok()) return absl::InvalidArgumentError("the data is not a journal entry");
  return entry;
}

std::string EncodeRecoveryReport(const RecoveryReport& report) {
  std::vector<std::string> lines, starts, outdated, rewinds;
  lines.reserve(report.partitions.size());
  for (const auto& [index, replica] : report.partitions) {
    std::string line = absl::StrCat("[", index, ",", replica.last_epoch.value(), ",", replica.end_offset, ",",
                                    replica.damaged ? 1 : 0, ",", EncodeJournalEntry(replica.entry));
    const StoredStart& stored = replica.stored_start;
    if (replica.high_watermark >= 0) {
      const auto format = [](std::string* out, const LogPosition& end) {
        absl::StrAppend(out, "[", end.epoch.value(), ",", end.offset, "]");
      };
      absl::StrAppend(&line, ",", replica.high_watermark, ",", replica.start_offset, ",[",
                      absl::StrJoin(replica.earlier_epochs, ",", format), "]");
    }
    lines.push_back(line + "]");
    if (replica.outdated) outdated.push_back(absl::StrCat(index));
    if (replica.rewound_in > 0) rewinds.push_back(absl::StrCat("[", index, ",", replica.rewound_in, "]"));
    if (stored.epoch != kNoEpoch) {
      starts.push_back(absl::StrCat("[", index, ",", stored.epoch.value(), ",", stored.start.offset, ",",
                                    stored.start.deleted, "]"));
    }
  }
  const auto optional = [](const char* name, const std::vector<std::string>& items) {
    return items.empty() ? "" : absl::StrCat(",\"", name, "\":[", absl::StrJoin(items, ","), "]");
  };
  return absl::StrCat(R"({"version":1,"czxid":)", report.czxid, R"(,"zxid":)", report.zxid, R"(,"limit":)",
                      report.limit, R"(,"partitions":[)", absl::StrJoin(lines, ","), "]", optional("starts", starts),
                      optional("outdated", outdated), optional("rewinds", rewinds), "}");
}

absl::StatusOr<RecoveryReport> DecodeRecoveryReport(std::string_view data) {
  JsonReader in(data);
  RecoveryReport report{in.Int64(in.Member("czxid")), in.Int64(in.Member("zxid")), in.Int32(in.Member("limit"), 0), {}};
  for (const JsonReader::Value& line : in.Array(in.Member("partitions"))) {
    const int32_t index = in.Int32(in.At(line, 0), 0);
    ReplicaReport& replica = report.partitions[index];
    replica = {in.Entry(in.At(line, 4)), LeaderEpoch(in.Int32(in.At(line, 1), -1)), in.Int64(in.At(line, 2)),
               in.Int64(in.At(line, 3)) != 0};
    if (line.size() < 8) continue;
    replica.high_watermark = std::max<int64_t>(in.Int64(in.At(line, 5)), 0);
    replica.start_offset = in.Int64(in.At(line, 6));
    for (const JsonReader::Value& end : in.Array(in.At(line, 7)))
      replica.earlier_epochs.push_back({LeaderEpoch(in.Int32(in.At(end, 0), -1)), in.Int64(in.At(end, 1))});
  }
  for (const JsonReader::Value& line : in.Array(in.OptionalList("starts"))) {
    const auto replica = report.partitions.find(in.Int32(in.At(line, 0), 0));
    if (replica != report.partitions.end()) replica->second.stored_start = in.Start(line);
  }
  for (const JsonReader::Value& index : in.Array(in.OptionalList("outdated"))) {
    const auto replica = report.partitions.find(in.Int32(index, 0));
    if (replica != report.partitions.end()) replica->second.outdated = true;
  }
  for (const JsonReader::Value& line : in.Array(in.OptionalList("rewinds"))) {
    const auto replica = report.partitions.find(in.Int32(in.At(line, 0), 0));
    if (replica != report.partitions.end()) replica->second.rewound_in = in.Int32(in.At(line, 1), 0);
  }
  if (!in.ok()) return absl::InvalidArgumentError("the data is not a recovery report");
  return report;
}

std::string EncodeRecoveryStatus(const RecoveryStatus& status) {
  std::vector<std::string> lines;
  lines.reserve(status.waiting.size());
  for (const auto& [cause, partitions] : status.waiting) {
    lines.push_back(
        absl::StrCat("[", cause.first.value(), ",\"", cause.second, "\",[", absl::StrJoin(partitions, ","), "]]"));
  }
  std::string text = absl::StrCat(R"({"version":1,"history":)", status.history, R"(,"waiting":[)",
                                  absl::StrJoin(lines, ","), R"(],"without":)", ToString(status.without));
  if (!status.without_for.empty()) absl::StrAppend(&text, R"(,"without_for":)", WithoutFor(status).dump());
  return text + '}';
}

absl::StatusOr<RecoveryStatus> DecodeRecoveryStatus(std::string_view data) {
  JsonReader in(data);
  RecoveryStatus status;
  status.history = in.Int64(in.Member("history"));
  status.without = in.Brokers(in.Member("without"));
  for (const JsonReader::Value& line : in.Array(in.Member("waiting"))) {
    std::vector<int32_t>& partitions =
        status.waiting[{BrokerId(in.Int32(in.At(line, 0), 0)), in.String(in.At(line, 1))}];
    for (const JsonReader::Value& index : in.Array(in.At(line, 2))) partitions.push_back(in.Int32(index, 0));
  }
  for (const JsonReader::Value& line : in.Array(in.OptionalList("without_for"))) {
    std::set<int32_t>& partitions = status.without_for[BrokerId(in.Int32(in.At(line, 0), 0))];
    for (const JsonReader::Value& index : in.Array(in.At(line, 1))) partitions.insert(in.Int32(index, 0));
  }
  if (!in.ok()) return absl::InvalidArgumentError("the data is not a recovery status");
  return status;
}

absl::StatusOr<std::string> AddBrokersToLeaveOut(std::string_view data, const std::vector<int32_t>& brokers,
                                                 const RecoveryStatus& seen) {
  absl::StatusOr<RecoveryStatus> status = DecodeRecoveryStatus(data);
  if (!status.ok()) return status.status();
  for (const int32_t number : brokers) {
    const BrokerId broker(number);
    std::set<int32_t>& covered = status->without_for[broker];
    if (!Contains(status->without, broker)) {
      status->without.push_back(broker);
      covered.clear();
    }
    std::ranges::set_intersection(WaitingFor(*status, broker), WaitingFor(seen, broker),
                                  std::inserter(covered, covered.end()));
  }
  JsonReader::Value json = JsonReader(data).root();
  json["without"] = Numbers(status->without);
  json["without_for"] = WithoutFor(*status);
  return json.dump(-1, ' ', false, JsonReader::Value::error_handler_t::replace);
}

}  // namespace synod::broker::cluster
