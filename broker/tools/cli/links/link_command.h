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

// Regular expressions for topics, or for groups.
struct SelectionChange {
  std::vector<std::string> add, exclude, stop_excluding;
  bool empty() const { return add.empty() && exclude.empty() && stop_excluding.empty(); }
};

struct LinkOptions {
  std::string name;
  std::vector<std::string> topics;
  std::string source_config;
  std::string new_name;  // of a reversed link
  Settings source_ensemble;
  broker::cluster::Link link{.groups = ".*"};
  SelectionChange topic_change, group_change;
  bool changes_throttle = false, partitions = false, groups = false;
  bool attach = false, check = false, execute = false, force = false;
  bool skips_acls = false;  // the checks of a new link do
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
  // PermissionDenied: `local` or `source` hides one of them from its user, so it would be taken for deleted.
  absl::Status CheckTopicsAreVisible(const std::vector<std::string>& topics) const;
};

// The record that makes the existing topic `copy` follow `original`, once its partitions are confirmed. create.cc
StoredLink::Topic AttachedTopic(const std::string& link, const std::string& name, const kafka::Topic& copy,
                                const kafka::Topic& original);
// FailedPrecondition: a link of another name has one of its topics, or copies ACLs too. create.cc
absl::Status CheckOtherLinks(LinkStore& store, const StoredLink& wanted);
// Names the open transactions here that have records or offsets in the sorted `topics`, and aborts them if `execute`.
// A following partition takes no marker, so their commits would succeed without their records. create.cc
absl::Status AbortTransactionsIn(LinkCommand& command, const std::vector<std::string>& topics, bool execute);

absl::Status ListLinks(LinkCommand& command);     // describe.cc
absl::Status DescribeLink(LinkCommand& command);  // describe.cc
absl::Status AlterLink(LinkCommand& command);     // alter.cc
absl::Status PauseLink(LinkCommand& command);     // alter.cc
absl::Status ResumeLink(LinkCommand& command);    // alter.cc
absl::Status CreateLink(LinkCommand& command);    // create.cc
absl::Status PromoteLink(LinkCommand& command);   // promote.cc
absl::Status FailOverLink(LinkCommand& command);  // failover.cc
absl::Status ReverseLink(LinkCommand& command);   // reverse.cc
absl::Status RewindLink(LinkCommand& command);    // rewind.cc

}  // namespace synod::cli
