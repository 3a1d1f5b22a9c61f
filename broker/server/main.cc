// `synod-broker`: one broker of a cluster.
#include <malloc.h>

#include <cstdio>
#include <fstream>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "broker/server/config.h"
#include "broker/server/server.h"
#include "coordinator/base/build_version.h"
#include "coordinator/base/log.h"
#include "coordinator/process/process_info.h"
#include "coordinator/process/service_manager.h"
#include "coordinator/process/signals.h"

namespace {

using synod::broker::server::BrokerConfig;
using synod::broker::server::Server;

constexpr int kRefused = 1;
constexpr int kUsage = 2;

constexpr char kHelp[] = R"(synod-broker: one broker of a Synod cluster, which speaks Kafka's protocol.

  synod-broker FILE [--override KEY=VALUE]...            run with the configuration FILE (server.properties)
  synod-broker --verify FILE [--override KEY=VALUE]...   check the configuration, show what is in force, and end
  synod-broker --version
  synod-broker --help

SIGTERM or SIGINT: hand leaderships over, close the clients' connections, end. A second one: end at once.
SIGHUP: reopen the log file (synod.messages.file), for log rotation.
Exit codes: 0 ended in order, or the configuration is good; 1 refused to start, or failed; 2 wrong usage.

A configuration for a single broker, beside an ensemble whose clientPort is 2181:
  broker.id=1
  zookeeper.connect=127.0.0.1:2181
  log.dirs=/var/lib/synod-broker
Clients connect to 127.0.0.1:9092. For clients on other machines add
  listeners=PLAINTEXT://0.0.0.0:9092
  advertised.listeners=PLAINTEXT://this-host.example.com:9092
Every further broker has another broker.id, and the same zookeeper.connect.
)";

// What the signal thread may stop.
struct Running {
  std::mutex mutex;
  Server* server = nullptr;  // guarded by mutex
};

int Fail(const std::string& why) {
  std::fprintf(stderr, "synod-broker: %s\n", why.c_str());
  return kRefused;
}

int Usage() {
  std::fputs("usage: synod-broker [--verify] FILE [--override KEY=VALUE]... (see --help)\n", stderr);
  return kUsage;
}

int Verify(const BrokerConfig& config) {
  for (const std::string& warning : config.warnings) std::printf("warning: %s\n", warning.c_str());
  for (const auto& [key, value] : config.given) std::printf("%s=%s\n", key.c_str(), value.c_str());
  for (const auto& endpoint : config.endpoints) {
    std::printf("advertised: %s://%s:%u\n", endpoint.listener.c_str(), endpoint.host.c_str(), endpoint.port);
  }
  return 0;
}

int Serve(const BrokerConfig& config) {
  // Lives as long as the process: the signal thread refers to it.
  auto* running = new Running;
  synod::process::HandleSignals([running] {
    std::lock_guard lock(running->mutex);
    if (running->server == nullptr) std::_Exit(kRefused);  // nothing has been promised to anybody yet
    SLOG_INFO("asked to leave");
    synod::process::NotifyStopping();
    running->server->Stop();
  });
  synod::InitLogging(config.message_level, config.message_file);
  for (const std::string& warning : config.warnings) SLOG_WARN("{}", warning);
  synod::process::RaiseFileLimit();

  int code = 0;
  absl::StatusOr<std::unique_ptr<Server>> server = Server::Start(config);
  if (server.ok()) {
    {
      std::lock_guard lock(running->mutex);
      running->server = server->get();
    }
    // One line, on standard output, that a program can wait for.
    std::printf("%s\n", (*server)->Summary().c_str());
    std::fflush(stdout);
    synod::process::NotifyReady((*server)->Summary());
    (*server)->Run();
    {
      std::lock_guard lock(running->mutex);
      running->server = nullptr;
    }
    server->reset();
  } else {
    code = Fail(std::string(server.status().message()));
  }
  spdlog::shutdown();
  return code;
}

}  // namespace

int main(int argc, char** argv) {
  synod::process::program_name = "synod-broker";
  // One arena per core and thread would keep what gRPC's and our threads freed in several heaps at once.
  mallopt(M_ARENA_MAX, 2);
  // Answers to Fetches are large and live for a moment: their memory is kept, as the pages of a new mapping cost more
  // than what is copied into them.
  mallopt(M_MMAP_THRESHOLD, 8 << 20);
  mallopt(M_TRIM_THRESHOLD, 32 << 20);
  std::vector<std::string> words(argv + 1, argv + argc);
  if (words.size() == 1 && (words[0] == "--help" || words[0] == "-h")) {
    std::fputs(kHelp, stdout);
    return 0;
  }
  if (words.size() == 1 && words[0] == "--version") {
    std::printf("synod-broker %s\n", synod::kBuildVersion);
    return 0;
  }
  const bool verify = !words.empty() && words[0] == "--verify";
  if (verify) words.erase(words.begin());
  if (words.empty() || words[0].empty() || words[0][0] == '-') return Usage();
  std::vector<std::string> overrides;
  for (size_t i = 1; i < words.size(); i += 2) {
    if (words[i] != "--override" || i + 1 == words.size()) return Usage();
    overrides.push_back(words[i + 1]);
  }
  absl::StatusOr<BrokerConfig> config = synod::broker::server::LoadConfig(words[0], overrides);
  if (!config.ok()) return Fail(std::string(config.status().message()));
  if (verify) return Verify(*config);
  if (!config->message_file.empty() && !std::ofstream(config->message_file, std::ios::app)) {
    return Fail("synod.messages.file: cannot write to " + config->message_file);
  }
  for (std::string& warning : config->warnings) warning = words[0] + ": " + warning;
  return Serve(*config);
}
