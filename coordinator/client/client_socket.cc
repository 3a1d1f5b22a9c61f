#include "coordinator/client/client_socket.h"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <memory>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "coordinator/base/system_tcp.h"
#include "coordinator/client/host_names.h"
#include "coordinator/client/stream_loop.h"
#include "coordinator/client/tls_relay.h"

namespace synod::client {
namespace {

// The connection preface and an empty SETTINGS frame (RFC 9113, 3.4).
constexpr std::string_view kHttp2Greeting("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0", 33);

absl::StatusOr<Descriptor> ConnectToOne(const addrinfo& peer, const WaitLimit& limit) {
  Descriptor socket(::socket(peer.ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  int error = socket.get() < 0 || connect(socket.get(), peer.ai_addr, peer.ai_addrlen) != 0 ? errno : 0;
  if (error == EINPROGRESS) {
    if (!AwaitSocket(socket.get(), POLLOUT, limit)) return absl::UnavailableError("timed out while connecting");
    socklen_t size = sizeof error;
    getsockopt(socket.get(), SOL_SOCKET, SO_ERROR, &error, &size);
  }
  if (error != 0) return absl::UnavailableError(std::generic_category().message(error));
  const int on = 1;
  setsockopt(socket.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  return socket;
}

// The first four bytes that the port answers `greeting` with; empty if there are fewer.
std::string FirstAnswer(const std::string& address, std::string_view greeting, const WaitLimit& limit) {
  const absl::StatusOr<Descriptor> socket = ConnectSocket(address, limit);
  std::string answer;
  if (!socket.ok() || !SendAll(socket->get(), greeting, limit)) return "";
  return ReceiveAll(socket->get(), 4, &answer, limit) ? answer : "";
}

std::string ClientHello() {
  const std::unique_ptr<SSL_CTX, void (*)(SSL_CTX*)> context(SSL_CTX_new(TLS_client_method()), &SSL_CTX_free);
  const std::unique_ptr<SSL, void (*)(SSL*)> ssl(context ? SSL_new(context.get()) : nullptr, &SSL_free);
  if (ssl == nullptr) return "";
  SSL_set_bio(ssl.get(), BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
  SSL_connect(ssl.get());
  std::string hello(4096, '\0');
  const int size = BIO_read(SSL_get_wbio(ssl.get()), hello.data(), static_cast<int>(hello.size()));
  hello.resize(static_cast<size_t>(std::max(size, 0)));
  return hello;
}

// The kernel takes megabytes at once, which a slow line delivers long after the last call of send.
bool AwaitWhileDelivering(int fd, short events, WaitLimit limit, absl::Duration idle, const TlsRelay* relay) {
  if (idle <= absl::ZeroDuration()) return AwaitSocket(fd, events, limit);
  const auto delivered = [&] { return ReadTcpState(relay != nullptr ? relay->tcp_socket() : fd).delivered; };
  for (uint64_t before = delivered(); !AwaitSocket(fd, events, limit); limit.until = MonotonicNow() + idle) {
    const uint64_t now = delivered();
    if (now < std::exchange(before, now) + kTcpProgressBytesMin) return false;
  }
  return true;
}

}  // namespace

Descriptor::~Descriptor() {
  if (fd_ >= 0) close(fd_);
}

std::string HostOf(std::string_view address) { return ServerAddress::Parse(address).host; }

bool AwaitSocket(int fd, short events, const WaitLimit& limit) {
  for (;;) {
    const int64_t left_ms = absl::ToInt64Milliseconds(limit.until - MonotonicNow());
    std::array<pollfd, 2> fds = {{{fd, events, 0}, {limit.cancel, 0, 0}}};
    const int ready = poll(fds.data(), fds.size(), static_cast<int>(std::clamp<int64_t>(left_ms, 0, 60'000)));
    if (ready > 0) return fds[1].revents == 0;
    if (left_ms <= 0) return false;
  }
}

bool SendAll(int fd, std::string_view bytes, WaitLimit limit, absl::Duration idle, const TlsRelay* relay) {
  while (!bytes.empty() && AwaitWhileDelivering(fd, POLLOUT, limit, idle, relay)) {
    const ssize_t sent = send(fd, bytes.data(), bytes.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
    if (sent < 0) break;
    bytes.remove_prefix(static_cast<size_t>(sent));
    limit.until = std::max(limit.until, MonotonicNow() + idle);
  }
  return bytes.empty();
}

bool ReceiveAll(int fd, size_t size, std::string* bytes, WaitLimit limit, absl::Duration idle, const TlsRelay* relay) {
  bytes->resize(size);
  size_t have = 0;
  while (have < size && AwaitWhileDelivering(fd, POLLIN, limit, idle, relay)) {
    const ssize_t got = recv(fd, bytes->data() + have, size - have, MSG_DONTWAIT);
    if (got <= 0) break;
    have += static_cast<size_t>(got);
    limit.until = std::max(limit.until, MonotonicNow() + idle);
  }
  bytes->resize(have);
  return have == size;
}

absl::StatusOr<Descriptor> ConnectSocket(const std::string& address, const WaitLimit& limit) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const ServerAddress server = ServerAddress::Parse(address);
  const std::string& host = server.ips.empty() ? server.host : server.ips.front();
  if (const int error = getaddrinfo(host.c_str(), server.port.c_str(), &hints, &found))
    return absl::UnavailableError(absl::StrCat("cannot resolve ", host, ": ", gai_strerror(error)));
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> peers(found, &freeaddrinfo);
  for (const addrinfo* peer = found;; peer = peer->ai_next) {
    // An address that does not answer leaves time for the next one.
    const bool last = peer->ai_next == nullptr;
    const absl::Duration until = last ? limit.until : (MonotonicNow() + limit.until) / 2;
    absl::StatusOr<Descriptor> socket = ConnectToOne(*peer, {until, limit.cancel});
    if (socket.ok() || last) return socket;
  }
}

bool SpeaksPlaintext(const std::string& address, const WaitLimit& limit) {
  const std::string answer = FirstAnswer(address, kHttp2Greeting, limit);
  return answer.starts_with('\0') && answer.ends_with('\x04');  // a SETTINGS frame
}

bool SpeaksTls(const std::string& address, const WaitLimit& limit) {
  return FirstAnswer(address, ClientHello(), limit).starts_with("\x16\x03");  // a handshake record
}

}  // namespace synod::client
