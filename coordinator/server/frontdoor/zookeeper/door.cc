#include "coordinator/server/frontdoor/zookeeper/door.h"

#include <netinet/tcp.h>
#include <sys/resource.h>

#include <algorithm>
#include <climits>
#include <utility>

#include "absl/container/btree_map.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/runtime/audit/record.h"
#include "coordinator/runtime/net/acceptor.h"
#include "coordinator/runtime/net/connection_set.h"
#include "coordinator/runtime/net/tcp_stream.h"
#include "coordinator/server/frontdoor/zookeeper/connect_tokens.h"
#include "coordinator/server/frontdoor/zookeeper/socket.h"
#include "coordinator/server/service/credentials.h"
#include "coordinator/server/service/shared_resource.h"

namespace synod::frontdoor::zookeeper {
namespace {

// Output buffers that wait to be lent again. Smaller ones are not worth it, larger ones are given back.
constexpr size_t kSpareBuffers = 64;
constexpr size_t kSpareBytesMin = 1 << 10;
constexpr size_t kSpareBytesMax = 256 << 10;
constexpr rlim_t kOwnFiles = 256;  // of the server itself: log, snapshots, peers, admin HTTP

// Who the client is, whatever way it took.
asio::ip::address AddressOf(const asio::ip::address& address) {
  if (!address.is_v6()) return address;
  asio::ip::address_v6 v6 = address.to_v6();
  v6.scope_id(0);
  return v6;
}

class DoorImpl final : public Door, public SocketOwner {
 public:
  DoorImpl(const DoorConfig& config, process::Loop* loop, service::Service* service, const Clock* clock,
           WordHandler answer_word, std::function<void(int, std::string_view)> take_http2)
      : config_(config),
        sockets_max_(SocketsMax(config.sockets_max)),
        loop_(loop),
        service_(service),
        clock_(clock),
        answer_word_(std::move(answer_word)),
        take_http2_(std::move(take_http2)),
        tokens_(config.tokens_max, config.token_fill_count, config.token_fill_time),
        io_threads_(loop, {config.io_threads, "io", net::ConnectionSet<Socket>::kReadBufferBytes}),
        sockets_(loop, clock,
                 std::clamp(config.sessionless_timeout / 10, absl::Milliseconds(1), absl::Milliseconds(500))) {}
  ~DoorImpl() override { Stop(); }

  absl::Status Listen();

  // Door
  uint16_t port() const override { return acceptor_ == nullptr ? 0 : acceptor_->port(); }
  uint16_t secure_port() const override { return secure_acceptor_ == nullptr ? 0 : secure_acceptor_->port(); }
  void AdoptSecure(net::AcceptedSocket socket) override { TakeTls(std::move(socket), {}); }
  void Stop() override;
  size_t open_connections() const override {
    return sockets_.size() + (handshaker_ == nullptr ? 0 : handshaker_->pending());
  }
  std::vector<commands::ConnectionFacts> Connections() const override;
  commands::DoorCounters Counters() const override { return workspace_.counters; }
  void ResetConnections() override;
  void ResetCounters() override { workspace_.counters = {}; }

  // SocketOwner
  void Lingers(Socket* socket) override { socket->SetDeadline(clock_->Monotonic() + config_.sessionless_timeout); }
  void Closed(Socket* socket) override { CountOut(socket->address()); }
  void LendBuffer(std::string* output) override;
  void TakeBuffer(std::string* output) override;
  bool AdmitConnect() override;
  service::LoginSlots::Slot TakeLoginSlot(const std::string& address) override;
  void KeepLoginSlot(service::LoginSlots::Slot slot, absl::Duration duration) override {
    loop_->PostAfter(duration, [slot = std::move(slot)] {});
  }
  std::string AnswerWord(std::string_view word, const std::string& address, const std::string& subject) override {
    const auto credentials = service::CertificateCredentials(config_.session.policy, subject);
    return answer_word_(word, service::IdentitiesOf(credentials, address).value_or(access::IdentitySet()));
  }
  bool WantsHttp2() const override { return take_http2_ != nullptr; }
  void TakeHttp2(int socket, std::string_view read) override { take_http2_(socket, read); }
  bool WantsTls() const override { return config_.tls.port_unification; }
  void TakeTls(net::AcceptedSocket socket, std::string_view read) override;
  void CountPlaintext() override {
    if (config_.tls.context != nullptr) ++config_.tls.context->counters().plaintext_connections;
  }
  net::IoThreads* io_threads() override { return &io_threads_; }

