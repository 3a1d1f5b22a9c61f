// Online membership changes and their status, as the listeners see them (M5). Plain values.
#pragma once

#include <string>
#include <vector>

#include "coordinator/access/acl.h"
#include "coordinator/base/ids.h"
#include "coordinator/raft/roster/change.h"
#include "coordinator/server/service/request.h"
#include "coordinator/state/tree/stat.h"

namespace synod::service {

struct ReconfigureRequest {
  roster::Change change;
  bool administrator = false;  // A13. Anyone else needs WRITE on /zookeeper/config
  // A connection of this server, whose session's identities are used. 0: `identities` are used.
  ConnectionId connection;
  access::IdentitySet identities;
};

struct ReconfigureResult {
  roster::Error error = roster::Error::kOk;
  // This server cannot tell the outcome, or cannot take the request. `error` is kNewConfigNoQuorum.
  bool unavailable = false;
  std::string message;
  // On success, /zookeeper/config as the change left it.
  std::string config;
  tree::Stat stat;
  Zxid zxid;  // the last that this server has applied
};

struct RosterServerStatus {
  ServerId server;
  std::string address;    // host:peerPort
  bool observer = false;  // in the target, or else in the roster
  bool leaving = false;   // the target does not list it
  bool connected = false;
  // Its place in the configuration: "voter" or "observer". Until it has the place that it is listed for, "catching up"
  // while the leader replicates to it (known on the leader only), and "pending" otherwise.
  std::string state;
  LogIndex match;  // on the leader only
};

struct RosterStatus {
  bool online = false;  // there was an online change, so the log decides and not the file (M6)
  bool changing = false;
  bool stalled = false;
  bool removed = false;
  Zxid version;
  std::string lines;
  std::string target_lines;
  std::vector<RosterServerStatus> servers;  // of the roster and the target, by id
};

}  // namespace synod::service
