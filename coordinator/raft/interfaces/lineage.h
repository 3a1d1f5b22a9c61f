// Where an ensemble stands among the ensembles that were restored or recovered from one another (K3, K4).
#pragma once

#include "coordinator/base/bytes.h"
#include "coordinator/base/ids.h"

namespace synod::interfaces {

// All zero for the first ensemble of a lineage that has met no successor. That value is never stored or sent, so
// releases that know no lineages keep working with such an ensemble (M9).
struct Lineage {
  EnsembleId id;         // of the first ensemble; 0: this is the first
  Zxid floor;            // to which the zxids jumped when this ensemble was founded (K5)
  EnsembleId successor;  // 0: none was met
  Zxid successor_floor;

  bool operator==(const Lineage&) const = default;
  bool is_default() const { return *this == Lineage(); }
  bool superseded() const { return successor != EnsembleId(0); }
  // The id of the lineage, given the ensemble that this value describes.
  EnsembleId IdOr(EnsembleId ensemble) const { return id == EnsembleId(0) ? ensemble : id; }
  Zxid newest_floor() const { return superseded() ? successor_floor : floor; }

  // This value, which describes `ensemble`, after meeting a member of `other_ensemble`. It changes if that member
  // belongs to, or knows of, a later ensemble of the same lineage.
  Lineage AfterMeeting(EnsembleId ensemble, EnsembleId other_ensemble, const Lineage& other) const {
    const bool related = ensemble != EnsembleId(0) && IdOr(ensemble) == other.IdOr(other_ensemble);
    if (!related || other.newest_floor() <= newest_floor()) return *this;
    return {id, floor, other.superseded() ? other.successor : other_ensemble, other.newest_floor()};
  }

  void Put(ByteWriter* out) const {
    out->U64(id.value());
    out->U64(static_cast<uint64_t>(floor.value()));
    out->U64(successor.value());
    out->U64(static_cast<uint64_t>(successor_floor.value()));
  }
  static Lineage Get(ByteReader* in) {
    Lineage lineage;
    lineage.id = EnsembleId(in->U64());
    lineage.floor = Zxid(static_cast<int64_t>(in->U64()));
    lineage.successor = EnsembleId(in->U64());
    lineage.successor_floor = Zxid(static_cast<int64_t>(in->U64()));
    return lineage;
  }
};

}  // namespace synod::interfaces
