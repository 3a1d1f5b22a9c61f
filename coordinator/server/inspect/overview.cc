#include "coordinator/server/inspect/overview.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/printable.h"
#include "coordinator/server/inspect/ensemble_view.h"
#include "coordinator/server/inspect/health.h"

namespace synod::inspect {
namespace {

std::string ProblemOf(const ServerView& server, const EnsembleView& view) {
  const v1::PeerState& state = *server.state;
  if (!state.refusal().empty()) return Printable(state.refusal());
  if (state.writes_stopped()) return "writes are stopped";
  if (state.role() == "starting") return "has not joined an ensemble yet";
  if (!view.leader) return "no quorum";
  if (!server.up) return "not following the leader";
  if (state.damaged_records() != 0) return absl::StrCat("damaged log records: ", state.damaged_records());
  if (!state.report().problem().empty()) return Printable(state.report().problem());
  if (state.disk_low()) return "low on disk space";
  if (state.slow_sync_ms() != 0) return absl::StrCat("log syncs take ", state.slow_sync_ms(), " ms");
  if (state.refusing_growth()) return "refuses writes that add data";
  return server.lagging() || !state.report().ready() ? "catching up" : "";
}

std::string RoleOf(const ServerView& server, const EnsembleView& view) {
  const auto& diverged = view.best->diverged_peers();
  if (std::find(diverged.begin(), diverged.end(), server.id) != diverged.end()) return "diverged";
  if (server.state == nullptr) {
    if (!server.reachable || !server.up) return "unreachable";
    return view.leader == server.id ? "leader" : server.voter ? "follower" : "observer";
  }
  const std::string& role = server.state->role();
  if (server.state->removed()) return "removed";
  if (role == "leader" && view.leader != server.id) return "candidate";  // it has lost its majority or its term
  return role == "learner" ? "observer" : Printable(role);
}

}  // namespace

v1::OverviewReply OverviewOf(uint32_t self, const Answers& answers) {
  const EnsembleView view = ViewOf(self, answers);
  v1::OverviewReply reply;
  *reply.mutable_health() = AssessHealth(view);
  reply.set_quorum(view.leader.has_value());
  if (view.leader) reply.set_leader_id(*view.leader);
  reply.set_term(view.term);
  reply.set_failures_tolerated(view.failures_tolerated());
  reply.set_znodes(view.best->znodes());
  reply.set_sessions(view.best->sessions());
  for (const ServerView& server : view.servers) {
    v1::ServerOverview* out = reply.add_servers();
    out->set_id(server.id);
    out->set_address(server.address);
    out->set_voter(server.voter);
    out->set_role(RoleOf(server, view));
    out->set_self(server.id == self);
    if (server.state == nullptr) continue;
    v1::ServerReport* report = out->mutable_report();
    *report = server.state->report();
    report->set_ready(report->ready() && view.leader.has_value());
    report->set_problem(ProblemOf(server, view));
    report->clear_lag_entries();
    if (server.lag) report->set_lag_entries(*server.lag);
    // The pages make a link of it.
    const std::string& url = report->console_url();
    if (!absl::StartsWith(url, "http://") && !absl::StartsWith(url, "https://")) report->clear_console_url();
    reply.set_watches(reply.watches() + server.state->watches());
    reply.set_connections(reply.connections() + report->connections());
    if (server.state->tenants_limited()) reply.set_tenants_limited(true);
    if (!server.state->short_resources().empty()) reply.set_resources_short(true);
    reply.mutable_accepted_losses()->MergeFrom(server.state->accepted_losses());
  }
  std::sort(reply.mutable_accepted_losses()->pointer_begin(), reply.mutable_accepted_losses()->pointer_end(),
            [](const v1::AcceptedLoss* a, const v1::AcceptedLoss* b) {
              return std::pair(a->time_ms(), a->server_id()) < std::pair(b->time_ms(), b->server_id());
            });
  return reply;
}

}  // namespace synod::inspect
