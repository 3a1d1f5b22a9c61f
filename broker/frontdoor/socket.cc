#include "broker/frontdoor/socket.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "coordinator/base/log.h"
#include "coordinator/base/printable.h"

namespace synod::broker::frontdoor {

Socket::Socket(std::unique_ptr<net::ByteStream> stream, const Parts& parts, handlers::Client client,
               std::unique_ptr<SaslAuthenticator> sasl, absl::Duration login_deadline)
    : BufferedConnection(std::move(stream)),
      loop_(parts.loop),
      clock_(parts.clock),
      idle_max_(parts.idle_max),
      open_count_(parts.open_count),
      login_deadline_(login_deadline),
      active_at_(clock_->Monotonic()),
      sasl_(std::move(sasl)),
      connection_(parts.limits, parts.dispatch, std::move(client), this, sasl_.get()) {
  ++*open_count_;
}

void Socket::Wake() {
  if (!open() || flush_scheduled()) return;
  active_at_ = clock_->Monotonic();
  ScheduleFlush();
}

void Socket::OnInput(absl::Span<char> buffer, size_t bytes) {
  active_at_ = clock_->Monotonic();
  connection_.Received(buffer, bytes);
}

size_t Socket::PendingOutput(absl::Span<std::string_view> pieces) {
  if (connection_.unsent_bytes() == 0) return 0;
  const std::vector<std::string_view> unsent = connection_.Unsent();
  const size_t count = std::min(unsent.size(), pieces.size());
  std::copy_n(unsent.begin(), count, pieces.begin());
  return count;
}

void Socket::OnWritten(size_t bytes) {
  active_at_ = clock_->Monotonic();
  connection_.Sent(bytes);
}

void Socket::AfterWrite() {
  if (connection_.unsent_bytes() > 0) return;
  if (connection_.finished()) return CloseGracefully();
  // A request may have waited for the client to read its answers.
  if (connection_.CanContinue()) Wake();
}

void Socket::OnDeadline(absl::Duration now) {
  if (!connection_.authenticated()) {
    if (now < login_deadline_) return SetDeadline(login_deadline_);
    SLOG_WARN_LIMITED(
        "closed the connection from {}: it did not authenticate in time (synod.authentication.timeout.ms)",
        stream().PeerName());
    return Close();
  }
  const absl::Duration deadline = (connection_.idle() ? active_at_ : now) + idle_max_;
  if (!connection_.idle() || deadline > now) return SetDeadline(deadline);
  SLOG_DEBUG("closing the connection from {}: idle for {} (connections.max.idle.ms)", stream().PeerName(),
             absl::FormatDuration(now - active_at_));
  Close();
}

void Socket::OnClosed(std::error_code) {
  --*open_count_;
  if (sasl_ != nullptr) sasl_->Stop();
  if (connection_.why().empty()) return;
  SLOG_WARN_LIMITED("closed the connection from {}: {}", stream().PeerName(), Printable(connection_.why()));
}

}  // namespace synod::broker::frontdoor
