#include "broker/frontdoor/listener.h"

#include <sys/resource.h>

#include <algorithm>
#include <asio/ip/tcp.hpp>
#include <asio/ip/v6_only.hpp>
#include <utility>

#include "absl/container/btree_map.h"
#include "absl/strings/str_cat.h"
#include "broker/frontdoor/socket.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::frontdoor {
namespace {

using asio::ip::tcp;

// Also bounds how many small requests of one client run before the next client's turn.
constexpr size_t kScratchBytes = 64 << 10;
constexpr int kAcceptsPerTurn = 64;
constexpr absl::Duration kAcceptRetry = absl::Milliseconds(100);
constexpr absl::Duration kLogInterval = absl::Seconds(10);

absl::StatusOr<tcp::endpoint> Resolve(const ListenerAddress& at, asio::io_context* context) {
  asio::error_code error;
  const asio::ip::address address = asio::ip::make_address(at.host, error);
  if (!error) return tcp::endpoint(address, at.port);
  tcp::resolver resolver(*context);
  const auto results = resolver.resolve(at.host, "", tcp::resolver::passive, error);
  if (error || results.empty()) {
    return absl::UnavailableError(absl::StrCat("cannot resolve ", at.host, ": ", error.message()));
  }
  return tcp::endpoint(results.begin()->endpoint().address(), at.port);
}

absl::StatusOr<tcp::acceptor> Listen(const ListenerAddress& at, asio::io_context* context) {
  SYNOD_ASSIGN_OR_RETURN(const tcp::endpoint endpoint, Resolve(at, context));
  tcp::acceptor acceptor(*context);
  asio::error_code error;
  acceptor.open(endpoint.protocol(), error);
  if (!error) acceptor.set_option(tcp::acceptor::reuse_address(true), error);
  // "::" is everybody, as it is for Kafka.
  if (!error && endpoint.address().is_v6()) acceptor.set_option(asio::ip::v6_only(false), error);
  if (!error) acceptor.bind(endpoint, error);
  if (!error) acceptor.listen(tcp::acceptor::max_listen_connections, error);
  if (!error) acceptor.non_blocking(true, error);
  if (!error) return acceptor;
  return absl::UnavailableError(absl::StrCat("cannot listen at ", at.host, ":", at.port, ": ", error.message()));
}

// Who the client is, whatever way it took.
std::string HostOf(const asio::ip::address& address) {
  if (!address.is_v6() || !address.to_v6().is_v4_mapped()) return address.to_string();
  return asio::ip::make_address_v4(asio::ip::v4_mapped, address.to_v6()).to_string();
}

// So many eighths of the descriptors that the process may have.
size_t ShareOfDescriptors(size_t eighths) {
  rlimit files;
  if (getrlimit(RLIMIT_NOFILE, &files) != 0 || files.rlim_cur == RLIM_INFINITY) return SIZE_MAX;
  return static_cast<size_t>(files.rlim_cur * eighths / 8);
}

class ListenersImpl final : public Listeners, public SocketOwner {
 public:
  ListenersImpl(const ListenersConfig& config, process::Loop* loop, handlers::Dispatch* dispatch, const Clock* clock)
      : config_(config),
        connections_max_(std::min<size_t>(config.connections_max, ShareOfDescriptors(4))),
        broker_connections_max_(ShareOfDescriptors(5)),
        loop_(loop),
        dispatch_(dispatch),
        clock_(clock),
        scratch_(kScratchBytes) {}
  ~ListenersImpl() override { Stop(); }

  absl::Status Open();

  // Listeners
  uint16_t port(std::string_view listener) const override;
  void Stop() override;
  size_t open_connections() const override { return sockets_.size(); }
  uint64_t accepted_connections() const override { return next_number_ - 1; }

  // SocketOwner
  void Touched(Socket* socket) override;
  void Closed(Socket* socket) override;
  absl::Span<char> scratch() override { return absl::MakeSpan(scratch_); }
  absl::Duration Now() const override { return clock_->Monotonic(); }

 private:
  struct Listener {
    std::string name;
    tcp::acceptor acceptor;
  };

  void WaitForClients(Listener* listener);
  void AcceptSome(Listener* listener);
  void Adopt(const Listener& listener, tcp::socket socket, const tcp::endpoint& peer);
  void EndTurnLater();
  void EndTurn();
  void SweepLater();
  void Sweep();
  bool MayTell();

  const ListenersConfig config_;
  const size_t connections_max_;
  const size_t broker_connections_max_;  // for the brokers' own listener; the logs need the other descriptors
  process::Loop* const loop_;
  handlers::Dispatch* const dispatch_;
  const Clock* const clock_;
  std::vector<char> scratch_;
  std::vector<std::unique_ptr<Listener>> listeners_;
  bool stopped_ = false;

  absl::btree_map<uint64_t, std::shared_ptr<Socket>> sockets_;  // by number: in the order of their coming
  uint64_t next_number_ = 1;
  std::vector<std::shared_ptr<Socket>> graveyard_;  // freed when the turn ends
  std::vector<Socket*> touched_;
  std::vector<Socket*> ending_;
  bool end_scheduled_ = false;
  absl::Duration told_ = -absl::InfiniteDuration();
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);  // handlers of the loop hold it weakly
};

absl::Status ListenersImpl::Open() {
  for (const ListenerAddress& at : config_.addresses) {
    SYNOD_ASSIGN_OR_RETURN(tcp::acceptor acceptor, Listen(at, &loop_->context()));
    listeners_.push_back(std::make_unique<Listener>(Listener{at.name, std::move(acceptor)}));
  }
  for (const auto& listener : listeners_) WaitForClients(listener.get());
  SweepLater();
  return absl::OkStatus();
}

