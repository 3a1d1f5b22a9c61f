// One ZooKeeper transaction, as its transaction log and its learner protocol carry it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "coordinator/access/acl.h"

namespace synod::zkdata {

// One effect of a transaction. Errors, checks and the parts of a failed multi have none.
struct TxnPart {
  enum class Kind : uint8_t { kCreate, kDelete, kSetData, kSetAcl, kCreateSession, kCloseSession };
  Kind kind = Kind::kCreate;
  std::string path;
  std::optional<std::string> data;  // kCreate, kSetData; nullopt is null data
  access::Acl acl;                  // kCreate, kSetAcl
  int64_t stored_owner = 0;         // kCreate: see Node::stored_owner
  int32_t number = 0;               // the parent's cversion, the new version or aversion, or the session timeout
  std::vector<std::string> paths;   // kCloseSession: its ephemerals, if the transaction lists them
};

struct Txn {
  int64_t session = 0;
  int64_t zxid = 0;
  int64_t time_ms = 0;
  std::vector<TxnPart> parts;
  std::optional<uint64_t> digest;  // of the tree after this transaction
};

// DataLoss: malformed, or of an unknown type.
absl::StatusOr<Txn> ParseTxn(std::string_view payload);

// Whether `next` can directly follow `last`: it is the next counter, or counter 1 of a later epoch.
bool Follows(int64_t last, int64_t next);

// As ZooKeeper prints a zxid or a session id: "0x100000002".
std::string ZxidText(int64_t zxid);

}  // namespace synod::zkdata
