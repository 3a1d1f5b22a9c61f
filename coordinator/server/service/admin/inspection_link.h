// Carries the opaque messages of Inspection between servers (docs/internals/formats/peer_protocol.md).
#pragma once

#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "coordinator/server/service/leader/leader_channel.h"

namespace synod::service {

// Older releases log a warning for an unknown kind of service message. So servers first announce their receiver with a
// liveness acknowledgement that matches no report, which older releases ignore.
// Invariant: a message goes only to a peer that has announced a receiver on its present connection.
class InspectionLink {
 public:
  using Receiver = std::function<void(ServerId from, std::string_view bytes)>;
  explicit InspectionLink(LeaderChannel& leader);

  // As in Inspection.
  absl::Status Send(ServerId to, std::string_view bytes);
  void SetReceiver(Receiver receiver) { receiver_ = std::move(receiver); }

  // Returns false if the message is about liveness.
  bool OnMessage(ServerId from, std::string_view bytes);
  void OnPeerUp(ServerId peer);
  void OnPeerDown(ServerId peer) { receivers_.erase(peer); }

 private:
  void Announce(ServerId peer, const std::string& announcement);

  LeaderChannel& leader_;
  const std::string announcement_;
  const std::string announcement_reply_;
  Receiver receiver_;
  std::set<ServerId> receivers_;
};

}  // namespace synod::service
