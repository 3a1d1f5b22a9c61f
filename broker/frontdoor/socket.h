// One client's connection: joins a net::BufferedConnection to the Connection that speaks Kafka's protocol.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

#include "absl/time/time.h"
#include "absl/types/span.h"
#include "broker/frontdoor/connection.h"
#include "broker/frontdoor/connection_quotas.h"
#include "broker/frontdoor/sasl_authenticator.h"
#include "coordinator/base/clock.h"
#include "coordinator/runtime/net/buffered_connection.h"
#include "coordinator/runtime/net/file_sender.h"

namespace synod::broker::frontdoor {

// Loop only. Closes itself once no byte has moved and no request was in progress for `idle_max`, or if the client has
// not authenticated in time. The base class writes what is in memory, and this one the records that are in files.
class Socket final : public net::BufferedConnection, public ConnectionHost {
 public:
  struct Parts {
    Executor* loop;
    const Clock* clock;
    absl::Duration idle_max;
    const ConnectionLimits* limits;
    handlers::Dispatch* dispatch;
    size_t* open_count;             // of its listener; includes this connection until it is closed
    ConnectionQuotas::Place place;  // held until then
  };

  // `sasl` is null on a listener without SASL. Otherwise the client must authenticate by `login_deadline`.
  Socket(std::unique_ptr<net::ByteStream> stream, const Parts& parts, handlers::Client client,
         std::unique_ptr<SaslAuthenticator> sasl, absl::Duration login_deadline);

  // ConnectionHost
  void Wake() override;
  void After(absl::Duration delay, Task task) override { loop_->PostAfter(delay, std::move(task)); }

 private:
  // net::BufferedConnection
  bool WantsInput() const override { return !input_ended_ && connection_.wants_input(); }
  bool TakeInput() override;
  absl::Span<char> InputBuffer(absl::Span<char> shared) override { return connection_.Room(shared); }
  void OnInput(absl::Span<char> buffer, size_t bytes) override;
  void OnInputEnded() override;
  void BeforeWrite(absl::Duration) override;
  size_t PendingOutput(absl::Span<std::string_view> pieces) override;
  void OnWritten(size_t bytes) override;
  void AfterWrite() override;
  void OnDeadline(absl::Duration now) override;
  void OnClosed(std::error_code error) override;

  // Sends until something else is next, or the socket or the disk must be waited for.
  void SendFiles();
  void ReadOnOtherThread(Connection::FileOutput file, size_t size);
  void OnRead(const FileRecords& records, std::optional<std::string> bytes);
  void AbandonResponse(std::string_view why);

  Executor* const loop_;
  Executor* const disk_reads_;
  net::FileSender* const file_sender_;    // null: the stream is none
  net::FrameSource* const frame_source_;  // the same
  bool file_waits_ = false;               // for the socket or the disk
  bool corked_ = false;
  bool input_ended_ = false;
  const Clock* const clock_;
  const absl::Duration idle_max_;
  size_t* const open_count_;
  ConnectionQuotas::Place place_;
  const absl::Duration login_deadline_;
  absl::Duration active_at_;  // when bytes last moved, either way, or an answer came
  const std::unique_ptr<SaslAuthenticator> sasl_;
  Connection connection_;
};

}  // namespace synod::broker::frontdoor
