#include "coordinator/runtime/http/tls_metrics.h"

#include <atomic>

#include "absl/time/clock.h"
#include "coordinator/runtime/http/prometheus_text.h"
#include "coordinator/tls/context.h"

namespace synod::http {

std::string TlsMetricsText(const std::string& prefix, const TlsContexts& contexts) {
  PrometheusText out;
  out.Gauge(prefix + "certificate_expiry_seconds",
            "Time until the certificate or its chain expires; negative afterwards");
  for (const auto& context : contexts) {
    const absl::Time expiry = context->material()->not_after();
    if (expiry != absl::InfiniteFuture())
      out.Add(absl::ToInt64Seconds(expiry - absl::Now()), {{"endpoint", context->settings().name}});
  }
  const auto count = [&](const char* name, const char* help, std::atomic<uint64_t> tls::Counters::*counter) {
    out.Counter(prefix + name, help);
    for (const auto& context : contexts)
      out.Add((context->counters().*counter).load(), {{"endpoint", context->settings().name}});
  };
  count("reloads_total", "Reloads that changed the key store or the trust store", &tls::Counters::reloads);
  count("reload_failures_total", "Reloads that left the previous stores in use", &tls::Counters::failed_reloads);
  count("handshake_failures_total", "TLS handshakes that failed or were refused", &tls::Counters::failed_handshakes);
  count("plaintext_connections_total", "Plaintext connections of a port that accepts TLS too",
        &tls::Counters::plaintext_connections);
  return out.Take();
}

}  // namespace synod::http
