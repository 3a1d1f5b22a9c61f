#include "broker/peers/peer_fetches.h"

#include <algorithm>

#include "broker/peers/link.h"

namespace synod::broker::peers {

PeerFetches::PeerFetches(process::Loop* loop, std::function<std::optional<Address>(BrokerId)> address_of,
                         process::NameLookUp look_up)
    : loop_(loop), address_of_(std::move(address_of)), resolver_(&loop->context(), std::move(look_up)) {}

PeerFetches::~PeerFetches() {
  for (const auto& [broker, links] : links_) {
    for (const auto& link : links) link->Close();
  }
}

void PeerFetches::Fetch(BrokerId leader, const protocol::FetchRequest& request, absl::Duration timeout,
                        absl::AnyInvocable<void(Answer)> done) {
  Ask(leader, request, replication::kReplicaFetchVersion, timeout, std::move(done));
}

void PeerFetches::ListOffsets(BrokerId leader, const protocol::ListOffsetsRequest& request, absl::Duration timeout,
                              absl::AnyInvocable<void(Offsets)> done) {
  Ask(leader, request, replication::kPeerListOffsetsVersion, timeout, std::move(done));
}

template <typename Request, typename Done>
void PeerFetches::Ask(BrokerId broker, const Request& request, int16_t version, absl::Duration timeout, Done done) {
  if (const std::shared_ptr<Link> link = LinkTo(broker)) return link->Ask(request, version, timeout, std::move(done));
  loop_->Post([done = std::move(done)]() mutable { done(absl::UnavailableError("it is not registered")); });
}

std::shared_ptr<Link> PeerFetches::LinkTo(BrokerId broker) {
  const std::optional<Address> address = address_of_(broker);
  if (!address.has_value()) return nullptr;
  std::vector<std::shared_ptr<Link>>& links = links_[broker];
  std::erase_if(links, [&](const std::shared_ptr<Link>& link) {
    if (link->idle() && link->address() != *address) link->Close();
    return link->closed();
  });
  const auto idle = std::find_if(links.begin(), links.end(), [&](const auto& link) { return link->idle(); });
  return idle != links.end() ? *idle
                             : links.emplace_back(std::make_shared<Link>(&loop_->context(), &resolver_, *address));
}

}  // namespace synod::broker::peers