 private:
  absl::StatusOr<std::unique_ptr<net::Acceptor>> ListenOn(const std::string& key, const std::string& host,
                                                          uint16_t port, net::Acceptor::Handler handler);
  // Null: a limit is reached, or the client is gone.
  std::unique_ptr<net::ByteStream> Admit(net::AcceptedSocket socket);
  void Serve(std::unique_ptr<net::ByteStream> stream, std::optional<std::string> subject);
  void OnHandshake(const asio::ip::address& address, int descriptor, absl::StatusOr<net::SecuredStream> secured);
  void ReportFailedHandshake(const std::string& address, const absl::Status& status);
  void CountOut(const asio::ip::address& address);

  const DoorConfig config_;
  const size_t sockets_max_;
  process::Loop* const loop_;
  service::Service* const service_;
  const Clock* const clock_;
  const WordHandler answer_word_;
  const std::function<void(int, std::string_view)> take_http2_;

  ConnectTokens tokens_;
  SessionWorkspace workspace_;
  std::vector<std::string> spare_;

  absl::btree_map<asio::ip::address, uint32_t> per_address_;  // sockets and handshakes; no entry is 0
  net::IoThreads io_threads_;
  net::ConnectionSet<Socket> sockets_;
  service::LoginSlots login_slots_;
  bool stopped_ = false;
  std::unique_ptr<net::TlsHandshaker> handshaker_;
  std::unique_ptr<net::Acceptor> acceptor_;
  std::unique_ptr<net::Acceptor> secure_acceptor_;
};

// ---- accepting ----

absl::Status DoorImpl::Listen() {
  if (config_.tls.context != nullptr) handshaker_ = net::TlsHandshaker::Create(loop_, config_.tls.limits);
  if (config_.port) {
    auto adopt = [this](net::AcceptedSocket socket) {
      if (auto stream = Admit(std::move(socket))) Serve(std::move(stream), std::nullopt);
    };
    SYNOD_ASSIGN_OR_RETURN(acceptor_, ListenOn("clientPort", config_.address, *config_.port, adopt));
  }
  if (config_.tls.port) {
    auto adopt = [this](net::AcceptedSocket socket) { AdoptSecure(std::move(socket)); };
    SYNOD_ASSIGN_OR_RETURN(secure_acceptor_,
                           ListenOn("secureClientPort", config_.tls.address, *config_.tls.port, adopt));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<net::Acceptor>> DoorImpl::ListenOn(const std::string& key, const std::string& host,
                                                                  uint16_t port, net::Acceptor::Handler handler) {
  auto acceptor = net::Acceptor::Listen(loop_, {key, host, port, config_.backlog}, std::move(handler));
  if (acceptor.ok()) return acceptor;
  return absl::Status(acceptor.status().code(), absl::StrCat(key, ": ", acceptor.status().message()));
}

std::unique_ptr<net::ByteStream> DoorImpl::Admit(net::AcceptedSocket socket) {
  const asio::ip::address address = AddressOf(socket.peer().address());
  const auto known = per_address_.find(address);
  const uint32_t held = known == per_address_.end() ? 0 : known->second;
  const size_t taken = open_connections() + service::SharedResource::Headroom(sockets_max_, held);  // L14
  if (taken >= sockets_max_ || (config_.has_room && !config_.has_room(taken))) {
    ++workspace_.counters.rejected;
    SLOG_WARN_LIMITED(
        "refused a connection from {}, which has {}: the {} client sockets of this server are in use or reserved for "
        "addresses with fewer; raise maxCnxns or the limit on open files",
        address.to_string(), held, sockets_max_);
    return nullptr;
  }
  if (config_.connections_per_address_max != 0 && held >= config_.connections_per_address_max) {
    ++workspace_.counters.rejected;
    SLOG_WARN_LIMITED(
        "refused a connection from {}: the address has {} connections; close some or raise maxClientCnxns",
        address.to_string(), held);
    return nullptr;
  }
  const auto timeout_ms =
      static_cast<int>(std::min<int64_t>(absl::ToInt64Milliseconds(config_.unacknowledged_timeout), INT_MAX));
  setsockopt(socket.descriptor(), IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout_ms, sizeof timeout_ms);
  return net::MakeTcpStream(&loop_->context(), std::move(socket), {.keep_alive = config_.tcp_keep_alive});
}

void DoorImpl::Serve(std::unique_ptr<net::ByteStream> stream, std::optional<std::string> subject) {
  const asio::ip::address address = AddressOf(stream->peer().address());
  const uint16_t port = stream->peer().port();
  ++per_address_[address];
  sockets_.Add(std::make_shared<Socket>(std::move(stream), this, &config_.session, service_, clock_, &workspace_,
                                        address, port, std::move(subject)),
               config_.sessionless_timeout);
}

void DoorImpl::TakeTls(net::AcceptedSocket socket, std::string_view read) {
  const int descriptor = socket.descriptor();
  std::unique_ptr<net::ByteStream> stream = Admit(std::move(socket));
  if (stream == nullptr) return;
  const asio::ip::address address = AddressOf(stream->peer().address());
  ++per_address_[address];
  handshaker_->Accept(std::move(stream), std::string(read), config_.tls.context,
                      [this, address, descriptor](absl::StatusOr<net::SecuredStream> secured) {
                        OnHandshake(address, descriptor, std::move(secured));
                      });
}

void DoorImpl::OnHandshake(const asio::ip::address& address, int descriptor,
                           absl::StatusOr<net::SecuredStream> secured) {
  CountOut(address);
  if (stopped_) return;
  if (!secured.ok()) {
    ReportFailedHandshake(address.to_string(), secured.status());
  } else if (secured->application_protocol == "h2") {
    if (config_.tls.take_http2) config_.tls.take_http2(*std::move(secured), descriptor);
  } else {
    Serve(std::move(secured->stream), secured->peer ? secured->peer->subject : "");
  }
}

// Two log statements, so that port probes do not use up the rate limit of the refusals.
void DoorImpl::ReportFailedHandshake(const std::string& address, const absl::Status& status) {
  const std::string why(status.message());
  if (absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status)) {
    SLOG_WARN_LIMITED("a TLS connection from {} failed: {}", address, why);
    return;
  }
  SLOG_WARN_LIMITED("refused a TLS connection from {}: {}", address, why);
  if (absl::IsResourceExhausted(status)) {
    ++workspace_.counters.rejected;
  } else if (audit::Sink* const sink = service_->audit()) {
    sink->Write({.operation = "login", .result = audit::Result::kDenied, .address = address, .detail = "TLS: " + why});
  }
}

service::LoginSlots::Slot DoorImpl::TakeLoginSlot(const std::string& address) {
  service::LoginSlots::Slot slot = login_slots_.Take(address);
  if (slot == nullptr) {
    ++workspace_.counters.rejected;
    SLOG_WARN_LIMITED("refused a connect request from {}: too many sessions have not authenticated", address);
  }
  return slot;
}

bool DoorImpl::AdmitConnect() {
  if (tokens_.Take(clock_->Monotonic())) return true;
  ++workspace_.counters.throttled;
  SLOG_WARN_LIMITED(
      "refused a connect request: clients connect faster than connectionMaxTokens={} and its fill rate allow",
      config_.tokens_max);
  return false;
}

void DoorImpl::CountOut(const asio::ip::address& address) {
  auto count = per_address_.find(address);
  if (--count->second == 0) per_address_.erase(count);
}

// ---- output buffers ----

void DoorImpl::LendBuffer(std::string* output) {
  if (spare_.empty()) return;
  *output = std::move(spare_.back());
  spare_.pop_back();
}

void DoorImpl::TakeBuffer(std::string* output) {
  size_t capacity = output->capacity();
  if (capacity >= kSpareBytesMin && capacity <= kSpareBytesMax && spare_.size() < kSpareBuffers) {
    spare_.push_back(std::move(*output));
  }
  std::string().swap(*output);  // an assignment would keep the capacity
}

// ---- operators, and the end ----

std::vector<commands::ConnectionFacts> DoorImpl::Connections() const {
  std::vector<commands::ConnectionFacts> facts;
  facts.reserve(sockets_.size());
  sockets_.ForEach([&](Socket& socket) { facts.emplace_back(socket.session().Facts()).secure = socket.secure(); });
  return facts;
}

void DoorImpl::ResetConnections() {
  sockets_.ForEach([](Socket& socket) { socket.session().ResetCounters(); });
}

void DoorImpl::Stop() {
  stopped_ = true;
  if (acceptor_ != nullptr) acceptor_->Close();
  if (secure_acceptor_ != nullptr) secure_acceptor_->Close();
  sockets_.Stop();
}

}  // namespace

size_t SocketsMax(uint32_t wanted) {
  rlimit files;
  if (getrlimit(RLIMIT_NOFILE, &files) != 0 || files.rlim_cur == RLIM_INFINITY) return wanted;
  rlim_t own = std::min(kOwnFiles, files.rlim_cur / 2);
  return static_cast<size_t>(std::min<rlim_t>(wanted, files.rlim_cur - own));
}

absl::StatusOr<std::unique_ptr<Door>> Door::Start(const DoorConfig& config, process::Loop* loop,
                                                  service::Service* service, const Clock* clock,
                                                  WordHandler answer_word,
                                                  std::function<void(int, std::string_view)> take_http2) {
  auto door = std::make_unique<DoorImpl>(config, loop, service, clock, std::move(answer_word), std::move(take_http2));
  SYNOD_RETURN_IF_ERROR(door->Listen());
  return door;
}

}  // namespace synod::frontdoor::zookeeper
