// The dependency table of the CMakeLists.txt files, and what an #include says against it.
#include <algorithm>
#include <map>
#include <optional>
#include <regex>

#include "absl/strings/str_split.h"
#include "tests/lint/lint.h"

namespace synod::lint {
namespace {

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
      {"coordinator/raft/interfaces",
       "coordinator/raft/consensus",
       {"coordinator/raft/consensus/types.h", "coordinator/raft/consensus/message.h",
        "coordinator/raft/consensus/core.h"}},
      {"coordinator/cli",
       "coordinator/runtime/process",
       {"coordinator/runtime/process/spawn.h", "coordinator/runtime/process/properties.h"}},
      {"coordinator/raft/storage", "coordinator/raft/consensus", {"coordinator/raft/consensus/types.h"}},
      {"coordinator/raft/transport",
       "coordinator/raft/consensus",
       {"coordinator/raft/consensus/types.h", "coordinator/raft/consensus/message.h"}},
      {"coordinator/server/frontdoor/admin",
       "coordinator/state/tree",
       {"coordinator/state/tree/stat.h", "coordinator/state/tree/error.h", "coordinator/state/tree/event.h",
        "coordinator/state/tree/path.h"}},
      {"coordinator/server/frontdoor/grpc",
       "coordinator/state/tree",
       {"coordinator/state/tree/stat.h", "coordinator/state/tree/error.h", "coordinator/state/tree/event.h",
        "coordinator/state/tree/path.h"}},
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
      {"RocksDB", {"rocksdb/"}, {"coordinator/raft/storage"}},
      {"gRPC",
       {"grpc/", "grpcpp/", "grpc++/", "proto/grpc"},
       {"coordinator/server/frontdoor/grpc", "coordinator/client", "coordinator/cli", "coordinator/server"}},
      {"Asio",
       {"asio.hpp", "asio/", "boost/asio"},
       {"coordinator/runtime/process", "coordinator/raft/transport", "coordinator/server/frontdoor/grpc",
        "coordinator/server/frontdoor/admin", "coordinator/server/frontdoor/zookeeper", "coordinator/server",
        "broker/peers", "broker/frontdoor", "broker/server", "coordinator/runtime/net"}},
      {"cpp-httplib", {"httplib.h"}, {"coordinator/runtime/http"}},
      {"Prometheus", {"prometheus/"}, {"coordinator/runtime/http"}},
      {"spdlog", {"spdlog/"}, {"coordinator/base"}},
      {"isa-l", {"isa-l.h", "isa-l/", "crc.h"}, {"coordinator/base"}},
      {"libedit", {"histedit.h"}, {"coordinator/cli"}},
      {"ZooKeeper's C client", {"zookeeper/"}, {"coordinator/cli"}},
      {"librdkafka", {"librdkafka/", "sasl/"}, {"broker/tools/cli"}},
      {"CLI11", {"CLI/"}, {"coordinator/cli", "broker/tools/cli", "coordinator/runtime/program"}},
      {"protobuf",
       {"google/protobuf/"},
       {"coordinator/server/frontdoor/grpc", "coordinator/client", "coordinator/cli", "coordinator/server",
        "broker/tools/schemas"}},
      {"seccomp", {"seccomp.h"}, {"broker/tools/schemas"}},
      {"sockets",
       {"sys/socket.h", "netinet/", "arpa/inet.h", "netdb.h", "sys/epoll.h"},
       {"coordinator/raft/transport", "coordinator/server/frontdoor/grpc", "coordinator/runtime/http",
        "coordinator/server/frontdoor/zookeeper", "coordinator/server", "coordinator/client", "coordinator/cli",
        "broker/peers", "broker/frontdoor", "broker/server", "coordinator/runtime/net",
        "coordinator/migration/zkobserver", "broker/tools/client", "broker/tools/console", "broker/tools/schemas",
        "coordinator/base"}},
  };
  return *kGroups;
}

bool Contains(const std::vector<std::string_view>& list, std::string_view item) {
  return std::find(list.begin(), list.end(), item) != list.end();
}

