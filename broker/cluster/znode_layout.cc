#include "broker/cluster/znode_layout.h"

#include <algorithm>
#include <charconv>
#include <vector>

#include "absl/strings/str_cat.h"
#include "coordinator/base/absl_view.h"

namespace synod::broker::cluster {
namespace {

using Kind = ImagePath::Kind;

bool StaysInName(char c) { return c >= ' ' && c < 0x7f && c != '/' && c != '%'; }

void AppendEscaped(char c, std::string* out) {
  static constexpr char kDigits[] = "0123456789ABCDEF";
  const auto byte = static_cast<unsigned char>(c);
  *out += '%';
  *out += kDigits[byte >> 4];
  *out += kDigits[byte & 15];
}

int HexDigit(char c) {
  if (c >= '0' && c <= '9') return c - '0';
  if (c >= 'A' && c <= 'F') return c - 'A' + 10;
  return -1;
}

// A number as StrCat writes it: no sign, no leading zero.
bool ParseNumber(std::string_view text, int32_t* out) {
  if (text.empty() || (text.size() > 1 && text[0] == '0') || text[0] == '-') return false;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), *out);
  return error == std::errc() && end == text.data() + text.size();
}

// "/a/b" gives {"a", "b"}. No path of ours has more than six parts: what follows is the seventh.
std::vector<std::string_view> Parts(std::string_view path) {
  std::vector<std::string_view> parts;
  while (!path.empty() && path[0] == '/') {
    const size_t end = parts.size() == 6 ? path.size() : std::min(path.find('/', 1), path.size());
    parts.push_back(path.substr(1, end - 1));
    path.remove_prefix(end);
  }
  return parts;
}

ImagePath Named(Kind kind, std::string_view name) { return {kind, std::string(name), -1}; }

ImagePath Numbered(Kind kind, std::string_view number) {
  ImagePath path{kind, {}, -1};
  return ParseNumber(number, &path.number) ? path : ImagePath{};
}

bool IsClientConfig(const std::vector<std::string_view>& parts) {
  if (parts.size() < 3 || parts[0] != "config" || parts.back().empty()) return false;
  if (parts.size() == 3)
    return parts[1] == "users" || parts[1] == "clients" || parts[1] == "ips" || parts[1] == "groups";
  return parts.size() == 5 && parts[1] == "users" && parts[3] == "clients";
}

}  // namespace

std::string BrokerPath(BrokerId id) { return absl::StrCat(Sv(kBrokerIdsPath), "/", id.value()); }

std::string TopicPath(std::string_view topic) { return absl::StrCat(Sv(kTopicsPath), "/", Sv(topic)); }

std::string PartitionPath(const TopicPartition& partition) {
  return absl::StrCat(Sv(kTopicsPath), "/", partition.topic, "/partitions/", partition.partition);
}

std::string PartitionStatePath(const TopicPartition& partition) { return PartitionPath(partition) + "/state"; }

std::string TopicConfigPath(std::string_view topic) { return absl::StrCat("/config/topics/", Sv(topic)); }

std::string BrokerConfigPath(std::string_view entity) { return absl::StrCat("/config/brokers/", Sv(entity)); }

std::string ClientConfigPath(std::string_view entity) { return absl::StrCat("/config/", Sv(entity)); }

std::string DeleteTopicPath(std::string_view topic) { return absl::StrCat(Sv(kDeleteTopicsPath), "/", Sv(topic)); }

std::string GroupSlotPath(int32_t slot) { return absl::StrCat(Sv(kGroupSlotsPath), "/", slot); }

std::string KnownBrokerPath(BrokerId id) { return absl::StrCat(Sv(kKnownBrokersPath), "/", id.value()); }

std::string MaintenancePath(BrokerId id) { return absl::StrCat(Sv(kMaintenancePath), "/", id.value()); }

std::string TombstonePath(const TopicId& id) { return absl::StrCat(Sv(kTombstonesPath), "/", id.ToString()); }

std::string RecoveryReportPath(BrokerId broker, std::string_view topic) {
  return absl::StrCat("/synod/reports/", broker.value(), "/", Sv(topic));
}

std::string RecoveryStatusPath(std::string_view topic) {
  return absl::StrCat(Sv(kRecoveryStatusesPath), "/", Sv(topic));
}

std::string QuarantineReportPath(BrokerId broker, const TopicId& id) {
  return absl::StrCat(Sv(kQuarantinePath), "/", broker.value(), "/", id.ToString());
}

std::string DiskCounterPath(BrokerId broker, std::string_view directory_id) {
  return absl::StrCat("/synod/marks/", broker.value(), "/", EscapeName(directory_id));
}

std::string LossPath(std::string_view id) { return absl::StrCat(Sv(kLossesPath), "/", Sv(id)); }

