// One client's connection: joins a net::BufferedConnection to its ClientSession.
#pragma once

#include <asio/ip/address.hpp>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>

#include "absl/time/time.h"
#include "absl/types/span.h"
#include "coordinator/runtime/net/acceptor.h"
#include "coordinator/runtime/net/buffered_connection.h"
#include "coordinator/server/frontdoor/zookeeper/client_session.h"
#include "coordinator/server/service/login_slots.h"

namespace synod::frontdoor::zookeeper {

class Socket;

// What a socket needs of its door. Called on the loop.
class SocketOwner {
 public:
  virtual ~SocketOwner() = default;
  // It is finished, but the client does not read the remaining output: it needs a deadline.
  virtual void Lingers(Socket* socket) = 0;
  // It is closed. Once.
  virtual void Closed(Socket* socket) = 0;
  // Swaps a buffer that has room into `output`, if there is one, and takes it back. `output` is empty.
  virtual void LendBuffer(std::string* output) = 0;
  virtual void TakeBuffer(std::string* output) = 0;
  virtual bool AdmitConnect() = 0;
  // For a client that has yet to authenticate (A12). Null: there are too many of them.
  virtual service::LoginSlots::Slot TakeLoginSlot(const std::string& address) = 0;
  virtual void KeepLoginSlot(service::LoginSlots::Slot slot, absl::Duration duration) = 0;
  virtual std::string AnswerWord(std::string_view word, const std::string& address, const std::string& subject) = 0;
  // Whether connections that speak HTTP/2 are wanted elsewhere: then TakeHttp2 gets them, with what was read.
  virtual bool WantsHttp2() const = 0;
  virtual void TakeHttp2(int socket, std::string_view read) = 0;
  // The same for connections that begin with a TLS handshake (client.portUnification). The socket is closed by then.
  virtual bool WantsTls() const = 0;
  virtual void TakeTls(net::AcceptedSocket socket, std::string_view read) = 0;
  // A plaintext connection has turned out to be one.
  virtual void CountPlaintext() = 0;
  // They take the connection once it is known to speak ZooKeeper's protocol.
  virtual net::IoThreads* io_threads() = 0;
};

// Loop only. At its deadline it is closed if it has sent no connect request, has not authenticated although it must,
// or is lingering.
//
// The first bytes tell the protocol: HTTP/2 begins with "PRI ", which is no word, and as a length more than any frame
// has. Such a connection is given to the owner; the session never hears of it. The same holds for TLS.
class Socket final : public net::BufferedConnection, public ClientSessionHost {
 public:
  // `subject`: nullopt for a plaintext stream, and empty for a TLS client without a certificate.
  Socket(std::unique_ptr<net::ByteStream> stream, SocketOwner* owner, const ClientSessionOptions* options,
         service::Service* service, const Clock* clock, SessionWorkspace* workspace, const asio::ip::address& address,
         uint16_t port, std::optional<std::string> subject);

  ClientSession& session() { return session_; }
  const asio::ip::address& address() const { return address_; }
  bool secure() const { return subject_ != nullptr; }

  // ClientSessionHost
  void OutputReady() override;
  void InputWanted() override;
  bool AdmitConnect() override;
  std::string AnswerWord(std::string_view word) override {
    return owner_->AnswerWord(word, address_.to_string(), CertificateSubject());
  }
  std::string CertificateSubject() const override { return secure() ? *subject_ : ""; }

 private:
  // net::BufferedConnection
  bool WantsInput() const override { return session_.wants_input(); }
  absl::Span<char> InputBuffer(absl::Span<char> shared) override { return shared.subspan(0, session_.input_max()); }
  void OnInput(absl::Span<char> buffer, size_t bytes) override;
  void BeforeWrite(absl::Duration now) override;
  size_t PendingOutput(absl::Span<std::string_view> pieces) override;
  void OnWritten(size_t bytes) override;
  void AfterWrite() override;
  void OnDeadline(absl::Duration now) override;
  void OnClosed(std::error_code error) override;

  bool IsOurs(std::string_view bytes);
  void GiveAway(std::string_view unread);
  void GiveAwayForTls(std::string_view read);

  SocketOwner* const owner_;
  SessionWorkspace* const workspace_;
  const asio::ip::address address_;
  const std::unique_ptr<const std::string> subject_;  // null: plaintext
  service::LoginSlots::Slot login_slot_;
  bool recognized_;         // it speaks ZooKeeper's protocol
  uint8_t preface_ = 0;     // not recognized: so many bytes came, and all are HTTP/2's
  bool resume_ = false;     // the session is to look at what it holds
  bool lingering_ = false;  // finished, but the client has not read all output
  ClientSession session_;
};

}  // namespace synod::frontdoor::zookeeper
