// A line of the shell, split into words.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace synod::cli {

// As a Unix shell does it: spaces separate, '...' is literal, "..." keeps spaces and takes \" and \\, a backslash
// outside quotes takes the next character as it is, # at the start of a word begins a comment. Unlike a Unix shell, and
// so that data written for zkCli.sh arrives unchanged:
//   - {...} and [...] are taken verbatim, with their quotes and spaces, unless their quotes are escaped;
//   - a backslash before a letter or a digit is kept;
//   - #word is no comment where the data of create, set or produce is expected.
// InvalidArgument: a quote or JSON that is not closed, or a CR that ends a line without an LF.
absl::StatusOr<std::vector<std::string>> SplitWords(std::string_view line);

// A text of statements, each on a line of its own or separated by semicolons outside quotes; quotes may span lines.
// Empty ones are left out.
struct Statement {
  int line = 0;  // where it begins, from 1
  std::string text;
  std::vector<std::string> words;
};
absl::StatusOr<std::vector<Statement>> SplitStatements(std::string_view text);

// The lines of text that was pasted at the prompt in one piece. A newline inside quotes or JSON does not end a line.
std::vector<std::string> SplitPastedLines(std::string_view text);

}  // namespace synod::cli
