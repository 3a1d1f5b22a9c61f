#include "tests/sim/sim_run.h"

#include <algorithm>
#include <cstdio>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "tests/sim/aging_run.h"
#include "tests/sim/bare_client.h"
#include "tests/sim/cast.h"
#include "tests/sim/count_limits.h"
#include "tests/sim/fault_plan.h"
#include "tests/sim/faults.h"
#include "tests/sim/library_client.h"
#include "tests/sim/old_copy_run.h"
#include "tests/sim/quorum_model.h"
#include "tests/sim/scenario.h"
#include "tests/sim/sim_judge.h"
#include "tests/sim/sim_limits.h"

namespace synod::sim {
namespace {

constexpr uint64_t kCostlyChecksEvery = 200;                  // events
constexpr absl::Duration kLivenessPhase = absl::Seconds(20);  // a client may just have left for half of it
constexpr uint64_t kOldCopyEvery = 4;                         // seeds
constexpr uint64_t kAgingEvery = 8;                           // seeds; other ones
constexpr uint64_t kLastingCutEvery = 4;                      // seeds; other ones again
constexpr uint64_t kCountLimitsEvery = 7;                     // seeds
constexpr size_t kPendingMax = 100'000;                       // messages under way and timers

class Ensemble {
 public:
  explicit Ensemble(const RunOptions& options)
      : options_(options),
        world_(options.seed),
        random_(world_.random().Fork()),
        scenario_(DrawScenario(options.machines, &random_)),
        network_(&world_),
        truth_(&world_, scenario_.servers[0].watch_window_bytes),
        plan_(options.seed, options.faults, options.on_fault),
        faults_(&world_, &network_, &cast_, &plan_, &counts_, [this](const std::string& what) { Say(what); }) {
    world_.keeps_diary = options.verbose;
    network_.distance_max = scenario_.distance_max;
    cast_.voters = scenario_.voters;
    cast_.changes_roster = scenario_.changes_roster;
    for (const ServerOptions& server : scenario_.servers) {
      cast_.servers.push_back(
          std::make_unique<SimServer>(&world_, &network_, &invariants_, &truth_, ServerId(cast_.servers.size() + 1),
                                      server, [this](SimServer* of, Moment moment) { OnMoment(of, moment); }));
    }
    const PickServer pick = [this](Random* random) {
      return cast_.servers[random->Below(cast_.servers.size())]->endpoint();
    };
    for (const ClientOptions& client : scenario_.clients) {
      const int id = static_cast<int>(cast_.clients.size());
      if (client.kind == ClientKind::kLibrary) {
        cast_.clients.push_back(
            std::make_unique<LibraryClient>(&world_, &truth_, id, client, cast_.servers.size(),
                                            [this](size_t server) { return cast_.servers[server]->endpoint(); }));
      } else {
        cast_.clients.push_back(std::make_unique<BareClient>(&world_, &truth_, id, client, pick));
      }
    }
    for (auto [path, recursive, except] :
         {std::tuple("/", true, ""), std::tuple("/", true, "/seq"), std::tuple("/seq", true, ""),
          std::tuple("/k1", false, ""), std::tuple("/eph", false, ""), std::tuple("/ttl", true, "")}) {
      cast_.followers.push_back(std::make_unique<SimFollower>(&world_, &truth_, path, recursive, except, pick));
    }
  }

  ~Ensemble() {
    for (const auto& server : cast_.servers) cast_.Broken(server->incarnation());
    cast_.servers.clear();
  }

