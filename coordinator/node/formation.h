// When does an empty server form an ensemble, and when does it join one? (D10, D11; counterexamples 16 and 22)
//
// Pure: it is told what peers say of themselves and answers with a decision.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "coordinator/consensus/types.h"
#include "coordinator/interfaces/transport.h"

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
  consensus::Configuration configuration;  // kForm, kMember
  std::string reason;                      // kWait: what is missing, for the log
};

class Formation {
 public:
  // `wiped`: this storage replaces a lost one. It may join, and never form (D10): what was lost may have been
  // acknowledged. `without_peers`: it may form all the same, and with the voters that answered, but only after it has
  // listened for 2 s plus 1 s for each voter with a lower id. Of servers that reach each other the lowest forms first,
  // and the others join it.
  Formation(consensus::Identity self, std::string address, std::vector<Seed> seeds, bool without_peers,
            bool wiped = false);

  void Heard(const interfaces::PeerHello& hello);
  void Lost(ServerId peer);
  // The server has been listening for another `time`.
  void Advance(absl::Duration time) { listened_ += time; }
  // It is about to form without some voters. Its hello must then stop saying "empty", so that no peer counts it as a
  // founder of another ensemble; a peer that already did has time to say so.
  bool AboutToFormAlone() const;
  // REQUIRES the own storage is empty and has joined no ensemble.
  FormationDecision Decide() const;

 private:
  // Why `seed` cannot be a founder now; empty if it can.
  std::string Obstacle(const Seed& seed) const;
  bool IsLowerVoter(const Seed& seed) const;
  absl::Duration TimeToListen() const;

  const consensus::Identity self_;
  const std::string address_;
  const std::vector<Seed> seeds_;
  const bool without_peers_;
  const bool wiped_;
  const uint64_t seed_hash_;
  std::map<ServerId, interfaces::PeerHello> heard_;
  absl::Duration listened_;  // since the start, or the last hello of a voter with a lower id
};

}  // namespace synod::node
