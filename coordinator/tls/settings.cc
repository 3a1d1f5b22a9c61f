#include "coordinator/tls/settings.h"

#include <algorithm>
#include <initializer_list>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "coordinator/base/printable.h"

namespace synod::tls {
namespace {

// Reads the keys below one prefix, and remembers the first error. A key with an empty value counts as absent.
class KeyReader {
 public:
  KeyReader(std::string_view prefix, Lookup lookup) : prefix_(prefix), lookup_(std::move(lookup)) {}

  std::string Name(const char* key) const { return prefix_ + key; }
  std::optional<std::string> Find(const char* key) const { return lookup_(Name(key)); }
  Secret Password(const char* key) const { return Secret(Find(key).value_or("")); }
  std::string Text(const char* key) const { return std::string(absl::StripAsciiWhitespace(Find(key).value_or(""))); }

  std::vector<std::string> List(const char* key) const {
    std::vector<std::string> items = absl::StrSplit(Text(key), ',', absl::SkipWhitespace());
    for (std::string& item : items) absl::StripAsciiWhitespace(&item);
    return items;
  }

  // The index of the value among `choices`, in any case; -1 if the key is absent.
  int Choice(const char* key, std::initializer_list<const char*> choices, const char* otherwise) {
    const std::string value = Text(key);
    if (value.empty()) return -1;
    int index = 0;
    for (const char* choice : choices) {
      if (absl::EqualsIgnoreCase(value, choice)) return index;
      ++index;
    }
    Refuse(key, otherwise);
    return -1;
  }

  bool Flag(const char* key, bool absent) {
    const int index = Choice(key, {"true", "false"}, "use true or false");
    return index < 0 ? absent : index == 0;
  }

  void Refuse(const char* key, const char* why) { Fail(absl::StrCat(Name(key), "=", Printable(Text(key)), ": ", why)); }
  void Fail(const std::string& message) { status_.Update(absl::InvalidArgumentError(message)); }

  absl::StatusOr<Settings> Finish(Settings settings) const {
    if (!status_.ok()) return status_;
    return settings;
  }