  RunResult Run() {
    if (const std::optional<CrashPoint>& point = options_.crash_point) {
      SimServer& server = *cast_.servers[point->server];
      point->sync_fails ? server.FailSync(point->sync) : server.VanishAtSync(point->sync);
    }
    for (const auto& server : cast_.servers) server->Start();
    MakeParents();
    for (const auto& client : cast_.clients) client->Start();
    for (const auto& follower : cast_.followers) follower->Start();
    // SimLimits deletes all limits, which the judge of the counts does not expect.
    if (options_.seed % kCountLimitsEvery == 0 && !SeedHasLimits(options_.seed)) count_limits_.Start();
    faults_.Begin();
    if (SeedHasLimits(options_.seed)) limits_.Begin();
    faults_.PlanDeparture(options_.busy);
    StepUntil(world_.now() + options_.busy, nullptr);
    if (!failure_.empty()) return Result();
    faults_.End();
    limits_.End();
    count_limits_.Stop();
    ObserveSurvivors();
    if (options_.seed % kLastingCutEvery == 3 && scenario_.voters >= 3 && !cast_.changes_roster && !faults_.departed())
      FinishUnderCut();
    for (const auto& client : cast_.clients) client->Finish();
    const absl::Duration end = world_.now();
    // A slow worker needs most of the phase to read a snapshot in hundreds of tiny chunks, and it may be sent twice.
    world_.workers_slow_until = end + kLivenessPhase / 2;
    // A target without a majority is withdrawn only after that time (M3).
    const absl::Duration withdrawal = cast_.changes_roster ? node::RosterPlanner::kStallTimeout : absl::ZeroDuration();
    StepUntil(world_.now() + kLivenessPhase + withdrawal, [this] { return Quiet(); });
    if (faults_.departed()) {
      ObserveSurvivors();
      const bool must_serve = model_.MustServe();
      ++counts_[must_serve ? "survivors that had to serve" : "survivors without a sure majority"];
      if (!must_serve && !Quiet()) return Result();
    }
    if (failure_.empty() && !Quiet()) Fail(WhyNotQuiet());
    counts_["ms until all was well"] += static_cast<uint64_t>(absl::ToInt64Milliseconds(world_.now() - end));
    if (failure_.empty()) Judge();
    return Result();
  }

 private:
  // ---- driving ----

  void StepUntil(absl::Duration end, const std::function<bool()>& done) {
    int since_check = 0;
    while (failure_.empty() && world_.now() < end && world_.Step()) {
      if (invariants_.violation()) return Fail(*invariants_.violation());
      if (truth_.violation()) return Fail(*truth_.violation());
      for (auto& client : cast_.clients) {
        if (client->violation()) return Fail(*client->violation());
      }
      for (auto& follower : cast_.followers) {
        if (follower->violation()) return Fail(*follower->violation());
      }
      for (auto& server : cast_.servers) {
        if (server->fatal()) return Fail(*server->fatal());
      }
      if (++steps_ % kCostlyChecksEvery == 0) {
        CheckBounds();
        CheckSignsOfLife();
        if (const std::optional<std::string> wrong = count_limits_.Judge()) Fail(*wrong);
      }
      faults_.LookAfter();
      if (options_.verbose) TellLeaders();
      if (done != nullptr && ++since_check >= 200) {
        since_check = 0;
        if (done()) return;
      }
    }
  }

  void OnMoment(SimServer* server, Moment moment) {
    if (moment == Moment::kElection) last_led_term_ = std::max(last_led_term_, server->node()->term());
    faults_.OnMoment(server, moment);
  }

  // An earlier leader may not know yet that it is none, and can end no session any more.
  void CheckSignsOfLife() {
    for (const auto& server : cast_.servers) {
      if (!server->up() || !server->node()->leading() || server->node()->term() != last_led_term_) continue;
      if (const std::optional<std::string> wrong = JudgeSignsOfLife(server->Silences(), cast_.clients)) Fail(*wrong);
    }
  }

  void CheckBounds() {
    if (world_.pending() > kPendingMax) Fail("a storm of messages (L11)");
    for (const auto& server : cast_.servers) {
      if (!server->up()) continue;
      if (const std::string beyond = server->BeyondBounds(); !beyond.empty()) Fail(beyond);
    }
  }

  void Fail(const std::string& why) {
    if (!failure_.empty()) return;
    failure_ = absl::StrCat("at ", absl::FormatDuration(world_.now()), ": ", why);
    if (!world_.diary().empty()) std::fprintf(stderr, "the last moments again, with what clients did:\n");
    for (const auto& [time, line] : world_.diary()) Tell(time, line);
  }

