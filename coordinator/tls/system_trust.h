// Where the host keeps the certificate authorities that are trusted if no trust store is configured.
#pragma once

#include <string>

namespace synod::tls {

// SSL_CERT_FILE if it is set; otherwise OpenSSL's default, or else the file of another Linux distribution than the one
// that built OpenSSL. The file may not exist.
std::string SystemTrustFile();

}  // namespace synod::tls
