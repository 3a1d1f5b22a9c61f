#include "coordinator/frontdoor/zookeeper/door.h"

#include <sys/resource.h>

#include <algorithm>
#include <utility>

#include "absl/container/btree_map.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/frontdoor/zookeeper/connect_tokens.h"
#include "coordinator/frontdoor/zookeeper/socket.h"
#include "coordinator/net/acceptor.h"
#include "coordinator/net/connection_set.h"
#include "coordinator/net/tcp_stream.h"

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
        sockets_(loop, clock,
                 std::clamp(config.sessionless_timeout / 10, absl::Milliseconds(1), absl::Milliseconds(500))) {}
  ~DoorImpl() override { Stop(); }

  absl::Status Listen();

  // Door
  uint16_t port() const override { return acceptor_->port(); }
  void Stop() override;
  size_t open_connections() const override { return sockets_.size(); }
  std::vector<commands::ConnectionFacts> Connections() const override;
  commands::DoorCounters Counters() const override { return workspace_.counters; }
  void ResetConnections() override;
  void ResetCounters() override { workspace_.counters = {}; }

  // SocketOwner
  void Lingers(Socket* socket) override { socket->SetDeadline(clock_->Monotonic() + config_.sessionless_timeout); }
  void Closed(Socket* socket) override;
  void LendBuffer(std::string* output) override;
  void TakeBuffer(std::string* output) override;
  bool AdmitConnect() override;
  std::string AnswerWord(std::string_view word, const std::string& address) override {
    return answer_word_(word, address);
  }
  bool WantsHttp2() const override { return take_http2_ != nullptr; }
  void TakeHttp2(int socket, std::string_view read) override { take_http2_(socket, read); }

 private:
  void Adopt(net::AcceptedSocket socket);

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

  absl::btree_map<asio::ip::address, uint32_t> per_address_;  // open sockets; no entry is 0
  net::ConnectionSet<Socket> sockets_;
  std::unique_ptr<net::Acceptor> acceptor_;
};

// ---- accepting ----

absl::Status DoorImpl::Listen() {
  const net::ListenOptions options{"clientPort", config_.address, config_.port, config_.backlog};
  auto adopt = [this](net::AcceptedSocket socket) { Adopt(std::move(socket)); };
  SYNOD_ASSIGN_OR_RETURN(acceptor_, net::Acceptor::Listen(loop_, options, adopt));
  return absl::OkStatus();
}

void DoorImpl::Adopt(net::AcceptedSocket socket) {
  const asio::ip::address address = AddressOf(socket.peer().address());
  const uint16_t port = socket.peer().port();
  if (sockets_.size() >= sockets_max_ || (config_.has_room && !config_.has_room(sockets_.size()))) {
    ++workspace_.counters.rejected;
    SLOG_WARN_LIMITED(
        "refused a connection from {}: all {} client sockets of this server are in use; raise maxCnxns or the limit on "
        "open files",
        address.to_string(), sockets_max_);
    return;
  }
  const auto known = per_address_.find(address);
  if (config_.connections_per_address_max != 0 && known != per_address_.end() &&
      known->second >= config_.connections_per_address_max) {
    ++workspace_.counters.rejected;
    SLOG_WARN_LIMITED(
        "refused a connection from {}: the address has {} connections; close some or raise maxClientCnxns",
        address.to_string(), known->second);
    return;
  }
  auto stream = net::MakeTcpStream(&loop_->context(), std::move(socket), {.keep_alive = config_.tcp_keep_alive});
  if (stream == nullptr) return;
  ++per_address_[address];
  sockets_.Add(
      std::make_shared<Socket>(std::move(stream), this, &config_.session, service_, clock_, &workspace_, address, port),
      config_.sessionless_timeout);
}

bool DoorImpl::AdmitConnect() {
  if (tokens_.Take(clock_->Monotonic())) return true;
  ++workspace_.counters.throttled;
  SLOG_WARN_LIMITED(
      "refused a connect request: clients connect faster than connectionMaxTokens={} and its fill rate allow",
      config_.tokens_max);
  return false;
}

void DoorImpl::Closed(Socket* socket) {
  auto count = per_address_.find(socket->address());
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
  sockets_.ForEach([&](Socket& socket) { facts.push_back(socket.session().Facts()); });
  return facts;
}

void DoorImpl::ResetConnections() {
  sockets_.ForEach([](Socket& socket) { socket.session().ResetCounters(); });
}

void DoorImpl::Stop() {
  if (acceptor_ != nullptr) acceptor_->Close();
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
