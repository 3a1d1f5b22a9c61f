#include "broker/tools/client/connection.h"

#include <poll.h>
#include <sys/socket.h>

#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/client/stream_loop.h"

namespace synod::kafka {
namespace {

constexpr uint16_t kSaslHandshakeKey = 17;
constexpr uint16_t kApiVersionsKey = 18;
constexpr uint16_t kSaslAuthenticateKey = 36;

std::string BigEndian(size_t value, size_t width) {
  std::string bytes(width, '\0');
  for (size_t i = width; i-- > 0; value >>= 8) bytes[i] = static_cast<char>(value);
  return bytes;
}

size_t FromBigEndian(std::string_view bytes) {
  size_t value = 0;
  for (const char byte : bytes) value = value << 8 | static_cast<uint8_t>(byte);
  return value;
}

std::string WithLength(std::string_view bytes, size_t width) { return BigEndian(bytes.size(), width).append(bytes); }

}  // namespace

absl::StatusOr<std::unique_ptr<KafkaConnection>> KafkaConnection::Open(const std::string& address,
                                                                       const KafkaSecurity& security,
                                                                       absl::Duration timeout, int cancel) {
  std::unique_ptr<KafkaConnection> connection(new KafkaConnection(timeout, cancel));
  SYNOD_RETURN_IF_ERROR(connection->Connect(address, security.tls));
  if (security.mechanism != nullptr) SYNOD_RETURN_IF_ERROR(connection->Authenticate(client::HostOf(address), security));
  return connection;
}

std::string KafkaConnection::TlsProblem(const std::string& address, const client::TlsContext& tls) {
  KafkaConnection connection(absl::Seconds(3), -1);
  if (!connection.Connect(address, tls).ok()) return "";
  const std::string problem(connection.Call(kApiVersionsKey, 0, "").status().message());
  return problem.starts_with(client::kTlsMismatch) ? problem : "";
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
  const auto succeeded = [](const std::string& response) { return response.starts_with(std::string(2, '\0')); };
  SYNOD_ASSIGN_OR_RETURN(const std::string offer, Call(kSaslHandshakeKey, 1, WithLength(security.mechanism_name, 2)));
  if (!succeeded(offer)) return failed("the listener does not offer the mechanism");
  const std::unique_ptr<auth::Exchange> exchange = security.mechanism->Begin(host);
  for (std::string challenge;;) {
    const auth::Step step = exchange->Next(challenge);
    if (step.state == auth::Step::State::kFailed) return failed(step.reason);
    const bool last = step.state == auth::Step::State::kSucceeded;
    if (last && step.reply.empty()) return absl::OkStatus();
    SYNOD_ASSIGN_OR_RETURN(const std::string response, Call(kSaslAuthenticateKey, 0, WithLength(step.reply, 4)));
    if (!succeeded(response) || response.size() < 8) return failed("the broker refused the credentials");
    if (last) return absl::OkStatus();
    // The error code, a nullable message, and the length of the bytes.
    const size_t message = FromBigEndian(response.substr(2, 2));
    const size_t start = 8 + (message == 0xffff ? 0 : message);
    if (start > response.size()) return failed("the broker's response is malformed");
    challenge = response.substr(start);
  }
}

absl::StatusOr<std::string> KafkaConnection::Call(uint16_t api_key, uint16_t version, std::string_view body,
                                                  size_t max_bytes) {
  std::string request = BigEndian(api_key, 2) + BigEndian(version, 2) + BigEndian(1, 4) + WithLength("synod", 2);
  request.append(body);
  std::string response;
  if (Send(WithLength(request, 4)) && Receive(4, &response)) {
    const size_t size = FromBigEndian(response);
    if (size > max_bytes)
      return absl::ResourceExhaustedError(
          absl::StrCat("the response has ", size, " bytes, and the limit is ", max_bytes));
    if (size >= 4 && Receive(4, &response) && Receive(size - 4, &response)) return response;
  }
  const std::string failure = relay_ == nullptr ? "" : relay_->failure();
  return absl::UnavailableError(failure.empty() ? "no valid response" : failure);
}

bool KafkaConnection::Await(short events) const {
  return client::AwaitSocket(socket_->get(), events, {client::MonotonicNow() + timeout_, cancel_});
}

bool KafkaConnection::Send(std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t sent =
        Await(POLLOUT) ? send(socket_->get(), bytes.data(), bytes.size(), MSG_NOSIGNAL | MSG_DONTWAIT) : -1;
    if (sent < 0) return false;
    bytes.remove_prefix(static_cast<size_t>(sent));
  }
  return true;
}

bool KafkaConnection::Receive(size_t size, std::string* bytes) {
  bytes->resize(size);
  for (size_t have = 0; have < size;) {
    const ssize_t got = Await(POLLIN) ? recv(socket_->get(), bytes->data() + have, size - have, MSG_DONTWAIT) : -1;
    if (got <= 0) return false;
    have += static_cast<size_t>(got);
  }
  return true;
}

}  // namespace synod::kafka
