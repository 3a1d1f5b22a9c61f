// The floor plan as a table, and what an #include says against it.
#include <algorithm>
#include <map>
#include <optional>

#include "tests/lint/lint.h"

namespace synod::lint {
namespace {

// Everything in the same part of the source.
constexpr std::string_view kAll = "*";

using Plan = std::map<std::string, std::vector<std::string_view>, std::less<>>;

// A folder may include itself, `coordinator/base`, and what stands on its line. "proto" is the generated code of
// proto/. CMake's DEPS in the CMakeLists.txt of coordinator/ and broker/ say the same to the linker.
const Plan& FloorPlan() {
  static const auto* const kPlan = new Plan{
      {"coordinator/base", {}},
      {"coordinator/process", {}},
      {"coordinator/tls", {}},
      {"coordinator/auth", {}},
      {"coordinator/audit", {}},
      {"coordinator/runtime", {"coordinator/process"}},
      {"coordinator/net", {"coordinator/tls", "coordinator/process"}},
      {"coordinator/consensus", {}},
      {"coordinator/http", {"coordinator/audit", "coordinator/tls"}},
      {"coordinator/access", {}},
      {"coordinator/tree", {"coordinator/access"}},
      {"coordinator/sessions", {}},
      {"coordinator/roster", {}},
      {"coordinator/watches", {"coordinator/tree"}},
      {"coordinator/interfaces", {"coordinator/consensus"}},
      {"coordinator/statemachine",
       {"coordinator/roster", "coordinator/access", "coordinator/tree", "coordinator/sessions",
        "coordinator/interfaces", "proto"}},
      {"coordinator/node", {"coordinator/roster", "coordinator/consensus", "coordinator/interfaces"}},
      {"coordinator/storage/files", {}},
      {"coordinator/storage",
       {"coordinator/storage/files", "coordinator/interfaces", "coordinator/consensus", "proto"}},
      {"coordinator/backup",
       {"coordinator/statemachine", "coordinator/storage/files", "coordinator/interfaces", "coordinator/consensus"}},
      {"coordinator/transport",
       {"coordinator/tls", "coordinator/net", "coordinator/process", "coordinator/interfaces", "coordinator/consensus",
        "proto"}},
      {"coordinator/service",
       {"coordinator/audit", "coordinator/roster", "coordinator/node", "coordinator/statemachine",
        "coordinator/watches", "coordinator/sessions", "coordinator/tree", "coordinator/access"}},
      {"coordinator/inspect",
       {"coordinator/audit", "coordinator/roster", "coordinator/service", "coordinator/tree", "coordinator/access",
        "proto"}},
      {"coordinator/console",
       {"coordinator/audit", "coordinator/frontdoor/commands", "coordinator/service", "coordinator/access",
        "coordinator/http"}},
      {"coordinator/console/znodes",
       {"coordinator/console", "coordinator/service", "coordinator/tree", "coordinator/access", "coordinator/http"}},
      {"coordinator/console/ensemble",
       {"coordinator/console", "coordinator/inspect", "coordinator/service", "coordinator/access", "coordinator/http",
        "proto"}},
      {"coordinator/console/topics",
       {"coordinator/kafka", "coordinator/client", "coordinator/console", "coordinator/service", "coordinator/tree",
        "coordinator/access", "coordinator/http"}},
      {"coordinator/kafka", {"coordinator/auth", "coordinator/tls", "coordinator/client", "coordinator/process"}},
      {"coordinator/frontdoor/grpc",
       {"coordinator/inspect", "coordinator/audit", "coordinator/tls", "coordinator/backup", "coordinator/roster",
        "coordinator/service", "coordinator/tree", "coordinator/access", "proto"}},
      {"coordinator/frontdoor/commands",
       {"coordinator/audit", "coordinator/roster", "coordinator/service", "coordinator/tree", "coordinator/access"}},
      {"coordinator/frontdoor/admin",
       {"coordinator/console", "coordinator/audit", "coordinator/tls", "coordinator/frontdoor/commands",
        "coordinator/service", "coordinator/tree", "coordinator/access", "coordinator/http"}},
      {"coordinator/frontdoor/zookeeper",
       {"coordinator/audit", "coordinator/auth", "coordinator/tls", "coordinator/roster",
        "coordinator/frontdoor/commands", "coordinator/process", "coordinator/service", "coordinator/statemachine",
        "coordinator/watches", "coordinator/tree", "coordinator/access", "coordinator/net"}},
      {"coordinator/zkdata", {"coordinator/access", "coordinator/storage/files"}},
      {"coordinator/zkobserver", {"coordinator/zkdata", "coordinator/roster", "coordinator/tls"}},
      {"coordinator/migration",
       {"coordinator/zkdata", "coordinator/statemachine", "coordinator/tree", "coordinator/sessions",
        "coordinator/interfaces", "coordinator/access"}},
      {"coordinator/mirror",
       {"coordinator/zkobserver", "coordinator/zkdata", "coordinator/migration", "coordinator/access", "proto"}},
      {"coordinator/server", {kAll, "proto"}},
      {"coordinator/client", {"coordinator/tls", "coordinator/access", "proto"}},
      {"coordinator/recipes", {"coordinator/client"}},
      {"coordinator/cli",
       {"coordinator/tls", "coordinator/auth", "coordinator/roster", "coordinator/client", "coordinator/recipes",
        "coordinator/backup", "coordinator/process", "coordinator/storage/files", "coordinator/statemachine",
        "coordinator/zkdata", "coordinator/zkobserver", "coordinator/migration", "coordinator/mirror",
        "coordinator/kafka", "proto"}},

      {"broker/model", {}},
      {"broker/access", {"broker/model"}},
      {"broker/protocol", {"broker/model"}},
      {"broker/log", {"broker/model", "coordinator/storage/files"}},
      {"broker/cluster", {"broker/access", "broker/model"}},
      {"broker/replication",
       {"broker/protocol", "broker/log", "broker/cluster", "broker/model", "coordinator/storage/files"}},
      {"broker/group", {"broker/cluster", "broker/model"}},
      {"broker/controller", {"broker/cluster", "broker/model"}},
      {"broker/coordination", {"broker/cluster", "broker/model", "coordinator/client"}},
      {"broker/peers",
       {"coordinator/auth", "coordinator/tls", "broker/protocol", "broker/replication", "broker/model",
        "coordinator/net", "coordinator/process"}},
      {"broker/handlers",
       {"broker/access", "coordinator/audit", "broker/protocol", "broker/group", "broker/controller",
        "broker/replication", "broker/log", "broker/cluster", "broker/model", "coordinator/storage/files"}},
      {"broker/users",
       {"broker/access", "coordinator/auth", "broker/handlers", "broker/protocol", "broker/cluster", "broker/model"}},
      {"broker/frontdoor",
       {"broker/access", "coordinator/audit", "coordinator/auth", "coordinator/tls", "broker/handlers",
        "broker/protocol", "broker/model", "coordinator/net", "coordinator/process"}},
      {"broker/node",
       {"broker/access", "coordinator/audit", "broker/users", "broker/handlers", "broker/group", "broker/controller",
        "broker/replication", "broker/log", "broker/cluster", "broker/model", "coordinator/storage/files"}},
      {"broker/server",
       {kAll, "coordinator/audit", "coordinator/auth", "coordinator/tls", "coordinator/net", "coordinator/http",
        "coordinator/runtime", "coordinator/process", "coordinator/storage/files", "coordinator/client"}},
  };
  return *kPlan;
}

// Of some folders only the types may be seen: where a rule says "consensus types", the objects that act are out of
// reach.
struct HeaderLimit {
  std::string_view folder;
  std::string_view target_folder;
  std::vector<std::string_view> headers;
};
const std::vector<HeaderLimit>& HeaderLimits() {
  static const auto* const kLimits = new std::vector<HeaderLimit>{
      // EntryReader, which a log storage implements, is declared by its user: in core.h.
      {"coordinator/interfaces",
       "coordinator/consensus",
       {"coordinator/consensus/types.h", "coordinator/consensus/message.h", "coordinator/consensus/core.h"}},
      {"coordinator/kafka", "coordinator/process", {"coordinator/process/properties.h"}},
      {"coordinator/cli", "coordinator/process", {"coordinator/process/properties.h"}},
      {"coordinator/storage", "coordinator/consensus", {"coordinator/consensus/types.h"}},
      {"coordinator/transport",
       "coordinator/consensus",
       {"coordinator/consensus/types.h", "coordinator/consensus/message.h"}},
      {"coordinator/frontdoor/admin",
       "coordinator/tree",
       {"coordinator/tree/stat.h", "coordinator/tree/error.h", "coordinator/tree/event.h", "coordinator/tree/path.h"}},
      {"coordinator/frontdoor/grpc",
       "coordinator/tree",
       {"coordinator/tree/stat.h", "coordinator/tree/error.h", "coordinator/tree/event.h", "coordinator/tree/path.h"}},
  };
  return *kLimits;
}

// Third-party headers that only some folders may see, so that what they stand for stays behind an
// interface.
struct HeaderGroup {
  std::string_view name;
  std::vector<std::string_view> prefixes;
  std::vector<std::string_view> folders;
};
const std::vector<HeaderGroup>& HeaderGroups() {
  static const auto* const kGroups = new std::vector<HeaderGroup>{
      {"RocksDB", {"rocksdb/"}, {"coordinator/storage"}},
      {"gRPC",
       {"grpc/", "grpcpp/", "grpc++/", "proto/grpc"},
       {"coordinator/frontdoor/grpc", "coordinator/client", "coordinator/cli", "coordinator/server"}},
      {"Asio",
       {"asio.hpp", "asio/", "boost/asio"},
       {"coordinator/process", "coordinator/transport", "coordinator/frontdoor/grpc", "coordinator/frontdoor/admin",
        "coordinator/frontdoor/zookeeper", "coordinator/server", "broker/peers", "broker/frontdoor", "broker/server",
        "coordinator/net"}},
      {"cpp-httplib", {"httplib.h"}, {"coordinator/http"}},
      {"Prometheus", {"prometheus/"}, {"coordinator/http"}},
      {"spdlog", {"spdlog/"}, {"coordinator/base"}},
      {"isa-l", {"isa-l.h", "isa-l/", "crc.h"}, {"coordinator/base"}},
      {"readline", {"readline/"}, {"coordinator/cli"}},
      {"ZooKeeper's C client", {"zookeeper/"}, {"coordinator/cli"}},
      {"librdkafka", {"librdkafka/"}, {"coordinator/cli"}},
      {"CLI11", {"CLI/"}, {"coordinator/cli", "coordinator/runtime"}},
      {"protobuf",
       {"google/protobuf/"},
       {"coordinator/frontdoor/grpc", "coordinator/client", "coordinator/cli", "coordinator/server"}},
      {"sockets",
       {"sys/socket.h", "netinet/", "arpa/inet.h", "netdb.h", "sys/epoll.h"},
       {"coordinator/transport", "coordinator/frontdoor/grpc", "coordinator/http", "coordinator/frontdoor/zookeeper",
        "coordinator/server", "coordinator/client", "coordinator/cli", "broker/peers", "broker/frontdoor",
        "broker/server", "coordinator/net", "coordinator/zkobserver", "coordinator/kafka",
        "coordinator/console/topics"}},
  };
  return *kGroups;
}

bool Contains(const std::vector<std::string_view>& list, std::string_view item) {
  return std::find(list.begin(), list.end(), item) != list.end();
}

// "coordinator" or "broker"; empty: neither.
std::string_view PartOf(std::string_view path) {
  for (const std::string_view part : {"coordinator", "broker"}) {
    if (path.starts_with(part) && path.substr(part.size()).starts_with("/")) return part;
  }
  return {};
}

// "coordinator/frontdoor/grpc/convert.h" -> "coordinator/frontdoor/grpc"; nullopt outside both parts.
std::optional<std::string> FolderOf(std::string_view path) {
  const size_t last = path.rfind('/');
  if (PartOf(path).empty() || last == PartOf(path).size()) return std::nullopt;
  return std::string(path.substr(0, last));
}

std::optional<std::string> Breach(const std::string& folder, const Include& include) {
  const auto& allowed = FloorPlan().find(folder)->second;
  if (const auto target = FolderOf(include.target)) {
    if (*target == folder || *target == "coordinator/base") return std::nullopt;
    if (PartOf(folder) == "coordinator" && PartOf(*target) == "broker")
      return std::string("the coordinator never includes the broker");
    const bool whole_part = Contains(allowed, kAll) && PartOf(folder) == PartOf(*target);
    if (!Contains(allowed, *target) && !whole_part) return folder + " may not include " + *target + " (floor plan)";
    for (const HeaderLimit& limit : HeaderLimits()) {
      if (limit.folder == folder && limit.target_folder == *target && !Contains(limit.headers, include.target)) {
        return folder + " may include only the types of " + *target + ", not " + include.target + " (floor plan)";
      }
    }
    return std::nullopt;
  }
  if (include.target.starts_with("tests/")) return std::string("no test code in the product");
  const bool grpc_stub = include.target.ends_with(".grpc.pb.h");
  if (include.target.starts_with("synod/v1/") && !Contains(allowed, "proto"))
    return folder + " may not include proto (floor plan)";
  for (const HeaderGroup& group : HeaderGroups()) {
    const bool named = StartsWithOneOf(include.target, group.prefixes) || (grpc_stub && group.name == "gRPC");
    if (named && !Contains(group.folders, folder))
      return std::string(group.name) + " headers do not belong in " + folder;
  }
  return std::nullopt;
}

}  // namespace

std::vector<Finding> CheckFloors(const SourceFile& file) {
  std::vector<Finding> findings;
  const auto folder = FolderOf(file.path);
  if (!folder) return findings;
  if (FloorPlan().find(*folder) == FloorPlan().end()) {
    return {{file.path, 0, "folder " + *folder + " stands on no line of the floor plan (tests/lint/floors.cc)"}};
  }
  for (const Include& include : Includes(file.text)) {
    if (auto breach = Breach(*folder, include)) findings.push_back({file.path, include.line, *breach});
  }
  return findings;
}

}  // namespace synod::lint
