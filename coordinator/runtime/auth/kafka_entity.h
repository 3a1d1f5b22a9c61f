// Whom Kafka's credentials and quotas belong to, and where they are below the znode /config
// (docs/internals/formats/cluster_znodes.md). The broker and the command line share it.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace synod::auth {

// Kafka's "sanitized" form of a name: every byte but letters, digits, ".", "-" and "_" becomes %XX.
std::string PercentEncode(std::string_view name);

// Stands for every name that has no entry of its own. No encoded name looks like it.
inline constexpr char kDefaultEntity[] = "<default>";
// Holds, under the key "key", the secret from which the SCRAM salts of unknown users are derived.
inline constexpr char kDecoyKeyEntity[] = "users/<decoy>";
inline constexpr char kProducerByteRate[] = "producer_byte_rate";
inline constexpr char kConsumerByteRate[] = "consumer_byte_rate";

// A name as the name of a znode. The dots of "." and ".." are encoded too.
std::string EntityNode(std::string_view name);
// nullopt: EntityNode gives no such name.
std::optional<std::string> EntityName(std::string_view node);

// A user, a client id, or both. Each part is a result of EntityNode, kDefaultEntity, or empty if it is absent.
struct KafkaEntity {
  std::string user;
  std::string client;

  // Of "users/U", "clients/C" or "users/U/clients/C".
  static std::optional<KafkaEntity> Parse(std::string_view path);
  std::string Path() const;
};

// A stored quota, in bytes per second. nullopt: it is not a positive number.
std::optional<double> ParseByteRate(std::string_view text);

}  // namespace synod::auth
