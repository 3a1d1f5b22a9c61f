// The part of `--check-config` that lists what a server opens, and to whom.
#pragma once

#include <cstdint>
#include <string>

#include "absl/strings/string_view.h"
#include "absl/time/time.h"

namespace synod::runtime {

// Whether only this machine can reach a listener at `address`.
bool IsLoopback(const std::string& address);

// Sections with indented facts:
//
//   listener: clientPort, 127.0.0.1:2181 (this machine only)
//     encryption: none
//     next: set secureClientPort
class AccessReport {
 public:
  void Section(absl::string_view kind, absl::string_view text);
  void Listener(absl::string_view name, const std::string& address, uint16_t port);
  void Fact(absl::string_view name, absl::string_view text);
  // What closes the gap that the facts before it show.
  void Next(absl::string_view step) { Fact("next", step); }
  // `key` names its store. Advises renewal if it expires within 30 days.
  void Certificate(absl::string_view subject, absl::Time not_after, absl::string_view key);

  const std::string& text() const { return text_; }

 private:
  std::string text_;
};

}  // namespace synod::runtime