  void Say(const std::string& what) {
    if (!options_.verbose) return;
    Tell(world_.now(), what);
    world_.Note(what);
  }
  static void Tell(absl::Duration when, const std::string& what) {
    std::fprintf(stderr, "%10.6f %s\n", absl::ToDoubleSeconds(when), what.c_str());
  }

  // The parents of what the clients create, by unary calls that are repeated until they are there.
  void MakeParents() {
    world_.At(absl::Milliseconds(300), [this] {
      std::optional<Endpoint> server = cast_.servers[random_.Below(cast_.servers.size())]->endpoint();
      if (!server) return MakeParents();
      server->loop->Post([service = server->service] {
        for (const char* path : {"/seq", "/eph", "/ttl"}) {
          service::CallRequest call;
          service::CreateOp create;
          create.path = path;
          create.on_existing = service::OnExisting::kKeep;
          call.request.operation = std::move(create);
          service->Call(std::move(call), [](service::Reply) {});
        }
      });
      // The server may die with the calls.
      world_.At(absl::Seconds(3), [this] {
        for (auto& s : cast_.servers) {
          parents_there_ |= s->up() && s->state_machine()->tree().Has("/seq") && s->state_machine()->tree().Has("/ttl");
        }
        if (!parents_there_) MakeParents();
      });
    });
  }

  // Who leads, whenever it changes: the thread of the story.
  void TellLeaders() {
    for (const auto& server : cast_.servers) {
      Term& told = told_[server->id()];
      const Term leads = server->up() && server->node()->leading() ? server->node()->term() : Term(0);
      if (std::exchange(told, leads) == leads) continue;
      Say(leads == Term(0) ? absl::StrCat("server ", server->id().value(), " does not lead any more")
                           : absl::StrCat("server ", server->id().value(), " leads in term ", leads.value()));
    }
  }

  // ---- the end ----

  // The leader and one follower stay cut, in one direction or both, until every client has all its answers.
  void FinishUnderCut() {
    const auto whole = [this] {
      return cast_.Leader() != nullptr && std::ranges::all_of(cast_.servers, [this](const auto& server) {
               return server->up() && Ready(*server) && cast_.Complete(server->node()->Status()) &&
                      server->node()->Status().core.damaged.empty();
             });
    };
    StepUntil(world_.now() + kLivenessPhase / 4, whole);
    if (!failure_.empty() || !whole()) return;  // the check after the cut would blame it for that
    const ServerId leader = cast_.Leader()->id(), follower(leader.value() % scenario_.voters + 1);
    const uint64_t directions = random_.Between(1, 3);
    Say(absl::StrCat("a lasting cut between the servers ", leader.value(), " and ", follower.value()));
    if ((directions & 1) != 0) network_.Sever(leader, follower);
    if ((directions & 2) != 0) network_.Sever(follower, leader);
    StepUntil(world_.now() + absl::Seconds(2), nullptr);
    for (const auto& client : cast_.clients) client->Finish();
    const auto answered = [this] {
      return std::ranges::all_of(cast_.clients, [](const auto& client) { return client->Finished(); });
    };
    StepUntil(world_.now() + kLivenessPhase, answered);
    if (!answered()) Fail("no progress under a lasting cut; " + WhyNotQuiet());
    ++counts_["lasting cuts"];
    network_.Mend();
  }

  void ObserveSurvivors() {
    model_.intact.clear();
    for (const auto& server : cast_.servers) {
      if (server->retired()) continue;
      server->Start();  // it may be between two incarnations
      if (!server->up()) continue;
      const node::NodeStatus status = server->node()->Status();
      const bool complete = status.core.damaged.empty() && status.core.vote_end.index == status.core.last;
      // Only real damage is an excuse.
      if (complete || !server->disks()->spoiled())
        model_.intact.emplace(server->id().value(), server->identity().storage.value());
      std::vector<QuorumModel::Voter> voters;
      for (const consensus::Member& member : status.configuration.members) {
        if (member.role == consensus::MemberRole::kVoter)
          voters.emplace_back(member.identity.server.value(), member.identity.storage.value());
      }
      if (!voters.empty()) model_.configurations.insert(std::move(voters));
    }
  }

