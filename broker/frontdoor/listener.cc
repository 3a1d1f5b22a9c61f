#include "broker/frontdoor/listener.h"

#include <sys/resource.h>

#include <algorithm>
#include <array>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/access/host_address.h"
#include "broker/access/principal.h"
#include "broker/frontdoor/socket.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/base/task_scope.h"
#include "coordinator/runtime/auth/runner.h"
#include "coordinator/runtime/net/acceptor.h"
#include "coordinator/runtime/net/connection_set.h"
#include "coordinator/runtime/net/io_threads.h"
#include "coordinator/runtime/net/tcp_stream.h"
#include "coordinator/runtime/net/tls_handshaker.h"

namespace synod::broker::frontdoor {
namespace {

// A little more than producers send by default.
constexpr size_t kWholeRequestBytesMax = 1280 << 10;

// So many eighths of the descriptors that the process may have.
size_t ShareOfDescriptors(size_t eighths) {
  rlimit files;
  if (getrlimit(RLIMIT_NOFILE, &files) != 0 || files.rlim_cur == RLIM_INFINITY) return SIZE_MAX;
  return static_cast<size_t>(files.rlim_cur * eighths / 8);
}

absl::Duration SweepInterval(const ListenersConfig& config) {
  const bool sasl = std::any_of(config.addresses.begin(), config.addresses.end(),
                                [](const ListenerAddress& at) { return !at.sasl.mechanisms.empty(); });
  const absl::Duration shortest = sasl ? std::min(config.idle_max, config.admission.timeout) : config.idle_max;
  return std::clamp(shortest / 10, absl::Milliseconds(1), absl::Seconds(30));
}

// What it takes to authenticate connections. The inter-broker listener has its own, so that clients cannot keep
// followers from logging in (A12).
struct LoginResources {
  std::shared_ptr<Admission> admission;
  std::unique_ptr<net::TlsHandshaker> handshaker;  // null if no listener needs it
  std::unique_ptr<auth::Runner> runner;            // the same
};

// A connection between accept and its first request.
struct Arrival {
  size_t listener = 0;
  handlers::Client client;
  std::unique_ptr<Admission::Ticket> ticket = nullptr;  // null on a PLAINTEXT listener
  absl::Duration login_deadline = absl::InfiniteDuration();
  ConnectionQuotas::Grant grant = {};
};

class ListenersImpl final : public Listeners {
 public:
  ListenersImpl(const ListenersConfig& config, process::Loop* loop, handlers::Dispatch* dispatch, const Clock* clock)
      : config_(config),
        loop_(loop),
        dispatch_(dispatch),
        clock_(clock),
        logins_(config.audit),
        quotas_(std::make_shared<ConnectionQuotas>(config.rate_window, ShareOfDescriptors(8))),
        open_(config.addresses.size()),
        io_threads_(loop, {.count = config.network_threads,
                           .name = "network",
                           .on_backlog = scope_.Bind([dispatch](ptrdiff_t bytes) { dispatch->CountUnsent(bytes); }),
                           .frame_bytes_max = kWholeRequestBytesMax}),
        sockets_(loop, clock, SweepInterval(config)) {
    quotas_->SetPolicy(config.policy);
    dispatch->SetConnectionsHolder([quotas = quotas_] { return quotas->LargestIfShort(); });
  }
  ~ListenersImpl() override { Stop(); }

  absl::Status Open();

  // Listeners
  void SetPolicy(ConnectionPolicy policy) override { quotas_->SetPolicy(std::move(policy)); }
  uint16_t port(std::string_view listener) const override;
  void Stop() override;
  size_t open_connections() const override { return sockets_.size(); }
  size_t open_connections(std::string_view listener) const override;
  uint64_t accepted_connections() const override { return sockets_.added(); }
  size_t unauthenticated_connections() const override;
  uint64_t refused_connections() const override { return refused_; }
  const LoginCounts& logins() const override { return logins_.counts(); }

