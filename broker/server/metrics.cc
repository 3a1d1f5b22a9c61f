#include "broker/server/metrics.h"

#include <prometheus/metric_family.h>
#include <prometheus/text_serializer.h>

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "broker/server/admin_pages.h"
#include "coordinator/base/utf8.h"

namespace synod::broker::server {
namespace {

using prometheus::ClientMetric;
using prometheus::MetricFamily;
using prometheus::MetricType;
using Labels = std::vector<ClientMetric::Label>;

// A label value must be UTF-8. Bytes that are not, and control characters, become \xHH. So does a backslash that could
// be mistaken for such an escape, which keeps different names apart.
std::string LabelValue(std::string_view name) {
  const auto is_hex = [&name](size_t i) { return absl::ascii_isxdigit(static_cast<unsigned char>(name[i])); };
  std::string value;
  while (!name.empty()) {
    const size_t length = Utf8Length(name);
    const auto first = static_cast<unsigned char>(name[0]);
    const bool is_control =
        absl::ascii_iscntrl(first) || (length == 2 && first == 0xc2 && static_cast<unsigned char>(name[1]) < 0xa0);
    const bool looks_escaped = name.size() >= 4 && name.starts_with("\\x") && is_hex(2) && is_hex(3);
    const bool escape = length == 0 || is_control || looks_escaped;
    if (escape) {
      absl::StrAppend(&value, "\\x", absl::Hex(first, absl::kZeroPad2));
    } else {
      value.append(name.substr(0, length));
    }
    name.remove_prefix(escape ? 1 : length);
  }
  return value;
}

class PrometheusText {
 public:
  // Begins a family: what is added next belongs to it.
  PrometheusText& Gauge(const std::string& name, const std::string& help) {
    return Begin(name, help, MetricType::Gauge);
  }
  PrometheusText& Counter(const std::string& name, const std::string& help) {
    return Begin(name, help, MetricType::Counter);
  }
  PrometheusText& Histogram(const std::string& name, const std::string& help) {
    return Begin(name, help, MetricType::Histogram);
  }

  template <typename Number>
  void Add(Number value, Labels labels = {}) {
    ClientMetric metric;
    metric.label = std::move(labels);
    (families_.back().type == MetricType::Gauge ? metric.gauge.value : metric.counter.value) =
        static_cast<double>(value);
    families_.back().metric.push_back(std::move(metric));
  }
  void Add(const Latency& latency, Labels labels) {
    ClientMetric metric;
    metric.label = std::move(labels);
    metric.histogram.sample_count = latency.count;
    metric.histogram.sample_sum = static_cast<double>(latency.sum_us) / 1e6;
    uint64_t cumulative = 0;
    // The last bucket has no upper bound: the serializer writes it from the count.
    for (size_t i = 0; i + 1 < Latency::kBuckets; ++i) {
      cumulative += latency.buckets[i];
      metric.histogram.bucket.push_back({cumulative, static_cast<double>(uint64_t{1} << i) / 1e6});
    }
    families_.back().metric.push_back(std::move(metric));
  }
  // Families without a value are left out.
  std::string Take() {
    std::erase_if(families_, [](const MetricFamily& family) { return family.metric.empty(); });
    return prometheus::TextSerializer().Serialize(families_);
  }

