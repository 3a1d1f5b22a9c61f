// Stops the producers at a link's source, and lets their open transactions end.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/tools/cli/broker_connections.h"
#include "broker/tools/cli/security/kafka_acls.h"

namespace synod::cli {

// Without a topic, the filter for all such ACLs.
KafkaAcl FenceAclOf(std::optional<std::string> topic);

// The setting synod.read.only at a Synod cluster, or else an ACL that denies Write to everybody.
class SourceFence {
 public:
  // Changes nothing. `topics` is not empty. FailedPrecondition: the source has neither means.
  static absl::StatusOr<SourceFence> Choose(BrokerConnections* source, std::vector<std::string> topics);

  const char* description() const {
    return by_setting_ ? "synod.read.only=true" : "an ACL that denies Write to User:*";
  }
  // FailedPrecondition: the fence would also lock out the readers.
  absl::Status CheckReaders() const;
  // The topics that lack the fence on some broker.
  absl::StatusOr<std::vector<std::string>> Unfenced() const;
  // The topics that follow a link at the source, and so refuse writes even without the fence.
  absl::StatusOr<std::vector<std::string>> Following() const;
  absl::Status Set(bool fenced) const;

 private:
  SourceFence(BrokerConnections* source, std::vector<std::string> topics, bool by_setting)
      : source_(source), topics_(std::move(topics)), by_setting_(by_setting) {}
  absl::StatusOr<std::set<std::string>> FencedOn(kafka::KafkaConnection& connection) const;

  BrokerConnections* source_;
  std::vector<std::string> topics_;
  bool by_setting_;
};

}  // namespace synod::cli
