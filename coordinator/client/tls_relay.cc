#include "coordinator/client/tls_relay.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <signal.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <optional>
#include <system_error>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/client/host_names.h"
#include "coordinator/client/stream_loop.h"
#include "coordinator/tls/context.h"
#include "coordinator/tls/verification.h"

namespace synod::client {
namespace {

constexpr size_t kRelayBufferBytes = 64 * 1024;

absl::Status Mismatch(const std::string& why) { return absl::UnavailableError(absl::StrCat(Sv(kTlsMismatch), why)); }

// What the last call of OpenSSL waits for; 0: it failed.
short AwaitedEvents(SSL* ssl, int result) {
  const int error = SSL_get_error(ssl, result);
  if (error == SSL_ERROR_WANT_READ) return POLLIN;
  return error == SSL_ERROR_WANT_WRITE ? POLLOUT : 0;
}

// Whether the last call of OpenSSL failed because the connection ended without an alert.
bool EndedSilently() {
  const unsigned long error = ERR_peek_error();
  return error == 0 || ERR_SYSTEM_ERROR(error) || ERR_GET_LIB(error) == ERR_LIB_SYS ||
         ERR_GET_REASON(error) == SSL_R_UNEXPECTED_EOF_WHILE_READING;
}

// The steps of one handshake.
class ClientHandshake {
 public:
  ClientHandshake(const TlsRelay::Options& options, SSL* ssl, WaitLimit limit)
      : options_(options), host_(HostOf(options.address)), ssl_(ssl), limit_(limit) {}

  absl::Status Run() {
    if (options_.tls->settings().verify_host_name)
      tls::SetPeerCheck(ssl_,
                        [host = host_, common_name = options_.tls->settings().common_name_beside_addresses](
                            const tls::PeerCertificate& peer) { return tls::CheckHostName(peer, host, common_name); });
    std::array<unsigned char, 16> binary{};
    if (inet_pton(AF_INET, host_.c_str(), binary.data()) != 1 && host_.find(':') == std::string::npos)
      SSL_set_tlsext_host_name(ssl_, host_.c_str());
    if (options_.http2) SSL_set_alpn_protos(ssl_, reinterpret_cast<const unsigned char*>("\x02h2"), 3);
    SYNOD_RETURN_IF_ERROR(Complete([this] { return SSL_connect(ssl_); }));
    if (!tls::PeerCertificateOf(ssl_).has_value()) return Mismatch("the server presented no certificate");
    if (!options_.http2) return absl::OkStatus();
    return Complete([this] {
      char first = 0;
      return SSL_peek(ssl_, &first, 1);
    });
  }

 private:
  template <typename Call>
  absl::Status Complete(Call call) {
    for (;;) {
      ERR_clear_error();
      const int result = call();
      if (result > 0) return absl::OkStatus();
      const short events = AwaitedEvents(ssl_, result);
      if (events == 0) return Failure();
      if (!AwaitSocket(SSL_get_fd(ssl_), events, limit_)) return absl::UnavailableError("the TLS handshake timed out");
    }
  }

  absl::Status Failure() {
    const bool silent = EndedSilently();
    const std::string described = silent ? "" : tls::DescribeHandshakeFailure(ssl_);
    const bool answered = SSL_get_current_cipher(ssl_) != nullptr || SSL_get_pending_cipher(ssl_) != nullptr;
    if (!answered && options_.http2 && SpeaksPlaintext(options_.address, limit_))
      return Mismatch("the port does not use TLS; connect to the server's secureClientPort, or without TLS");
    if (silent) return absl::UnavailableError("the server closed the connection during the TLS handshake");
    return Mismatch(described);
  }

