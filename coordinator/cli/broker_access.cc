#include "coordinator/cli/broker_access.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace synod::cli {
namespace {

using Json = nlohmann::json;

constexpr char kRegistrations[] = "/brokers/ids";

client::Result<std::vector<std::string>> AddressesIn(client::BlockingClient& client, client::ReadStrength strength) {
  std::vector<std::string> addresses;
  auto ids = client.GetChildren(kRegistrations, false, strength);
  if (!ids.ok() && ids.error().code == client::ErrorCode::kNoNode) return addresses;
  if (!ids.ok()) return ids.error();
  for (const std::string& id : ids->names) {
    auto registration = client.Get(absl::StrCat(kRegistrations, "/", id), strength);
    if (!registration.ok()) continue;  // it went meanwhile
    if (auto address = ClientAddress(registration->data.value_or(""))) addresses.push_back(*std::move(address));
  }
  return addresses;
}

// Empty after a message, with the exit code in *code.
std::string Registered(Environment& env, int* code) {
  client::BlockingClient* client = env.Reader();
  if (client == nullptr) {
    *code = kExitUsage;
    return "";
  }
  // Any broker that lives knows the others, so that old news is good enough, and records flow without a quorum too.
  // Only "there is none" must be true now.
  auto addresses = AddressesIn(*client, client::ReadStrength::kLocal);
  if (!addresses.ok() || addresses->empty()) addresses = AddressesIn(*client, client::ReadStrength::kLinearizable);
  if (!addresses.ok()) {
    *code = env.Fail(addresses.error(), kRegistrations);
    env.Notice(
        "the broker addresses are read from the ensemble; use --brokers HOST:PORT to connect to the brokers directly");
    return "";
  }
  if (addresses->empty()) {
    *code = env.Refuse(absl::StrCat(
        "no broker is registered ", env.Chroot().empty() ? "in the ensemble" : "under " + env.Chroot(),
        "; set --servers to the brokers' zookeeper.connect, including the chroot, or use --brokers HOST:PORT"));
  }
  return absl::StrJoin(*addresses, ",");
}

}  // namespace

std::optional<std::string> ClientAddress(const std::string& registration) {
  const Json json = Json::parse(registration, nullptr, /*allow_exceptions=*/false);
  if (!json.is_object()) return std::nullopt;
  const auto endpoints = json.find("endpoints");
  const auto protocols = json.find("listener_security_protocol_map");
  if (endpoints == json.end() || !endpoints->is_array()) return std::nullopt;
  for (const Json& endpoint : *endpoints) {
    if (!endpoint.is_string()) continue;
    const std::string text = endpoint.get<std::string>();
    const size_t end = text.find("://");
    if (end == std::string::npos) continue;
    const std::string listener = text.substr(0, end);
    const bool mapped = protocols != json.end() && protocols->is_object() && protocols->contains(listener);
    if ((mapped ? (*protocols)[listener] : Json(listener)) == "PLAINTEXT") return text.substr(end + 3);
  }
  return std::nullopt;
}

BrokerAccess ConnectToBrokers(Environment& env, rd_kafka_type_t type, KafkaOptions options) {
  BrokerAccess access;
  if (options.brokers.empty()) options.brokers = env.settings.brokers;
  if (options.brokers.empty()) options.brokers = Registered(env, &access.code);
  if (options.brokers.empty()) return access;
  options.timeout = env.settings.timeout;
  auto client = KafkaClient::Create(type, std::move(options));
  if (client.ok()) {
    access.client = *std::move(client);
  } else {
    access.code = env.UsageError(std::string(client.status().message()));
  }
  return access;
}

int FailBrokers(Environment& env, const absl::Status& status, const std::string& topic) {
  if (topic.empty()) return env.Fail(status);
  if (absl::IsNotFound(status))
    return env.Refuse("topic " + topic + " does not exist; `synod topic list` lists the topics");
  if (absl::IsAlreadyExists(status))
    return env.Refuse("topic " + topic + " already exists; use `synod topic alter` to change it");
  return env.Fail(status);
}

int FailChange(Environment& env, const absl::Status& status, const std::string& topic) {
  if (!absl::IsDeadlineExceeded(status)) return FailBrokers(env, status, topic);
  (void)env.Fail(absl::DeadlineExceededError(
      absl::StrCat(status.message(), ". The change may have been applied: check before you retry.")));
  return kExitUnknown;
}

}  // namespace synod::cli
