#include "broker/cluster/disk_report.h"

#include <string>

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

}  // namespace

Json EncodeDiskReport(const DiskReport& report) {
  return {{"directories", report.directories},
          {"slow", EncodeReportedReplicas(report.slow)},
          {"offline", EncodeReportedReplicas(report.offline)}};
}

DiskReport DecodeDiskReport(const Parsed& json) {
  DiskReport report;
  if (!json.is_object()) return report;
  if (const Parsed* directories = Member(json, "directories"); directories != nullptr && directories->is_object()) {
    for (const auto& directory : directories->items()) {
      if (directory.value().is_string()) report.directories[directory.key()] = directory.value().get<std::string>();
    }
  }
  report.slow = DecodeReportedReplicas(Member(json, "slow"));
  report.offline = DecodeReportedReplicas(Member(json, "offline"));
  return report;
}

}  // namespace synod::broker::cluster
