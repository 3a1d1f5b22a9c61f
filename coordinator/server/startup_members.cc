#include "coordinator/server/startup_members.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/raft/interfaces/command_batch.h"
#include "coordinator/server/config/server_list.h"
#include "coordinator/state/statemachine/command_codec.h"
#include "coordinator/state/statemachine/settings.h"

namespace synod::server {
namespace {

bool HasOnlineChange(const consensus::Entry& entry) {
  if (entry.type != consensus::EntryType::kCommands) return false;
  const absl::StatusOr<interfaces::CommandBatch> batch = interfaces::DecodeBatch(*entry.payload);
  return batch.ok() && std::any_of(batch->commands.begin(), batch->commands.end(), [](std::string_view bytes) {
           if (statemachine::PeekVersion(bytes) < statemachine::kOperationsVersion) return false;
           const absl::StatusOr<statemachine::Command> command = statemachine::DecodeCommand(bytes);
           return command.ok() && std::holds_alternative<statemachine::ChangeRosterOp>(command->operation);
         });
}

// The index of the first online change; 0 if it is in the snapshot.
absl::StatusOr<std::optional<LogIndex>> FindOnlineChange(const Disk& disk) {
  constexpr uint64_t kReadBytes = 1 << 20;
  if (!disk.state_machine->Setting(statemachine::kRosterSetting).value_or("").empty()) return LogIndex(0);
  const consensus::RecoveredLog& log = disk.log->recovered();
  for (LogIndex next = log.snapshot_index + 1; next <= log.last;) {
    const auto entries = disk.log->ReadEntries(next, log.last + 1, kReadBytes);
    if (!entries.ok() && !absl::IsDataLoss(entries.status())) return entries.status();
    if (!entries.ok()) {
      ++next;  // repaired later (D6)
      continue;
    }
    const auto found = std::find_if(entries->begin(), entries->end(), HasOnlineChange);
    if (found != entries->end()) return found->index;
    next = entries->back().index + 1;
  }
  return std::nullopt;
}

// The members of the log, at the addresses of the file where it has them.
std::vector<node::Seed> HeldSeeds(const ServerConfig& config, const consensus::Configuration& latest) {
  std::vector<node::Seed> seeds;
  seeds.reserve(latest.members.size());
  for (const consensus::Member& member : latest.members)
    seeds.push_back({member.identity.server, member.role, member.address});
  for (const node::Seed& line : config.seeds) {
    const auto held =
        std::find_if(seeds.begin(), seeds.end(), [&](const node::Seed& seed) { return seed.server == line.server; });
    if (held != seeds.end()) {
      held->address = line.address;
    } else if (line.server == config.id || latest.members.empty()) {
      seeds.push_back(line);
    }
  }
  return seeds;
}

absl::Status AcceptDifferentLines(const ServerConfig& config, const KnownServers& known, const absl::Status& refusal,
                                  Disk* disk) {
  if (config.servers.empty()) return refusal;
  SYNOD_ASSIGN_OR_RETURN(const std::optional<LogIndex> change, FindOnlineChange(*disk));
  // The log is authoritative, and RosterFollower warns if the lines differ from it.
  if (change && *change <= disk->log->recovered().commit) return absl::OkStatus();
  // A server that joined after a change and has only the start of the log so far.
  if (config.reconfig_enabled && known.recorded && EncodeServers(*known.recorded) == EncodeServers(config.seeds))
    return absl::OkStatus();
  if (!change && !(config.reconfig_enabled && config.lineage != EnsembleId(0))) {
    return absl::FailedPreconditionError(absl::StrCat(
        refusal.message(),
        " Use `synod ensemble add` and `remove` to change the membership. If it was changed while this server was "
        "down, set reconfigEnabled=true and the ensembleId that `synod ensemble status` shows."));
  }
  SLOG_WARN(
      "the server.N lines differ from the members that this server knows; it keeps those members until it learns of "
      "an online change. To change the membership, use `synod ensemble add` and `remove`");
  disk->held_seeds = HeldSeeds(config, known.latest);
  return absl::OkStatus();
}

}  // namespace

absl::Status CheckStartupMembers(const ServerConfig& config, storage::FileSystem* fs, Disk* disk) {
  if (disk->directory->ensemble().value() != 0) {
    const consensus::RecoveredLog& log = disk->log->recovered();
    KnownServers known;
    SYNOD_ASSIGN_OR_RETURN(known.recorded, ReadServers(fs, config.data_dir));
    known.earlier = {disk->directory->founding(), log.snapshot_configuration};
    for (const auto& [index, configuration] : log.configurations) known.earlier.push_back(configuration);
    known.latest = known.earlier.back();
    disk->has_peers = std::any_of(known.latest.members.begin(), known.latest.members.end(),
                                  [&](const consensus::Member& member) { return member.identity.server != config.id; });
    const absl::Status same = CheckServers(config.seeds, config.id, known);
    if (!same.ok()) return AcceptDifferentLines(config, known, same, disk);
  }
  return WriteServers(fs, config.data_dir, config.seeds);
}

}  // namespace synod::server
