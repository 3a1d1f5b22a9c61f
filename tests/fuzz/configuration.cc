// What a person wrote: the configuration files of coordinators and brokers. The first byte of the input says which.
#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "broker/server/config.h"
#include "coordinator/base/check.h"
#include "coordinator/raft/roster/server_line.h"
#include "coordinator/server/config/config.h"
#include "tests/fuzz/one_of.h"
#include "tests/fuzz/targets.h"

namespace synod::fuzz {
namespace {

using Lines = std::vector<std::pair<std::string, std::string>>;

std::string Escaped(const std::string& text) {
  constexpr std::string_view kControls = "\t\n\r\f", kNames = "tnrf", kMarks = "\\ =:#!";
  std::string out;
  for (const char c : text) {
    const size_t control = kControls.find(c);
    if (control != std::string_view::npos || kMarks.find(c) != std::string_view::npos) out.push_back('\\');
    out.push_back(control != std::string_view::npos ? kNames[control] : c);
  }
  return out;
}

// Whoever copies what the operators' commands show has the same configuration again, but for secrets.
template <typename Parse>
void CheckShown(const Lines& given, Parse parse) {
  std::string text;
  for (const auto& [key, value] : given) {
    if (value == "(not shown)") return;
    absl::StrAppend(&text, Escaped(key), "=", Escaped(value), "\n");
  }
  const auto again = parse(text);
  SYNOD_CHECK(again.ok()) << again.status().ToString();
  SYNOD_CHECK(again->given == given);
}

// Clients read these lines, and servers that are to join.
void CheckMembership(const std::string& membership) {
  if (membership.empty()) return;
  for (absl::string_view line : absl::StrSplit(membership, '\n')) {
    uint32_t server = 0;
    const std::pair<absl::string_view, absl::string_view> parts = absl::StrSplit(line, absl::MaxSplits('=', 1));
    SYNOD_CHECK(absl::SimpleAtoi(absl::StripPrefix(parts.first, "server."), &server)) << line;
    const auto read = roster::ParseServerLine(parts.second);
    SYNOD_CHECK(read.ok()) << line << ": " << read.status().ToString();
    SYNOD_CHECK_EQ(roster::MembershipLine(server, *read), line);
  }
}

void CheckCoordinator(const server::ServerConfig& config) {
  SYNOD_CHECK(!config.data_dir.empty() && config.client_port != 0 && config.grpc_port != 0);
  SYNOD_CHECK_LE(config.session_timeout_min, config.session_timeout_max);
  SYNOD_CHECK(std::any_of(config.seeds.begin(), config.seeds.end(),
                          [&](const node::Seed& seed) { return seed.server == config.id; }));
  CheckMembership(config.membership);
}

void CheckZooCfg(std::string_view text) {
  const auto parse = [](std::string_view file) { return server::ParseConfig(file, "1\n"); };
  const auto config = parse(text);
  SYNOD_CHECK(config.ok() || absl::IsInvalidArgument(config.status())) << config.status().ToString();
  if (!config.ok()) return;
  CheckCoordinator(*config);
  CheckShown(config->given, parse);
}

void CheckDynamicFile(std::string_view text) {
  const auto config = server::ParseConfig("dataDir=/d\ndynamicConfigFile=/f\n", "1\n", text);
  SYNOD_CHECK(config.ok() || absl::IsInvalidArgument(config.status())) << config.status().ToString();
  if (config.ok()) CheckCoordinator(*config);
}

void CheckServerProperties(std::string_view text) {
  const auto parse = [](std::string_view file) { return broker::server::ParseConfig(file, {}, "host.example"); };
  const auto config = parse(text);
  SYNOD_CHECK(config.ok() || absl::IsInvalidArgument(config.status())) << config.status().ToString();
  if (!config.ok()) return;
  SYNOD_CHECK(!config->listeners.empty() && !config->endpoints.empty() && !config->ensemble.empty());
  CheckShown(config->given, parse);
}

constexpr std::array<Check, 3> kConfigurations = {CheckZooCfg, CheckDynamicFile, CheckServerProperties};

constexpr char kZooCfg[] = R"(# of three
tickTime=2000
initLimit = 10
dataDir=/var/lib/\
  zookeeper
dataLogDir:/log\u0041
clientPort=2181
clientPortAddress=*
maxClientCnxns=0
minSessionTimeout=-1
globalOutstandingLimit=2000000
jute.maxbuffer=0x9fffff
4lw.commands.whitelist=srvr, mntr, xxxx
metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider
zookeeper.skipACL=yes
enforce.auth.enabled=true
enforce.auth.schemes=digest
autopurge.purgeInterval=1
unknown=1
server.1=zoo1:2888:3888;2181
server.2=[::2]:2888:3888:participant;[::]:2181
server.3=zoo3:2888:3888:observer|zoo4:2888:3888
)";

constexpr char kDynamic[] = R"(server.1=zoo1:2888:3888:participant;0.0.0.0:2181
server.2=zoo2:2888:3888:participant;0.0.0.0:2181
version=100000000
)";

constexpr char kServerProperties[] = R"(broker.id=1
listeners=PLAINTEXT://:9092,INNER://[::1]:9093
advertised.listeners=PLAINTEXT://kafka.example:9092,INNER://[::1]:9093
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,INNER:PLAINTEXT
inter.broker.listener.name=INNER
log.dirs=/var/lib/kafka
zookeeper.connect=127.0.0.1:2181,[::1]:2182,zoo3/kafka
num.network.threads=3
log.retention.hours=168
log.retention.ms=-1
log.cleanup.policy=compact,delete
connections.max.idle.ms=-1
auto.create.topics.enable=False
log.retention.hour=1
synod.disconnect.grace.ms=100
)";

}  // namespace

void RunConfiguration(const Target&, std::string_view input) { RunOneOf(kConfigurations, input); }

std::vector<Seed> ConfigurationSeeds() {
  std::vector<Seed> seeds = InOrder(
      kConfigurations, {{"zoo_cfg", kZooCfg}, {"dynamic_file", kDynamic}, {"server_properties", kServerProperties}});
  seeds.push_back({"line_break_in_host", "\1server.1=a\\u000ab:1:2\nserver.2=c:1:2\n"});
  return seeds;
}

}  // namespace synod::fuzz