 private:
  const std::string prefix_;
  const Lookup lookup_;
  absl::Status status_;
};

constexpr char kNoJavaClasses[] = "Java classes and providers are not loaded; remove the key";

Store ReadStoreKeys(KeyReader& keys, const char* location, const char* password, const char* type) {
  keys.Choice(type, {"JKS", "PKCS12", "P12", "PEM"}, "only PEM, PKCS12 and JKS are supported; convert the store");
  return {.key = keys.Name(location), .path = keys.Text(location), .password = keys.Password(password)};
}

// Java fetches revocation data from the addresses in a certificate. Here it comes only from a file.
Store ReadRevocationKeys(KeyReader& keys, const char* crl_switch, const char* ocsp_switch) {
  Store lists{.key = keys.Name("crl.location"), .path = keys.Text("crl.location")};
  const std::string advice = absl::StrCat("set ", lists.key, " to a file with the authorities' revocation lists");
  if (keys.Flag(crl_switch, false) && lists.empty())
    keys.Refuse(crl_switch, ("revocation lists are not downloaded; " + advice).c_str());
  if (keys.Flag(ocsp_switch, false))
    keys.Refuse(ocsp_switch, ("OCSP is not supported; remove the key and " + advice).c_str());
  return lists;
}

// Older versions may be listed beside these two, but are never used.
std::vector<std::string> ReadProtocols(KeyReader& keys, const char* list_key, const char* protocol_key) {
  const int newest =
      keys.Choice(protocol_key, {"TLSv1.2", "TLSv1.3", "TLS", "SSL", "Default"}, "use TLSv1.2 or TLSv1.3");
  const std::vector<std::string> listed = keys.List(list_key);
  if (listed.empty() && newest == 0) return {"TLSv1.2"};
  std::vector<std::string> protocols;
  for (const std::string& name : listed) {
    if (name == "TLSv1.2" || name == "TLSv1.3") {
      protocols.push_back(name);
    } else if (name != "TLSv1" && name != "TLSv1.1" && !name.starts_with("SSLv")) {
      keys.Refuse(list_key, "list TLSv1.2, TLSv1.3 or both");
    }
  }
  if (!listed.empty() && protocols.empty()) keys.Refuse(list_key, "only TLSv1.2 and TLSv1.3 are supported");
  return protocols;
}

std::vector<std::string> ReadCipherSuites(KeyReader& keys, const char* key) {
  std::vector<std::string> names = keys.List(key);
  for (const std::string& name : names) {
    if (!name.starts_with("TLS_") && !name.starts_with("SSL_"))
      keys.Refuse(key, "use IANA names, such as TLS_AES_128_GCM_SHA256, separated by commas");
  }
  return names;
}

// Unlike other keys, this one has a meaning when it is empty.
bool ReadEndpointIdentification(KeyReader& keys) {
  constexpr char kKey[] = "endpoint.identification.algorithm";
  return !keys.Find(kKey) || keys.Choice(kKey, {"https"}, "use https, or an empty value to accept any host name") == 0;
}

Settings ReadKafkaCommon(std::string name, KeyReader& keys) {
  return {
      .name = std::move(name),
      .key_store = ReadStoreKeys(keys, "keystore.location", "keystore.password", "keystore.type"),
      .key_path = keys.Text("keystore.key.location"),
      .key_password = keys.Password("key.password"),
      .trust_store = ReadStoreKeys(keys, "truststore.location", "truststore.password", "truststore.type"),
      .verify_host_name = ReadEndpointIdentification(keys),
      .protocols = ReadProtocols(keys, "enabled.protocols", "protocol"),
      .cipher_suites = ReadCipherSuites(keys, "cipher.suites"),
      .client_key_store =
          ReadStoreKeys(keys, "client.keystore.location", "client.keystore.password", "client.keystore.type"),
      .client_key_path = keys.Text("client.keystore.key.location"),
      .client_key_password = keys.Password("client.key.password"),
      .revocation_lists = ReadRevocationKeys(keys, "crl.enable", "ocsp.enable"),
  };
}

void UseInlinePem(KeyReader& keys, const char* key, std::string pem, Store* store) {
  if (!store->path.empty()) keys.Fail(absl::StrCat(keys.Name(key), " and ", store->key, " are both set; remove one"));
  store->key = keys.Name(key);
  store->pem = Secret(std::move(pem));
}

Settings ReadZooKeeperKeys(KeyReader& keys, bool quorum) {
  Settings settings;
  settings.key_store = ReadStoreKeys(keys, "keyStore.location", "keyStore.password", "keyStore.type");
  settings.key_store.password_path = keys.Text("keyStore.passwordPath");
  settings.key_path = keys.Text("keyStore.keyPath");
  settings.trust_store = ReadStoreKeys(keys, "trustStore.location", "trustStore.password", "trustStore.type");
  settings.trust_store.password_path = keys.Text("trustStore.passwordPath");
  const int auth = keys.Choice("clientAuth", {"none", "want", "need"}, "use none, want or need");
  settings.client_auth = auth < 0 ? ClientAuth::kNeed : static_cast<ClientAuth>(auth);
  settings.verify_host_name = keys.Flag("hostnameVerification", true);
  settings.verify_client_host_name = keys.Flag("clientHostnameVerification", quorum) && settings.verify_host_name;
  settings.protocols = ReadProtocols(keys, "enabledProtocols", "protocol");
  settings.cipher_suites = ReadCipherSuites(keys, "ciphersuites");
  settings.shared_trust = quorum;
  settings.client_key_store =
      ReadStoreKeys(keys, "client.keyStore.location", "client.keyStore.password", "client.keyStore.type");
  settings.client_key_store.password_path = keys.Text("client.keyStore.passwordPath");
  settings.client_key_path = keys.Text("client.keyStore.keyPath");
  settings.revocation_lists = ReadRevocationKeys(keys, "crl", "ocsp");
  settings.close_expired = keys.Flag("closeExpiredConnections", false);
  keys.Choice("context.supplier.class", {}, kNoJavaClasses);
  keys.Choice("authProvider", {"x509"}, kNoJavaClasses);
  return settings;
}

}  // namespace

std::vector<std::string> FilesOf(const Settings& settings) {
  std::vector<std::string> paths = {settings.key_path, settings.client_key_path};
  for (const Store* store :
       {&settings.key_store, &settings.client_key_store, &settings.trust_store, &settings.revocation_lists})
    paths.insert(paths.end(), {store->path, store->password_path});
  std::erase(paths, "");
  return paths;
}

absl::StatusOr<Settings> ReadZooKeeperSettings(std::string name, std::string_view prefix, const Lookup& lookup) {
  KeyReader keys(prefix, [&lookup](const std::string& key) {
    std::optional<std::string> plain = lookup(key);
    std::optional<std::string> property = lookup("zookeeper." + key);
    return plain ? plain : property;
  });
  Settings settings = ReadZooKeeperKeys(keys, prefix.ends_with("quorum."));
  settings.name = std::move(name);
  return keys.Finish(std::move(settings));
}

absl::StatusOr<Settings> ReadKafkaSettings(std::string name, const Lookup& lookup) {
  KeyReader keys("ssl.", lookup);
  Settings settings = ReadKafkaCommon(std::move(name), keys);
  settings.close_expired = keys.Flag("close.expired.connections", false);
  settings.common_name_beside_addresses = true;
  // A Kafka broker accepts both versions unless ssl.enabled.protocols says otherwise, whatever ssl.protocol is.
  if (keys.List("enabled.protocols").empty()) settings.protocols.clear();
  const std::string key = keys.Text("keystore.key");
  const std::string chain = keys.Text("keystore.certificate.chain");
  if (key.empty() != chain.empty())
    keys.Fail("ssl.keystore.key and ssl.keystore.certificate.chain must be set together");
  if (!key.empty()) UseInlinePem(keys, "keystore.key", absl::StrCat(key, "\n", chain), &settings.key_store);
  if (std::string trusted = keys.Text("truststore.certificates"); !trusted.empty())
    UseInlinePem(keys, "truststore.certificates", std::move(trusted), &settings.trust_store);
  const int auth = keys.Choice("client.auth", {"none", "requested", "required"}, "use none, requested or required");
  settings.client_auth = static_cast<ClientAuth>(std::max(auth, 0));
  keys.Choice("provider", {"SunJSSE"}, kNoJavaClasses);
  keys.Choice("engine.factory.class", {"org.apache.kafka.common.security.ssl.DefaultSslEngineFactory"}, kNoJavaClasses);
  keys.Choice("keymanager.algorithm", {"SunX509", "NewSunX509", "PKIX"}, kNoJavaClasses);
  keys.Choice("trustmanager.algorithm", {"PKIX", "SunPKIX", "SunX509", "X509", "X.509"}, kNoJavaClasses);
  if (!lookup("security.providers").value_or("").empty())
    keys.Fail(absl::StrCat("security.providers: ", kNoJavaClasses));
  return keys.Finish(std::move(settings));
}

absl::StatusOr<Settings> ReadKafkaEnsembleSettings(const Lookup& lookup) {
  KeyReader keys("zookeeper.ssl.", lookup);
  Settings settings = ReadKafkaCommon("ensemble", keys);
  return keys.Finish(std::move(settings));
}

}  // namespace synod::tls
