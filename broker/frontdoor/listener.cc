#include "broker/frontdoor/listener.h"

#include <sys/resource.h>

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/frontdoor/socket.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/net/acceptor.h"
#include "coordinator/net/connection_set.h"
#include "coordinator/net/tcp_stream.h"

namespace synod::broker::frontdoor {
namespace {

// So many eighths of the descriptors that the process may have.
size_t ShareOfDescriptors(size_t eighths) {
  rlimit files;
  if (getrlimit(RLIMIT_NOFILE, &files) != 0 || files.rlim_cur == RLIM_INFINITY) return SIZE_MAX;
  return static_cast<size_t>(files.rlim_cur * eighths / 8);
}

class ListenersImpl final : public Listeners {
 public:
  ListenersImpl(const ListenersConfig& config, process::Loop* loop, handlers::Dispatch* dispatch, const Clock* clock)
      : config_(config),
        connections_max_(std::min<size_t>(config.connections_max, ShareOfDescriptors(4))),
        broker_connections_max_(ShareOfDescriptors(5)),
        loop_(loop),
        dispatch_(dispatch),
        clock_(clock),
        sockets_(loop, clock, std::clamp(config.idle_max / 10, absl::Milliseconds(1), absl::Seconds(30))) {}
  ~ListenersImpl() override { Stop(); }

  absl::Status Open();

  // Listeners
  uint16_t port(std::string_view listener) const override;
  void Stop() override;
  size_t open_connections() const override { return sockets_.size(); }
  uint64_t accepted_connections() const override { return sockets_.added(); }

 private:
  void Adopt(size_t listener, net::AcceptedSocket socket);

  const ListenersConfig config_;
  const size_t connections_max_;
  const size_t broker_connections_max_;  // for the brokers' own listener; the logs need the other descriptors
  process::Loop* const loop_;
  handlers::Dispatch* const dispatch_;
  const Clock* const clock_;
  net::ConnectionSet<Socket> sockets_;
  std::vector<std::unique_ptr<net::Acceptor>> acceptors_;  // in the order of config_.addresses
};

absl::Status ListenersImpl::Open() {
  for (const ListenerAddress& at : config_.addresses) {
    const net::ListenOptions options{absl::StrCat("listener ", at.name), at.host, at.port};
    auto adopt = [this, index = acceptors_.size()](net::AcceptedSocket socket) { Adopt(index, std::move(socket)); };
    SYNOD_ASSIGN_OR_RETURN(auto acceptor, net::Acceptor::Listen(loop_, options, adopt));
    acceptors_.push_back(std::move(acceptor));
  }
  return absl::OkStatus();
}

uint16_t ListenersImpl::port(std::string_view listener) const {
  for (size_t i = 0; i < acceptors_.size(); ++i) {
    if (config_.addresses[i].name == listener) return acceptors_[i]->port();
  }
  return 0;
}

void ListenersImpl::Adopt(size_t listener, net::AcceptedSocket socket) {
  handlers::Client client{socket.peer().address().to_string(), config_.addresses[listener].name};
  // Clients that leak connections must not lock out the brokers that replicate, if those have a listener of their own.
  const bool of_brokers = acceptors_.size() > 1 && listener == 0;
  if (sockets_.size() >= (of_brokers ? broker_connections_max_ : connections_max_)) {
    SLOG_WARN_LIMITED(
        "refused a connection from {}: this broker has {} connections; raise max.connections or the limit on open "
        "files (ulimit -n)",
        client.host, sockets_.size());
    return;
  }
  // A client whose machine is gone may have a request in progress, for which nothing else would end the connection.
  auto stream = net::MakeTcpStream(&loop_->context(), std::move(socket), {.keep_alive = true});
  if (stream == nullptr) return;
  sockets_.Add(std::make_shared<Socket>(std::move(stream), clock_, config_.idle_max, &config_.limits, dispatch_,
                                        std::move(client)),
               config_.idle_max);
}

void ListenersImpl::Stop() {
  for (const auto& acceptor : acceptors_) acceptor->Close();
  sockets_.Stop();
}

}  // namespace

absl::StatusOr<std::unique_ptr<Listeners>> Listeners::Start(const ListenersConfig& config, process::Loop* loop,
                                                            handlers::Dispatch* dispatch, const Clock* clock) {
  auto listeners = std::make_unique<ListenersImpl>(config, loop, dispatch, clock);
  SYNOD_RETURN_IF_ERROR(listeners->Open());
  return listeners;
}

}  // namespace synod::broker::frontdoor
