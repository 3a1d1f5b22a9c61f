// The metrics of a process's TLS endpoints (A6).
#pragma once

#include <memory>
#include <string>
#include <vector>

namespace synod::tls {
class Context;
}  // namespace synod::tls

namespace synod::http {

using TlsContexts = std::vector<std::shared_ptr<tls::Context>>;

// In the text format of Prometheus; empty without contexts. The names start with `prefix`. Any thread.
std::string TlsMetricsText(const std::string& prefix, const TlsContexts& contexts);

}  // namespace synod::http
