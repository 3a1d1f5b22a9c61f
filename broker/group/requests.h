// What members and tools ask of a group, and the answers, free of Kafka's versions: handlers/group_*.cc translates.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"
#include "broker/model/error_code.h"
#include "broker/model/ids.h"

namespace synod::broker::group {

// Who speaks.
struct MemberIdentity {
  std::string member_id;                   // empty: has none
  std::optional<std::string> instance_id;  // group.instance.id: a static member (KIP-345)
  bool operator==(const MemberIdentity&) const = default;
};

// A way of dividing the work that a member knows ("range"), with what it tells the leader about itself for it.
struct Protocol {
  std::string name;
  std::string metadata;
  bool operator==(const Protocol&) const = default;
};

struct JoinRequest {
  MemberIdentity member;
  std::string client_id;
  std::string client_host;
  std::string protocol_type;
  std::vector<Protocol> protocols;  // the one it likes best first
  absl::Duration session_timeout;
  absl::Duration rebalance_timeout;
  bool takes_id_first = false;       // JoinGroup 4 and later: a new member is told its id and comes again with it
  bool can_skip_assignment = false;  // JoinGroup 9 and later: a leader can be told that there is nothing to assign
  std::string principal = {};
};

struct JoinAnswer {
  ErrorCode error = ErrorCode::kNone;
  int32_t generation = -1;
  std::string protocol_type;
  std::string protocol;
  std::string leader;
  std::string member_id;
  bool skip_assignment = false;
  struct Member {
    MemberIdentity identity;
    std::string metadata;
  };
  std::vector<Member> members;  // for the leader alone, by member id
};

struct SyncRequest {
  MemberIdentity member;
  int32_t generation = -1;
  std::optional<std::string> protocol_type;  // checked if given (SyncGroup 5)
  std::optional<std::string> protocol;
  struct Assignment {
    std::string member_id;
    std::string assignment;
  };
  std::vector<Assignment> assignments;  // from the leader alone
};

struct SyncAnswer {
  ErrorCode error = ErrorCode::kNone;
  std::string protocol_type;
  std::string protocol;
  std::string assignment;
};

using JoinReply = absl::AnyInvocable<void(JoinAnswer)>;
using SyncReply = absl::AnyInvocable<void(SyncAnswer)>;

struct CommittedOffset {
  int64_t offset = -1;
  int32_t leader_epoch = -1;  // of the last record consumed; -1: the client did not say
  std::string metadata;
  int64_t commit_ms = 0;  // wall time
  // Who committed it while its topic followed a link (C6). kUnknown: it did not follow one, or release 0.4 wrote it.
  enum class Origin : uint8_t { kUnknown, kLink, kLocal } origin = Origin::kUnknown;
};

// One transaction of one producer.
struct TransactionKey {
  int64_t producer_id = -1;
  int32_t number = 0;
  auto operator<=>(const TransactionKey&) const = default;
};

// An OffsetCommit or TxnOffsetCommit. It is its own answer: `error` of each partition is set when it comes back.
struct Commit {
  std::string group;
  MemberIdentity member;
  int32_t generation = -1;  // -1: from somebody who is no member
  struct Partition {
    int32_t partition = 0;
    CommittedOffset value;
    ErrorCode error = ErrorCode::kNone;
    // With `copied`: the source's offset, if it is certain enough to lower the one here. `value` may be below it.
    int64_t certain_at_source = INT64_MAX;
    // The coordinator's own notes: in which of several steps it is written (-1: in none), and what Offsets staged for
    // it besides the offset.
    int32_t step = -1;
    bool wrote_topic = false;
    bool wrote_details = false;
    int64_t order = INT64_MAX;             // as in PendingOffsets; a plain commit is later than all that is pending
    std::vector<int64_t> superseded = {};  // the producers whose pending offsets it deletes
  };
  struct Topic {
    std::string name;
    TopicId id;  // filled in by the coordinator: the life of the topic that the commit is for
    std::vector<Partition> partitions;
  };
  std::vector<Topic> topics;
  // Makes the offsets pending, if the transaction's znode still has this version (T3).
  struct Admission {
    TransactionKey transaction;
    std::string znode;
    int32_t znode_version = 0;
    int64_t history = 0;  // in which it had that version
  };
  std::optional<Admission> admission = std::nullopt;
  bool by_id = false;               // the topics come with their ids, and the coordinator fills in the names
  bool knows_member_epochs = true;  // OffsetCommit 9 and later
  std::string principal = {};
  // The offsets come from this link. They are written as C6 allows, and only while its znode has this version.
  struct Copied {
    std::string znode;
    int32_t znode_version = 0;
  };
  std::optional<Copied> copied = std::nullopt;

  void Fail(ErrorCode error) {
    for (Topic& topic : topics) {
      for (Partition& partition : topic.partitions) partition.error = error;
    }
  }
};

using CommitReply = absl::AnyInvocable<void(const Commit&)>;

}  // namespace synod::broker::group
