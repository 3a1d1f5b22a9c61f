#include "coordinator/runtime/auth/jaas.h"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/base/system_file.h"
#include "coordinator/base/text_file.h"

namespace synod::auth {
namespace {

constexpr size_t kJaasValueBytesMax = 16 << 20;

// The grammar of Java's ConfigFile, which Kafka's sasl.jaas.config shares. Both are read with java.io.StreamTokenizer.
class JaasParser {
 public:
  // Without `properties`, ${name} is ordinary text.
  JaasParser(std::string_view text, const JaasProperties* properties) : text_(text), properties_(properties) {}

  absl::StatusOr<JaasSections> Sections() {
    JaasSections sections;
    while (!AtEnd()) {
      SYNOD_ASSIGN_OR_RETURN(const std::string name, Text("a section name"));
      if (sections.contains(name)) return Expected("a section name that was not used before");
      std::vector<JaasEntry>& entries = sections[name];
      if (!Take('{')) return Expected("'{' after the section name");
      while (!Take('}')) {
        SYNOD_ASSIGN_OR_RETURN(JaasEntry entry, Entry("a login module or '}'"));
        entries.push_back(std::move(entry));
      }
      if (!Take(';')) return Expected("';' after '}'");
    }
    return sections;
  }

  absl::StatusOr<std::vector<JaasEntry>> Entries() {
    std::vector<JaasEntry> entries;
    do {
      SYNOD_ASSIGN_OR_RETURN(JaasEntry entry, Entry("a login module"));
      entries.push_back(std::move(entry));
    } while (!AtEnd());
    return entries;
  }

 private:
  static bool IsWordCharacter(char c) {
    const auto byte = static_cast<unsigned char>(c);
    return absl::ascii_isalnum(byte) || byte >= 0x80 || std::string_view("$_-*.").find(c) != std::string_view::npos;
  }

  absl::StatusOr<JaasEntry> Entry(const char* expected) {
    static constexpr std::array kFlags = {"required", "requisite", "sufficient", "optional"};
    static constexpr char kFlag[] = "required, requisite, sufficient or optional after the login module";
    JaasEntry entry;
    SYNOD_ASSIGN_OR_RETURN(entry.module, Text(expected));
    SYNOD_ASSIGN_OR_RETURN(entry.flag, Text(kFlag));
    absl::AsciiStrToLower(&entry.flag);
    if (std::find(kFlags.begin(), kFlags.end(), entry.flag) == kFlags.end()) return Expected(kFlag);
    while (!Take(';')) {
      SYNOD_ASSIGN_OR_RETURN(const std::string name, Text("an option name or ';'"));
      if (!Take('=')) return Expected("'=' after the option name, or ';' before it");
      SkipBlanks(/*before_value=*/true);
      if (Ahead("/")) return Expected("quotes around the value");
      SYNOD_ASSIGN_OR_RETURN(std::string value, Text("the option's value"));
      SYNOD_ASSIGN_OR_RETURN(value, Expand(value));
      entry.options.insert_or_assign(name, Secret(std::move(value)));
    }
    return entry;
  }

  // A word, or a string in quotes.
  absl::StatusOr<std::string> Text(const char* expected) {
    if (AtEnd()) return Expected(expected);
    const char first = text_[at_];
    if (first == '"' || first == '\'') return Quoted(first);
    const size_t start = at_;
    while (at_ < text_.size() && IsWordCharacter(text_[at_])) ++at_;
    if (at_ == start) return Expected(expected);
    return std::string(text_.substr(start, at_ - start));
  }

  absl::StatusOr<std::string> Quoted(char quote) {
    std::string value;
    for (++at_; at_ < text_.size() && text_[at_] != '\n' && text_[at_] != '\r';) {
      const char c = text_[at_++];
      if (c == quote) return value;
      if (c != '\\') {
        value.push_back(c);
      } else if (at_ < text_.size()) {
        AppendEscaped(&value);
      }
    }
    return Expected("a closing quote on the same line");
  }

  void AppendEscaped(std::string* value) {
    constexpr std::string_view kNames = "abfnrtv", kControls = "\a\b\f\n\r\t\v";
    const auto octal_ahead = [this] { return at_ < text_.size() && text_[at_] >= '0' && text_[at_] <= '7'; };
    if (!octal_ahead()) {
      const char c = text_[at_++];
      const size_t control = kNames.find(c);
      value->push_back(control == std::string_view::npos ? c : kControls[control]);
      return;
    }
    int code = 0;
    for (int digits = text_[at_] <= '3' ? 3 : 2; digits > 0 && octal_ahead(); --digits) {
      code = code * 8 + (text_[at_++] - '0');
    }
    if (code >= 0x80) value->push_back(static_cast<char>(0xc0 | code >> 6));  // a Latin-1 character, as UTF-8
    value->push_back(static_cast<char>(code >= 0x80 ? 0x80 | (code & 0x3f) : code));
  }

