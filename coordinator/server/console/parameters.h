// Reads and validates the query parameters of an API request.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "coordinator/runtime/http/message.h"

namespace synod::console {

// A handler reads all of its parameters, and then returns Refusal() if there is one. An invalid parameter reads as
// absent.
class Parameters {
 public:
  explicit Parameters(const http::Request& request) : request_(request) {}

  std::optional<std::string> Text(std::string_view name);
  std::string RequiredText(std::string_view name);
  std::optional<int64_t> Integer(std::string_view name, int64_t min, int64_t max);
  // "0x" and up to 16 hexadecimal digits.
  std::optional<uint64_t> Hex(std::string_view name);
  uint64_t RequiredHex(std::string_view name);
  // "true" or "false"; by default false.
  bool Flag(std::string_view name);
  // The index of the value in `choices`; by default 0.
  size_t Choice(std::string_view name, std::initializer_list<std::string_view> choices);

  // Status 400 for the first parameter that is missing, invalid, repeated, or was not asked for. A misspelled
  // `version` must not turn a conditional write into an unconditional one.
  std::optional<http::Response> Refusal() const;

 private:
  void Fail(std::string message);

  const http::Request& request_;
  std::set<std::string, std::less<>> known_;
  std::string error_;
};

}  // namespace synod::console
