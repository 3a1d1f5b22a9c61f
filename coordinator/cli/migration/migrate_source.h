// Finds the quorum ports of the ZooKeeper ensemble that `synod migrate --from-zookeeper` names.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "coordinator/migration/zkobserver/observer.h"
#include "coordinator/tls/context.h"

namespace synod::cli {

struct MigrateSource {
  std::vector<zkobserver::SourceServer> servers;
  std::vector<std::string> client_addresses;  // those that are known
  std::shared_ptr<const tls::Context> tls;    // null: plaintext
  std::set<std::string> secure_ports;         // the TLS client ports in the server lines
  std::optional<bool> local_sessions;         // localSessionsEnabled, if a zoo.cfg was read
  std::map<std::string, std::string> keys;    // of the zoo.cfg; empty if none was read
  std::string chroot;                         // of a connect string; it has no effect
  std::string text;                           // resolves to the same servers without asking a client port
};

// `text` is the path of a zoo.cfg, or a comma-separated list of client addresses, quorum addresses or server lines.
// InvalidArgument: it is malformed. Unavailable: no server answers. FailedPrecondition: it cannot be mirrored.
absl::StatusOr<MigrateSource> ResolveSource(const std::string& text, absl::Duration timeout);

// The answer of a ZooKeeper client port to a four-letter command; empty from a port of another kind. Unavailable.
absl::StatusOr<std::string> AskFourLetters(const std::string& address, std::string_view command,
                                           absl::Duration timeout);

}  // namespace synod::cli
