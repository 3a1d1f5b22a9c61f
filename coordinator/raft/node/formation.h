// When does an empty server form an ensemble, and when does it join one? (D10, D11, M8, K4; counterexamples 16, 22)
//
// Pure: it is told what peers say of themselves and answers with a decision.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "coordinator/raft/consensus/types.h"
#include "coordinator/raft/interfaces/transport.h"

namespace synod::node {

// One server.N line of the configuration file.
struct Seed {
  ServerId server;
  consensus::MemberRole role = consensus::MemberRole::kVoter;
  std::string address;  // host:peerPort
};

// Over server ids and roles, not addresses (D11): servers started from different files do not form together.
uint64_t SeedHash(const std::vector<Seed>& seeds);

// The ensemble's id: a hash of all founding voters' (server id, storage id), so that all who form, form the same one.
EnsembleId FoundingId(const consensus::Configuration& founding);

struct FormationDecision {
  enum class Kind : uint8_t {
    kWait,    // not enough is known
    kForm,    // all voters answered and all are empty
    kMember,  // an ensemble exists and lists this storage: take the place in it
    kGuest,   // an ensemble exists and does not list this storage: catch up first
  } kind = Kind::kWait;
  EnsembleId ensemble;
  interfaces::Lineage lineage;             // kMember, kGuest
  consensus::Configuration configuration;  // kForm, kMember
  std::string reason;                      // kWait: what is missing, for the log
};

// M8: what keeps a server of an ensemble that has grown from forming another one after it lost its disk.
struct FormationGuards {
  EnsembleId lineage;         // ensembleId. If it is set, the server never forms and joins no other lineage.
  bool listen_first = false;  // the server listens before it forms even if its file lists no other voter
};

class Formation {
 public:
  // `wiped`: this storage replaces a lost one. It may join, and never form (D10): what was lost may have been
  // acknowledged. `without_peers`: it may form all the same, and with the voters that answered, but only after it has
  // listened for 2 s plus 1 s for each voter with a lower id. Of servers that reach each other the lowest forms first,
  // and the others join it.
  Formation(consensus::Identity self, std::string address, std::vector<Seed> seeds, bool without_peers,
            bool wiped = false, FormationGuards guards = {});

  void Heard(const interfaces::PeerHello& hello);
  // A server has told its lineage, whether or not a connection follows. An ensemble that is known to have a successor
  // is not joined (K4).
  void HeardOf(EnsembleId ensemble, const interfaces::Lineage& lineage);
  void Lost(ServerId peer);
  // The server has been listening for another `time`.
  void Advance(absl::Duration time) { listened_ += time; }
  // It is about to form without some voters. Its hello must then stop saying "empty", so that no peer counts it as a
  // founder of another ensemble; a peer that already did has time to say so.
  bool AboutToFormAlone() const;
  // REQUIRES the own storage is empty and has joined no ensemble.
  FormationDecision Decide() const;

 private:
  // Empty if no peer has an ensemble that this server may join.
  std::optional<FormationDecision> DecideToJoin() const;
  // Why the ensemble of this peer must not be joined; empty if it may.
  std::string ObjectionTo(const interfaces::PeerHello& hello) const;
  // Whether the ensemble of this peer may be able to elect the leader that a new member needs.
  bool MayHaveQuorum(const interfaces::PeerHello& hello) const;
  // Why this server must not form an ensemble with anybody; empty if it may.
  std::string ObjectionToForming() const;
  // Why `seed` cannot be a founder now; empty if it can.
  std::string Obstacle(const Seed& seed) const;
  bool IsLowerVoter(const Seed& seed) const;
  absl::Duration TimeToListen() const;

  const consensus::Identity self_;
  const std::string address_;
  const std::vector<Seed> seeds_;
  const bool without_peers_;
  const bool wiped_;
  const FormationGuards guards_;
  const uint64_t seed_hash_;
  std::map<ServerId, interfaces::PeerHello> heard_;
  std::map<EnsembleId, Zxid> newest_floors_;  // by lineage, of those that were restored or recovered
  absl::Duration listened_;                   // since the start, or the last hello of a voter with a lower id
};

}  // namespace synod::node