  // Whether it has to end up with the leader's state. Without an operator, a membership change may stay unfinished.
  bool MustFollow(SimServer& server) {
    if (server.retired() || !cast_.Listed(server)) return false;
    if (!faults_.departed() || !cast_.changes_roster) return true;
    return !server.up() || cast_.Leader()->node()->Status().configuration.IsMember(server.identity());
  }

  // M4: allowed only for the moment in which its clients read the new list.
  static bool ServesThoughRemoved(SimServer& server) {
    const std::optional<Endpoint> endpoint = server.endpoint();
    return endpoint && server.node()->Status().removed && endpoint->service->Stats().sessions_served > 0;
  }

  // Clients move away from a server that is not ready, so their progress does not show it.
  static bool Ready(SimServer& server) {
    const std::optional<Endpoint> endpoint = server.endpoint();
    return endpoint && endpoint->service->Status().ready;
  }

  bool Quiet() {
    if (!parents_there_) return false;  // calls are under way
    for (auto& client : cast_.clients) {
      if (!client->Finished()) return false;
    }
    for (auto& follower : cast_.followers) {
      if (!follower->CaughtUp()) return false;
    }
    // A leader whose own entry is committed: what an earlier one acknowledged is committed too, and everywhere the same
    // is applied.
    SimServer* leader = cast_.Leader();
    if (leader == nullptr || !leader->node()->LeadingAndCaughtUp()) return false;
    if (HasChildren(*leader->state_machine(), "/ttl")) return false;  // their time is over soon
    LogIndex applied = leader->node()->Status().core.last;
    for (auto& server : cast_.servers) {
      if (faults_.departed() && !MustFollow(*server)) continue;
      if (!server->up()) return false;
      node::NodeStatus status = server->node()->Status();
      if (!cast_.Listed(*server)) {
        if (status.started && (!status.removed || server->endpoint()->service->Status().refusal.empty())) return false;
        if (ServesThoughRemoved(*server)) return false;
        continue;
      }
      if (!status.started || !status.core.damaged.empty()) return false;
      if (!faults_.departed() && !cast_.Complete(status)) return false;
      if (status.applied != applied || !Ready(*server)) return false;
    }
    return true;
  }

  std::string WhyNotQuiet() {
    std::string why = "not quiet long after the faults stopped:";
    for (auto& server : cast_.servers) {
      if (!server->up()) {
        absl::StrAppend(&why, " [", server->id().value(), server->retired() ? " gone]" : " down]");
        continue;
      }
      node::NodeStatus s = server->node()->Status();
      absl::StrAppend(&why, " [", server->id().value(), s.started ? "" : " not started", " role ",
                      static_cast<int>(s.core.role), " term ", s.core.term.value(), " leader ", s.core.leader.value(),
                      " last ", s.core.last.value(), " commit ");
      absl::StrAppend(&why, s.core.commit.value(), " applied ", s.applied.value(), " damaged ", s.core.damaged.size(),
                      " voters ", s.configuration.VoterCount(), s.removed ? " removed" : "",
                      s.roster.state.changing() ? " changing" : "", Ready(*server) ? "" : " not ready",
                      ServesThoughRemoved(*server) ? " serves sessions (M4)]" : "]");
    }
    for (size_t i = 0; i < cast_.clients.size(); ++i) {
      if (!cast_.clients[i]->Finished()) absl::StrAppend(&why, " [client ", i, " waits]");
    }
    return why;
  }

