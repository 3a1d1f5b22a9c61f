// A2, A4: ZooKeeper's and Kafka's keys.
#include "coordinator/tls/settings.h"

#include <gtest/gtest.h>

#include <map>

namespace synod::tls {
namespace {

using Names = std::vector<std::string>;

Lookup File(std::map<std::string, std::string> keys) {
  return [keys = std::move(keys)](const std::string& key) {
    return keys.contains(key) ? std::optional(keys.at(key)) : std::nullopt;
  };
}

TEST(TlsSettings, HaveTheDefaultsOfEachProduct) {
  const Settings client = *ReadZooKeeperSettings("client", "ssl.", File({}));
  EXPECT_TRUE(client.client_auth == ClientAuth::kNeed && client.verify_host_name && !client.verify_client_host_name);
  EXPECT_TRUE(ReadZooKeeperSettings("quorum", "ssl.quorum.", File({}))->verify_client_host_name);
  const Settings kafka = *ReadKafkaSettings("SSL", File({{"ssl.protocol", "TLSv1.2"}}));
  EXPECT_TRUE(kafka.client_auth == ClientAuth::kNone && kafka.verify_host_name && kafka.protocols.empty());
  EXPECT_FALSE(ReadKafkaSettings("SSL", File({{"ssl.endpoint.identification.algorithm", ""}}))->verify_host_name);
}

TEST(TlsSettings, OldProtocolsAreNeverUsed) {
  const auto read = [](const char* key, const char* value) {
    return ReadZooKeeperSettings("", "ssl.", File({{key, value}}));
  };
  EXPECT_EQ(read("zookeeper.ssl.enabledProtocols", "TLSv1.1, TLSv1.3 ")->protocols, Names{"TLSv1.3"});
  EXPECT_EQ(read("ssl.protocol", "TLSv1.2")->protocols, Names{"TLSv1.2"});
  EXPECT_FALSE(read("ssl.enabledProtocols", "TLSv1,TLSv1.1").ok());
}

TEST(TlsSettings, AProtectionThatIsMissingOrMisspeltIsAnError) {
  for (const auto& [key, value] : std::map<std::string, std::string>{{"ssl.crl", "true"},
                                                                     {"ssl.ocsp", "TRUE"},
                                                                     {"ssl.context.supplier.class", "A"},
                                                                     {"ssl.authProvider", "mine"},
                                                                     {"ssl.keyStore.type", "BCFKS"},
                                                                     {"ssl.clientAuth", "required"},
                                                                     {"ssl.hostnameVerification", "on"},
                                                                     {"ssl.ciphersuites", "HIGH"},
                                                                     {"ssl.provider", "BC"},
                                                                     {"ssl.engine.factory.class", "A"},
                                                                     {"ssl.trustmanager.algorithm", "Spiffe"},
                                                                     {"security.providers", "A"},
                                                                     {"ssl.client.auth", "need"},
                                                                     {"ssl.keystore.key", "hunter2"},
                                                                     {"zookeeper.ssl.crl.enable", "true"},
                                                                     {"zookeeper.ssl.ocsp.enable", "true"}}) {
    const Lookup file = File({{key, value}});
    absl::Status status = ReadZooKeeperSettings("", "ssl.", file).status();
    status.Update(ReadKafkaSettings("", file).status());
    status.Update(ReadKafkaEnsembleSettings(file).status());
    EXPECT_EQ(status.message().find(key), 0u) << key;
    EXPECT_EQ(status.message().find("hunter2"), absl::string_view::npos);
  }
}

}  // namespace
}  // namespace synod::tls
