// What one TLS endpoint is configured with, as plain values, and how ZooKeeper's and Kafka's keys spell it (A4).
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "coordinator/base/secret.h"

namespace synod::tls {

// A key store or a trust store. PEM, PKCS12 and JKS are recognized by content.
struct Store {
  std::string key = {};            // the configuration key or flag that names it, for messages
  std::string path = {};           // empty: `pem` is the store, or there is none
  Secret pem = {};                 // Kafka's ssl.keystore.key and similar keys
  Secret password = {};            // of the file
  std::string password_path = {};  // a file that holds the password instead

  bool empty() const { return path.empty() && pem.empty(); }
};

enum class ClientAuth : uint8_t { kNone, kWant, kNeed };

struct Settings {
  std::string name = {};  // for messages and metric labels: "client", "quorum", "INTERNAL"
  Store key_store = {};
  std::string key_path = {};  // a PEM file with the private key, if the key store holds only certificates
  Secret key_password = {};   // default: the key store's password
  Store trust_store = {};     // empty: the system's certificate authorities
  ClientAuth client_auth = ClientAuth::kNone;
  bool verify_host_name = true;
  std::vector<std::string> protocols = {};      // "TLSv1.2", "TLSv1.3"; empty: both
  std::vector<std::string> cipher_suites = {};  // IANA names, as in Java; empty: the defaults
  bool verify_client_host_name = false;         // a client's certificate must be for the address that it connects from
  bool watch_files = true;                      // false: only SIGHUP reloads the stores
  // The other side has the same trust store, so a reload must not make the own certificate untrusted.
  bool shared_trust = false;
  std::vector<std::string> application_protocols = {};  // a server selects the first that the client offers (ALPN)
  Store client_key_store = {};       // presented when this side connects; empty: a key of `key_store`
  std::string client_key_path = {};  // as `key_path`
  Secret client_key_password = {};   // as `key_password`
  Store revocation_lists = {};       // PEM or DER
  bool close_expired = false;        // an open connection ends when the other side's certificate expires
  // As in Kafka but not in ZooKeeper, the common name is a host name also if the certificate lists IP addresses.
  bool common_name_beside_addresses = false;
};

// The paths of all files that the settings name, for watching them.
std::vector<std::string> FilesOf(const Settings& settings);

// The value of a configuration key, or nullopt.
using Lookup = std::function<std::optional<std::string>(const std::string& key)>;

// The readers open no file. InvalidArgument names the key, and never shows a password. A key that asks for a protection
// that is not implemented is an error (A2). `lookup` is asked for every key that has an effect.

// ZooKeeper's keys below `prefix`, "ssl." or "ssl.quorum.", with its defaults.
absl::StatusOr<Settings> ReadZooKeeperSettings(std::string name, std::string_view prefix, const Lookup& lookup);
// Kafka's ssl.* keys. The caller's `lookup` tries listener.name.NAME.KEY first.
absl::StatusOr<Settings> ReadKafkaSettings(std::string name, const Lookup& lookup);
// Kafka's zookeeper.ssl.* keys.
absl::StatusOr<Settings> ReadKafkaEnsembleSettings(const Lookup& lookup);

}  // namespace synod::tls
