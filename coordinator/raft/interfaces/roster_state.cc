#include "coordinator/raft/interfaces/roster_state.h"

#include "coordinator/base/bytes.h"

namespace synod::interfaces {

std::string RosterState::Encode() const {
  ByteWriter out;
  out.SignedVarint(revision.value());
  out.SignedVarint(version.value());
  out.Blob(lines);
  out.SignedVarint(change.value());
  out.Blob(target);
  out.Bool(stalled);
  return out.Take();
}

RosterState RosterState::Decode(std::string_view bytes) {
  ByteReader in(bytes);
  RosterState state;
  state.revision = Zxid(in.SignedVarint());
  state.version = Zxid(in.SignedVarint());
  state.lines = in.Blob();
  state.change = Zxid(in.SignedVarint());
  state.target = in.Blob();
  state.stalled = in.Bool();
  return in.ok() && in.remaining() == 0 ? state : RosterState();
}

}  // namespace synod::interfaces
