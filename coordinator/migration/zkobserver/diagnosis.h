// Finds out why a port closes the connection instead of answering an observer.
#pragma once

#include "absl/status/status.h"
#include "coordinator/migration/zkobserver/servers.h"
#include "coordinator/migration/zkobserver/socket.h"
#include "coordinator/tls/context.h"

namespace synod::zkobserver {

// InvalidArgument: it is a client port. Unimplemented: it requires quorum SASL. Unauthenticated: it requires TLS.
// OK: no lasting reason was found. `tls` may be null.
absl::Status DiagnoseClosedPort(const SourceServer& server, const tls::Context* tls, Waker* waker);

}  // namespace synod::zkobserver
