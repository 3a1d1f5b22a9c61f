#include "coordinator/runtime/auth/client_properties.h"

#include <array>
#include <cerrno>
#include <fstream>
#include <system_error>
#include <utility>
#include <vector>

#include "coordinator/base/status_macros.h"
#include "coordinator/runtime/process/properties.h"

namespace synod::kafka {

absl::StatusOr<ClientProperties> ClientProperties::Read(const std::string& path) {
  std::ifstream in(path, std::ios::binary);
  if (!in.is_open()) return absl::ErrnoToStatus(errno, "cannot open the file");
  std::string text;
  for (std::array<char, 4096> buffer{}; in.good();) {
    in.read(buffer.data(), buffer.size());
    text.append(buffer.data(), static_cast<size_t>(in.gcount()));
  }
  if (in.bad()) return absl::DataLossError("cannot be read: " + std::generic_category().message(errno));
  SYNOD_ASSIGN_OR_RETURN(std::vector<process::Property> lines, process::ParseProperties(text));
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
