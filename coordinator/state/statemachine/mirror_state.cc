#include "coordinator/state/statemachine/mirror_state.h"

#include "coordinator/base/bytes.h"

namespace synod::statemachine {

std::string MirrorState::Encode() const {
  ByteWriter out;
  out.U8(static_cast<uint8_t>(phase));
  out.Varint(generation);
  out.U64(caller);
  out.Varint(sequence);
  out.Blob(source);
  out.SignedVarint(highest_zxid.value());
  out.Bool(position.has_value());
  if (position) {
    out.SignedVarint(position->zxid.value());
    out.U64(position->digest);
  }
  return out.Take();
}

MirrorState MirrorState::Decode(std::string_view bytes) {
  ByteReader in(bytes);
  MirrorState state;
  state.phase = static_cast<MirrorPhase>(in.U8());
  state.generation = in.Varint();
  state.caller = in.U64();
  state.sequence = in.Varint();
  state.source = in.Blob();
  state.highest_zxid = Zxid(in.SignedVarint());
  if (in.Bool()) state.position = MirrorPosition{Zxid(in.SignedVarint()), in.U64()};
  if (state.phase > MirrorPhase::kFinished || !in.Finish("mirror state").ok()) return {};
  return state;
}

}  // namespace synod::statemachine