std::string GroupPath(std::string_view group) { return absl::StrCat(Sv(kGroupsPath), "/", EscapeName(group)); }

std::string GroupStatePath(std::string_view group) { return GroupPath(group) + "/state"; }

std::string GroupOffsetsPath(std::string_view group) { return GroupPath(group) + "/offsets"; }

std::string GroupOffsetsPath(std::string_view group, std::string_view topic) {
  return absl::StrCat(GroupOffsetsPath(group), "/", Sv(topic));
}

std::string EscapeName(std::string_view name) {
  if (name.empty()) return "%";
  const bool dots = name == "." || name == "..";
  std::string out;
  for (const char c : name) {
    if (StaysInName(c) && !dots) {
      out += c;
    } else {
      AppendEscaped(c, &out);
    }
  }
  return out;
}

std::optional<std::string> UnescapeName(std::string_view name) {
  std::string out;
  for (size_t i = 0; i < name.size() && name != "%"; ++i) {
    if (name[i] != '%') {
      out += name[i];
      continue;
    }
    const int high = i + 2 < name.size() ? HexDigit(name[i + 1]) : -1;
    const int low = i + 2 < name.size() ? HexDigit(name[i + 2]) : -1;
    if (high < 0 || low < 0) return std::nullopt;
    out += static_cast<char>(high * 16 + low);
    i += 2;
  }
  if (EscapeName(out) != name) return std::nullopt;
  return out;
}

ImagePath ParseImagePath(std::string_view path) {
  const std::vector<std::string_view> parts = Parts(path);
  if (path == kControllerPath) return {Kind::kController, {}, -1};
  if (path == kControllerEpochPath) return {Kind::kControllerEpoch, {}, -1};
  if (path == kClusterIdPath) return {Kind::kClusterId, {}, -1};
  if (path == kPreferredElectionPath) return {Kind::kPreferredElection, {}, -1};
  if (path == kFeaturesPath) return {Kind::kFeatures, {}, -1};
  if (path == kEpochFloorPath) return {Kind::kEpochFloor, {}, -1};
  if (!parts.empty() && (parts[0] == kLiteralAclsPath.substr(1) || parts[0] == kExtendedAclsPath.substr(1)))
    return {Kind::kAcl, {}, -1};
  if (IsClientConfig(parts)) return Named(Kind::kClientConfig, path.substr(std::string_view("/config/").size()));
  if (parts.size() == 6) {
    if (parts[0] != "brokers" || parts[1] != "topics" || parts[3] != "partitions" || parts[5] != "state") return {};
    ImagePath state = Numbered(Kind::kPartitionState, parts[4]);
    if (state.kind != Kind::kOther) state.name = parts[2];
    return state;
  }
  if (parts.size() == 4 && parts[0] == "synod") {
    ImagePath of_broker;
    if (parts[1] == "reports") of_broker = Numbered(Kind::kRecoveryReport, parts[2]);
    if (parts[1] == "quarantine") of_broker = Numbered(Kind::kQuarantineReport, parts[2]);
    if (parts[1] == "marks") of_broker = Numbered(Kind::kDiskCounter, parts[2]);
    if (of_broker.kind != Kind::kOther) of_broker.name = parts[3];
    return of_broker;
  }
  if (parts.size() != 3 || parts[2].empty()) return {};
  const auto below = [&](std::string_view first, std::string_view second) {
    return parts[0] == first && parts[1] == second;
  };
  if (below("brokers", "ids")) return Numbered(Kind::kBroker, parts[2]);
  if (below("brokers", "topics")) return Named(Kind::kTopic, parts[2]);
  if (below("config", "topics")) return Named(Kind::kTopicConfig, parts[2]);
  if (below("config", "brokers")) return Named(Kind::kBrokerConfig, parts[2]);
  if (below("admin", "delete_topics")) return Named(Kind::kDeleteTopic, parts[2]);
  if (below("synod", "recovery")) return Named(Kind::kRecoveryStatus, parts[2]);
  if (below("synod", "group_slots")) return Numbered(Kind::kGroupSlot, parts[2]);
  if (below("synod", "known_brokers")) return Numbered(Kind::kKnownBroker, parts[2]);
  if (below("synod", "maintenance")) return Numbered(Kind::kMaintenance, parts[2]);
  if (below("synod", "losses")) return Named(Kind::kLoss, parts[2]);
  if (below("synod", "links")) return Named(Kind::kLink, parts[2]);
  if (below("synod", "linked_topics")) return Named(Kind::kLinkedTopic, parts[2]);
  if (below("synod", "deleted_topics")) return Named(Kind::kTombstone, parts[2]);
  return {};
}

}  // namespace synod::broker::cluster
