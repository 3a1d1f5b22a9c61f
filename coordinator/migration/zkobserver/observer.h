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
#include "coordinator/migration/zkdata/image.h"
#include "coordinator/migration/zkdata/txn.h"
#include "coordinator/migration/zkobserver/servers.h"
#include "coordinator/tls/context.h"

namespace synod::zkobserver {

// "SYNOD" in ASCII. ZooKeeper documents server ids from 1 to 255.
inline constexpr int64_t kDefaultObserverId = 0x53594e4f44;

struct ObserverOptions {
  std::vector<SourceServer> servers;  // tried in turn, with those of the configuration that a leader has sent
  int64_t id = kDefaultObserverId;    // of this observer: above 255, and not in the configuration
  std::optional<int64_t> last_zxid;   // the state that the caller has; nullopt asks for a snapshot
  std::shared_ptr<const tls::Context> tls;
  size_t buffer_bytes = size_t{256} << 20;  // of transactions not yet taken; beyond it the connection is closed
  absl::Duration silence_limit = absl::Seconds(10);  // a leader sends a PING every half tick
};

// Events arrive in order. Nothing of a connection is delivered before the leader's UPTODATE.
struct Attached {
  SourceServer leader;
  std::vector<SourceServer> servers;
  int64_t epoch = 0;
  std::optional<zkdata::Image> image;  // after a SNAP: the settled state, which replaces the caller's
  std::optional<uint64_t> digest;      // what the source says the digest of `image` is
};
// Commits without a gap, the first of which follows the caller's state.
struct Commits {
  std::vector<zkdata::Txn> txns;
};
// The answer to RequestSync: all that the leader had proposed by then is committed and was delivered before this.
struct Synced {
  uint64_t request = 0;
  int64_t proposed_zxid = 0;  // of the first PING after the answer; 0 if none was awaited
};
// The observer attaches again by itself, unless the error is `fatal`. DataLoss, if fatal: the source does not continue
// the caller's state.
struct Detached {
  absl::Status why;
  bool fatal = false;
};
using Event = std::variant<Attached, Commits, Synced, Detached>;

// Its thread reads the socket and answers PINGs whether or not the caller takes events (Z5).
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
  uint64_t RequestSync(bool await_ping = true);
  // The source's configuration, with every reconfig received. ZooKeeper 3.4 sends none: then those of the options.
  std::vector<SourceServer> servers() const;
  const tls::Context* tls_context() const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace synod::zkobserver
