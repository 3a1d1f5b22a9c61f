#include "coordinator/runtime/auth/kafka_entity.h"

#include <charconv>
#include <cmath>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_replace.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/runtime/auth/mechanism_parts.h"

namespace synod::auth {

std::string PercentEncode(std::string_view name) {
  constexpr std::string_view kDigits = "0123456789ABCDEF";
  std::string encoded;
  for (const char c : name) {
    const auto byte = static_cast<unsigned char>(c);
    if (absl::ascii_isalnum(byte) || c == '.' || c == '-' || c == '_') {
      encoded += c;
    } else {
      encoded += {'%', kDigits[byte >> 4], kDigits[byte & 15]};
    }
  }
  return encoded;
}

std::string EntityNode(std::string_view name) {
  return name == "." || name == ".." ? absl::StrReplaceAll(Sv(name), {{".", "%2E"}}) : PercentEncode(name);
}

std::optional<std::string> EntityName(std::string_view node) {
  std::string name;
  for (size_t i = 0; i < node.size(); ++i) {
    auto byte = static_cast<unsigned char>(node[i]);
    if (byte == '%' && i + 2 < node.size()) {
      std::from_chars(node.data() + i + 1, node.data() + i + 3, byte, 16);
      i += 2;
    }
    name += static_cast<char>(byte);
  }
  if (name.empty() || EntityNode(name) != node) return std::nullopt;
  return name;
}

std::optional<KafkaEntity> KafkaEntity::Parse(std::string_view path) {
  const std::vector<std::string_view> names = parts::Fields(path, '/');
  for (size_t i = 1; i < names.size(); i += 2) {
    if (names[i] != kDefaultEntity && !EntityName(names[i])) return std::nullopt;
  }
  if (names.size() == 2 && names[0] == "clients") return KafkaEntity{"", std::string(names[1])};
  if (names.size() == 2 && names[0] == "users") return KafkaEntity{std::string(names[1]), ""};
  if (names.size() == 4 && names[0] == "users" && names[2] == "clients")
    return KafkaEntity{std::string(names[1]), std::string(names[3])};
  return std::nullopt;
}

std::string KafkaEntity::Path() const {
  if (user.empty()) return "clients/" + client;
  return client.empty() ? "users/" + user : "users/" + user + "/clients/" + client;
}

std::optional<double> ParseByteRate(std::string_view text) {
  double rate = 0;
  if (!absl::SimpleAtod(Sv(text), &rate) || !std::isfinite(rate) || rate <= 0) return std::nullopt;
  return rate;
}

}  // namespace synod::auth
