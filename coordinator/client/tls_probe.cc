#include "coordinator/client/tls_probe.h"

#include <utility>

#include "coordinator/client/client_socket.h"
#include "coordinator/client/stream_loop.h"
#include "coordinator/client/tls_relay.h"

namespace synod::client {
namespace {

constexpr absl::Duration kProbeTimeout = absl::Milliseconds(500);
constexpr absl::Duration kProbeInterval = absl::Seconds(1);

}  // namespace

TlsProbes::~TlsProbes() {
  for (auto& [address, probe] : probes_) {
    if (probe.thread.joinable()) probe.thread.join();
  }
}

void TlsProbes::Check(const std::string& address, Task done) {
  Probe* const probe = &probes_[address];
  if (MonotonicNow() < probe->finished_at + kProbeInterval) {
    if (done != nullptr) done();
    return;
  }
  if (done != nullptr) probe->waiting.push_back(std::move(done));
  if (probe->thread.joinable()) return;
  probe->thread = std::thread([this, probe, address] {
    const WaitLimit limit{MonotonicNow() + kProbeTimeout};
    // Twice, so that a port for both protocols is not misjudged while its server starts.
    const bool requires_tls =
        !SpeaksPlaintext(address, limit) && SpeaksTls(address, limit) && !SpeaksPlaintext(address, limit);
    post_([probe, requires_tls] {
      probe->thread.join();
      probe->finished_at = MonotonicNow();
      probe->requires_tls = requires_tls;
      for (Task& task : std::exchange(probe->waiting, {})) task();
    });
  });
}

std::string TlsProbes::Explain(const std::string& address, std::string otherwise) const {
  const auto probe = probes_.find(address);
  if (probe == probes_.end() || !probe->second.requires_tls) return otherwise;
  return std::string(kTlsMismatch) + "the port requires TLS, but this client is configured for plaintext";
}

}  // namespace synod::client
