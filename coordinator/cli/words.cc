#include "coordinator/cli/words.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"

namespace synod::cli {
namespace {

bool SeparatesWords(char c) { return c == ' ' || c == '\t' || c == '\r'; }

bool IsOptionWord(std::string_view word) {
  const size_t dashes = word.find_first_not_of('-');
  return (dashes == 1 || dashes == 2) && absl::ascii_isalpha(static_cast<unsigned char>(word[dashes]));
}

// Of the options of create and set.
bool OptionHasValue(std::string_view word) {
  return word == "-v" || word == "--version" || word == "-t" || word == "--ttl" || word == "--acl";
}

// Whether text that starts with a bracket which is never closed is the beginning of JSON, such as the first line of an
// indented document.
bool StartsJson(std::string_view text) {
  const std::string_view line = text.substr(0, text.find('\n'));
  const size_t first = line.find_first_not_of("{[ \t\r");
  return first == std::string_view::npos || line[first] == '"' ||
         std::string_view("{[,").find(line[line.find_last_not_of(" \t\r")]) != std::string_view::npos;
}

// Splits the first statement of a text, or a whole line, into words.
class WordScanner {
 public:
  // `statement`: a newline or a semicolon outside quotes ends it.
  WordScanner(std::string_view text, bool statement) : text_(text), statement_(statement) {}

  absl::StatusOr<std::vector<std::string>> Run() {
    while (!AtEnd(at_)) {
      if (SeparatesWords(text_[at_])) {
        SYNOD_RETURN_IF_ERROR(SkipTo(at_ + 1));
      } else if (AtComment()) {
        SYNOD_RETURN_IF_ERROR(SkipTo(statement_ ? std::min(text_.find('\n', at_), text_.size()) : text_.size()));
      } else {
        SYNOD_RETURN_IF_ERROR(TakeWord());
      }
    }
    return std::move(words_);
  }
  // After Run: the length of the statement, without what ended it.
  size_t length() const { return at_; }

 private:
  bool AtEnd(size_t at) const { return at == text_.size() || (statement_ && (text_[at] == '\n' || text_[at] == ';')); }
  bool AtWordEnd(size_t at) const { return AtEnd(at) || SeparatesWords(text_[at]); }

  // Skips blanks or a comment. A file whose lines end with CR alone would be read as one command, or one comment.
  absl::Status SkipTo(size_t end) {
    for (; at_ < end; ++at_) {
      if (text_[at_] == '\r' && at_ + 1 < text_.size() && text_[at_ + 1] != '\n' && text_[at_ + 1] != '\r')
        return absl::InvalidArgumentError("a line ends with CR alone; save the file with LF or CRLF line endings");
    }
    return absl::OkStatus();
  }

  // In `set /color #ff0000` it is the data.
  bool AtComment() const { return text_[at_] == '#' && (AtWordEnd(at_ + 1) || !DataComesNext()); }
  bool DataComesNext() const {
    if (words_.size() < 2) return false;
    const std::string& verb = words_[words_[0] == "then" || words_[0] == "else" ? 1 : 0];
    if (verb == "produce") return words_.size() == 2;
    auto word = std::find_if(words_.begin(), words_.end(), [](const auto& one) { return one.starts_with('/'); });
    if ((verb != "create" && verb != "set") || word == words_.end()) return false;
    while (++word != words_.end()) {
      if (!IsOptionWord(*word)) return false;
      if (OptionHasValue(*word) && ++word == words_.end()) return false;
    }
    return true;
  }

  absl::Status TakeWord() {
    std::string& word = words_.emplace_back();
    while (!AtWordEnd(at_)) {
      const char c = text_[at_];
      if (c == '\'' || c == '"') {
        SYNOD_RETURN_IF_ERROR(TakeQuoted(&word));
      } else if (c == '{' || c == '[') {
        SYNOD_RETURN_IF_ERROR(TakeBracketed(&word));
      } else {
        const bool escapes = c == '\\' && at_ + 1 < text_.size() && !absl::ascii_isalnum(Byte(at_ + 1));
        if (escapes) ++at_;
        word += text_[at_++];
      }
    }
    return absl::OkStatus();
  }

