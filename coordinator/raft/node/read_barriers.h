// The linearizable reads of one server, from the request for a read index until that index is applied (L9).
#pragma once

#include <cstdint>
#include <map>

#include "absl/functional/any_invocable.h"
#include "coordinator/raft/consensus/output.h"

namespace synod::node {

// Loop only. Invariant: a barrier waits either for its read index or for the state machine, and is removed before its
// callback runs. So a callback runs at most once and may add barriers.
class ReadBarriers {
 public:
  // True: the read may be served. False: the read index was not confirmed, and the caller may try again.
  using Callback = absl::AnyInvocable<void(bool)>;

  // `read_id` is the result of Core::RequestRead.
  void Add(uint64_t read_id, Callback done);
  // Ignores the answer for a barrier that has failed already.
  void OnReadIndex(const consensus::ReadReady& answer);
  // Releases the barriers up to `applied`, in index order.
  void OnApplied(LogIndex applied);
  // After the loss of leadership. A barrier whose index was confirmed stays valid.
  void FailUnconfirmed();

 private:
  std::map<uint64_t, Callback> unconfirmed_;     // by read id
  std::multimap<LogIndex, Callback> confirmed_;  // by read index
};

}  // namespace synod::node
