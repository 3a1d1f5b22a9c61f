#include "coordinator/runtime/audit/line.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/utf8.h"

namespace synod::audit {
namespace {

std::string_view ResultName(Result result) {
  switch (result) {
    case Result::kSuccess:
      return "success";
    case Result::kFailure:
      return "failure";
    case Result::kDenied:
      return "denied";
    case Result::kInvoked:
      return "invoked";
  }
  return "unknown";
}

void AppendEscaped(char32_t character, std::string* out) {
  const auto unit = [out](uint32_t value) { absl::StrAppend(out, "\\u", absl::Hex(value, absl::kZeroPad4)); };
  if (character < 0x10000) return unit(character);
  unit(0xd800 + ((character - 0x10000) >> 10));
  unit(0xdc00 + (character & 0x3ff));
}

void AppendQuoted(std::string_view text, std::string* out) {
  const auto plain = [](char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; };
  const bool cut = text.size() > kFieldBytesMax;
  text = text.substr(0, kFieldBytesMax);
  out->push_back('"');
  while (true) {
    const auto run = static_cast<size_t>(std::find_if_not(text.begin(), text.end(), plain) - text.begin());
    out->append(text.substr(0, run));
    text.remove_prefix(run);
    if (text.empty()) break;
    const std::string_view character = text.substr(0, Utf8Length(text));
    if (character.empty()) {
      AppendEscaped(0xfffd, out);
    } else if (character == "\"" || character == "\\") {
      out->append("\\").append(character);
    } else if (IsUnprintable(CodePoint(character))) {
      AppendEscaped(CodePoint(character), out);
    } else {
      out->append(character);
    }
    text.remove_prefix(std::max<size_t>(character.size(), 1));
  }
  out->append(cut ? "...\"" : "\"");
}

void AppendField(std::string_view name, std::string_view text, std::string* out) {
  if (text.empty()) return;
  out->append(",\"").append(name).append("\":");
  AppendQuoted(text, out);
}

}  // namespace

std::string FormatLine(absl::Time time, std::string_view node, const Record& record) {
  std::string line;
  line.reserve(256);
  absl::StrAppend(&line, R"({"time":")", absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", time, absl::UTCTimeZone()), "\"");
  AppendField("node", node, &line);
  AppendField("operation", record.operation, &line);
  AppendField("result", ResultName(record.result), &line);
  if (!record.identities.empty()) {
    line += R"(,"identities":[)";
    for (const std::string& identity : record.identities) {
      AppendQuoted(identity, &line);
      line += ',';
    }
    line.back() = ']';
  }
  AppendField("address", record.address, &line);
  AppendField("resource", record.resource, &line);
  AppendField("detail", record.detail, &line);
  // Strings, because many JSON readers round numbers above 2^53.
  if (record.session) absl::StrAppend(&line, R"(,"session":"0x)", absl::Hex(*record.session), "\"");
  if (record.zxid) absl::StrAppend(&line, R"(,"zxid":"0x)", absl::Hex(*record.zxid), "\"");
  line += "}\n";
  return line;
}

}  // namespace synod::audit