  void Judge() {
    statemachine::StateMachine& state = *cast_.Leader()->state_machine();
    for (auto& server : cast_.servers) {
      if (!MustFollow(*server)) continue;
      statemachine::StateMachine& other = *server->state_machine();
      if (other.digest() != state.digest())
        return Fail(absl::StrCat("the digest of server ", server->id().value(), " differs (D13)"));
      if (other.digest() != other.ComputeDigest()) return Fail("an incremental digest is not the computed one (D13)");
      if (const std::string leftovers = server->Leftovers(); !leftovers.empty()) return Fail(leftovers);
    }
    for (const auto& server : cast_.servers) {
      if (server->Counts()["protocol errors"] > 0) return Fail("a good client was sent away for a protocol error");
    }
    testing::RegisterHistory history;
    for (auto& client : cast_.clients) {
      testing::RegisterHistory part = client->TakeHistory();
      history.insert(history.end(), part.begin(), part.end());
    }
    counts_["unknown writes"] +=
        static_cast<uint64_t>(std::count_if(history.begin(), history.end(), [](const auto& op) {
          return op.outcome == testing::RegisterOutcome::kUnknown;
        }));
    for (std::optional<std::string> wrong :
         {JudgeSequential(state, cast_.clients), JudgeEphemerals(state),
          JudgeTtl(truth_, cast_.clients, scenario_.time_per_mille), JudgeHistory(history, options_.verbose)}) {
      if (wrong) return Fail(*wrong);
    }
  }

  RunResult Result() {
    for (const auto& client : cast_.clients) {
      for (const auto& [name, count] : client->counts()) counts_[name] += count;
    }
    for (const auto& follower : cast_.followers) {
      counts_["followed events"] += follower->events();
      counts_["resumed"] += follower->resumed();
      counts_["cursors lost"] += follower->lost();
    }
    for (const auto& server : cast_.servers) {
      for (const auto& [name, count] : server->Counts()) counts_[name] += count;
      if (server->disks()->files()->failed_path().find("/spare-") != std::string::npos) ++counts_["failed spares"];
      counts_["snapshots"] += server->up() && server->node()->Status().snapshot_index.value() > 0 ? 1 : 0;
    }
    if (SimServer* const leader = cast_.Leader()) counts_["terms"] += leader->node()->term().value();
    counts_["messages dropped"] += network_.messages_dropped();
    counts_["simulated seconds"] += static_cast<uint64_t>(absl::ToInt64Seconds(world_.now()));
    std::vector<uint64_t> syncs;
    for (const auto& server : cast_.servers) syncs.push_back(server->syncs());
    return {failure_, counts_, world_.events(), world_.trace(), plan_.struck(), syncs};
  }

  const RunOptions options_;
  World world_;
  Random random_;
  const Scenario scenario_;
  SimNetwork network_;
  consensus::Invariants invariants_;
  EventTruth truth_;
  RunCounts counts_;
  Cast cast_;
  CountLimits count_limits_{&world_, &cast_, options_.seed};
  bool parents_there_ = false;
  FaultPlan plan_;
  EnsembleFaults faults_;
  SimLimits limits_{&world_, &cast_, &plan_, &counts_};
  QuorumModel model_;
  std::map<ServerId, Term> told_;
  Term last_led_term_;
  uint64_t steps_ = 0;
  std::string failure_;
};

}  // namespace

RunResult RunEnsemble(const RunOptions& options) {
  RunResult result = Ensemble(options).Run();
  const bool old_copy = options.seed % kOldCopyEvery == 0;
  if (!result.failure.empty() || options.crash_point || (!old_copy && options.seed % kAgingEvery != 1)) return result;
  AddRun(old_copy ? RunOldCopy(options) : RunAging(options), &result);
  return result;
}

void AddRun(const RunResult& further, RunResult* result) {
  result->failure = further.failure;
  result->trace ^= further.trace;
  for (const auto& [name, count] : further.counts) result->counts[name] += count;
}

std::string ToString(const RunCounts& counts) {
  std::string text;
  for (const auto& [name, count] : counts) absl::StrAppend(&text, text.empty() ? "" : ", ", name, " ", count);
  return text;
}

}  // namespace synod::sim
