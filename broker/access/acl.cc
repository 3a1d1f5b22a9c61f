#include "broker/access/acl.h"

#include <span>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "broker/access/host_address.h"
#include "broker/access/principal.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/utf8.h"

namespace synod::broker::access {
namespace {

using Names = std::span<const std::string_view>;

// The tables of names begin behind UNKNOWN and ANY.
constexpr int kFirstNamed = 2;
constexpr std::string_view kTypeNames[] = {"Topic", "Group", "Cluster", "TransactionalId", "DelegationToken", "User"};
constexpr std::string_view kPermissionNames[] = {"Deny", "Allow"};
constexpr std::string_view kOperationNames[] = {
    "All",           "Read",          "Write",           "Create",       "Delete",          "Alter",
    "Describe",      "ClusterAction", "DescribeConfigs", "AlterConfigs", "IdempotentWrite", "CreateTokens",
    "DescribeTokens"};

constexpr size_t kTextBytesMax = 4096;

template <typename Enum>
std::string_view NameIn(Names names, Enum value) {
  const int index = static_cast<int>(value) - kFirstNamed;
  return index >= 0 && index < static_cast<int>(names.size()) ? names[index] : "";
}

template <typename Enum>
std::optional<Enum> ValueIn(Names names, std::string_view name) {
  const std::string joined = absl::StrReplaceAll(Sv(name), {{"_", ""}});
  for (size_t i = 0; i < names.size(); ++i) {
    if (absl::EqualsIgnoreCase(Sv(names[i]), joined)) return static_cast<Enum>(i + kFirstNamed);
  }
  return std::nullopt;
}

template <typename Enum>
bool IsAnyOrKnown(Enum value) {
  return value == Enum::kAny || !NameOf(value).empty();
}

std::optional<std::string> ProblemOfResource(const ResourcePattern& resource) {
  if (NameOf(resource.type).empty())
    return absl::StrCat("resource type ", static_cast<int>(resource.type), " is not valid in an ACL");
  if (resource.pattern != PatternType::kLiteral && resource.pattern != PatternType::kPrefixed)
    return "the pattern type of an ACL must be LITERAL or PREFIXED";
  if (resource.name.empty()) return "the resource name is empty; use * for all resources";
  if (resource.type == ResourceType::kCluster && resource.name != kClusterName)
    return absl::StrCat("the only valid name of the cluster resource is ", Sv(kClusterName));
  return std::nullopt;
}

// Kafka stores these entries, which then protect nothing.
std::optional<std::string> ProblemOfDeny(const ResourcePattern& resource, const AclEntry& entry) {
  const auto never_matches = [](const char* part, const std::string& value, const char* advice) {
    return absl::StrCat("the ", part, " '", Printable(value),
                        "' would never match, so nothing would be denied: ", advice);
  };
  if (entry.host != kWildcard && !IsRange(entry.host) && !CanonicalAddress(entry.host).has_value())
    return never_matches("host", entry.host, "use *, an IP address or an address range");
  if (!entry.principal.starts_with(kUserPrefix))
    return never_matches("principal", entry.principal, "write User:NAME, with a capital U");
  const bool every_topic = resource.pattern == PatternType::kLiteral && resource.name == kWildcard;
  if (resource.type == ResourceType::kTopic && !every_topic && absl::StrContains(resource.name, '*'))
    return never_matches("topic name", resource.name, "use a PREFIXED name without *, or the LITERAL name * for all");
  return std::nullopt;
}

}  // namespace

std::string_view NameOf(ResourceType type) { return NameIn(kTypeNames, type); }
std::string_view NameOf(AclOperation operation) { return NameIn(kOperationNames, operation); }
std::string_view NameOf(Permission permission) { return NameIn(kPermissionNames, permission); }

std::optional<ResourceType> ResourceTypeNamed(std::string_view name) {
  const std::optional<ResourceType> type = ValueIn<ResourceType>(kTypeNames, name);
  return type.has_value() && NameOf(*type) == name ? type : std::nullopt;
}
std::optional<AclOperation> OperationNamed(std::string_view name) {
  return ValueIn<AclOperation>(kOperationNames, name);
}
std::optional<Permission> PermissionNamed(std::string_view name) { return ValueIn<Permission>(kPermissionNames, name); }

std::string ResourcePattern::ToString() const {
  return absl::StrCat(Sv(NameOf(type)), pattern == PatternType::kPrefixed ? ":PREFIXED:" : ":", name);
}

std::string AclEntry::ToString() const {
  return absl::StrCat(Sv(NameOf(permission)), " ", principal, " ", Sv(NameOf(operation)), " from ", host);
}

bool AclFilter::IsValid() const {
  return IsAnyOrKnown(type) && IsAnyOrKnown(operation) && IsAnyOrKnown(permission) && pattern >= PatternType::kAny &&
         pattern <= PatternType::kPrefixed;
}

bool AclFilter::Matches(const ResourcePattern& resource) const {
  if (type != ResourceType::kAny && type != resource.type) return false;
  if (pattern != PatternType::kAny && pattern != PatternType::kMatch && pattern != resource.pattern) return false;
  if (!name.has_value() || *name == resource.name) return true;
  if (pattern != PatternType::kMatch) return false;
  return resource.pattern == PatternType::kPrefixed ? name->starts_with(resource.name) : resource.name == kWildcard;
}

bool AclFilter::Matches(const AclEntry& entry) const {
  return (!principal.has_value() || *principal == entry.principal) && (!host.has_value() || *host == entry.host) &&
         (operation == AclOperation::kAny || operation == entry.operation) &&
         (permission == Permission::kAny || permission == entry.permission);
}

bool AclFilter::MatchesEveryEntry() const {
  return !principal.has_value() && !host.has_value() && operation == AclOperation::kAny &&
         permission == Permission::kAny;
}

bool IsPrincipal(std::string_view text) {
  const size_t colon = text.find(':');
  return colon != std::string_view::npos && colon > 0 && colon + 1 < text.size();
}

std::optional<std::string> ProblemOfAcl(const ResourcePattern& resource, const AclEntry& entry) {
  for (const std::string* text : {&resource.name, &entry.principal, &entry.host}) {
    if (text->size() > kTextBytesMax || !IsUtf8(*text))
      return absl::StrCat("resource name, principal and host must each be UTF-8 of at most ", kTextBytesMax, " bytes");
  }
  if (std::optional<std::string> problem = ProblemOfResource(resource)) return problem;
  if (!IsPrincipal(entry.principal))
    return absl::StrCat("the principal '", Printable(entry.principal), "' must have the form User:NAME");
  if (entry.host.empty()) return "the host is empty; use * for all hosts";
  if (IsRange(entry.host) && !AddressRange::Parse(entry.host).has_value())
    return absl::StrCat("the host '", Printable(entry.host),
                        "' is not an address range: write 10.0.0.0/8 for IPv4, or 2001:db8::/32 for IPv6");
  if (NameOf(entry.operation).empty())
    return absl::StrCat("operation ", static_cast<int>(entry.operation), " is not valid in an ACL");
  if (NameOf(entry.permission).empty()) return "the permission type of an ACL must be ALLOW or DENY";
  return entry.permission == Permission::kDeny ? ProblemOfDeny(resource, entry) : std::nullopt;
}

}  // namespace synod::broker::access
