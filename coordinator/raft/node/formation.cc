#include "coordinator/raft/node/formation.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "coordinator/base/server_number.h"
#include "coordinator/raft/consensus/quorum.h"

namespace synod::node {
namespace {

constexpr absl::Duration kListenAtLeast = absl::Seconds(2);
constexpr absl::Duration kListenPerLowerId = absl::Seconds(1);
constexpr absl::Duration kNoticeBeforeForming = absl::Milliseconds(500);

// FNV-1a over 64-bit words with a final mix: stable over builds and machines, as it goes into names of ensembles.
class StableHash {
 public:
  void Add(uint64_t word) {
    for (int i = 0; i < 8; ++i) {
      state_ ^= (word >> (8 * i)) & 0xff;
      state_ *= 0x100000001b3u;
    }
  }
  uint64_t Finish() const {
    uint64_t z = state_;
    z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9u;
    z = (z ^ (z >> 27)) * 0x94d049bb133111ebu;
    z ^= z >> 31;
    return z == 0 ? 1 : z;  // 0 means none
  }

 private:
  uint64_t state_ = 0xcbf29ce484222325u;
};

}  // namespace

uint64_t SeedHash(const std::vector<Seed>& seeds) {
  std::vector<std::pair<uint32_t, uint8_t>> lines;
  for (const Seed& seed : seeds) lines.emplace_back(seed.server.value(), static_cast<uint8_t>(seed.role));
  std::sort(lines.begin(), lines.end());
  StableHash hash;
  for (const auto& [server, role] : lines) {
    hash.Add(server);
    hash.Add(role);
  }
  return hash.Finish();
}

EnsembleId FoundingId(const consensus::Configuration& founding) {
  StableHash hash;
  for (const consensus::Member& member : founding.members) {
    if (member.role != consensus::MemberRole::kVoter) continue;
    hash.Add(member.identity.server.value());
    hash.Add(member.identity.storage.value());
  }
  return EnsembleId(hash.Finish());
}

Formation::Formation(consensus::Identity self, std::string address, std::vector<Seed> seeds, bool without_peers,
                     bool wiped, FormationGuards guards)
    : self_(self),
      address_(std::move(address)),
      seeds_(std::move(seeds)),
      without_peers_(without_peers),
      wiped_(wiped),
      guards_(guards),
      seed_hash_(SeedHash(seeds_)) {}

void Formation::Heard(const interfaces::PeerHello& hello) {
  heard_[hello.identity.server] = hello;
  HeardOf(hello.ensemble, hello.lineage);
  for (const Seed& seed : seeds_) {
    if (seed.server == hello.identity.server && IsLowerVoter(seed)) listened_ = absl::ZeroDuration();
  }
}

void Formation::HeardOf(EnsembleId ensemble, const interfaces::Lineage& lineage) {
  if (lineage.is_default()) return;
  Zxid& newest = newest_floors_[lineage.IdOr(ensemble)];
  newest = std::max(newest, lineage.newest_floor());
}

void Formation::Lost(ServerId peer) { heard_.erase(peer); }

bool Formation::IsLowerVoter(const Seed& seed) const {
  return seed.role == consensus::MemberRole::kVoter && ServerNumber(seed.server) < ServerNumber(self_.server);
}

absl::Duration Formation::TimeToListen() const {
  return kListenAtLeast + kListenPerLowerId * std::count_if(seeds_.begin(), seeds_.end(),
                                                            [this](const Seed& seed) { return IsLowerVoter(seed); });
}

bool Formation::AboutToFormAlone() const {
  return without_peers_ && listened_ >= TimeToListen() - kNoticeBeforeForming;
}

std::string Formation::Obstacle(const Seed& seed) const {
  if (seed.server == self_.server) return "";
  const std::string server = absl::StrCat("server ", ServerNumber(seed.server));
  const auto heard = heard_.find(seed.server);
  if (heard == heard_.end()) return server + " has not answered yet";
  if (!heard->second.empty)
    return server + " has no ensemble and cannot help form one: it lost its data or is forming one alone";
  if (heard->second.seed_hash != seed_hash_) return server + " was started with different server.N lines";
  return "";
}

std::string Formation::ObjectionTo(const interfaces::PeerHello& hello) const {
  const EnsembleId lineage = hello.lineage.IdOr(hello.ensemble);
  const uint32_t server = ServerNumber(hello.identity.server);
  if (guards_.lineage != EnsembleId(0) && guards_.lineage != lineage) {
    return absl::StrFormat("server %d belongs to lineage %016x, but ensembleId is %016x", server, lineage.value(),
                           guards_.lineage.value());
  }
  const auto newest = newest_floors_.find(lineage);
  if (newest == newest_floors_.end() || newest->second <= hello.lineage.floor) return "";
  return absl::StrCat("server ", server, " belongs to an ensemble that a restore or recovery has superseded");
}

bool Formation::MayHaveQuorum(const interfaces::PeerHello& hello) const {
  size_t voters = 0;
  for (const consensus::Member& member : hello.configuration.members) {
    if (member.role != consensus::MemberRole::kVoter) continue;
    const ServerId server = member.identity.server;
    const auto heard = heard_.find(server);
    const auto is_server = [server](const Seed& seed) { return seed.server == server; };
    // A server that this one does not dial may be up without being heard.
    if (heard != heard_.end() ? heard->second.identity == member.identity
                              : std::none_of(seeds_.begin(), seeds_.end(), is_server)) {
      ++voters;
    }
  }
  return voters >= consensus::Majority(hello.configuration.VoterCount());
}

std::optional<FormationDecision> Formation::DecideToJoin() const {
  // An observer needs to reach only the leader, so its silent peers say nothing about the quorum.
  const bool observer = std::any_of(seeds_.begin(), seeds_.end(), [this](const Seed& seed) {
    return seed.server == self_.server && seed.role != consensus::MemberRole::kVoter;
  });
  FormationDecision decision;
  for (const auto& [server, hello] : heard_) {
    if (hello.ensemble.value() == 0 || !ObjectionTo(hello).empty()) continue;
    if (decision.ensemble.value() != 0 && decision.ensemble != hello.ensemble) {
      decision.kind = FormationDecision::Kind::kWait;
      decision.reason =
          "the peers belong to different ensembles; check the server.N lines. If --bootstrap ran on several hosts, "
          "keep one and run --rejoin on the others";
      return decision;
    }
    decision.ensemble = hello.ensemble;
    decision.lineage = hello.lineage;
    if (hello.configuration.IsMember(self_)) {
      decision.kind = FormationDecision::Kind::kMember;
      decision.configuration = hello.configuration;
    } else if (decision.kind == FormationDecision::Kind::kWait) {
      // A peer that is itself a guest knows no configuration: it cannot tell whether this storage is listed.
      if (hello.configuration.members.empty()) {
        decision.reason = "an ensemble exists, but none of its members has answered yet";
      } else if (!observer && !MayHaveQuorum(hello)) {
        // K4: joining gains nothing yet, and would tie this directory to an ensemble that may be about to be replaced.
        decision.reason =
            "an ensemble exists, but no majority of its voters has answered; start them and check that this server "
            "reaches them, or use --recover if their data is lost";
      } else {
        decision.kind = FormationDecision::Kind::kGuest;
      }
    }
  }
  return decision.ensemble.value() == 0 ? std::nullopt : std::optional(std::move(decision));
}

std::string Formation::ObjectionToForming() const {
  for (const auto& [server, hello] : heard_) {
    if (hello.ensemble.value() != 0) return ObjectionTo(hello);
  }
  if (guards_.lineage != EnsembleId(0))
    return "ensembleId is set, so this server can only join an existing ensemble; start the other servers";
  if (!newest_floors_.empty()) return "a restored or recovered ensemble exists, but none of its members has answered";
  if (wiped_ && !without_peers_)
    return "this server lost its data and can only join an existing ensemble; start the other servers";
  const auto is_other_voter = [this](const Seed& seed) {
    return seed.role == consensus::MemberRole::kVoter && seed.server != self_.server;
  };
  if (guards_.listen_first && listened_ < TimeToListen() && std::none_of(seeds_.begin(), seeds_.end(), is_other_voter))
    return "listening for an existing ensemble before forming one alone";
  return "";
}

FormationDecision Formation::Decide() const {
  // An ensemble that exists comes first: forming beside it would be a second one (counterexample 16).
  if (std::optional<FormationDecision> join = DecideToJoin()) return *std::move(join);
  FormationDecision decision;
  decision.reason = ObjectionToForming();
  if (!decision.reason.empty()) return decision;

  consensus::Configuration founding;
  for (const Seed& seed : seeds_) {
    if (seed.role != consensus::MemberRole::kVoter) continue;  // observers are added once there is a leader
    if (std::string obstacle = Obstacle(seed); !obstacle.empty()) {
      if (without_peers_ && listened_ >= TimeToListen()) continue;
      decision.reason = std::move(obstacle);
      return decision;
    }
    const consensus::Identity identity = seed.server == self_.server ? self_ : heard_.at(seed.server).identity;
    founding.members.push_back({identity, seed.role, seed.address});
  }
  if (!founding.IsVoter(self_)) {
    decision.reason = "this server is an observer and joins after the voters have formed the ensemble";
    return decision;
  }
  std::sort(founding.members.begin(), founding.members.end(),
            [](const consensus::Member& a, const consensus::Member& b) { return a.identity < b.identity; });
  decision.kind = FormationDecision::Kind::kForm;
  decision.ensemble = FoundingId(founding);
  decision.configuration = std::move(founding);
  return decision;
}

}  // namespace synod::node
