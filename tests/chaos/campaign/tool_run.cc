#include "tests/chaos/campaign/tool_run.h"

#include <fstream>
#include <iterator>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "coordinator/base/check.h"
#include "tests/support/eventually.h"
#include "tests/support/places.h"

namespace synod::testing {
namespace {

std::string NextToolLog(const RealCluster& cluster) {
  static int runs = 0;
  return absl::StrCat(cluster.directory(), "/command-", ++runs, ".log");
}

std::vector<std::string> WithAllServers(const RealCluster& cluster, std::vector<std::string> arguments) {
  arguments.insert(arguments.end(), {"--servers", absl::StrJoin(cluster.grpc_addresses(), ",")});
  if (cluster.secure()) {
    const std::string admin = cluster.certificates() + "/users/admin/";
    arguments.insert(arguments.end(), {"--client-config", admin + "zookeeper-client.properties", "--command-config",
                                       admin + "kafka-client.properties"});
  }
  return arguments;
}

}  // namespace

ToolRun::ToolRun(const RealCluster& cluster, const std::string& program, const std::vector<std::string>& arguments)
    : command_(absl::StrCat("`", program, " ", absl::StrJoin(arguments, " "), "`")),
      process_(command_, absl::StrCat(BinaryDirectory(), "/", program), arguments, NextToolLog(cluster)) {
  std::ofstream(process_.log()) << command_ << "\n";
  SYNOD_CHECK(process_.Start().ok());
}

ToolRun::ToolRun(const RealCluster& cluster, std::vector<std::string> arguments)
    : ToolRun(cluster, "synod", WithAllServers(cluster, std::move(arguments))) {}

absl::StatusOr<std::string> ToolRun::Wait() {
  const bool ended = Eventually([this] { return !process_.Running(); }, 2 * kEventuallyPatience);
  std::ifstream log(process_.log());
  std::string output;
  std::getline(log, output);  // the command
  output.assign(std::istreambuf_iterator<char>(log), {});
  if (!ended) return absl::InternalError(absl::StrCat(command_, " does not end: ", output));
  const std::string end = process_.HowItEnded();
  if (end == "exit code 0") return output;
  return absl::Status(end.starts_with("signal") ? absl::StatusCode::kInternal : absl::StatusCode::kFailedPrecondition,
                      absl::StrCat(command_, " ended with ", end, ": ", output));
}

absl::StatusOr<std::string> RunUntilAccepted(const RealCluster& cluster, const std::vector<std::string>& arguments) {
  absl::StatusOr<std::string> output;
  Eventually([&] {
    output = ToolRun(cluster, arguments).Wait();
    const bool refused = absl::IsFailedPrecondition(output.status());
    if (refused) absl::SleepFor(absl::Milliseconds(100));
    return !refused;
  });
  return output;
}

}  // namespace synod::testing
