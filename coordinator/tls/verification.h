// The check of the other side's certificate during a handshake, and what both sides are told. Only for this folder.
#pragma once

#include <string>

#include "coordinator/tls/context.h"
#include "coordinator/tls/openssl.h"

namespace synod::tls {

// For SSL_CTX_set_cert_verify_callback, with a Trust. Chooses the alert so that the other side can tell the reasons
// apart.
int VerifyDuringHandshake(X509_STORE_CTX* verification, void* trust);
void SetPeerCheck(SSL* connection, PeerCheck check);

// An SSL_R_* code, which includes the alerts that were received, in an operator's terms.
std::string DescribeSslReason(int reason);

}  // namespace synod::tls
