// Kerberos principal names, and the auth_to_local rules that map them to user names (A10).
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace synod::auth {

// PRIMARY[/HOST]@REALM. A name without '@' is all primary.
struct KerberosName {
  std::string primary;
  std::optional<std::string> host = {};
  std::optional<std::string> realm = {};

  // nullopt: it has several realms or more than two components.
  static std::optional<KerberosName> Parse(std::string_view name);
};

// ZooKeeper's security.auth_to_local and Kafka's sasl.kerberos.principal.to.local.rules. Immutable.
class AuthToLocal {
 public:
  // Rules are separated by white space or commas; an empty text means DEFAULT.
  //   DEFAULT                                  the primary of a principal of `default_realm`
  //   RULE:[N:FORMAT](REGEX)s/FROM/TO/g/L      for principals of N components; all after ']' is optional
  // InvalidArgument names the rule.
  static absl::StatusOr<AuthToLocal> Parse(std::string_view rules, std::string default_realm);

  // The result of the first rule that applies; a name without a realm maps to itself. PermissionDenied: no rule
  // applies, or the result is empty or contains '/' or '@'.
  absl::StatusOr<std::string> ShortName(std::string_view principal) const;

 private:
  struct Rule;

  std::string default_realm_;
  std::vector<std::shared_ptr<const Rule>> rules_;  // null: DEFAULT
};

}  // namespace synod::auth
