// Reading files and standard input.
#pragma once

#include <cstdint>
#include <iosfwd>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace synod::cli {

// Everything up to the end of the input, byte for byte. DataLoss: a read failed or was interrupted by a signal.
absl::StatusOr<std::string> ReadToEnd(std::istream& in);

// Lets a terminal be read again after Ctrl-C or Ctrl-D ended an earlier read.
void ResumeInput(std::istream& in);

// The lines of a text file, without a leading byte-order mark and without their LF or CRLF.
class InputLines {
 public:
  enum class Mode : uint8_t {
    kText,
    kKeepCr,  // a CR before the LF belongs to the line
    kRaw,     // only LF is removed, and the encoding is not checked
  };

  explicit InputLines(std::istream& in, Mode mode = Mode::kText) : in_(in), mode_(mode) {}

  // False at the end of the input and after an error. A line that an error cut short is not returned.
  bool Next(std::string* line);
  // InvalidArgument: the input is UTF-16 or UTF-32. DataLoss: as for ReadToEnd.
  const absl::Status& status() const { return status_; }

 private:
  std::istream& in_;
  const Mode mode_;
  bool first_ = true;
  absl::Status status_;
};

}  // namespace synod::cli