uint16_t ListenersImpl::port(std::string_view listener) const {
  for (const auto& each : listeners_) {
    asio::error_code ignored;
    if (each->name == listener) return each->acceptor.local_endpoint(ignored).port();
  }
  return 0;
}

// ---- accepting ----

void ListenersImpl::WaitForClients(Listener* listener) {
  listener->acceptor.async_wait(tcp::acceptor::wait_read,
                                [this, listener, alive = std::weak_ptr<bool>(alive_)](const asio::error_code& error) {
                                  if (!error && !alive.expired() && !stopped_) AcceptSome(listener);
                                });
}

void ListenersImpl::AcceptSome(Listener* listener) {
  for (int i = 0; i < kAcceptsPerTurn; ++i) {
    tcp::socket socket(loop_->context());
    tcp::endpoint peer;
    asio::error_code error;
    listener->acceptor.accept(socket, peer, error);
    if (error == asio::error::would_block || error == asio::error::connection_aborted) break;
    if (error) {
      // Out of file descriptors or memory: those who are connected are served on, the others wait in the backlog.
      if (MayTell()) SLOG_WARN("cannot accept clients' connections: {}", error.message());
      loop_->PostAfter(kAcceptRetry, [this, listener, alive = std::weak_ptr<bool>(alive_)] {
        if (!alive.expired() && !stopped_) AcceptSome(listener);
      });
      return;
    }
    Adopt(*listener, std::move(socket), peer);
  }
  WaitForClients(listener);
}

void ListenersImpl::Adopt(const Listener& listener, tcp::socket socket, const tcp::endpoint& peer) {
  const std::string host = HostOf(peer.address());
  // Clients that leak connections must not lock out the brokers that replicate, if those have a listener of their own.
  const bool of_brokers = listeners_.size() > 1 && &listener == listeners_.front().get();
  if (sockets_.size() >= (of_brokers ? broker_connections_max_ : connections_max_)) {
    if (MayTell())
      SLOG_WARN("a connection from {} is refused: there are {} already (max.connections, ulimit -n)", host,
                sockets_.size());
    return;
  }
  asio::error_code error;
  socket.non_blocking(true, error);
  if (!error) socket.set_option(tcp::no_delay(true), error);
  // A client whose machine is gone may have a request in progress, for which nothing else would end the connection.
  if (!error) socket.set_option(tcp::socket::keep_alive(true), error);
  if (error) return;  // reset meanwhile
  const uint64_t number = next_number_++;
  auto added = std::make_shared<Socket>(std::move(socket), number, this, &config_.limits, dispatch_,
                                        handlers::Client{host, listener.name});
  sockets_.emplace_hint(sockets_.end(), number, added);
  added->Start();
}

bool ListenersImpl::MayTell() {
  const absl::Duration now = Now();
  if (now - told_ < kLogInterval) return false;
  told_ = now;
  return true;
}

// ---- turns ----

void ListenersImpl::Touched(Socket* socket) {
  touched_.push_back(socket);
  EndTurnLater();
}

void ListenersImpl::EndTurnLater() {
  if (std::exchange(end_scheduled_, true)) return;
  loop_->AtEndOfTurn([this, alive = std::weak_ptr<bool>(alive_)] {
    if (!alive.expired()) EndTurn();
  });
}

void ListenersImpl::EndTurn() {
  end_scheduled_ = false;
  // Those that close just now may be touched in this very turn; they are freed in the next.
  const std::vector<std::shared_ptr<Socket>> dead = std::exchange(graveyard_, {});
  std::swap(touched_, ending_);
  for (Socket* socket : ending_) socket->EndTurn();
  ending_.clear();
}

void ListenersImpl::Closed(Socket* socket) {
  const std::string& why = socket->connection().why();
  if (!why.empty() && MayTell()) SLOG_WARN("the connection from {} is closed: {}", socket->client_host(), why);
  const auto it = sockets_.find(socket->number());
  graveyard_.push_back(std::move(it->second));
  sockets_.erase(it);
  EndTurnLater();
}

// ---- idle connections, and the end ----

void ListenersImpl::SweepLater() {
  const absl::Duration interval = std::clamp(config_.idle_max / 10, absl::Milliseconds(1), absl::Seconds(30));
  loop_->PostAfter(interval, [this, alive = std::weak_ptr<bool>(alive_)] {
    if (alive.expired() || stopped_) return;
    Sweep();
    SweepLater();
  });
}

void ListenersImpl::Sweep() {
  const absl::Duration before = Now() - config_.idle_max;
  std::vector<std::shared_ptr<Socket>> idle;
  for (const auto& [number, socket] : sockets_) {
    if (socket->connection().idle() && socket->active_at() <= before) idle.push_back(socket);
  }
  for (const std::shared_ptr<Socket>& socket : idle) socket->Close();
}

void ListenersImpl::Stop() {
  if (std::exchange(stopped_, true)) return;
  asio::error_code ignored;
  for (const auto& listener : listeners_) listener->acceptor.close(ignored);
  while (!sockets_.empty()) {
    const std::shared_ptr<Socket> socket = sockets_.begin()->second;
    socket->Stop();
  }
  touched_.clear();
  graveyard_.clear();
  alive_.reset();
}

}  // namespace

absl::StatusOr<std::unique_ptr<Listeners>> Listeners::Start(const ListenersConfig& config, process::Loop* loop,
                                                            handlers::Dispatch* dispatch, const Clock* clock) {
  auto listeners = std::make_unique<ListenersImpl>(config, loop, dispatch, clock);
  SYNOD_RETURN_IF_ERROR(listeners->Open());
  return listeners;
}

}  // namespace synod::broker::frontdoor
