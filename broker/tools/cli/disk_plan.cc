#include "broker/tools/cli/disk_plan.h"

#include <algorithm>
#include <functional>
#include <map>

#include "absl/strings/str_cat.h"
#include "broker/tools/cli/broker_connections.h"
#include "coordinator/cli/format.h"

namespace synod::cli {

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
    int64_t free = directory.free_bytes;
    for (const auto& [name, copied] : directory.incoming) {
      const kafka::LogDir* const from = usage.Holding(name);
      if (from == nullptr) continue;
      const int64_t left = std::max<int64_t>(from->replicas.at(name) - copied, 0);
      free -= left;
      if (waiting.erase(name) > 0) plan.bytes += left;
      if (directory.path == path) plan.moves[name] = from->path;
    }
    if (directory.path != path && !directory.offline && !directory.cordoned && !slow.contains(directory.path))
      room[directory.path] = free;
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

}  // namespace synod::cli
