// The registration of a broker, and what remains known of it. znode_codec.h declares these functions.
#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "broker/cluster/disk_report.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_json.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::cluster {
namespace {

// "PLAINTEXT://host:9092", "PLAINTEXT://[::1]:9092".
bool ParseEndpoint(const std::string& text, Endpoint* out) {
  const size_t scheme = text.find("://");
  const size_t colon = text.rfind(':');
  if (scheme == std::string::npos || colon <= scheme + 2) return false;
  int64_t port = 0;
  if (!ParseDecimal(std::string_view(text).substr(colon + 1), &port) || port < 1 || port > 65535) return false;
  out->listener = text.substr(0, scheme);
  out->host = text.substr(scheme + 3, colon - scheme - 3);
  if (out->host.size() > 2 && out->host.front() == '[' && out->host.back() == ']') {
    out->host = out->host.substr(1, out->host.size() - 2);
  }
  out->port = static_cast<uint16_t>(port);
  return !out->listener.empty();
}

// `named_by_protocol`: the name of a listener that the map lacks is its protocol, instead of PLAINTEXT.
absl::Status ReadLocation(const Parsed& json, bool named_by_protocol, BrokerInfo* broker) {
  const Parsed* endpoints = Member(json, "endpoints");
  if (endpoints == nullptr || !endpoints->is_array() || endpoints->empty())
    return Wrong("\"endpoints\" is missing or empty");
  for (const Parsed& item : *endpoints) {
    const std::string* text = item.get_ptr<const std::string*>();
    Endpoint endpoint;
    if (text == nullptr || !ParseEndpoint(*text, &endpoint)) return Wrong("an endpoint is not LISTENER://host:port");
    if (named_by_protocol) endpoint.protocol = endpoint.listener;
    const Parsed* protocols = Member(json, "listener_security_protocol_map");
    const Parsed* protocol = protocols == nullptr ? nullptr : Member(*protocols, endpoint.listener.c_str());
    if (protocol != nullptr && protocol->is_string()) endpoint.protocol = protocol->get<std::string>();
    broker->endpoints.push_back(std::move(endpoint));
  }
  if (Member(json, "rack") != nullptr) SYNOD_RETURN_IF_ERROR(ReadText(json, "rack", &broker->rack));
  return absl::OkStatus();
}

constexpr int64_t kMaxMinutes = int64_t{1} << 44;

// A broker works without the members about expiry, so invalid ones are ignored.
std::map<std::string, std::string> ReadExpiryDefaults(const Parsed& json) {
  std::map<std::string, std::string> texts;
  if (const Parsed* const defaults = Member(json, "expiry_defaults"); defaults != nullptr && defaults->is_object()) {
    for (const auto& item : defaults->items()) {
      if (item.value().is_string()) texts[item.key()] = item.value().get<std::string>();
    }
  }
  return texts;
}

ExpiryReport ReadExpiryReport(const Parsed& json) {
  const Parsed* const disputed = Member(json, "time_disputed");
  ExpiryReport report{.defaults = ReadExpiryDefaults(json), .disputed = disputed != nullptr && *disputed == true};
  if (const Parsed* const clocks = Member(json, "wrong_clocks"); clocks != nullptr && clocks->is_object()) {
    for (const auto& item : clocks->items()) {
      if (int64_t minutes = 0; ToInteger(item.value(), &minutes))
        report.clocks[item.key()] = std::clamp(minutes, -kMaxMinutes, kMaxMinutes);
    }
  }
  return report;
}

}  // namespace

