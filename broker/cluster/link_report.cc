#include "broker/cluster/link_report.h"

#include <algorithm>
#include <utility>

#include "broker/cluster/store.h"
#include "broker/cluster/znode_json.h"
#include "coordinator/base/printable.h"

namespace synod::broker::cluster {
namespace {

constexpr size_t kReportedTextBytesMax = 400;
constexpr int64_t kReportedNumberMax = int64_t{1} << 52;

int64_t ReportedNumber(const Parsed& object, const char* name) {
  int64_t number = 0;
  ReadNumber(object, name, &number).IgnoreError();
  return std::clamp<int64_t>(number, 0, kReportedNumberMax);
}

std::string ReportedText(const Parsed& object, const char* name) {
  std::string text;
  ReadText(object, name, &text).IgnoreError();
  return Printable(text.substr(0, kReportedTextBytesMax));
}

template <typename Visit>
void ForEachReported(const Parsed& object, const char* name, const Visit& visit) {
  const Parsed* const list = Member(object, name);
  if (list == nullptr || !list->is_array()) return;
  for (const Parsed& item : *list) {
    if (item.is_object()) visit(item);
  }
}

Json EncodeLinkReport(const std::string& name, const LinkReport& report, size_t entries_max) {
  Json lagging = Json::array(), faults = Json::array(), counts = Json::array();
  for (const auto& [topic, lag] : report.lagging) {
    if (lagging.size() == entries_max) break;
    lagging.push_back({{"topic", topic}, {"records", lag.records}, {"seconds", lag.seconds}});
  }
  for (const LinkFault& fault : report.faults) {
    if (faults.size() == entries_max) break;
    faults.push_back(
        {{"reason", fault.reason}, {"detail", fault.detail}, {"topic", fault.topic}, {"partition", fault.partition}});
  }
  for (const auto& [reason, count] : report.fault_counts) counts.push_back({{"reason", reason}, {"count", count}});
  return {{"link", name},
          {"partitions", report.partitions},
          {"watched", report.watched},
          {"records", report.lag.records},
          {"seconds", report.lag.seconds},
          {"lagging", lagging},
          {"faults", faults},
          {"fault_counts", counts}};
}

}  // namespace

std::string LinkFault::ToString() const {
  const std::string subject = partition < 0 ? topic : absl::StrCat(topic, "-", partition);
  return absl::StrCat(subject, subject.empty() ? "" : ": ", reason, ": ", detail);
}

void LinkLag::Add(const LinkLag& other) {
  records = std::min(records + other.records, kReportedNumberMax);
  seconds = std::max(seconds, other.seconds);
}

void LinkReport::Add(LinkFault fault) {
  ++fault_counts[fault.reason];
  if (faults.size() >= kFaultsMax) return;
  for (std::string* text : {&fault.detail, &fault.topic}) *text = Printable(text->substr(0, kReportedTextBytesMax));
  faults.push_back(std::move(fault));
}

void LinkReport::AddLag(const std::string& topic, const LinkLag& more) {
  lag.Add(more);
  const bool listed = lagging.size() < kTopicsMax || lagging.contains(topic);
  if (listed && (more.records > 0 || more.seconds > 0)) lagging[topic].Add(more);
}

int64_t LinkReport::CountFaults() const {
  int64_t total = 0;
  for (const auto& [reason, count] : fault_counts) total = std::min(total + count, kReportedNumberMax);
  return total;
}

std::string EncodeLinkReports(const LinkReports& reports) {
  for (size_t entries_max = LinkReport::kTopicsMax;; entries_max /= 4) {
    Json links = Json::array();
    for (const auto& [name, report] : reports) links.push_back(EncodeLinkReport(name, report, entries_max));
    std::string text = Text({{"version", 1}, {"links", links}});
    if (text.size() < Store::kMaxBytes / 2 || entries_max == 0) return text;
  }
}

void AddLinkReports(std::string_view data, LinkReports* sum) {
  const absl::StatusOr<Parsed> json = ParseObject(data);
  if (!json.ok()) return;
  const auto lag_of = [](const Parsed& of) {
    return LinkLag{ReportedNumber(of, "records"), ReportedNumber(of, "seconds")};
  };
  ForEachReported(*json, "links", [&](const Parsed& link) {
    const auto found = sum->find(ReportedText(link, "link"));
    if (found == sum->end()) return;
    LinkReport& report = found->second;
    report.partitions = std::min(report.partitions + ReportedNumber(link, "partitions"), kReportedNumberMax);
    report.watched = std::max(report.watched, ReportedNumber(link, "watched"));
    report.lag.Add(lag_of(link));
    ForEachReported(link, "lagging",
                    [&](const Parsed& topic) { report.lagging[ReportedText(topic, "topic")].Add(lag_of(topic)); });
    ForEachReported(link, "faults", [&](const Parsed& fault) {
      report.faults.push_back(
          {ReportedText(fault, "reason"), ReportedText(fault, "detail"), ReportedText(fault, "topic")});
      ReadNumber(fault, "partition", &report.faults.back().partition).IgnoreError();
    });
    ForEachReported(link, "fault_counts", [&](const Parsed& entry) {
      int64_t& count = report.fault_counts[ReportedText(entry, "reason")];
      count = std::min(count + ReportedNumber(entry, "count"), kReportedNumberMax);
    });
  });
}

}  // namespace synod::broker::cluster
