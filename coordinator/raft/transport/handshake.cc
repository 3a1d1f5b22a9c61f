#include "coordinator/raft/transport/handshake.h"

#include "absl/strings/str_cat.h"
#include "coordinator/base/server_number.h"

namespace synod::transport {

absl::Status CheckHandshake(const HandshakeView& view, const Handshake& handshake) {
  const interfaces::PeerHello& own = view.own;
  const interfaces::PeerHello& peer = handshake.hello;
  const uint32_t own_id = ServerNumber(own.identity.server);
  const uint32_t peer_id = ServerNumber(peer.identity.server);
  if (peer.identity == own.identity) {
    return absl::PermissionDeniedError(
        absl::StrCat("server ", own_id, " connected to itself; check the server.N addresses"));
  }
  if (peer_id == own_id)
    return absl::PermissionDeniedError(absl::StrCat("two servers have the id ", own_id, "; check their myid files"));
  if (handshake.to != own.identity.server) {
    return absl::PermissionDeniedError(absl::StrCat("server ", peer_id, " expected server ", ServerNumber(handshake.to),
                                                    " but reached server ", own_id, "; check the server.N addresses"));
  }
  if (view.expected != ServerId(0) && peer.identity.server != view.expected) {
    return absl::PermissionDeniedError(absl::StrCat("server ", own_id, " expected server ", ServerNumber(view.expected),
                                                    " but reached server ", peer_id, "; check the server.N addresses"));
  }
  for (const interfaces::PeerHello* hello : {&own, &peer}) {
    if (!hello->lineage.superseded()) continue;
    return absl::PermissionDeniedError(absl::StrCat(
        "the ensemble of server ", ServerNumber(hello->identity.server), " was superseded by ensemble ",
        absl::Hex(hello->lineage.successor.value(), absl::kZeroPad16), "; stop that server and run --rejoin on it"));
  }
  if (!view.sender_known)
    return absl::PermissionDeniedError(
        absl::StrCat("server ", peer_id, " is not in the configuration of server ", own_id));
  if (peer.identity.storage == StorageId(0))
    return absl::PermissionDeniedError(absl::StrCat("server ", peer_id, " has no storage id"));
  if (own.ensemble != EnsembleId(0) && peer.ensemble != EnsembleId(0) && own.ensemble != peer.ensemble) {
    return absl::PermissionDeniedError(absl::StrCat(
        "server ", peer_id, " belongs to ensemble ", absl::Hex(peer.ensemble.value()), ", but server ", own_id,
        " belongs to ensemble ", absl::Hex(own.ensemble.value()), "; check dataDir and the server.N addresses"));
  }
  return absl::OkStatus();
}

bool Replaces(const ConnectionOrigin& fresh, const ConnectionOrigin& old) {
  if (fresh.peer != old.peer || fresh.incarnation != old.incarnation) return true;
  return fresh.dialled_by_higher || !old.dialled_by_higher;
}

bool KeepsOut(const ConnectionOrigin& old, bool old_is_silent, const Handshake& fresh,
              const consensus::Configuration& configuration) {
  if (fresh.incarnation == old.incarnation) return false;
  const bool old_is_member = configuration.IsMember(old.peer);
  if (old_is_member != configuration.IsMember(fresh.hello.identity)) return old_is_member;
  return !old_is_silent;
}

}  // namespace synod::transport
