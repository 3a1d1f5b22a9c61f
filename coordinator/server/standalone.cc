#include "coordinator/server/standalone.h"

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/server/config/config_console.h"

namespace synod::server {
namespace {

// Leaves *port as it is if the option is absent.
absl::Status ReadPortOption(const runtime::Arguments& arguments, const std::string& option, uint16_t* port) {
  if (!arguments.Has(option)) return absl::OkStatus();
  const std::string& text = arguments.Value(option);
  uint32_t number = 0;
  if (!absl::SimpleAtoi(text, &number) || number > 65535) {
    return absl::InvalidArgumentError(
        absl::StrCat(option, " must be a port number, or 0 for any free port, got \"", text, "\""));
  }
  *port = static_cast<uint16_t>(number);
  return absl::OkStatus();
}

}  // namespace

std::vector<runtime::Option> StandaloneOptions() {
  constexpr auto kValue = runtime::Option::Kind::kValue;
  return {{"--standalone"},        {"--data", kValue},       {"--client-port", kValue},
          {"--grpc-port", kValue}, {"--admin-port", kValue}, {"--console-access", kValue}};
}

absl::StatusOr<ServerConfig> StandaloneConfig(const runtime::Arguments& arguments) {
  if (!arguments.Has("--data")) return absl::InvalidArgumentError("--standalone requires --data DIR");
  const std::string& data_dir = arguments.Value("--data");
  if (data_dir.empty() || data_dir.starts_with("--")) return absl::InvalidArgumentError("--data requires a value");
  SYNOD_RETURN_IF_ERROR(arguments.CheckOperandsAtMost(0));
  SYNOD_ASSIGN_OR_RETURN(ServerConfig config,
                         ParseConfig("dataDir=.\nelectionTimeoutMin=50\nelectionTimeoutMax=100\ndiskReserveMb=0\n"
                                     "preAllocSize=4096\nmaxClientCnxns=0\nlogLevel=warn\n",
                                     ""));
  config.data_dir = config.data_log_dir = data_dir;
  config.grpc_port_named = arguments.Has("--grpc-port");
  SYNOD_RETURN_IF_ERROR(ReadPortOption(arguments, "--grpc-port", &config.grpc_port));
  // Who asks for a free port asks to be in nobody's way.
  if (config.grpc_port == 0) config.client_port = 0;
  SYNOD_RETURN_IF_ERROR(ReadPortOption(arguments, "--client-port", &config.client_port));
  SYNOD_RETURN_IF_ERROR(ReadPortOption(arguments, "--admin-port", &config.admin_port));
  if (arguments.Has("--console-access")) {
    config.console.access = arguments.Value("--console-access");
    const std::vector<std::string> levels = ConsoleAccessLevels();
    if (std::find(levels.begin(), levels.end(), config.console.access) == levels.end()) {
      return absl::InvalidArgumentError(
          absl::StrCat("--console-access must be off, status, read or write, got \"", config.console.access, "\""));
    }
  }
  if (!config.grpc_port_named && (config.grpc_port == config.client_port || config.grpc_port == config.admin_port)) {
    config.grpc_listener = false;
    config.grpc_port = 0;
  }
  const std::pair<absl::string_view, uint16_t> ports[] = {
      {"client port", config.client_port}, {"gRPC port", config.grpc_port}, {"admin port", config.admin_port}};
  for (size_t i = 0; i < 3; ++i) {
    const auto& [name, port] = ports[i];
    const auto& [next, other] = ports[(i + 1) % 3];
    if (port == other && port != 0)
      return absl::InvalidArgumentError(absl::StrCat("the ", name, " and the ", next, " are both ", port));
  }
  return config;
}

absl::Status MakeDataDirectory(const std::string& data_dir) {
  std::error_code error;
  std::filesystem::create_directories(data_dir, error);
  if (!error && std::filesystem::is_directory(data_dir, error)) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat("the data directory ", data_dir, " cannot be created: ",
                                                    error ? error.message() : "the path is not a directory"));
}

}  // namespace synod::server
