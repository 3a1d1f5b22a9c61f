// A password, token or key that cannot be printed by accident (A18).
#pragma once

#include <ostream>
#include <string>
#include <utility>

#include "coordinator/base/secrets.h"

namespace synod {

// Does not convert to a string, so the log's formats and absl::StrCat do not compile with it. A stream prints `***`.
class Secret {
 public:
  static constexpr char kMask[] = "***";

  Secret() = default;
  explicit Secret(std::string value) : value_(std::move(value)) {}

  bool empty() const { return value_.empty(); }
  // For the code that uses the secret; never for a message.
  const std::string& Reveal() const { return value_; }

  // Constant time.
  bool operator==(const Secret& other) const { return SameSecret(value_, other.value_); }
  friend std::ostream& operator<<(std::ostream& out, const Secret&) { return out << kMask; }

 private:
  std::string value_;
};

}  // namespace synod
