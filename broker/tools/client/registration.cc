#include "broker/tools/client/registration.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "absl/strings/match.h"

namespace synod::kafka {

std::vector<RegisteredListener> ListenersOf(const std::string& registration) {
  using Json = nlohmann::json;
  std::vector<RegisteredListener> listeners;
  const Json json = Json::parse(registration, nullptr, /*allow_exceptions=*/false);
  if (!json.is_object()) return listeners;
  const auto endpoints = json.find("endpoints");
  const auto protocols = json.find("listener_security_protocol_map");
  if (endpoints == json.end() || !endpoints->is_array()) return listeners;
  for (const Json& endpoint : *endpoints) {
    if (!endpoint.is_string()) continue;
    const std::string text = endpoint.get<std::string>();
    const size_t end = text.find("://");
    if (end == std::string::npos) continue;
    const std::string name = text.substr(0, end);
    const bool mapped = protocols != json.end() && protocols->is_object() && protocols->contains(name);
    // Only a string is copied: copying a deeply nested value would overflow the stack.
    if (mapped && !protocols->at(name).is_string()) continue;
    listeners.push_back({name, mapped ? protocols->at(name).get<std::string>() : name, text.substr(end + 3)});
  }
  return listeners;
}

std::optional<std::string> ClientAddress(const std::string& registration, const ListenerChoice& choice) {
  std::vector<RegisteredListener> listeners = ListenersOf(registration);
  if (choice.protocol != "PLAINTEXT" && !listeners.empty())
    std::rotate(listeners.begin(), listeners.begin() + 1, listeners.end());
  for (const RegisteredListener& listener : listeners) {
    if (listener.protocol == choice.protocol &&
        (choice.name.empty() || absl::EqualsIgnoreCase(listener.name, choice.name)))
      return listener.address;
  }
  return std::nullopt;
}

}  // namespace synod::kafka
