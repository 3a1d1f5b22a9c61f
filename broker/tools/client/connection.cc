#include "broker/tools/client/connection.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/tools/client/call.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/client/stream_loop.h"

namespace synod::kafka {

absl::Status CheckOneResult(size_t results) {
  if (results == 1) return absl::OkStatus();
  return absl::InternalError(absl::StrCat("expected one result, but the broker's response has ", results));
}

absl::StatusOr<std::unique_ptr<KafkaConnection>> KafkaConnection::Open(const std::string& address,
                                                                       const KafkaSecurity& security,
                                                                       absl::Duration timeout, int cancel) {
  std::unique_ptr<KafkaConnection> connection(new KafkaConnection(timeout, cancel));
  SYNOD_RETURN_IF_ERROR(connection->Connect(address, security.tls));
  if (security.mechanism != nullptr) SYNOD_RETURN_IF_ERROR(connection->Authenticate(client::HostOf(address), security));
  return connection;
}

absl::Status KafkaConnection::Probe(const std::string& address, const KafkaSecurity& security, absl::Duration timeout) {
  SYNOD_ASSIGN_OR_RETURN(const auto connection, Open(address, security, timeout));
  return connection->ReadVersions().status();
}

absl::StatusOr<size_t> KafkaConnection::ReadVersions() {
  SYNOD_ASSIGN_OR_RETURN(const auto response,
                         Call(*this, broker::protocol::ApiVersionsRequest(), {.max_bytes = 1 << 20}));
  served_.clear();
  for (const auto& api : response.api_keys) served_[api.api_key] = {api.min_version, api.max_version};
  return served_.size();
}

absl::StatusOr<bool> KafkaConnection::Serves(int16_t api_key, Versions usable) {
  if (served_.empty()) SYNOD_RETURN_IF_ERROR(ReadVersions().status());
  return NewestServed(served_, api_key, usable).has_value();
}

absl::StatusOr<int16_t> KafkaConnection::ChooseVersion(int16_t api_key, std::string_view api_name, Versions usable) {
  SYNOD_ASSIGN_OR_RETURN(const bool served, Serves(api_key, usable));
  if (served) return *NewestServed(served_, api_key, usable);
  return absl::FailedPreconditionError(absl::StrCat("it serves no version of ", Sv(api_name), " from ", usable.oldest,
                                                    " to ", usable.newest, "; use the tools of its own release"));
}

absl::Status KafkaConnection::Connect(const std::string& address, const client::TlsContext& tls) {
  if (tls != nullptr) {
    SYNOD_ASSIGN_OR_RETURN(relay_, client::TlsRelay::Start({address, tls, timeout_, /*http2=*/false}));
    socket_.emplace(relay_->TakeSocket());
    return absl::OkStatus();
  }
  SYNOD_ASSIGN_OR_RETURN(client::Descriptor socket,
                         client::ConnectSocket(address, {client::MonotonicNow() + timeout_, cancel_}));
  socket_.emplace(std::move(socket));
  return absl::OkStatus();
}

absl::Status KafkaConnection::Authenticate(const std::string& host, const KafkaSecurity& security) {
  const auto failed = [&security](const std::string& why) {
    return absl::UnauthenticatedError(absl::StrCat("SASL ", security.mechanism_name, " failed: ", why));
  };
  SYNOD_ASSIGN_OR_RETURN(const auto offer,
                         Call(*this, broker::protocol::SaslHandshakeRequest{security.mechanism_name}));
  if (offer.error_code != 0) return failed("the listener does not offer the mechanism");
  const std::unique_ptr<auth::Exchange> exchange = security.mechanism->Begin(host);
  for (std::string challenge;;) {
    const auth::Step step = exchange->Next(challenge);
    if (step.state == auth::Step::State::kFailed) return failed(step.reason);
    const bool last = step.state == auth::Step::State::kSucceeded;
    if (last && step.reply.empty()) return absl::OkStatus();
    SYNOD_ASSIGN_OR_RETURN(auto response, Call(*this, broker::protocol::SaslAuthenticateRequest{step.reply}));
    if (response.error_code != 0) return failed(kCredentialsRefused);
    if (last) return absl::OkStatus();
    challenge = std::move(response.auth_bytes);
  }
}

absl::Status KafkaConnection::Send(std::string_view request) {
  const bool sent =
      client::SendAll(socket_->get(), request, {client::MonotonicNow() + timeout_, cancel_}, timeout_, relay_.get());
  return sent ? absl::OkStatus() : Silence();
}

absl::StatusOr<std::string> KafkaConnection::Receive(size_t max_bytes) {
  std::string response;
  const auto receive = [&](size_t size) {
    return client::ReceiveAll(socket_->get(), size, &response, {client::MonotonicNow() + timeout_, cancel_}, timeout_,
                              relay_.get());
  };
  if (!receive(broker::protocol::kFrameSizeBytes)) return Silence();
  const size_t size = static_cast<uint32_t>(broker::protocol::FrameSize(response));
  if (size > max_bytes)
    return absl::ResourceExhaustedError(
        absl::StrCat("the response has ", size, " bytes, and the limit is ", max_bytes));
  if (size < 4 || !receive(size)) return Silence();
  return response;
}

absl::Status KafkaConnection::Silence() const {
  const std::string failure = relay_ == nullptr ? "" : relay_->failure();
  return absl::UnavailableError(failure.empty() ? "no valid response" : failure);
}

}  // namespace synod::kafka
