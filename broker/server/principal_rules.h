// Kafka's ssl.principal.mapping.rules: from the subject of a certificate to the name of a principal (A8).
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace re2 {
class RE2;
}  // namespace re2

namespace synod::broker::server {

// Immutable and copyable.
class PrincipalRules {
 public:
  // A comma-separated list of DEFAULT and RULE:PATTERN/REPLACEMENT/[LU]. InvalidArgument quotes the rule.
  static absl::StatusOr<PrincipalRules> Parse(std::string_view text);

  // Applies the first rule that matches the whole subject. Unauthenticated: none does, or the name is empty.
  absl::StatusOr<std::string> Map(std::string_view subject) const;

 private:
  struct Rule {
    std::shared_ptr<const re2::RE2> pattern = nullptr;  // null: DEFAULT
    std::string replacement = {};
    char letter_case = 0;  // 'L', 'U' or 0
  };

  // Removes one RULE from the start of `text`.
  static absl::StatusOr<Rule> TakeRule(std::string_view* text);

  std::vector<Rule> rules_;
};

}  // namespace synod::broker::server
