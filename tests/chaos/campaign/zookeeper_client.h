// A client of ZooKeeper's protocol, one request at a time: what it needs to add to a set, to compare and set, to hold
// an ephemeral and to watch a subtree.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "coordinator/client/types.h"
#include "tests/chaos/campaign/load.h"
#include "tests/support/real_cluster.h"

namespace synod::testing {

// ZooKeeper's error codes, and what happened on the way to them.
enum class ZooKeeperResult : int32_t {
  kOk = 0,
  kNoNode = -101,
  kBadVersion = -103,
  kNodeExists = -110,
  kSessionExpired = -112,
  kNotSent = 1,   // no server took the connection
  kNoAnswer = 2,  // the connection broke, or nothing came in time: perhaps done
};

// One thread. A broken connection is followed by one to the next server, with the same session, at the next call.
class ZooKeeperClient {
 public:
  struct Node {
    std::string data;
    int32_t version = 0;
  };

  // It begins with the server at `first`.
  ZooKeeperClient(LoadOptions options, size_t first) : options_(std::move(options)), at_(first) {}
  ZooKeeperClient(const ZooKeeperClient&) = delete;

  // `flags`: 1 binds the node to the session, 2 gives it a number.
  ZooKeeperResult Create(std::string_view path, std::string_view data, int32_t flags);
  ZooKeeperResult Get(std::string_view path, Node* node);
  // `version` is the one expected, and then the one made.
  ZooKeeperResult Set(std::string_view path, std::string_view data, int32_t* version);
  // Everything below `path`, until the connection breaks.
  ZooKeeperResult Watch(std::string_view path);
  // Ends the session. Without it the session lives until its timeout.
  ZooKeeperResult Close();

  // What came with the answers so far, since the last call.
  std::vector<client::WatchEvent> TakeEvents() { return std::exchange(events_, {}); }
  // Up to where the server had applied when it answered last.
  int64_t last_zxid() const { return last_zxid_; }

 private:
  // Sends one request, and receives frames until its reply comes; `body` is what follows the reply's header.
  ZooKeeperResult Call(int32_t op, std::string_view record, std::string* body);
  ZooKeeperResult Connect();
  bool Send(std::string_view frame);
  bool Receive(std::string* frame);

  const LoadOptions options_;
  size_t at_;
  std::optional<LoopbackConnection> connection_;
  int32_t xid_ = 0;
  int64_t session_ = 0;
  std::string password_ = std::string(16, '\0');
  int64_t last_zxid_ = 0;
  std::vector<client::WatchEvent> events_;
};

}  // namespace synod::testing
