// Follows a running ZooKeeper ensemble as an observer of its leader, through leader changes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "coordinator/tls/context.h"
#include "coordinator/zkdata/image.h"
#include "coordinator/zkdata/txn.h"

namespace synod::zkobserver {

struct SourceServer {
  int64_t id = -1;  // -1: not known yet
  std::string host;
  uint16_t quorum_port = 0;
  uint16_t election_port = 0;  // 0: not known
  std::string client_address;  // empty: not known
  bool voter = true;
};

struct ObserverOptions {
  std::vector<SourceServer> servers;  // replaced by the configuration that the leader sends
  int64_t id = 0;                     // of this observer; it must not be in the configuration
  std::optional<int64_t> last_zxid;   // the state that the caller has; nullopt asks for a snapshot
  std::shared_ptr<const tls::Context> tls;
  size_t buffer_bytes = size_t{256} << 20;  // of transactions not yet taken; beyond it the connection is closed
};

// Events arrive in order. Nothing of a connection is delivered before the leader's UPTODATE.
struct Attached {
  SourceServer leader;
  std::vector<SourceServer> servers;
  int64_t epoch = 0;
  std::optional<zkdata::Image> image;  // after a SNAP: the settled state, which replaces the caller's
};
// Commits without a gap, the first of which follows the caller's state.
struct Commits {
  std::vector<zkdata::Txn> txns;
};
// The answer to RequestSync: all that the leader had proposed by then is committed and was delivered before this.
struct Synced {
  uint64_t request = 0;
  int64_t proposed_zxid = 0;  // of the first PING after the answer
};
// The observer attaches again by itself, unless the error is `fatal`.
struct Detached {
  absl::Status why;
  bool fatal = false;
};
using Event = std::variant<Attached, Commits, Synced, Detached>;

// Its thread reads the socket and answers PINGs whether or not the caller takes events.
class Observer {
 public:
  explicit Observer(ObserverOptions options);
  ~Observer();
  Observer(const Observer&) = delete;

  // nullopt after `timeout`.
  std::optional<Event> Next(absl::Duration timeout);
  // The zxid of the leader's latest PING or commit, for the lag.
  int64_t leader_zxid() const;
  // From now on these sessions are named in every PING answer, so the source does not expire them. Empty: none.
  void KeepAlive(zkdata::Image::Sessions sessions);
  // Returns the number that Synced will carry. The request is dropped if the connection ends.
  uint64_t RequestSync();

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace synod::zkobserver
