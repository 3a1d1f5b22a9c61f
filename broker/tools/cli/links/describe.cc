// link list and link describe. They need only the ensemble.
#include <algorithm>
#include <ostream>
#include <set>

#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "broker/tools/cli/links/link_command.h"
#include "broker/tools/client/link_json.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/json_output.h"
#include "coordinator/cli/progress.h"

namespace synod::cli {
namespace {

using LinkRows = std::vector<std::vector<std::string>>;

std::string LinkCell(const JsonValue& value) {
  if (value.is_string()) return Printable(value.get<std::string>());
  return value.is_null() ? "-" : JsonText(value);
}

// `key` is lag_records or lag_seconds.
std::string LagCell(const JsonValue& of, const char* key) {
  if (of["lag_complete"] == true) return LinkCell(of[key]);
  return of[key].is_null() || of[key] == 0 ? "-" : ">=" + LinkCell(of[key]);
}

std::string SelectionText(const JsonValue& pattern, const JsonValue& exclusions) {
  const auto quoted = [](std::string* out, const JsonValue& each) { absl::StrAppend(out, "'", LinkCell(each), "'"); };
  return absl::StrCat(LinkCell(pattern), exclusions.empty() ? "" : ", except ",
                      absl::StrJoin(exclusions, ", ", quoted));
}

std::string LinkLagText(const JsonValue& link) {
  const auto records = link["lag_records"].get<int64_t>(), seconds = link["lag_seconds"].get<int64_t>();
  std::string text = absl::StrCat(Grouped(records), " records and ", seconds, " s");
  if (link["lag_complete"] == false && records > 0) text = "at least " + text;
  if (link["lag_complete"] == false && records == 0)
    text = seconds == 0 ? "unknown" : absl::StrCat("an unknown number of records, and at least ", seconds, " s");
  if (link["partitions"] == link["expected_partitions"])
    return absl::StrCat(text, ", in the ", LinkCell(link["partitions"]), " partitions whose leaders have reported");
  return absl::StrCat(text, "; leaders have reported ", LinkCell(link["partitions"]), " partitions instead of ",
                      LinkCell(link["expected_partitions"]));
}

std::string SeenGroupsText(const JsonValue& seen) {
  if (seen["read_ms"].is_null() && seen["listed"] == 0) return "unknown; the brokers have not reported them";
  std::string text = absl::StrCat(LinkCell(seen["differing"]), " of ", Counted(seen["listed"].get<size_t>(), "group"),
                                  " differ from the source");
  if (seen["unlisted"] != 0) absl::StrAppend(&text, ", and ", LinkCell(seen["unlisted"]), " more are not listed");
  if (seen["read_ms"].is_null()) return text + "; not all have been read";
  const absl::Time read = absl::FromUnixMillis(seen["read_ms"].get<int64_t>());
  return text +
         absl::FormatTime(", as of %Y-%m-%d %H:%M:%S UTC (this view can be a minute old)", read, absl::UTCTimeZone());
}

void PrintLinkHeading(const JsonValue& link, std::ostream& out) {
  const auto throttle = link["throttle"].get<int64_t>();
  const bool ended = link["ended"] == true;
  const char* const if_paused = ended && link["following"] == 0
                                    ? "; run an interrupted `synod link reverse` again, or else `synod link resume`"
                                    : "; nothing is copied until `synod link resume`";
  out << "State:          " << LinkCell(link["state"]) << (link["state"] == "paused" ? if_paused : "")
      << "\nSource cluster: " << LinkCell(link["source_cluster"])
      << "\nTopics:         " << SelectionText(link["topic_pattern"], link["excluded_topics"])
      << (ended ? " (no new ones, because the link was promoted)" : "")
      << "\nGroups:         " << SelectionText(link["group_pattern"], link["excluded_groups"])
      << "\nACLs:           " << (link["acls"] == true && !ended ? "copied" : "not copied")
      << "\nThrottle:       " << (throttle > 0 ? HumanBytes(throttle) + "/s for each broker" : "none")
      << "\nLag:            " << LinkLagText(link) << "\n";
  if (link["excluded"] != 0)
    out << "Not copied:     " << Counted(link["excluded"].get<size_t>(), "excluded topic") << ", still read-only\n";
  if (link["following"] != link["excluded"] && !LinkCell(link["group_pattern"]).empty())
    out << "Group offsets:  " << SeenGroupsText(link["group_offsets"]) << "\n";
  if (link["promoted"] != 0)
    out << "Late writes:    the source answers for " << LinkCell(link["watched_partitions"])
        << " promoted partitions\n";
}

void PrintLinkTables(const JsonValue& link, std::ostream& out) {
  LinkRows topics = {{"TOPIC", "STATE", "LAG", "SECONDS"}};
  LinkRows partitions = {{"TOPIC", "PARTITION", "STATE", "LAG", "SECONDS", "PROMOTED AT", "FAULT"}};
  LinkRows offsets = {{"GROUP", "TOPIC", "PARTITION", "SOURCE", "HERE", "STATE"}};
  for (const JsonValue& topic : link["topics"]) {
    topics.push_back({LinkCell(topic["topic"]),
                      absl::StrCat(LinkCell(topic["state"]), topic["deleted"] == true ? ", deleted here" : "",
                                   topic["source_fenced"] == true ? ", source fenced" : ""),
                      LagCell(topic, "lag_records"), LagCell(topic, "lag_seconds")});
    for (const JsonValue& each : topic.value("partitions", JsonValue::array())) {
      partitions.push_back({LinkCell(topic["topic"]), LinkCell(each["partition"]), LinkCell(each["state"]),
                            LagCell(each, "lag_records"), LagCell(each, "lag_seconds"), LinkCell(each["promoted_at"]),
                            LinkCell(each["fault"])});
    }
  }
  for (const JsonValue& group : link.value("groups", JsonValue::array())) {
    if (group["refused"] == true)
      offsets.push_back({LinkCell(group["group"]), "-", "-", "-", "-", "refused by the source"});
    for (const JsonValue& each : group["offsets"]) {
      offsets.push_back({LinkCell(group["group"])});
      for (const char* key : {"topic", "partition", "source", "here", "state"})
        offsets.back().push_back(LinkCell(each[key]));
    }
  }
  for (const LinkRows* rows : {&topics, &partitions, &offsets}) {
    if (rows->size() > 1) out << "\n" << AlignedTable(*rows);
  }
}

void PrintLinkFaults(const JsonValue& link, std::ostream& out) {
  if (link["fault_count"] == 0) return;
  out << "\nFaults (" << LinkCell(link["fault_count"]) << "):\n";
  std::set<std::string> printed;  // several brokers report those of the whole link
  for (const JsonValue& each : link["faults"]) {
    const broker::cluster::LinkFault fault{each["reason"].get<std::string>(), each["detail"].get<std::string>(),
                                           each["topic"].get<std::string>(),
                                           each["partition"].is_null() ? -1 : each["partition"].get<int32_t>()};
    if (printed.insert(fault.ToString()).second) out << "  " << fault.ToString() << "\n";
  }
  const auto unlisted = link["unlisted_faults"].get<int64_t>();
  const int64_t others = link["fault_count"].get<int64_t>() - unlisted - std::ssize(link["faults"]);
  if (others > 0) out << "  " << others << " of other topics\n";
  if (unlisted > 0) out << "  " << unlisted << " that the brokers' reports have no room for\n";
}

}  // namespace

absl::Status ListLinks(LinkCommand& command) {
  SYNOD_ASSIGN_OR_RETURN(const JsonValue links, kafka::LinkSummariesJson(command.store.Reader()));
  LinkRows rows = {{"LINK", "SOURCE", "FOLLOWING", "PROMOTED", "LAG", "SECONDS", "FAULTS", "STATE"}};
  for (const JsonValue& link : links) {
    if (command.env.settings.json) command.env.io.out << JsonText(link) << std::endl;
    rows.push_back({LinkCell(link["link"]), LinkCell(link["source_cluster"]), LinkCell(link["following"]),
                    LinkCell(link["promoted"]), LagCell(link, "lag_records"), LagCell(link, "lag_seconds"),
                    LinkCell(link["fault_count"]), LinkCell(link["state"])});
  }
  if (links.empty()) command.env.Notice("there are no links; --servers must include the brokers' chroot");
  if (!links.empty() && !command.env.settings.json) command.env.io.out << AlignedTable(rows) << std::flush;
  return absl::OkStatus();
}

absl::Status DescribeLink(LinkCommand& command) {
  const LinkOptions& o = command.options;
  const kafka::LinkQuery query{
      .link = o.name, .topics = o.topics, .partitions = o.partitions, .groups = o.groups, .offsets = o.groups};
  SYNOD_ASSIGN_OR_RETURN(const JsonValue link, kafka::LinkJson(command.store.Reader(), query));
  std::ostream& out = command.env.io.out;
  if (command.env.settings.json) {
    out << JsonText(link) << "\n";
  } else {
    PrintLinkHeading(link, out);
    PrintLinkTables(link, out);
    PrintLinkFaults(link, out);
  }
  out.flush();
  return absl::OkStatus();
}

}  // namespace synod::cli