  const TlsRelay::Options& options_;
  const std::string host_;
  SSL* const ssl_;
  const WaitLimit limit_;
};

struct VerifiedConnection {
  Descriptor socket;
  std::shared_ptr<const tls::Material> material;
  std::unique_ptr<SSL, void (*)(SSL*)> ssl;
};

// `limit` is for TCP.
absl::StatusOr<VerifiedConnection> ConnectAndVerify(const TlsRelay::Options& options, const WaitLimit& limit) {
  SYNOD_ASSIGN_OR_RETURN(Descriptor socket, ConnectSocket(options.address, limit));
  const absl::Status reloaded = RefreshTls(options.tls.get());
  std::shared_ptr<const tls::Material> material = options.tls->material();
  std::unique_ptr<SSL, void (*)(SSL*)> ssl(SSL_new(material->ssl_context(tls::Role::kClient)), &SSL_free);
  if (ssl == nullptr || SSL_set_fd(ssl.get(), socket.get()) != 1) return absl::UnavailableError("out of memory");
  SSL_set_read_ahead(ssl.get(), 1);
  const absl::Status handshake =
      ClientHandshake(options, ssl.get(), {MonotonicNow() + 2 * options.connect_timeout, limit.cancel}).Run();
  if (!handshake.ok() && !reloaded.ok()) {
    return absl::UnavailableError(
        absl::StrCat(handshake.message(), "; the changed TLS files are not in use: ", reloaded.message()));
  }
  SYNOD_RETURN_IF_ERROR(handshake);
  return VerifiedConnection{std::move(socket), std::move(material), std::move(ssl)};
}

// Tries each IP address in turn. The error is a mismatch if there was one, because that tells the user what to change.
absl::StatusOr<VerifiedConnection> ConnectToAny(TlsRelay::Options options, int cancel) {
  const ServerAddress server = ServerAddress::Parse(options.address);
  if (server.ips.size() <= 1) return ConnectAndVerify(options, {MonotonicNow() + options.connect_timeout, cancel});
  absl::Status failure;
  for (const std::string& ip : server.ips) {
    options.address = ServerAddress{server.host, {ip}, server.port}.ToString();
    // An address that does not answer leaves time for the next one.
    absl::StatusOr<VerifiedConnection> connection =
        ConnectAndVerify(options, {MonotonicNow() + options.connect_timeout / 2, cancel});
    if (connection.ok()) return connection;
    if (!absl::StartsWith(failure.message(), Sv(kTlsMismatch))) failure = connection.status();
  }
  return failure;
}

// Copies in both directions until one side ends. What the server has sent is delivered first.
class Pump {
 public:
  Pump(SSL* ssl, int plain) : ssl_(ssl), plain_(plain) {}

  absl::Status Run() {
    std::array<pollfd, 2> fds = {{{SSL_get_fd(ssl_), POLLIN, POLLIN}, {plain_, POLLIN, POLLIN}}};
    for (;;) {
      const bool plain_readable = (fds[1].revents & POLLIN) != 0;
      const bool tls_ready = fds[0].revents != 0;
      const bool draining = !down_.empty();
      tls_events_ = plain_events_ = 0;
      if (!CopyUp(plain_readable)) return absl::OkStatus();
      if (tls_ready || draining || SSL_has_pending(ssl_) == 1) {
        if (!CopyDown()) return status_;
      } else {
        tls_events_ |= POLLIN;
      }
      // Without events the socket is left out, because poll would report a reset again and again.
      fds = {{{tls_events_ == 0 ? -1 : SSL_get_fd(ssl_), tls_events_, 0}, {plain_, plain_events_, 0}}};
      poll(fds.data(), fds.size(), -1);
      if ((fds[1].revents & (POLLHUP | POLLERR)) != 0) return absl::OkStatus();
    }
  }

 private:
  using Buffer = std::array<char, kRelayBufferBytes>;

  // False: the user has closed its end.
  bool CopyUp(bool readable) {
    if (write_failed_) return true;
    if (up_.empty() && readable) {
      const ssize_t got = recv(plain_, up_buffer_.data(), up_buffer_.size(), MSG_DONTWAIT);
      if (got == 0 || (got < 0 && errno != EAGAIN)) return false;
      if (got > 0) up_ = {up_buffer_.data(), static_cast<size_t>(got)};
    }
    while (!up_.empty()) {
      ERR_clear_error();
      const int sent = SSL_write(ssl_, up_.data(), static_cast<int>(up_.size()));
      if (sent <= 0) {
        const short events = AwaitedEvents(ssl_, sent);
        // Reading goes on: it ends the connection, after the server's last bytes.
        write_failed_ = events == 0;
        tls_events_ |= events;
        return true;
      }
      up_.remove_prefix(static_cast<size_t>(sent));
    }
    plain_events_ |= POLLIN;
    return true;
  }

