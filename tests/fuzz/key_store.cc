// The stores that we parse ourselves: JKS, and the blocks of PEM.
#include <string>
#include <string_view>
#include <vector>

#include "coordinator/base/check.h"
#include "coordinator/tls/store.h"
#include "tests/fuzz/targets.h"
#include "tests/support/hex.h"

namespace synod::fuzz {

// Without the store's password its digest is not checked, so changed inputs reach the keys.
void RunKeyStore(const Target&, std::string_view input) {
  for (const tls::StoreAccess& access :
       {tls::StoreAccess{Secret(), Secret("k\xc3\xa4\xff"), true}, tls::StoreAccess{Secret("p")}}) {
    const bool is_jks = input.starts_with("\xfe");
    const auto contents = is_jks ? tls::ParseJks(input, access) : tls::ParsePem(input, access);
    SYNOD_CHECK(contents.ok() || absl::IsInvalidArgument(contents.status())) << contents.status().ToString();
    if (!contents.ok()) continue;
    size_t bytes = 0;
    for (const std::string& certificate : contents->certificates) {
      bytes += certificate.size();
      const auto again = tls::ParsePem(tls::EncodePem("CERTIFICATE", certificate), {});
      SYNOD_CHECK(again.ok() && again->certificates == std::vector{certificate});
    }
    SYNOD_CHECK(bytes <= input.size() && contents->trusted.size() <= contents->certificates.size());
  }
}

// The keys and certificates in them are placeholders.
std::vector<Seed> KeyStoreSeeds() {
  const std::string alias_and_date = "000161" + std::string(16, '0');
  const std::string certificate =
      "0005582e353039"
      "00000002"
      "3000";
  const std::string sealed_key =
      "00000040"
      "303e300e060a2b060104012a021101010500042c" +
      std::string(88, '1');
  const std::string digest(40, '0');
  return {
      {"jks_keys", BytesOfHex("feedfeed000000020000000100000001" + alias_and_date + sealed_key + "00000002" +
                              certificate + certificate + digest)},
      {"jks_trust", BytesOfHex("feedfeed000000020000000100000002" + alias_and_date + certificate + digest)},
      {"jks_version_1", BytesOfHex("feedfeed000000010000000100000002" + alias_and_date + "000000023000" + digest)},
      {"pem", "a note\r\n" + tls::EncodePem("CERTIFICATE", std::string(60, 'c')) +
                  "-----BEGIN A-----\nB: c\n\nAAAA\n-----END A-----"},
  };
}

}  // namespace synod::fuzz
