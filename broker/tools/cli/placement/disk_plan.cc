#include "broker/tools/cli/placement/disk_plan.h"

#include <algorithm>
#include <functional>
#include <map>
#include <tuple>

#include "absl/strings/str_cat.h"
#include "broker/model/disk_reserve.h"
#include "broker/tools/cli/broker_connections.h"
#include "coordinator/cli/format.h"

namespace synod::cli {
namespace {

// Of a replica that is being copied from another directory of its broker.
int64_t LeftToCopy(const kafka::LogDirUsage& usage, const TopicPartition& name, int64_t copied) {
  const kafka::LogDir* const from = usage.Holding(name);
  return from == nullptr ? 0 : std::max<int64_t>(from->replicas.at(name) - copied, 0);
}

int64_t RoomIn(const kafka::LogDir& directory, const kafka::LogDirUsage& usage) {
  int64_t room = broker::RoomForMoves(directory.free_bytes, directory.total_bytes);
  for (const auto& [name, copied] : directory.incoming) room -= LeftToCopy(usage, name, copied);
  return room;
}

}  // namespace

absl::StatusOr<EmptyingPlan> PlanEmptying(const kafka::LogDirUsage& usage, const std::string& path,
                                          const std::set<std::string>& slow) {
  if (path.size() > 1 && path.ends_with('/')) return PlanEmptying(usage, path.substr(0, path.size() - 1), slow);
  const auto source = std::ranges::find(usage.directories, path, &kafka::LogDir::path);
  if (source == usage.directories.end())
    return absl::NotFoundError("there is no log directory " + path + "; `synod broker disks` lists them");
  if (source->offline)
    return absl::FailedPreconditionError(
        "log directory " + path +
        " is offline and cannot be copied; see docs/runbooks.md#slow-or-offline-log-directory");
  EmptyingPlan plan = {{}, source->replicas.size() + source->incoming.size(), 0, source->cordoned};
  kafka::ReplicaSizes waiting = source->replicas;
  std::map<std::string, int64_t> room;
  for (const kafka::LogDir& directory : usage.directories) {
    for (const auto& [name, copied] : directory.incoming) {
      const kafka::LogDir* const from = usage.Holding(name);
      if (from == nullptr) continue;
      if (waiting.erase(name) > 0) plan.bytes += LeftToCopy(usage, name, copied);
      if (directory.path == path) plan.moves[name] = from->path;
    }
    if (directory.path != path && !directory.offline && !directory.cordoned && !slow.contains(directory.path))
      room[directory.path] = RoomIn(directory, usage);
  }
  std::multimap<int64_t, TopicPartition, std::greater<>> by_size;
  for (const auto& [name, bytes] : waiting) by_size.emplace(bytes, name);
  for (const auto& [bytes, name] : by_size) {
    const auto target = std::ranges::max_element(room, {}, [](const auto& entry) { return entry.second; });
    if (target == room.end() || target->second < bytes) {
      return absl::FailedPreconditionError(
          absl::StrCat("no other log directory is online, not cordoned, and has room for ", ToString(name), " (",
                       HumanBytes(static_cast<uint64_t>(bytes)), "); add one, or use `synod broker drain`"));
    }
    target->second -= bytes;
    plan.moves[name] = target->first;
    plan.bytes += bytes;
  }
  return plan;
}

LogDirRoom::LogDirRoom(const kafka::LogDirUsage& usage, const std::set<std::string>& slow) {
  // The broker uses a cordoned directory only if it has no other.
  const bool has_open =
      std::ranges::any_of(usage.directories, [](const auto& one) { return !one.offline && !one.cordoned; });
  for (const kafka::LogDir& directory : usage.directories) {
    if (directory.offline || directory.free_bytes < 0 || (directory.cordoned && has_open)) continue;
    directories_[directory.path] = {RoomIn(directory, usage), directory.replicas.size(), slow.contains(directory.path)};
  }
}

void LogDirRoom::Reserve(const std::string& path, int64_t bytes) {
  if (const auto found = directories_.find(path); found != directories_.end()) found->second.room -= bytes;
}

std::optional<std::string> LogDirRoom::Take(int64_t bytes) {
  const auto best = std::ranges::max_element(directories_, {}, [bytes](const auto& entry) {
    const Directory& one = entry.second;
    return std::tuple(one.room >= bytes, !one.slow, one.room / static_cast<int64_t>(one.replicas + 1));
  });
  if (best == directories_.end() || best->second.room < bytes) return std::nullopt;
  best->second.room -= bytes;
  ++best->second.replicas;
  return best->first;
}

}  // namespace synod::cli
