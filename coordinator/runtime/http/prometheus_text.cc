#include "coordinator/runtime/http/prometheus_text.h"

#include <prometheus/metric_family.h>
#include <prometheus/text_serializer.h>

#include <string_view>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/check.h"
#include "coordinator/base/utf8.h"

namespace synod::http {
namespace {

using prometheus::MetricType;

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

double ToSeconds(uint64_t us) { return static_cast<double>(us) / 1e6; }

}  // namespace

PrometheusText::PrometheusText() = default;
PrometheusText::~PrometheusText() = default;

PrometheusText& PrometheusText::Gauge(std::string name, std::string help) {
  families_.push_back({std::move(name), std::move(help), MetricType::Gauge, {}});
  return *this;
}

PrometheusText& PrometheusText::Counter(std::string name, std::string help) {
  families_.push_back({std::move(name), std::move(help), MetricType::Counter, {}});
  return *this;
}

PrometheusText& PrometheusText::Histogram(std::string name, std::string help) {
  families_.push_back({std::move(name), std::move(help), MetricType::Histogram, {}});
  return *this;
}

PrometheusText& PrometheusText::Summary(std::string name, std::string help) {
  families_.push_back({std::move(name), std::move(help), MetricType::Summary, {}});
  return *this;
}

prometheus::ClientMetric& PrometheusText::NewSample(const Labels& labels) {
  SYNOD_CHECK(!families_.empty());
  prometheus::ClientMetric& sample = families_.back().metric.emplace_back();
  for (const auto& [name, value] : labels) sample.label.push_back({name, LabelValue(value)});
  return sample;
}

void PrometheusText::AddNumber(double value, const Labels& labels) {
  prometheus::ClientMetric& sample = NewSample(labels);
  const MetricType type = families_.back().type;
  SYNOD_CHECK(type == MetricType::Gauge || type == MetricType::Counter);
  (type == MetricType::Gauge ? sample.gauge.value : sample.counter.value) = value;
}

void PrometheusText::AddLatency(const LatencyStats& latency, size_t bounded_buckets, const Labels& labels) {
  prometheus::ClientMetric::Histogram& histogram = NewSample(labels).histogram;
  SYNOD_CHECK(families_.back().type == MetricType::Histogram && bounded_buckets < LatencyStats::kBuckets);
  histogram.sample_count = latency.count;  // the serializer writes "+Inf" from it
  histogram.sample_sum = ToSeconds(latency.sum_us);
  uint64_t cumulative = 0;
  for (size_t i = 0; i < bounded_buckets; ++i) {
    cumulative += latency.buckets[i];
    histogram.bucket.push_back({cumulative, ToSeconds(LatencyStats::UpperBoundUs(i))});
  }
}

void PrometheusText::AddQuantiles(uint64_t count, double sum, const std::vector<std::pair<double, double>>& quantiles) {
  prometheus::ClientMetric::Summary& summary = NewSample({}).summary;
  SYNOD_CHECK(families_.back().type == MetricType::Summary);
  summary.sample_count = count;
  summary.sample_sum = sum;
  for (const auto& [quantile, value] : quantiles) summary.quantile.push_back({quantile, value});
}

void PrometheusText::AddProcessUse(uint64_t cpu_us, uint64_t resident_bytes) {
  Counter("process_cpu_seconds_total", "User and system CPU time, in seconds").Add(ToSeconds(cpu_us));
  Gauge("process_resident_memory_bytes", "Resident memory size, in bytes").Add(resident_bytes);
}

std::string PrometheusText::Take() {
  std::erase_if(families_, [](const prometheus::MetricFamily& family) { return family.metric.empty(); });
  return prometheus::TextSerializer().Serialize(std::exchange(families_, {}));
}

}  // namespace synod::http