 private:
  PrometheusText& Begin(const std::string& name, const std::string& help, MetricType type) {
    MetricFamily family;
    family.name = name;
    family.help = help;
    family.type = type;
    families_.push_back(std::move(family));
    return *this;
  }
  std::vector<MetricFamily> families_;
};

Labels Of(const TopicPartition& p) {
  return {{"topic", LabelValue(p.topic)}, {"partition", absl::StrCat(p.partition)}};
}

void Requests(const node::Figures& f, PrometheusText* out) {
  auto each = [&](auto value) {
    for (const auto& [api, counts] : f.requests) out->Add(value(counts), {{"api", api}});
  };
  out->Counter("synod_broker_requests_total", "Requests answered");
  each([](const node::RequestCounts& c) { return c.requests; });
  out->Counter("synod_broker_request_errors_total", "Requests answered with an error, for one partition or more");
  each([](const node::RequestCounts& c) { return c.errors; });
  out->Counter("synod_broker_request_bytes_total", "Bytes of requests");
  each([](const node::RequestCounts& c) { return c.bytes_in; });
  out->Counter("synod_broker_response_bytes_total", "Bytes of answers");
  each([](const node::RequestCounts& c) { return c.bytes_out; });
  // Two dozen lines for each API: those that people watch have them.
  out->Histogram("synod_broker_request_seconds",
                 "From a request to its answer, s; Fetch waits as long as it was asked to");
  for (const char* api : {"Fetch", "OffsetCommit", "Produce"}) {
    auto found = f.requests.find(api);
    if (found != f.requests.end()) out->Add(found->second.latency, {{"api", api}});
  }
  out->Gauge("synod_broker_connections", "Connections of clients and other brokers").Add(f.connections);
  out->Counter("synod_broker_connections_opened_total", "Connections taken").Add(f.connections_opened);
}

void Records(const node::Figures& f, PrometheusText* out) {
  out->Counter("synod_broker_produced_bytes_total", "Bytes of records taken as leader").Add(f.produced_records_bytes);
  out->Counter("synod_broker_replicated_bytes_total", "Bytes of records taken as follower")
      .Add(f.replicated_records_bytes);
  out->Counter("synod_broker_syncs_total", "Rounds of syncs to disk").Add(f.sync_rounds);
  out->Counter("synod_broker_synced_files_total", "Files synced in them").Add(f.synced_files);
  out->Gauge("synod_broker_disk_full", "1 while writes are refused for lack of disk space").Add(f.disk_full ? 1 : 0);
  out->Gauge("synod_broker_disk_free_bytes", "Free space on the disk of the log directory").Add(f.disk_free_bytes);
  out->Counter("synod_broker_disk_full_refusals_total", "Appends refused for lack of disk space")
      .Add(f.disk_full_refusals);
  out->Counter("synod_broker_descriptor_shortages_total", "Times the logs found no free file descriptor")
      .Add(f.descriptor_shortages);
  out->Gauge("synod_broker_fetch_sessions", "Fetch sessions open").Add(f.fetch_sessions);
}

void Cluster(const node::Figures& f, PrometheusText* out) {
  out->Gauge("synod_broker_ready", "1 if clients can be sent here").Add(WhyNotReady(f.readiness).empty() ? 1 : 0);
  out->Gauge("synod_broker_controller", "Broker that is the controller, -1: none is known").Add(f.controller.value());
  out->Gauge("synod_broker_controller_epoch", "Epoch of the controller").Add(f.controller_epoch);
  out->Gauge("synod_broker_brokers", "Brokers registered").Add(f.brokers.size());
  out->Gauge("synod_broker_topics", "Topics of the cluster").Add(f.topics);
  out->Gauge("synod_broker_cluster_partitions", "Partitions of the cluster").Add(f.partitions.total);
  out->Gauge("synod_broker_offline_partitions", "Partitions of the cluster without a leader").Add(f.partitions.offline);
  out->Gauge("synod_broker_partitions_led", "Partitions led here").Add(f.partitions.led);
  out->Gauge("synod_broker_partitions_followed", "Partitions followed here").Add(f.partitions.followed);
  out->Gauge("synod_broker_under_replicated_partitions", "Led here with a replica that is not in sync")
      .Add(f.partitions.under_replicated);
  out->Gauge("synod_broker_under_min_isr_partitions", "Led here, and refusing acks=all for want of replicas in sync")
      .Add(f.partitions.under_min_isr);
  out->Gauge("synod_broker_quarantined_replicas", "Replicas kept here that the cluster neither lists nor deleted")
      .Add(f.partitions.quarantined);
  out->Counter("synod_broker_isr_shrinks_total", "Replicas taken out of in-sync sets by this broker")
      .Add(f.isr_shrinks);
  out->Counter("synod_broker_isr_expands_total", "Replicas taken into in-sync sets by this broker").Add(f.isr_expands);
  out->Counter("synod_broker_leader_changes_total", "Leaderships this broker took up").Add(f.leader_changes);
}

void Partitions(const node::Figures& f, PrometheusText* out) {
  out->Gauge("synod_partition_high_watermark", "Offset up to which consumers can read; of partitions led here");
  for (const node::LedPartition& led : f.led) out->Add(led.high_watermark, Of(led.partition));
  out->Gauge("synod_partition_start_offset", "First offset that is kept; of partitions led here");
  for (const node::LedPartition& led : f.led) out->Add(led.start_offset, Of(led.partition));
  out->Gauge("synod_partition_bytes", "Size on disk; of partitions led here");
  for (const node::LedPartition& led : f.led) out->Add(led.size_bytes, Of(led.partition));
}

void Groups(const node::Figures& f, PrometheusText* out) {
  out->Gauge("synod_broker_groups", "Groups coordinated here").Add(f.groups.coordinated);
  out->Gauge("synod_broker_group_members", "Members of groups coordinated here").Add(f.groups.members);
  out->Gauge("synod_broker_groups_rebalancing", "Of them, groups that rebalance").Add(f.groups.rebalancing);
  auto labels = [](const node::GroupOffset& offset) {
    Labels all = Of(offset.partition);
    all.insert(all.begin(), {"group", LabelValue(offset.group)});
    return all;
  };
  out->Gauge("synod_group_committed_offset", "Offset a group has committed; of groups coordinated here");
  for (const node::GroupOffset& offset : f.group_offsets) out->Add(offset.committed_offset, labels(offset));
  out->Gauge("synod_group_lag", "Records a group has not committed yet; where this broker knows the partition's end");
  for (const node::GroupOffset& offset : f.group_offsets) {
    if (offset.end_offset) out->Add(std::max<int64_t>(*offset.end_offset - offset.committed_offset, 0), labels(offset));
  }
}

void Process(const process::ProcessUse& use, PrometheusText* out) {
  out->Counter("process_cpu_seconds_total", "User and system time").Add(static_cast<double>(use.cpu_us) / 1e6);
  out->Gauge("process_resident_memory_bytes", "Resident memory").Add(use.resident_bytes);
  out->Gauge("process_open_fds", "Open files").Add(use.open_files);
  out->Gauge("process_max_fds", "Limit of open files").Add(use.max_files);
}

}  // namespace

std::string MetricsText(const node::Figures& figures, const process::ProcessUse& process) {
  PrometheusText out;
  Cluster(figures, &out);
  Requests(figures, &out);
  Records(figures, &out);
  Partitions(figures, &out);
  Groups(figures, &out);
  Process(process, &out);
  return out.Take();
}

}  // namespace synod::broker::server
