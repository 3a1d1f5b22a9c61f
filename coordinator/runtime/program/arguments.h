// Parses the command line of a server. CLI11 is slow to compile, so it appears in arguments.cc only.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace synod::runtime {

struct Option {
  enum class Kind { kFlag, kValue, kRepeatedValue };
  std::string name;  // "--data", or with a short form "-h,--help"
  Kind kind = Kind::kFlag;
};

// A parsed command line. All errors are InvalidArgument. Invariant: an option that is present has a value, and only
// one unless it is a kRepeatedValue.
class Arguments {
 public:
  // `words` excludes the name of the program. Of several options with one name, the first applies.
  static absl::StatusOr<Arguments> Parse(const std::vector<Option>& options, const std::vector<std::string>& words);

  bool Has(const std::string& option) const { return values_.contains(option); }
  // Requires Has(option).
  const std::string& Value(const std::string& option) const;
  // In the order of the command line; empty if the option is absent.
  std::vector<std::string> Values(const std::string& option) const;

  // The words that are neither a known option nor its value.
  const std::vector<std::string>& operands() const { return operands_; }
  // Fails if there are more than `count` operands.
  absl::Status CheckOperandsAtMost(size_t count) const;
  // The only operand, which must not be empty or look like an option.
  absl::StatusOr<std::string> ConfigFile() const;

 private:
  Arguments() = default;

  std::map<std::string, std::vector<std::string>> values_;  // by Option::name
  std::vector<std::string> operands_;
};

}  // namespace synod::runtime
