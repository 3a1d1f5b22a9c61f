// Kafka's ACLs: what they consist of, their names, and the filters that select them. Enumerators have Kafka's numbers.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace synod::broker::access {

// kAny and kMatch occur in filters only.
enum class ResourceType : int8_t { kAny = 1, kTopic, kGroup, kCluster, kTransactionalId, kDelegationToken, kUser };
enum class PatternType : int8_t { kAny = 1, kMatch, kLiteral, kPrefixed };
enum class Permission : int8_t { kAny = 1, kDeny, kAllow };
enum class AclOperation : int8_t {
  kAny = 1,
  kAll,
  kRead,
  kWrite,
  kCreate,
  kDelete,
  kAlter,
  kDescribe,
  kClusterAction,
  kDescribeConfigs,
  kAlterConfigs,
  kIdempotentWrite,
  kCreateTokens,
  kDescribeTokens
};

// Every resource, or every host.
inline constexpr std::string_view kWildcard = "*";
inline constexpr std::string_view kEveryUser = "User:*";
// The name of the only resource of type kCluster.
inline constexpr std::string_view kClusterName = "kafka-cluster";

// As in Kafka's znodes: "TransactionalId", "DescribeConfigs", "Allow". Empty for kAny and for unknown numbers.
std::string_view NameOf(ResourceType type);
std::string_view NameOf(AclOperation operation);
std::string_view NameOf(Permission permission);
std::optional<ResourceType> ResourceTypeNamed(std::string_view name);
// These two also take the form DESCRIBE_CONFIGS, as Kafka does.
std::optional<AclOperation> OperationNamed(std::string_view name);
std::optional<Permission> PermissionNamed(std::string_view name);

struct ResourcePattern {
  ResourceType type = ResourceType::kTopic;
  PatternType pattern = PatternType::kLiteral;
  std::string name;

  std::string ToString() const;  // "Topic:orders", "Topic:PREFIXED:orders-"
  auto operator<=>(const ResourcePattern&) const = default;
};

struct AclEntry {
  std::string principal;  // "User:alice"
  std::string host;
  AclOperation operation = AclOperation::kAll;
  Permission permission = Permission::kDeny;

  std::string ToString() const;  // "Allow User:alice Read from *"
  auto operator<=>(const AclEntry&) const = default;
};
using AclEntries = std::set<AclEntry>;

// A field without a value, or with kAny, matches everything.
struct AclFilter {
  ResourceType type = ResourceType::kAny;
  PatternType pattern = PatternType::kAny;  // kMatch: all patterns that apply to the resource `name`
  std::optional<std::string> name;
  std::optional<std::string> principal;
  std::optional<std::string> host;
  AclOperation operation = AclOperation::kAny;
  Permission permission = Permission::kAny;

  // False if an enumerator is unknown.
  bool IsValid() const;
  bool Matches(const ResourcePattern& resource) const;
  bool Matches(const AclEntry& entry) const;
  bool MatchesEveryEntry() const;
};

// Whether the text has the form TYPE:NAME.
bool IsPrincipal(std::string_view text);
// Why such an ACL cannot be created.
std::optional<std::string> ProblemOfAcl(const ResourcePattern& resource, const AclEntry& entry);

}  // namespace synod::broker::access
