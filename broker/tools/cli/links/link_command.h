// What the verbs of `synod link` work with.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "broker/tools/cli/broker_connections.h"
#include "broker/tools/cli/links/stored_link.h"
#include "broker/tools/cli/long_commands.h"
#include "coordinator/cli/environment.h"

namespace synod::cli {

struct LinkOptions {
  std::string name;
  std::vector<std::string> topics;
  std::string source_config;
  broker::cluster::Link link{.groups = ".*"};
  bool attach = false, check = false, execute = false, force = false;
  bool fenced = false, active_groups = false, producers_restarted = false;
  int64_t max_lag = 1'000'000;
  absl::Duration settle = absl::Seconds(10), wait = absl::Minutes(5);
};

struct LinkCommand {
  Environment& env;
  const LinkOptions& options;
  LinkStore store;
  // With the metadata of all topics. Null if the verb does not need them.
  std::unique_ptr<BrokerConnections> local = nullptr, source = nullptr;

  void Say(const char* kind, const std::string& message) const { cli::Say(env, kind, message); }
  // Also checks that `source` is the link's.
  absl::StatusOr<StoredLink> ReadLink();
};

absl::Status CreateLink(LinkCommand& command);    // create.cc
absl::Status PromoteLink(LinkCommand& command);   // promote.cc
absl::Status FailOverLink(LinkCommand& command);  // failover.cc
absl::Status RewindLink(LinkCommand& command);    // rewind.cc

}  // namespace synod::cli
