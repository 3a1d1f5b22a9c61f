#include "coordinator/runtime/auth/client_properties.h"

#include <utility>
#include <vector>

#include "coordinator/base/status_macros.h"
#include "coordinator/base/system_file.h"
#include "coordinator/runtime/process/properties.h"

namespace synod::kafka {

absl::StatusOr<ClientProperties> ClientProperties::Read(const std::string& path) {
  const absl::StatusOr<std::string> text = ReadSmallFile(path);
  if (!text.ok()) return absl::NotFoundError("cannot open the file: " + std::string(text.status().message()));
  SYNOD_ASSIGN_OR_RETURN(std::vector<process::Property> lines, process::ParseProperties(*text));
  ClientProperties properties;
  for (process::Property& line : lines) properties.values_[line.key] = std::move(line.value);
  return properties;
}

std::optional<std::string> ClientProperties::Find(const std::string& key) const {
  const auto found = values_.find(key);
  return found == values_.end() ? std::nullopt : std::optional(found->second);
}

bool ClientProperties::HasKeyWithPrefix(const std::string& prefix) const {
  const auto first = values_.lower_bound(prefix);
  return first != values_.end() && first->first.starts_with(prefix);
}

tls::Lookup ClientProperties::lookup() const {
  return [this](const std::string& key) { return Find(key); };
}

}  // namespace synod::kafka