 private:
  bool IsForBrokers(size_t listener) const { return config_.addresses.size() > 1 && listener == 0; }
  LoginResources& ResourcesOf(size_t listener) { return resources_[IsForBrokers(listener) ? 1 : 0]; }
  void PrepareLogins(size_t listener);
  absl::Status Admit(Arrival* arrival);
  void Adopt(size_t listener, net::AcceptedSocket socket);
  void Begin(Arrival arrival, net::AcceptedSocket socket);
  void OnHandshake(Arrival arrival, absl::StatusOr<net::SecuredStream> secured);
  void Serve(Arrival arrival, std::unique_ptr<net::ByteStream> stream);

  const ListenersConfig config_;
  process::Loop* const loop_;
  handlers::Dispatch* const dispatch_;
  const Clock* const clock_;
  LoginLog logins_;
  const std::shared_ptr<ConnectionQuotas> quotas_;
  std::array<LoginResources, 2> resources_;
  std::vector<size_t> open_;  // in the order of config_.addresses
  uint64_t refused_ = 0;
  bool stopped_ = false;
  TaskScope scope_;
  net::IoThreads io_threads_;
  net::ConnectionSet<Socket> sockets_;
  std::vector<std::unique_ptr<net::Acceptor>> acceptors_;  // in the order of config_.addresses
};

absl::Status ListenersImpl::Open() {
  for (const ListenerAddress& at : config_.addresses) {
    PrepareLogins(acceptors_.size());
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

size_t ListenersImpl::open_connections(std::string_view listener) const {
  for (size_t i = 0; i < open_.size(); ++i) {
    if (config_.addresses[i].name == listener) return open_[i];
  }
  return 0;
}

size_t ListenersImpl::unauthenticated_connections() const {
  size_t count = 0;
  for (const LoginResources& resources : resources_) count += resources.admission ? resources.admission->size() : 0;
  return count;
}

void ListenersImpl::PrepareLogins(size_t listener) {
  const ListenerAddress& at = config_.addresses[listener];
  LoginResources& resources = ResourcesOf(listener);
  // Strangers may take half of the clients' descriptors, and one address half of that.
  AdmissionLimits limits = config_.admission;
  limits.total_max = std::min(limits.total_max, ShareOfDescriptors(2));
  limits.per_address_max = std::min(limits.per_address_max, ShareOfDescriptors(1));
  if (resources.admission == nullptr) resources.admission = std::make_shared<Admission>(limits);
  if (at.tls != nullptr && resources.handshaker == nullptr)
    resources.handshaker =
        net::TlsHandshaker::Create(loop_, {limits.timeout, limits.total_max, limits.per_address_max});
  if (!at.sasl.mechanisms.empty() && resources.runner == nullptr) {
    resources.runner = std::make_unique<auth::Runner>(auth::Runner::Options{.failure_delay = absl::ZeroDuration()});
  }
}

absl::Status ListenersImpl::Admit(Arrival* arrival) {
  const std::string& host = arrival->client.host;
  const std::string address = access::CanonicalAddress(host).value_or(host);
  const ListenerAddress& at = config_.addresses[arrival->listener];
  if (at.tls != nullptr || !at.sasl.mechanisms.empty()) {
    SYNOD_ASSIGN_OR_RETURN(arrival->ticket, ResourcesOf(arrival->listener).admission->Admit(host));
  }
  const absl::Duration now = clock_->Monotonic();
  SYNOD_ASSIGN_OR_RETURN(arrival->grant, quotas_->Admit(at.name, IsForBrokers(arrival->listener), address, now));
  if (arrival->ticket != nullptr) arrival->login_deadline = now + arrival->grant.delay + config_.admission.timeout;
  return absl::OkStatus();
}

void ListenersImpl::Adopt(size_t listener, net::AcceptedSocket socket) {
  const ListenerAddress& at = config_.addresses[listener];
  Arrival arrival{listener, {socket.peer().address().to_string(), at.name}};
  if (const absl::Status admitted = Admit(&arrival); !admitted.ok()) {
    ++refused_;
    SLOG_WARN_LIMITED("refused a connection from {}: {}", arrival.client.host, std::string(admitted.message()));
    return;
  }
  const absl::Duration delay = arrival.grant.delay;
  if (delay == absl::ZeroDuration()) return Begin(std::move(arrival), std::move(socket));
  loop_->PostAfter(delay, scope_.Bind([this, arrival = std::move(arrival), socket = std::move(socket)]() mutable {
    Begin(std::move(arrival), std::move(socket));
  }));
}

void ListenersImpl::Begin(Arrival arrival, net::AcceptedSocket socket) {
  const size_t listener = arrival.listener;
  const ListenerAddress& at = config_.addresses[listener];
  // A client whose machine is gone may have a request in progress, for which nothing else would end the connection.
  auto stream = net::MakeTcpStream(&loop_->context(), std::move(socket), {.keep_alive = true});
  if (stream == nullptr) return;
  if (at.tls == nullptr) return Serve(std::move(arrival), std::move(stream));
  ResourcesOf(listener).handshaker->Accept(
      std::move(stream), "", at.tls,
      [this, arrival = std::move(arrival)](absl::StatusOr<net::SecuredStream> secured) mutable {
        if (!stopped_) OnHandshake(std::move(arrival), std::move(secured));
      });
}

void ListenersImpl::OnHandshake(Arrival arrival, absl::StatusOr<net::SecuredStream> secured) {
  const auto refuse = [&](const absl::Status& why) {
    logins_.Record(arrival.client, {.mechanism = "SSL", .failure = std::string(why.message())});
  };
  if (absl::IsUnavailable(secured.status())) {  // a load balancer's probe, for example
    SLOG_DEBUG("the connection from {} ended: {}", arrival.client.host, std::string(secured.status().message()));
    return;
  }
  if (!secured.ok()) return refuse(secured.status());
  const ListenerAddress& at = config_.addresses[arrival.listener];
  // With SASL a certificate only admits the connection, as in Kafka.
  if (at.sasl.mechanisms.empty() && secured->peer) {
    const std::string& subject = secured->peer->subject;
    absl::StatusOr<std::string> name = subject;
    if (at.map_subject != nullptr) name = at.map_subject(subject);
    if (!name.ok()) return refuse(name.status());
    arrival.client.principal = std::string(access::kUserPrefix) + *name;
    logins_.Record(arrival.client, {.mechanism = "SSL", .principal = arrival.client.principal});
  }
  Serve(std::move(arrival), std::move(secured->stream));
}

void ListenersImpl::Serve(Arrival arrival, std::unique_ptr<net::ByteStream> stream) {
  const ListenerAddress& at = config_.addresses[arrival.listener];
  std::unique_ptr<SaslAuthenticator> sasl;
  absl::Duration timeout = config_.idle_max;
  if (!at.sasl.mechanisms.empty()) {
    const SaslAuthenticator::Parts parts{&at.sasl, clock_, loop_, ResourcesOf(arrival.listener).runner.get(), &logins_};
    sasl = std::make_unique<SaslAuthenticator>(parts, arrival.client, std::move(arrival.ticket));
    timeout = std::min(timeout, arrival.login_deadline - clock_->Monotonic());
  }
  const Socket::Parts parts{loop_,
                            clock_,
                            config_.idle_max,
                            &config_.limits,
                            dispatch_,
                            &open_[arrival.listener],
                            std::move(arrival.grant.place)};
  sockets_.Add(std::make_shared<Socket>(io_threads_.Offload(std::move(stream)), parts, std::move(arrival.client),
                                        std::move(sasl), arrival.login_deadline),
               timeout);
}

void ListenersImpl::Stop() {
  stopped_ = true;
  scope_.Cancel();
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
