#include "coordinator/migration/zkobserver/diagnosis.h"

#include <cstdint>
#include <string>
#include <string_view>

namespace synod::zkobserver {
namespace {

// The first bytes of the answer to `question`, on a connection of its own.
std::string AskPort(const SourceServer& server, const tls::Context* tls, Waker* waker, std::string_view question) {
  const auto socket = Socket::Connect(server.host, server.quorum_port, absl::Seconds(3), waker);
  if (!socket.ok() || !(*socket)->StartTls(tls).ok() || !(*socket)->Write(question).ok()) return "";
  std::string answer;
  for (char byte = 0; answer.size() < 1024 && (*socket)->Read(&byte, 1).ok();) answer += byte;
  return answer;
}

}  // namespace

absl::Status DiagnoseClosedPort(const SourceServer& server, const tls::Context* tls, Waker* waker) {
  // Padded to a whole packet of an unknown type, so that a leader closes the connection at once.
  const std::string status = AskPort(server, nullptr, waker, "srvr" + Long(0) + Int(-1) + Int(-1));
  if (status.find("Mode: standalone") != std::string::npos) {
    return absl::InvalidArgumentError(
        "it is a standalone server, which cannot be observed; stop it and use synod-coordinator --import-zookeeper");
  }
  if (status.find("ookeeper version") != std::string::npos || status.find("ZooKeeper instance") != std::string::npos ||
      status.find("whitelist") != std::string::npos) {
    return absl::InvalidArgumentError("it is a client port; give the quorum port, the first of the server.N line");
  }
  // An empty ClientHello, padded likewise, which a TLS port answers with an alert.
  const std::string hello = Long(0x1603030004010000) + Int(0) + Int(-1) + Int(-1);
  if (tls == nullptr && tls::LooksLikeTls(AskPort(server, nullptr, waker, hello))) {
    return absl::UnauthenticatedError(
        "it requires quorum TLS; give a zoo.cfg with sslQuorum and the ssl.quorum.* keys");
  }
  // The first message of quorum SASL, with an empty token. A server that has SASL answers with the same magic number.
  const std::string magic = Long(static_cast<int64_t>(-uint64_t{0xa0dbcafecafe1234}));
  if (AskPort(server, tls, waker, magic + Int(0) + Int(0) + Int(-1)).starts_with(magic)) {
    return absl::UnimplementedError(
        "it requires quorum SASL, which is not supported; set quorum.auth.serverRequireSasl=false on the source for "
        "the "
        "migration, or use synod-coordinator --import-zookeeper");
  }
  return absl::OkStatus();
}

}  // namespace synod::zkobserver