// The words that follow DEPS, as target names.
std::vector<std::string> DepsIn(const std::string& arguments, const std::string& part) {
  std::vector<std::string> deps;
  bool listed = false;
  for (const absl::string_view view : absl::StrSplit(arguments, absl::ByAnyChar(" \n"), absl::SkipEmpty())) {
    const std::string word(view);
    if (std::all_of(word.begin(), word.end(), [](char c) { return c >= 'A' && c <= 'Z'; })) {
      listed = word == "DEPS";
    } else if (listed) {
      deps.push_back(word == "proto" || StartsWithOneOf(word, {"coordinator_", "broker_"}) ? word : part + "_" + word);
    }
  }
  return deps;
}

bool IsProduct(std::string_view path) { return StartsWithOneOf(path, {"coordinator/", "broker/"}); }

std::optional<std::string> Breach(const DependencyTable& table, const std::string& folder,
                                  const std::vector<std::string_view>& allowed, const Include& include) {
  if (IsProduct(include.target)) {
    const auto* const library = LibraryOf(table, include.target);
    if (library == nullptr) return include.target + " belongs to no library";
    const std::string* const target = &library->first;
    if (*target == folder || *target == "coordinator/base") return std::nullopt;
    if (!Contains(allowed, library->second.name))
      return folder + " may not include " + *target + " (DEPS in CMakeLists.txt)";
    for (const HeaderLimit& limit : HeaderLimits()) {
      if (limit.folder == folder && limit.target_folder == *target && !Contains(limit.headers, include.target)) {
        return folder + " may include only the types of " + *target + ", not " + include.target;
      }
    }
    return std::nullopt;
  }
  if (include.target.starts_with("tests/")) return std::string("no test code in the product");
  const bool grpc_stub = include.target.ends_with(".grpc.pb.h");
  if (include.target.starts_with("synod/v1/") && !Contains(allowed, "proto"))
    return folder + " may not include proto (DEPS in CMakeLists.txt)";
  for (const HeaderGroup& group : HeaderGroups()) {
    const bool named = StartsWithOneOf(include.target, group.prefixes) || (grpc_stub && group.name == "gRPC");
    if (named && !Contains(group.folders, folder))
      return std::string(group.name) + " headers do not belong in " + folder;
  }
  return std::nullopt;
}

}  // namespace

const DependencyTable::value_type* LibraryOf(const DependencyTable& table, std::string path) {
  for (size_t slash = path.rfind('/'); slash != std::string::npos; slash = path.rfind('/')) {
    path.resize(slash);
    if (const auto found = table.find(path); found != table.end()) return &*found;
  }
  return nullptr;
}

DependencyTable ReadDependencyTable(const std::vector<SourceFile>& cmake_files) {
  static const std::regex kCall(R"(\nsynod_(library|binary)\(([\w-]+) ([\w/]+)([^)]*)\))");
  DependencyTable table;
  for (const SourceFile& file : cmake_files) {
    const std::string part = file.path.substr(0, file.path.find('/'));
    for (std::sregex_iterator call(file.text.begin(), file.text.end(), kCall), end; call != end; ++call) {
      Library& library = table[part + "/" + call->str(3)];
      if (call->str(1) == "library") {
        library.name = part + "_" + call->str(2);
        library.deps = DepsIn(call->str(4), part);
      } else {
        library.main_deps = DepsIn(call->str(4), part);
      }
    }
  }
  return table;
}

std::vector<Finding> CheckFloors(const DependencyTable& table, const SourceFile& file) {
  if (!IsProduct(file.path)) return {};
  const auto* const own = LibraryOf(table, file.path);
  if (own == nullptr) return {{file.path, 0, "belongs to no library; add a synod_library line for its folder"}};
  const auto& [folder, library] = *own;
  std::vector<std::string_view> allowed(library.deps.begin(), library.deps.end());
  if (file.path == folder + "/main.cc")
    allowed.insert(allowed.end(), library.main_deps.begin(), library.main_deps.end());
  std::vector<Finding> findings;
  for (const Include& include : Includes(file.text)) {
    if (auto breach = Breach(table, folder, allowed, include)) findings.push_back({file.path, include.line, *breach});
  }
  return findings;
}

}  // namespace synod::lint
