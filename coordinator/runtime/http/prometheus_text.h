// Writes metrics in the text format of Prometheus.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "coordinator/base/latency_stats.h"

namespace prometheus {
struct ClientMetric;
struct MetricFamily;
}  // namespace prometheus

namespace synod::http {

inline constexpr char kPrometheusContentType[] = "text/plain; version=0.0.4";

// Pairs of name and value. A value may hold any bytes: it is escaped.
using Labels = std::vector<std::pair<std::string, std::string>>;

// Gauge, Counter, Histogram and Summary each begin a metric family, and the samples added next belong to it:
//
//   text.Counter("requests_total", "Requests served").Add(7, {{"api", "Fetch"}});
class PrometheusText {
 public:
  PrometheusText();
  ~PrometheusText();

  PrometheusText& Gauge(std::string name, std::string help);
  PrometheusText& Counter(std::string name, std::string help);
  PrometheusText& Histogram(std::string name, std::string help);
  PrometheusText& Summary(std::string name, std::string help);

  // For a gauge or a counter.
  template <typename Number>
  void Add(Number value, const Labels& labels = {}) {
    AddNumber(static_cast<double>(value), labels);
  }
  // For a histogram, in seconds. Exports the first `bounded_buckets` buckets and "+Inf".
  void AddLatency(const LatencyStats& latency, size_t bounded_buckets, const Labels& labels = {});
  // For a summary. `quantiles` holds pairs of quantile and value.
  void AddQuantiles(uint64_t count, double sum, const std::vector<std::pair<double, double>>& quantiles);

  // The two standard process metrics that both servers export.
  void AddProcessUse(uint64_t cpu_us, uint64_t resident_bytes);

  // Families without samples are left out.
  std::string Take();

 private:
  void AddNumber(double value, const Labels& labels);
  prometheus::ClientMetric& NewSample(const Labels& labels);

  std::vector<prometheus::MetricFamily> families_;
};

}  // namespace synod::http