  // As in Java, ${{text}} and an unclosed ${ stay as they are.
  absl::StatusOr<std::string> Expand(std::string_view value) const {
    std::string expanded;
    while (properties_ != nullptr) {
      const size_t open = value.find("${");
      if (open == std::string_view::npos) break;
      const bool literal = value.substr(open).starts_with("${{");
      const size_t close = value.find(literal ? "}}" : "}", open);
      if (close == std::string_view::npos) break;
      expanded.append(value.substr(0, literal ? close + 1 : open));
      if (!literal) {
        const std::string name(value.substr(open + 2, close - open - 2));
        const auto property = properties_->find(name);
        if (property == properties_->end() && name != "/" && name != "file.separator") {
          return Expected("the name of a property that is set between ${ and }");
        }
        expanded.append(property == properties_->end() ? "/" : property->second);
        if (expanded.size() > kJaasValueBytesMax) return Expected("a shorter value");
      }
      value.remove_prefix(close + 1);
    }
    return expanded.append(value);
  }

  // For Java a single slash begins a comment too. Where a value is due it is more likely a path without quotes.
  void SkipBlanks(bool before_value = false) {
    while (at_ < text_.size()) {
      if (static_cast<unsigned char>(text_[at_]) <= ' ') {
        ++at_;
      } else if (Ahead("/*")) {
        const size_t end = text_.find("*/", at_ + 2);
        at_ = end == std::string_view::npos ? text_.size() : end + 2;
      } else if (Ahead(before_value ? "//" : "/")) {
        at_ = std::min(text_.find_first_of("\r\n", at_), text_.size());
      } else {
        return;
      }
    }
  }

  bool Ahead(std::string_view prefix) const { return text_.substr(at_).starts_with(prefix); }

  bool AtEnd() {
    SkipBlanks();
    return at_ == text_.size();
  }

  bool Take(char c) {
    if (AtEnd() || text_[at_] != c) return false;
    ++at_;
    return true;
  }

  absl::Status Expected(const char* what) const {
    size_t line = 1;
    for (size_t i = 0; i < at_; ++i) {
      if (text_[i] == '\n' || (text_[i] == '\r' && !text_.substr(i).starts_with("\r\n"))) ++line;
    }
    return absl::InvalidArgumentError(absl::StrCat("line ", line, ": expected ", what));
  }

  const std::string_view text_;
  const JaasProperties* const properties_;
  size_t at_ = 0;
};

}  // namespace

absl::StatusOr<JaasSections> ParseJaasFile(std::string_view text, const JaasProperties& properties) {
  SYNOD_ASSIGN_OR_RETURN(const std::string_view content, SkipByteOrderMark(text));
  return JaasParser(content, &properties).Sections();
}

absl::StatusOr<std::vector<JaasEntry>> ParseJaasEntries(std::string_view text) {
  return JaasParser(text, nullptr).Entries();
}

absl::StatusOr<JaasSections> ReadJaasFile(const std::string& path, const JaasProperties& properties) {
  // Java takes a URL too, and "=PATH" to override its default files.
  std::string_view name = path;
  if (name.starts_with('=')) name.remove_prefix(1);
  if (name.starts_with("file:")) name.remove_prefix(5);
  const absl::StatusOr<std::string> text = ReadSmallFile(std::string(name));
  if (!text.ok())
    return absl::InvalidArgumentError(absl::StrCat("cannot read the JAAS file ", path, ": ", text.status().message()));
  JaasProperties all = properties;
  if (const char* home = std::getenv("HOME")) all.emplace("user.home", home);
  absl::StatusOr<JaasSections> sections = ParseJaasFile(*text, all);
  if (sections.ok()) return sections;
  return absl::InvalidArgumentError(absl::StrCat(path, ": ", sections.status().message()));
}

JaasProperties JvmProperties(std::string_view flags) {
  // The start scripts pass the variable unquoted, so it is split at white space and quotes have no meaning.
  JaasProperties properties;
  while (!flags.empty()) {
    const std::string_view word = flags.substr(0, flags.find_first_of(" \t\r\n"));
    flags.remove_prefix(std::min(word.size() + 1, flags.size()));
    if (!word.starts_with("-D")) continue;
    const size_t equals = std::min(word.find('='), word.size());
    properties[std::string(word.substr(2, equals - 2))] = word.substr(std::min(equals + 1, word.size()));
  }
  return properties;
}

}  // namespace synod::auth
