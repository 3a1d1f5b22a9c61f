#include "broker/cluster/disk_report.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace synod::broker::cluster {
namespace {

Json EncodeReportedReplicas(const DiskReport::Replicas& replicas) {
  Json::object_t topics;
  for (const auto& [id, partitions] : replicas) topics.emplace_back(id.ToString(), partitions);
  return topics;
}

DiskReport::Replicas DecodeReportedReplicas(const Parsed* topics) {
  DiskReport::Replicas replicas;
  if (topics == nullptr || !topics->is_object()) return replicas;
  for (const auto& topic : topics->items()) {
    TopicId id;
    if (!TopicId::Parse(topic.key(), &id)) continue;
    for (const Parsed& item : topic.value()) {
      if (int32_t partition = 0; ToInt32(item, &partition) && partition >= 0) replicas[id].insert(partition);
    }
  }
  return replicas;
}

Json EncodeReportedGaps(const DiskReport::Gaps& gaps) {
  Json unheard = Json::array();
  for (const BrokerId id : gaps.unheard) unheard.push_back(id.value());
  Json json = {
      {"replicas", gaps.replicas},       {"topic", gaps.partition.topic}, {"partition", gaps.partition.partition},
      {"from_offset", gaps.from_offset}, {"end_offset", gaps.end_offset}, {"unheard", unheard}};
  if (gaps.read_error) json["read_error"] = true;
  return json;
}

DiskReport::Gaps DecodeReportedGaps(const Parsed* json) {
  DiskReport::Gaps gaps;
  const Parsed* const unheard = json != nullptr && json->is_object() ? Member(*json, "unheard") : nullptr;
  const bool valid = unheard != nullptr && ReadIdList(*unheard, &gaps.unheard).ok() &&
                     ReadNumber(*json, "replicas", &gaps.replicas).ok() &&
                     ReadText(*json, "topic", &gaps.partition.topic).ok() &&
                     ReadNumber(*json, "partition", &gaps.partition.partition).ok() &&
                     ReadNumber(*json, "from_offset", &gaps.from_offset).ok() &&
                     ReadNumber(*json, "end_offset", &gaps.end_offset).ok();
  const Parsed* const read_error = valid ? Member(*json, "read_error") : nullptr;
  gaps.read_error = read_error != nullptr && *read_error == true;
  return valid && gaps.replicas > 0 && gaps.from_offset < gaps.end_offset ? gaps : DiskReport::Gaps();
}

std::map<std::string, std::string> DecodeReportedTexts(const Parsed* object) {
  std::map<std::string, std::string> texts;
  if (object == nullptr || !object->is_object()) return texts;
  for (const auto& member : object->items()) {
    if (member.value().is_string()) texts[member.key()] = member.value().get<std::string>();
  }
  return texts;
}

}  // namespace

Json EncodeDiskReport(const DiskReport& report) {
  Json json = {{"directories", report.directories},
               {"slow", EncodeReportedReplicas(report.slow)},
               {"offline", EncodeReportedReplicas(report.offline)}};
  if (report.gaps.replicas > 0) json["gaps"] = EncodeReportedGaps(report.gaps);
  if (report.sync_ms > 0) json["sync_ms"] = report.sync_ms;
  if (!report.unreachable.empty()) json["unreachable"] = Numbers(report.unreachable);
  if (report.unreachable_czxid != 0) json["unreachable_czxid"] = report.unreachable_czxid;
  if (!report.shortages.empty()) json["shortages"] = report.shortages;
  if (!report.host.loopback_address.empty()) json["loopback_address"] = report.host.loopback_address;
  if (report.host.certificate_expiry_ms != 0) json["certificate_expiry_ms"] = report.host.certificate_expiry_ms;
  return json;
}

DiskReport DecodeDiskReport(const Parsed& json) {
  DiskReport report;
  if (!json.is_object()) return report;
  report.directories = DecodeReportedTexts(Member(json, "directories"));
  report.shortages = DecodeReportedTexts(Member(json, "shortages"));
  if (const Parsed* address = Member(json, "loopback_address"); address != nullptr && address->is_string())
    report.host.loopback_address = address->get<std::string>();
  if (!ReadNumber(json, "certificate_expiry_ms", &report.host.certificate_expiry_ms).ok())
    report.host.certificate_expiry_ms = 0;
  report.slow = DecodeReportedReplicas(Member(json, "slow"));
  report.offline = DecodeReportedReplicas(Member(json, "offline"));
  report.gaps = DecodeReportedGaps(Member(json, "gaps"));
  if (!ReadNumber(json, "sync_ms", &report.sync_ms).ok() || report.sync_ms < 0) report.sync_ms = 0;
  const Parsed* const unreachable = Member(json, "unreachable");
  if (unreachable != nullptr && !ReadIdList(*unreachable, &report.unreachable).ok()) report.unreachable.clear();
  if (!ReadNumber(json, "unreachable_czxid", &report.unreachable_czxid).ok()) report.unreachable_czxid = 0;
  return report;
}

absl::Duration UsualSyncTime(const std::map<BrokerId, BrokerInfo>& brokers, BrokerId self) {
  std::vector<int32_t> times;
  for (const auto& [id, broker] : brokers) {
    if (id != self) times.push_back(broker.disks.sync_ms);
  }
  std::ranges::sort(times);
  return times.empty() ? absl::InfiniteDuration() : absl::Milliseconds(times[times.size() / 2]);
}

void DiskReports::Set(BrokerId broker, const DiskReport& report, std::map<std::string, TopicInfo>* topics,
                      ImageDelta* delta) {
  const DiskReport old = std::exchange(reports_[broker], report);
  if (report == DiskReport()) reports_.erase(broker);
  if (report.slow == old.slow && report.offline == old.offline) return;
  for (auto& [name, topic] : *topics) {
    for (int32_t index = 0; index < std::ssize(topic.partitions); ++index) {
      if (Apply(topic.id, index, &topic.partitions[index])) delta->partitions.insert({name, index});
    }
  }
}

bool DiskReports::Apply(const TopicId& topic, int32_t index, PartitionInfo* partition) const {
  const auto apply = [&](DiskReport::Replicas DiskReport::*list, std::vector<BrokerId>* ids) {
    const std::vector<BrokerId> before = std::exchange(*ids, {});
    for (const auto& [id, report] : reports_) {
      const auto listed = (report.*list).find(topic);
      if (listed != (report.*list).end() && listed->second.contains(index)) ids->push_back(id);
    }
    return *ids != before;
  };
  const bool changed = apply(&DiskReport::slow, &partition->slow);
  return apply(&DiskReport::offline, &partition->offline) || changed;
}

}  // namespace synod::broker::cluster
