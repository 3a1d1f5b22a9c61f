// session list, session show, session expire.
#include <memory>
#include <optional>
#include <ostream>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "coordinator/base/printable.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/ensemble/inspection_client.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/json_output.h"

namespace synod::cli {
namespace {

using SessionVerb = int (*)(Environment& env, InspectionClient& client, uint64_t id);

int SessionReadFailed(Environment& env, const absl::Status& status) {
  return absl::IsCancelled(status) ? env.Interrupted() : env.Fail(status);
}

int NoSuchSession(Environment& env, uint64_t id) {
  return env.Refuse("session " + SessionIdText(id) + " does not exist; `synod session list` shows the sessions");
}

// `complete`: every server answered, so a session that none of them knows is not connected.
JsonValue SessionInfoJson(const v1::SessionInfo& session, bool complete) {
  const bool connected = session.has_server_id();
  return {{"id", SessionIdText(session.id())},
          {"connected", connected || complete ? JsonValue(connected) : JsonValue()},
          {"server_id", connected ? JsonValue(session.server_id()) : JsonValue()},
          {"address", session.has_address() ? JsonValue(session.address()) : JsonValue()},
          {"protocol", session.has_protocol() ? JsonValue(session.protocol()) : JsonValue()},
          {"timeout_ms", session.timeout_ms()},
          {"ephemerals", session.ephemerals()},
          {"watches", session.has_watches() ? JsonValue(session.watches()) : JsonValue()},
          {"identities", std::vector<std::string>(session.identities().begin(), session.identities().end())}};
}

std::vector<std::string> SessionHead() {
  return {"SESSION", "SERVER", "ADDRESS", "PROTOCOL", "TIMEOUT", "EPHEMERALS", "WATCHES", "IDENTITIES"};
}

std::vector<std::string> SessionRow(const v1::SessionInfo& session) {
  return {SessionIdText(session.id()),
          session.has_server_id() ? absl::StrCat(session.server_id()) : "-",
          session.has_address() ? session.address() : "-",
          session.has_protocol() ? session.protocol() : "-",
          absl::StrFormat("%g s", session.timeout_ms() / 1000.0),
          absl::StrCat(session.ephemerals()),
          session.has_watches() ? absl::StrCat(session.watches()) : "-",
          session.identities().empty() ? "-" : absl::StrJoin(session.identities(), ", ")};
}

// Moves the client to a server with a quorum, if there is one.
absl::StatusOr<v1::OverviewReply> ChooseSessionServer(Environment& env, InspectionClient& client) {
  absl::StatusOr<v1::OverviewReply> overview = client.AwaitOverview();
  if (overview.ok() && !overview->quorum()) env.Notice("no coordinator has a quorum, so this may be out of date");
  return overview;
}

int ListAllSessions(Environment& env, InspectionClient& client, uint64_t) {
  if (const auto chosen = ChooseSessionServer(env, client); !chosen.ok())
    return SessionReadFailed(env, chosen.status());
  std::vector<std::vector<std::string>> rows = {SessionHead()};
  std::string missing;
  for (uint64_t after = 0;;) {
    const absl::StatusOr<v1::ListSessionsReply> page = client.ListSessions(after);
    if (!page.ok()) return SessionReadFailed(env, page.status());
    if (!page->missing_servers().empty()) missing = ServerIdsText(page->missing_servers());
    for (const v1::SessionInfo& session : page->sessions()) {
      if (env.settings.json) {
        env.io.out << JsonText(SessionInfoJson(session, page->missing_servers().empty())) << "\n";
      } else {
        rows.push_back(SessionRow(session));
      }
    }
    if (!page->has_next()) break;
    after = page->next();
  }
  if (!env.settings.json) env.io.out << AlignedTable(std::move(rows));
  env.io.out.flush();
  if (!missing.empty()) env.Notice(missing + " did not answer; a session without a server may be connected there");
  return kExitOk;
}

int ShowOneSession(Environment& env, InspectionClient& client, uint64_t id) {
  const absl::StatusOr<v1::OverviewReply> overview = ChooseSessionServer(env, client);
  if (!overview.ok()) return SessionReadFailed(env, overview.status());
  v1::SessionInfo session;
  std::vector<std::string> paths;
  for (std::string after;;) {
    const absl::StatusOr<v1::GetSessionReply> page = client.GetSession(id, after);
    if (absl::IsNotFound(page.status())) return NoSuchSession(env, id);
    if (!page.ok()) return SessionReadFailed(env, page.status());
    session = page->session();
    paths.insert(paths.end(), page->ephemeral_paths().begin(), page->ephemeral_paths().end());
    if (!page->has_next()) break;
    after = page->next();
  }
  if (env.settings.json) {
    bool complete = true;
    for (const v1::ServerOverview& server : overview->servers()) complete = complete && server.has_report();
    JsonValue json = SessionInfoJson(session, complete);
    json["ephemeral_paths"] = paths;
    env.io.out << JsonText(json) << std::endl;
    return kExitOk;
  }
  env.io.out << AlignedTable({SessionHead(), SessionRow(session)});
  if (!paths.empty()) env.io.out << "\nEPHEMERAL ZNODES\n";
  for (const std::string& path : paths) env.io.out << Printable(path) << "\n";
  env.io.out.flush();
  if (paths.size() < session.ephemerals()) env.Notice("ephemeral znodes that an ACL hides from you are not listed");
  return kExitOk;
}

int ExpireOneSession(Environment& env, InspectionClient& client, uint64_t id) {
  // A hung server would leave the outcome unknown, so one that answers is found first.
  if (const auto chosen = client.AwaitOverview(); !chosen.ok()) return SessionReadFailed(env, chosen.status());
  bool uncertain = false;
  const absl::Status status = client.ExpireSession(id, &uncertain);
  const std::string name = SessionIdText(id);
  if (status.ok() || (uncertain && absl::IsNotFound(status))) {
    env.io.out << (env.settings.json ? JsonText({{"id", name}, {"expired", true}}) : "Expired session " + name)
               << std::endl;
    return kExitOk;
  }
  if (absl::IsNotFound(status)) return NoSuchSession(env, id);
  if (!uncertain) return SessionReadFailed(env, status);
  const std::string advice = "session " + name + " may have been expired; check with `synod session show " + name + "`";
  if (absl::IsCancelled(status)) return env.Interrupted(advice);
  env.Fail(absl::UnavailableError(absl::StrCat(advice, " (", status.message(), ")")));
  return kExitUnknown;
}

int RunSessionVerb(Environment& env, SessionVerb verb, const std::optional<std::string>& id_text) {
  const std::optional<int64_t> id = id_text.has_value() ? ParseSessionId(*id_text) : 0;
  if (!id.has_value())
    return env.UsageError("ID must be a nonzero session ID in decimal or 0x hexadecimal, got \"" + *id_text + "\"");
  const Interrupts interrupts;
  const std::unique_ptr<InspectionClient> client = InspectionClient::Create(env, &interrupts);
  return client == nullptr ? kExitUsage : verb(env, *client, static_cast<uint64_t>(*id));
}

}  // namespace

void AddSession(CLI::App& app, Environment& env, Run& run) {
  CLI::App* session = app.add_subcommand("session", "List the clients' sessions, or expire one");
  session->require_subcommand(1);
  session->footer(
      "Expiring a session needs an administrator. If adminUsers is set, listing and showing do too.\n"
      "Examples:\n"
      "  synod session list\n"
      "  synod session show 0x1000000a4\n"
      "  synod session expire 0x1000000a4 --auth-file /var/lib/synod/synod-admin.token");
  session->add_subcommand("list", "List the sessions of all coordinators")->callback([&env, &run] {
    run = [&env] { return RunSessionVerb(env, &ListAllSessions, std::nullopt); };
  });
  const auto add = [&](const char* name, const char* description, SessionVerb verb) {
    auto id = std::make_shared<std::string>();
    CLI::App* command = session->add_subcommand(name, description);
    command->add_option("ID", *id, "The session ID (decimal or 0x hexadecimal)")->required();
    command->callback([id, verb, &env, &run] { run = [id, verb, &env] { return RunSessionVerb(env, verb, *id); }; });
  };
  add("show", "Show a session and its ephemeral znodes", &ShowOneSession);
  add("expire", "End a session and delete its ephemeral znodes", &ExpireOneSession);
}

}  // namespace synod::cli
