#include "broker/peers/peer_fetches.h"

#include <algorithm>

#include "broker/peers/link.h"
#include "coordinator/base/host_port.h"
#include "coordinator/base/log.h"
#include "coordinator/base/printable.h"

namespace synod::broker::peers {

PeerFetches::PeerFetches(process::Loop* loop, std::function<std::optional<Address>(BrokerId)> address_of,
                         process::NameLookUp look_up, PeerSecurity security, size_t threads)
    : loop_(loop),
      address_of_(std::move(address_of)),
      resolver_(&loop->context(), std::move(look_up)),
      security_(std::move(security)),
      io_threads_(loop, {.count = threads, .name = "fetcher", .frame_bytes_max = Link::kWholeAnswerBytesMax}) {
  if (security_.tls != nullptr) handshaker_ = net::TlsHandshaker::Create(loop_, {});
  if (security_.sasl != nullptr) runner_ = std::make_unique<auth::Runner>(auth::Runner::Options{});
}

PeerFetches::~PeerFetches() {
  for (const auto& [broker, peer] : peers_) {
    for (const auto& link : peer.links) link->Close();
  }
}

void PeerFetches::SetForeign(std::string label, std::shared_ptr<Limits> limits) {
  label_ = std::move(label);
  limits_ = std::move(limits);
}

void PeerFetches::Fetch(BrokerId leader, const protocol::FetchRequest& request, absl::Duration timeout,
                        absl::AnyInvocable<void(Answer)> done) {
  const auto encode = [&](int32_t correlation_id, std::string* frame) {
    EncodeCall(request, protocol::kReplicaFetchVersion, correlation_id, frame);
  };
  Ask(leader, encode, timeout, [done = std::move(done)](const Frame& frame, ReceiveBuffer* buffer) mutable {
    const auto response = DecodeCall<protocol::FetchResponse>(frame, protocol::kReplicaFetchVersion);
    done(response.ok() ? Answer(absl::in_place, &*response, buffer) : Answer(response.status()));
  });
}

void PeerFetches::Exchange(BrokerId broker, Encode encode, absl::Duration timeout,
                           absl::AnyInvocable<void(const Frame&)> done) {
  Ask(broker, encode, timeout, [done = std::move(done)](const Frame& frame, ReceiveBuffer*) mutable { done(frame); });
}

void PeerFetches::Ask(BrokerId broker, Encode encode, absl::Duration timeout, Take done, bool pipelined) {
  if (const std::shared_ptr<Link> link = LinkTo(broker, pipelined))
    return link->Ask(encode, timeout, pipelined, std::move(done));
  loop_->Post(
      [done = std::move(done)]() mutable { done(absl::UnavailableError("the broker is not registered"), nullptr); });
}

bool PeerFetches::Receives(BrokerId broker) const {
  const auto peer = peers_.find(broker);
  return peer != peers_.end() && std::ranges::any_of(peer->second.links, &Link::Receives);
}

void PeerFetches::Abort() {
  for (auto& [broker, peer] : peers_) {
    for (const auto& link : std::exchange(peer.links, {})) {
      link->idle() || link->closed() ? link->Close()
                                     : link->Fail(absl::UnavailableError("the response is no longer needed"));
    }
  }
}

std::shared_ptr<Link> PeerFetches::LinkTo(BrokerId broker, bool pipelined) {
  const std::optional<Address> address = address_of_(broker);
  if (!address.has_value()) return nullptr;
  std::vector<std::shared_ptr<Link>>& links = peers_[broker].links;
  std::erase_if(links, [&](const std::shared_ptr<Link>& link) {
    if (link->idle() && link->address() != *address) link->Close();
    return link->closed();
  });
  const auto pipeline = pipelined ? std::ranges::find_if(links, &Link::pipelines) : links.end();
  if (pipeline != links.end()) return *pipeline;
  for (const auto& link : links) {
    // A failure tells the caller that the broker may have restarted. An older connection that stands rules that out.
    if (link != links.front() && link->Neglected() && links.front()->Established()) link->Close();
    if (link->idle()) return link;
  }
  auto observer = [this, broker, at = *address](const absl::Status& status) { LogChange(broker, at, status); };
  const Link::Parts parts{loop_, &resolver_, &security_, handshaker_.get(), runner_.get(), &io_threads_, limits_};
  return links.emplace_back(std::make_shared<Link>(parts, *address, std::move(observer)));
}

void PeerFetches::LogChange(BrokerId broker, const Address& address, const absl::Status& status) {
  Peer& peer = peers_.at(broker);
  const bool was_reachable = std::exchange(peer.reachable, status.ok());
  const std::string who = label_.empty() ? absl::StrCat("broker ", broker.value()) : label_;
  const std::string at = Printable(HostPort(address.host, address.port));
  const std::string reason = Printable(std::string(status.message()));
  if (status.ok()) {
    peer.failures.Reset();
    if (!was_reachable) SLOG_INFO_LIMITED("connected to {} at {}", who, at);
  } else if (peer.failures.Admit(reason)) {
    SLOG_WARN_LIMITED("{} {} at {}: {}", was_reachable ? "lost the connection to" : "cannot connect to", who, at,
                      reason);
  }
}

}  // namespace synod::broker::peers
