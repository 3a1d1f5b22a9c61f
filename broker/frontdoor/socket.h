// One client's connection: joins a net::BufferedConnection to the Connection that speaks Kafka's protocol.
#pragma once

#include <memory>
#include <string_view>
#include <system_error>

#include "absl/time/time.h"
#include "absl/types/span.h"
#include "broker/frontdoor/connection.h"
#include "coordinator/base/clock.h"
#include "coordinator/net/buffered_connection.h"

namespace synod::broker::frontdoor {

// Loop only. Closes itself once no byte has moved and no request was in progress for `idle_max`.
class Socket final : public net::BufferedConnection, public ConnectionHost {
 public:
  Socket(std::unique_ptr<net::ByteStream> stream, const Clock* clock, absl::Duration idle_max,
         const ConnectionLimits* limits, handlers::Dispatch* dispatch, handlers::Client client);

  // ConnectionHost
  void Wake() override;

 private:
  // net::BufferedConnection
  bool WantsInput() const override { return connection_.wants_input(); }
  absl::Span<char> InputBuffer(absl::Span<char> shared) override { return connection_.Room(shared); }
  void OnInput(absl::Span<char> buffer, size_t bytes) override;
  void BeforeWrite(absl::Duration) override { connection_.Continue(); }
  size_t PendingOutput(absl::Span<std::string_view> pieces) override;
  void OnWritten(size_t bytes) override;
  void AfterWrite() override;
  void OnDeadline(absl::Duration now) override;
  void OnClosed(std::error_code error) override;

  const Clock* const clock_;
  const absl::Duration idle_max_;
  absl::Duration active_at_;  // when bytes last moved, either way, or an answer came
  Connection connection_;
};

}  // namespace synod::broker::frontdoor
