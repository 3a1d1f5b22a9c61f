#include "coordinator/runtime/auth/mechanism_parts.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/utf8.h"

namespace synod::auth::parts {

absl::StatusOr<UserPassword> UserPasswordOf(const JaasEntry& entry) {
  for (const char* name : {"username", "password"}) {
    const auto option = entry.options.find(name);
    if (option == entry.options.end() || option->second.empty())
      return absl::InvalidArgumentError(absl::StrCat("the JAAS option ", name, " is missing; add ", name, "=\"...\""));
  }
  return UserPassword{entry.options.at("username").Reveal(), entry.options.at("password")};
}

std::vector<std::string_view> Fields(std::string_view text, char separator) {
  std::vector<std::string_view> fields;
  for (size_t end = text.find(separator); end != std::string_view::npos; end = text.find(separator)) {
    fields.push_back(text.substr(0, end));
    text.remove_prefix(end + 1);
  }
  fields.push_back(text);
  return fields;
}

std::string EncodeSaslName(std::string_view name) {
  return absl::StrReplaceAll(Sv(name), {{"=", "=3D"}, {",", "=2C"}});
}

std::optional<std::string> DecodeSaslName(std::string_view text) {
  std::string name = absl::StrReplaceAll(Sv(text), {{"=3D", "="}, {"=2C", ","}});
  if (name.empty() || name.find('\0') != std::string::npos || !IsUtf8(name) || EncodeSaslName(name) != text)
    return std::nullopt;
  return name;
}

std::optional<Gs2Header> ParseGs2Header(std::string_view message) {
  if (!message.starts_with("n,") && !message.starts_with("y,")) return std::nullopt;
  const size_t end = message.find(',', 2);
  if (end == std::string_view::npos) return std::nullopt;
  Gs2Header header = {message.substr(0, end + 1), ""};
  const std::string_view id = message.substr(2, end - 2);
  if (id.empty()) return header;
  std::optional<std::string> name = id.starts_with("a=") ? DecodeSaslName(id.substr(2)) : std::nullopt;
  if (!name) return std::nullopt;
  header.authorization_id = *std::move(name);
  return header;
}

}  // namespace synod::auth::parts