  // Returns after one buffer, so that a fast server does not hold up the other direction. False: the end.
  bool CopyDown() {
    if (down_.empty() && !ended_) Fill();
    if (!down_.empty()) {
      const ssize_t sent = send(plain_, down_.data(), down_.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
      if (sent < 0 && errno != EAGAIN) return false;
      if (sent > 0) down_.remove_prefix(static_cast<size_t>(sent));
    }
    if (ended_ && down_.empty()) return false;
    // POLLOUT also brings the next turn at once if OpenSSL holds bytes that the socket no longer shows.
    if (!down_.empty() || (read_events_ == 0 && SSL_has_pending(ssl_) == 1)) plain_events_ |= POLLOUT;
    if (down_.empty()) tls_events_ |= read_events_ == 0 ? short{POLLIN} : read_events_;
    return true;
  }

  void Fill() {
    size_t have = 0;
    read_events_ = 0;
    do {
      ERR_clear_error();
      const int got = SSL_read(ssl_, down_buffer_.data() + have, static_cast<int>(down_buffer_.size() - have));
      if (got <= 0) {
        read_events_ = AwaitedEvents(ssl_, got);
        ended_ = read_events_ == 0;
        if (ended_ && !EndedSilently()) status_ = Mismatch(tls::DescribeHandshakeFailure(ssl_));
        break;
      }
      have += static_cast<size_t>(got);
    } while (have < down_buffer_.size() && SSL_has_pending(ssl_) == 1);
    down_ = {down_buffer_.data(), have};
  }

  SSL* const ssl_;
  const int plain_;
  Buffer up_buffer_;
  Buffer down_buffer_;
  std::string_view up_;    // read from the user and not yet written
  std::string_view down_;  // read from the server and not yet written
  short tls_events_ = 0;
  short plain_events_ = 0;
  short read_events_ = 0;  // what the last SSL_read waits for
  bool write_failed_ = false;
  bool ended_ = false;
  absl::Status status_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<TlsRelay>> TlsRelay::Start(Options options) {
  std::array<int, 2> ends{};
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0)
    return absl::UnavailableError(absl::StrCat("cannot create a socket: ", std::generic_category().message(errno)));
  return std::unique_ptr<TlsRelay>(new TlsRelay(std::move(options), ends[0], ends[1]));
}

TlsRelay::TlsRelay(Options options, int user_end, int own_end)
    : options_(std::move(options)), user_end_(user_end), own_end_(own_end) {
  thread_ = std::thread([this] {
    // OpenSSL writes without MSG_NOSIGNAL, and the program's handlers belong on its own threads.
    sigset_t all;
    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, nullptr);
    const absl::Status status = Run();
    {
      const std::lock_guard lock(mutex_);
      if (failure_.empty()) failure_ = std::string(status.message());
    }
    finished_ = true;
    shutdown(own_end_.get(), SHUT_WR);
  });
}

TlsRelay::~TlsRelay() {
  Stop();
  thread_.join();
}

void TlsRelay::Stop() { shutdown(own_end_.get(), SHUT_RDWR); }

bool TlsRelay::StopUnlessEstablished() {
  const std::lock_guard lock(mutex_);
  if (established_) return false;
  if (failure_.empty()) failure_ = "timed out while connecting";
  Stop();
  return true;
}

bool TlsRelay::MarkEstablished() {
  const std::lock_guard lock(mutex_);
  established_ = failure_.empty();
  return established_;
}

std::string TlsRelay::failure() const {
  const std::lock_guard lock(mutex_);
  return failure_;
}

absl::Status TlsRelay::Run() {
  SYNOD_ASSIGN_OR_RETURN(const VerifiedConnection connection, ConnectToAny(options_, own_end_.get()));
  SSL* const ssl = connection.ssl.get();
  tcp_socket_ = connection.socket.get();
  if (!MarkEstablished()) return absl::OkStatus();
  // A6: a reload that distrusts or revokes the server's certificate ends the connection.
  const auto recheck = [&, server = tls::PeerCertificateOf(ssl).value_or(tls::PeerCertificate())] {
    const std::shared_ptr<const tls::Material> current = options_.tls->material();
    if (current->trust_digest() != connection.material->trust_digest() && !current->StillTrusts(server))
      shutdown(connection.socket.get(), SHUT_RDWR);
  };
  const tls::Subscription subscription = options_.tls->Subscribe(recheck);
  recheck();
  absl::Status status = std::make_unique<Pump>(ssl, own_end_.get())->Run();
  if (status.ok()) SSL_shutdown(ssl);
  return status;
}

}  // namespace synod::client