std::string EncodeBroker(const BrokerInfo& broker, int64_t timestamp_ms) {
  Json endpoints = Json::array();
  Json protocols = Json::object();
  for (const Endpoint& endpoint : broker.endpoints) {
    endpoints.push_back(absl::StrCat(endpoint.listener, "://", AddressOf(endpoint)));
    protocols[endpoint.listener] = endpoint.protocol;
  }
  // As in Kafka, `host` and `port` are for old tools, which speak only PLAINTEXT.
  const auto plain = std::find_if(broker.endpoints.begin(), broker.endpoints.end(),
                                  [](const Endpoint& endpoint) { return endpoint.protocol == "PLAINTEXT"; });
  const bool has_plain = plain != broker.endpoints.end();
  Json json = {{"version", 5},
               {"host", has_plain ? Json(plain->host) : Json(nullptr)},
               {"port", has_plain ? int{plain->port} : -1},
               {"endpoints", std::move(endpoints)},
               {"listener_security_protocol_map", std::move(protocols)},
               {"rack", broker.rack.empty() ? Json(nullptr) : Json(broker.rack)},
               {"jmx_port", -1},
               {"timestamp", absl::StrCat(timestamp_ms)},
               {"features", Json::object()},
               {"log_dir_id", broker.registration.log_dir_id}};
  if (!broker.ensemble_identity.empty()) json["ensemble_identity"] = broker.ensemble_identity;
  if (!broker.features.empty()) json["supported_features"] = broker.features;
  if (broker.leaving) json["leaving"] = true;
  if (broker.disks != DiskReport()) json["disks"] = EncodeDiskReport(broker.disks);
  if (!broker.expiry.defaults.empty()) json["expiry_defaults"] = broker.expiry.defaults;
  if (!broker.expiry.clocks.empty()) json["wrong_clocks"] = broker.expiry.clocks;
  if (broker.expiry.disputed) json["time_disputed"] = true;
  return Text(json);
}

absl::StatusOr<BrokerInfo> DecodeBroker(std::string_view data, BrokerId id, int64_t czxid) {
  SYNOD_ASSIGN_OR_RETURN(const Parsed json, ParseObject(data));
  BrokerInfo broker;
  broker.id = id;
  broker.registration.czxid = czxid;
  SYNOD_RETURN_IF_ERROR(ReadText(json, "log_dir_id", &broker.registration.log_dir_id));
  SYNOD_RETURN_IF_ERROR(ReadLocation(json, /*named_by_protocol=*/false, &broker));
  if (const Parsed* identity = Member(json, "ensemble_identity"); identity != nullptr && identity->is_string())
    broker.ensemble_identity = identity->get<std::string>();
  broker.features = ReadNames(json, "supported_features");
  const Parsed* leaving = Member(json, "leaving");
  broker.leaving = leaving != nullptr && *leaving == true;
  if (const Parsed* disks = Member(json, "disks")) broker.disks = DecodeDiskReport(*disks);
  broker.expiry = ReadExpiryReport(json);
  return broker;
}

absl::StatusOr<BrokerInfo> DecodeBrokerLocation(std::string_view data) {
  SYNOD_ASSIGN_OR_RETURN(const Parsed json, ParseObject(data));
  BrokerInfo broker;
  SYNOD_RETURN_IF_ERROR(ReadLocation(json, /*named_by_protocol=*/true, &broker));
  return broker;
}

std::string AddressOf(const Endpoint& endpoint) {
  const bool colons = absl::StrContains(endpoint.host, ':');
  return absl::StrCat(colons ? "[" : "", endpoint.host, colons ? "]" : "", ":", endpoint.port);
}

std::string EncodeKnownBroker(const KnownBroker& broker) {
  Json json = {{"version", 1}, {"rack", broker.rack}};
  if (!broker.features.empty()) json["supported_features"] = broker.features;
  if (!broker.expiry.file_defaults.empty()) json["expiry_defaults"] = broker.expiry.file_defaults;
  if (broker.expiry.behind_minutes > 0) {
    json["behind_minutes"] = broker.expiry.behind_minutes;
    json["behind_until_ms"] = broker.expiry.behind_until_ms;
  }
  return Text(json);
}

absl::StatusOr<KnownBroker> DecodeKnownBroker(std::string_view data) {
  SYNOD_ASSIGN_OR_RETURN(const Parsed json, ParseObject(data));
  KnownBroker broker;
  SYNOD_RETURN_IF_ERROR(ReadText(json, "rack", &broker.rack));
  broker.features = ReadNames(json, "supported_features");
  broker.expiry.file_defaults = ReadExpiryDefaults(json);
  int64_t minutes = 0, until_ms = 0;
  if (ReadNumber(json, "behind_minutes", &minutes).ok() && ReadNumber(json, "behind_until_ms", &until_ms).ok() &&
      minutes > 0) {
    broker.expiry.behind_minutes = std::min(minutes, kMaxMinutes);
    broker.expiry.behind_until_ms = until_ms;
  }
  return broker;
}

}  // namespace synod::broker::cluster