  absl::Status TakeQuoted(std::string* word) {
    const char quote = text_[at_++];
    while (at_ < text_.size() && text_[at_] != quote) {
      const std::string_view pair = text_.substr(at_, 2);
      if (quote == '"' && (pair == R"(\")" || pair == R"(\\)")) ++at_;
      *word += text_[at_++];
    }
    if (at_ == text_.size()) return absl::InvalidArgumentError("a quote is not closed");
    ++at_;
    return absl::OkStatus();
  }

  // Takes JSON, or what resembles it, verbatim. Otherwise takes only the bracket.
  absl::Status TakeBracketed(std::string* word) {
    const size_t special = std::min(text_.find_first_of("\\'\"", at_), text_.size());
    // {\"a\":1} and {'"a"':1} are quoted for a Unix shell.
    const bool shell_quoted = text_.substr(special).starts_with('\\') || text_.substr(special).starts_with("'\"");
    const std::optional<size_t> end = BracketEnd();
    size_t length = 1;
    if (end.has_value()) {
      const bool verbatim = special < *end ? !shell_quoted : word->empty();
      if (verbatim) length = *end - at_;
    } else if ((!shell_quoted && special < text_.size() && text_[special] == '"' && WordEnd() > special) ||
               (word->empty() && StartsJson(text_.substr(at_)))) {
      return absl::InvalidArgumentError(absl::StrCat("a ", std::string(1, text_[at_]),
                                                     " is not closed; complete the JSON or put it in single quotes"));
    }
    word->append(text_.substr(at_, length));
    at_ += length;
    return absl::OkStatus();
  }

  // The position after the bracket that closes the one at at_. Brackets in JSON strings do not count.
  std::optional<size_t> BracketEnd() const {
    int depth = 0;
    bool in_string = false;
    for (size_t i = at_; i < text_.size() && (in_string || !AtEnd(i)); ++i) {
      const char c = text_[i];
      if (c == '\\') {
        ++i;
      } else if (c == '"') {
        in_string = !in_string;
      } else if (!in_string && (c == '{' || c == '[')) {
        ++depth;
      } else if (!in_string && (c == '}' || c == ']') && --depth == 0) {
        return i + 1;
      }
    }
    return std::nullopt;
  }

  size_t WordEnd() const {
    size_t end = at_;
    while (!AtWordEnd(end)) ++end;
    return end;
  }
  unsigned char Byte(size_t at) const { return static_cast<unsigned char>(text_[at]); }

  const std::string_view text_;
  const bool statement_;
  size_t at_ = 0;
  std::vector<std::string> words_;
};

}  // namespace

absl::StatusOr<std::vector<std::string>> SplitWords(std::string_view line) { return WordScanner(line, false).Run(); }

absl::StatusOr<std::vector<Statement>> SplitStatements(std::string_view text) {
  std::vector<Statement> out;
  for (int line = 1; !text.empty();) {
    WordScanner scanner(text, true);
    auto words = scanner.Run();
    if (!words.ok()) return absl::InvalidArgumentError(absl::StrCat("line ", line, ": ", words.status().message()));
    const size_t length = scanner.length();
    const std::string_view statement = text.substr(0, length);
    const absl::string_view stripped = absl::StripAsciiWhitespace({statement.data(), statement.size()});
    if (!words->empty()) out.push_back({line, std::string(stripped), *std::move(words)});
    line += static_cast<int>(std::count(statement.begin(), statement.end(), '\n'));
    if (length == text.size()) break;
    if (text[length] == '\n') ++line;
    text.remove_prefix(length + 1);
  }
  return out;
}

std::vector<std::string> SplitPastedLines(std::string_view text) {
  std::vector<std::string> lines;
  size_t end = text.find('\n');
  while (end != std::string_view::npos) {
    if (SplitWords(text.substr(0, end)).ok()) {
      lines.emplace_back(text.substr(0, end));
      text.remove_prefix(end + 1);
      end = text.find('\n');
    } else {
      end = text.find('\n', end + 1);
    }
  }
  if (!text.empty()) lines.emplace_back(text);
  return lines;
}

}  // namespace synod::cli
