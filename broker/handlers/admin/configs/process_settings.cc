#include "broker/handlers/admin/configs/process_settings.h"

#include "absl/strings/ascii.h"

namespace synod::broker::handlers {
namespace {

struct ProcessKeyRow {
  std::string_view name;
  ProcessKey::Kind kind;
  cluster::ConfigType type = cluster::ConfigType::kString;
  bool of_broker = false;
  bool of_listener = true;
};

constexpr ProcessKeyRow kProcessKeys[] = {
    {"max.connection.creation.rate", ProcessKey::Kind::kLimit, cluster::ConfigType::kInt, true},
    {"max.connections", ProcessKey::Kind::kLimit, cluster::ConfigType::kInt, true},
    {"max.connections.per.ip", ProcessKey::Kind::kLimit, cluster::ConfigType::kInt, true, false},
    {"max.connections.per.ip.overrides", ProcessKey::Kind::kLimit, cluster::ConfigType::kString, true, false},
    {"ssl.key.password", ProcessKey::Kind::kSecret},
    {"ssl.keystore.certificate.chain", ProcessKey::Kind::kSecret},
    {"ssl.keystore.key", ProcessKey::Kind::kSecret},
    {"ssl.keystore.location", ProcessKey::Kind::kStore},
    {"ssl.keystore.password", ProcessKey::Kind::kSecret},
    {"ssl.keystore.type", ProcessKey::Kind::kStore},
    {"ssl.truststore.certificates", ProcessKey::Kind::kSecret},
    {"ssl.truststore.location", ProcessKey::Kind::kStore},
    {"ssl.truststore.password", ProcessKey::Kind::kSecret},
    {"ssl.truststore.type", ProcessKey::Kind::kStore},
};

}  // namespace

std::optional<ProcessKey> ProcessKey::Parse(std::string_view key) {
  constexpr std::string_view kPrefix = "listener.name.";
  std::string listener;
  if (key.starts_with(kPrefix)) {
    key.remove_prefix(kPrefix.size());
    const size_t dot = key.find('.');
    listener = key.substr(0, dot);
    if (dot == 0 || dot == std::string_view::npos || listener != absl::AsciiStrToLower(listener)) return std::nullopt;
    key.remove_prefix(dot + 1);
  }
  for (const ProcessKeyRow& row : kProcessKeys) {
    if (row.name == key && (listener.empty() ? row.of_broker : row.of_listener))
      return ProcessKey{row.kind, row.type, absl::AsciiStrToUpper(listener), std::string(key)};
  }
  return std::nullopt;
}

}  // namespace synod::broker::handlers
