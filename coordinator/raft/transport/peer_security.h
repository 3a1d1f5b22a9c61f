// TLS between servers (A6), and which certificate may act as which server (A7).
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "coordinator/base/ids.h"
#include "coordinator/runtime/net/tls_handshaker.h"

namespace synod::transport {

struct PeerTlsOptions {
  std::shared_ptr<tls::Context> context = nullptr;  // null: only plaintext
  bool dial_with_tls = false;                       // sslQuorum
  bool accept_plaintext = true;                     // portUnification, or no TLS at all
  // The addresses in this server's own file. They identify a server as well as those in the roster do.
  std::vector<std::pair<ServerId, std::string>> configured = {};
};

// A connection that is ready for frames.
struct PeerLink {
  std::unique_ptr<net::ByteStream> stream;
  std::string received = {};  // already read from the stream
  bool encrypted = false;
  // Only for an accepted connection whose host name is still to be checked. It is empty if there is none.
  std::optional<tls::PeerCertificate> unmatched = std::nullopt;
};

// Loop only. Callbacks run on the loop, possibly inside the call, and never after this object's destruction.
class PeerSecurity {
 public:
  using Done = absl::AnyInvocable<void(absl::StatusOr<PeerLink>)>;

  PeerSecurity(process::Loop* loop, PeerTlsOptions options, absl::Duration timeout);
  ~PeerSecurity();

  void Accept(std::unique_ptr<net::ByteStream> plain, Done done);
  // The certificate must be for the host of `address`, which `plain` is connected to.
  void Connect(std::unique_ptr<net::ByteStream> plain, const std::string& address, Done done);
  // Connections for which `done` has not run yet, or that are being closed.
  size_t pending() const;

  // Whether the certificate is for the host of `server`, in `addresses` or in the own file.
  absl::Status CheckServer(const tls::PeerCertificate& certificate, ServerId server,
                           std::vector<std::string> addresses) const;
  const std::vector<std::pair<ServerId, std::string>>& configured() const { return options_.configured; }

 private:
  struct Undecided;

  void Sniff(const std::shared_ptr<Undecided>& connection);
  void Decide(const std::shared_ptr<Undecided>& connection, const absl::Status& status);
  void AcceptTls(std::unique_ptr<net::ByteStream> plain, std::string received, Done done);

  process::Loop* const loop_;
  const PeerTlsOptions options_;
  const absl::Duration timeout_;
  std::unique_ptr<net::TlsHandshaker> handshaker_;  // null without a context
  std::set<std::shared_ptr<Undecided>> undecided_;  // accepted, and not known yet to be TLS or plaintext
};

}  // namespace synod::transport
