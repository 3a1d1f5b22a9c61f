#include "broker/server/listeners.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::server {
namespace {

constexpr char kPlain[] = "PLAINTEXT";
constexpr char kProtocols[] = "listener.security.protocol.map";

// "NAME://host:port"; the host may be missing.
absl::StatusOr<Listener> ParseListener(const Property& property, const std::string& item) {
  const absl::Status malformed = InvalidProperty(
      property, absl::StrCat("\"", item, "\" is not NAME://host:port, as in PLAINTEXT://127.0.0.1:9092"));
  const size_t name_end = item.find("://"), colon = item.rfind(':');
  if (name_end == std::string::npos || name_end == 0 || colon <= name_end) return malformed;
  Listener listener;
  listener.name = absl::AsciiStrToUpper(item.substr(0, name_end));
  listener.address = item.substr(name_end + 3, colon - name_end - 3);
  if (absl::StartsWith(listener.address, "[") && absl::EndsWith(listener.address, "]")) {
    listener.address = listener.address.substr(1, listener.address.size() - 2);
  } else if (absl::StrContains(listener.address, ':')) {
    return InvalidProperty(property,
                           absl::StrCat("\"", item, "\": an IPv6 address must be in brackets, as in [::1]:9092"));
  }
  uint32_t port = 0;
  if (!absl::SimpleAtoi(item.substr(colon + 1), &port) || port > 65535) return malformed;
  listener.port = static_cast<uint16_t>(port);
  if (listener.address.find_first_of(" /") != std::string::npos) return malformed;
  return listener;
}

absl::StatusOr<std::vector<Listener>> ParseListeners(const Property& property) {
  std::vector<Listener> listeners;
  std::set<std::string> names;
  for (const std::string& item : runtime::SplitList(property.value)) {
    SYNOD_ASSIGN_OR_RETURN(Listener listener, ParseListener(property, item));
    if (!names.insert(listener.name).second) {
      return InvalidProperty(property,
                             absl::StrCat("two listeners are named ", listener.name,
                                          ": give each a unique name, and map it to a protocol in ", kProtocols));
    }
    listeners.push_back(std::move(listener));
  }
  if (listeners.empty())
    return InvalidProperty(property, "must list at least one listener, such as PLAINTEXT://127.0.0.1:9092");
  return listeners;
}

class ListenerCompletion {
 public:
  ListenerCompletion(std::string_view host_name, RawConfig* raw)
      : host_name_(host_name), raw_(*raw), config_(raw->config) {}

  absl::Status Run() {
    SYNOD_RETURN_IF_ERROR(TakeProtocols());
    SYNOD_RETURN_IF_ERROR(TakeControllers());
    SYNOD_RETURN_IF_ERROR(TakeListeners());
    SYNOD_RETURN_IF_ERROR(TakeAdvertised());
    return TakeInterBroker();
  }

 private:
  const Property& Source() const {
    static const auto* const kDefault = new Property{runtime::kDefaultLine, "listeners", "PLAINTEXT://127.0.0.1:9092"};
    const Property* given = raw_.Find("listeners");
    return given == nullptr ? *kDefault : *given;
  }

  // Without the key, and for names it does not have, a protocol's own name stands for it. A wider map than Kafka's,
  // which drops the defaults: what can be told without asking is not asked.
  absl::Status TakeProtocols() {
    protocols_ = {{kPlain, kPlain}, {"SSL", "SSL"}, {"SASL_PLAINTEXT", "SASL_PLAINTEXT"}, {"SASL_SSL", "SASL_SSL"}};
    const std::set<std::string> known = {kPlain, "SSL", "SASL_PLAINTEXT", "SASL_SSL"};
    const Property* property = raw_.Find(kProtocols);
    if (property == nullptr) return absl::OkStatus();
    for (const std::string& item : runtime::SplitList(property->value)) {
      const std::vector<std::string> pair = absl::StrSplit(item, absl::MaxSplits(':', 1));
      const std::string protocol = pair.size() == 2 ? absl::AsciiStrToUpper(absl::StripAsciiWhitespace(pair[1])) : "";
      if (!known.contains(protocol))
        return InvalidProperty(*property,
                               absl::StrCat("\"", item, "\" is not NAME:PROTOCOL, as in INTERNAL:PLAINTEXT"));
      protocols_[absl::AsciiStrToUpper(absl::StripAsciiWhitespace(pair[0]))] = protocol;
    }
    return absl::OkStatus();
  }

  // What KRaft sends over these listeners goes to the ensemble here.
  absl::Status TakeControllers() {
    const Property* property = raw_.Find("controller.listener.names");
    if (property == nullptr) return absl::OkStatus();
    for (const std::string& name : runtime::SplitList(absl::AsciiStrToUpper(property->value))) {
      controllers_.insert(name);
      const auto protocol = protocols_.find(name);
      if (protocol == protocols_.end() || protocol->second == kPlain) continue;
      if (absl::EqualsIgnoreCase(raw_.ValueOf("zookeeper.ssl.client.enable"), "true")) continue;
      return InvalidProperty(*property,
                             absl::StrCat(name, " requires ", protocol->second,
                                          ", but cluster metadata is sent to the ensemble unencrypted: set "
                                          "zookeeper.ssl.client.enable=true, or map ",
                                          name, " to PLAINTEXT in ", kProtocols, " if the network is trusted"));
    }
    return absl::OkStatus();
  }

  bool IsForControllers(const Listener& listener) const { return controllers_.contains(listener.name); }

  absl::Status TakeListeners() {
    SYNOD_ASSIGN_OR_RETURN(std::vector<Listener> listeners, ParseListeners(Source()));
    for (Listener& listener : listeners) {
      if (IsForControllers(listener)) {
        config_.warnings.push_back(
            absl::StrCat(Describe(Source()), ": ", listener.name,
                         " is ignored: it is a KRaft controller listener, and KRaft is not supported"));
        continue;
      }
      SYNOD_RETURN_IF_ERROR(TakeProtocolOf(&listener));
      if (listener.address.empty()) {
        listener.address = "127.0.0.1";
        config_.warnings.push_back(absl::StrCat(
            Describe(Source()), ": ", listener.name, " has no host, so it listens only on 127.0.0.1:", listener.port,
            "; to listen on all addresses as Kafka does, use ", listener.name, "://0.0.0.0:", listener.port));
      }
      config_.listeners.push_back(std::move(listener));
    }
    if (config_.listeners.empty())
      return InvalidProperty(Source(), "lists only controller listeners: add one for clients");
    return CheckPorts();
  }

  absl::Status TakeProtocolOf(Listener* listener) const {
    auto protocol = protocols_.find(listener->name);
    if (protocol == protocols_.end()) {
      return InvalidProperty(
          Source(), absl::StrCat(listener->name, " has no security protocol: add ", listener->name, ":PLAINTEXT to ",
                                 kProtocols, ", or SSL, SASL_PLAINTEXT or SASL_SSL"));
    }
    listener->protocol = protocol->second;
    return absl::OkStatus();
  }

  // One of IPv4 and one of IPv6 may share a port.
  absl::Status CheckPorts() const {
    for (size_t i = 0; i < config_.listeners.size(); ++i) {
      for (size_t j = i + 1; j < config_.listeners.size(); ++j) {
        const Listener &a = config_.listeners[i], &b = config_.listeners[j];
        if (a.port == 0 || a.port != b.port || absl::StrContains(a.address, ':') != absl::StrContains(b.address, ':'))
          continue;
        return InvalidProperty(Source(), absl::StrCat(a.name, " and ", b.name, " have the same port, ", a.port,
                                                      ": choose different ports"));
      }
    }
    return absl::OkStatus();
  }

  absl::Status TakeAdvertised() {
    const Property* property = raw_.Find("advertised.listeners");
    if (property == nullptr) {
      for (const Listener& listener : config_.listeners) {
        const std::string host = IsAnyAddress(listener.address) ? host_name_ : listener.address;
        config_.endpoints.push_back({listener.name, host, listener.port, listener.protocol});
      }
      return absl::OkStatus();
    }
    SYNOD_ASSIGN_OR_RETURN(std::vector<Listener> advertised, ParseListeners(*property));
    std::erase_if(advertised, [this](const Listener& listener) { return IsForControllers(listener); });
    if (advertised.empty()) return InvalidProperty(*property, "lists only controller listeners: add one for clients");
    for (Listener& listener : advertised) {
      if (IsAnyAddress(listener.address)) {
        return InvalidProperty(*property,
                               absl::StrCat(listener.address,
                                            " is not an address that clients can connect to: use a host name that they "
                                            "can reach, or remove the key to advertise this machine's host name"));
      }
      const bool listened = std::any_of(config_.listeners.begin(), config_.listeners.end(),
                                        [&](const Listener& own) { return own.name == listener.name; });
      if (!listened)
        return InvalidProperty(
            *property, absl::StrCat(listener.name, " is not among the listeners: ", NamesOf(config_.listeners)));
      if (listener.address.empty()) listener.address = host_name_;
      config_.endpoints.push_back({listener.name, listener.address, listener.port, protocols_.at(listener.name)});
    }
    return absl::OkStatus();
  }

  absl::Status TakeInterBroker() {
    const Property* name = raw_.Find("inter.broker.listener.name");
    const Property* protocol = raw_.Find("security.inter.broker.protocol");
    if (name != nullptr && protocol != nullptr)
      return InvalidProperty(*protocol, "cannot be combined with inter.broker.listener.name: remove one of them");
    std::string wanted = name != nullptr ? name->value : protocol != nullptr ? protocol->value : kPlain;
    wanted = absl::AsciiStrToUpper(wanted);
    std::vector<cluster::Endpoint>& all = config_.endpoints;
    auto found = std::find_if(all.begin(), all.end(), [&](const cluster::Endpoint& e) { return e.listener == wanted; });
    // The only one there is needs no naming.
    if (name == nullptr && all.size() == 1) found = all.begin();
    if (protocol != nullptr && (found == all.end() || found->protocol != wanted)) {
      return InvalidProperty(*protocol,
                             absl::StrCat("no advertised listener has this name and protocol: add one, or set "
                                          "inter.broker.listener.name instead, to one of ",
                                          NamesOf(all)));
    }
    if (found != all.end()) {
      std::rotate(all.begin(), found, found + 1);
      return absl::OkStatus();
    }
    const std::string what = absl::StrCat("must be one of the advertised listeners: ", NamesOf(all));
    if (name != nullptr) return InvalidProperty(*name, what);
    return absl::InvalidArgumentError(absl::StrCat(
        "inter.broker.listener.name is missing: set it to the listener that other brokers use, one of ", NamesOf(all)));
  }

  static std::string NamesOf(const std::vector<Listener>& all) {
    return absl::StrJoin(all, ", ", [](std::string* out, const Listener& l) { out->append(l.name); });
  }
  static std::string NamesOf(const std::vector<cluster::Endpoint>& all) {
    return absl::StrJoin(all, ", ", [](std::string* out, const cluster::Endpoint& e) { out->append(e.listener); });
  }

  const std::string host_name_;
  RawConfig& raw_;
  BrokerConfig& config_;
  std::map<std::string, std::string> protocols_;  // by the listener's name
  std::set<std::string> controllers_;             // controller.listener.names
};

}  // namespace

absl::Status CompleteListeners(std::string_view host_name, RawConfig* raw) {
  return ListenerCompletion(host_name, raw).Run();
}

bool IsAnyAddress(std::string_view address) { return address == "0.0.0.0" || address == "::"; }

bool IsLoopback(std::string_view address) {
  return address.starts_with("127.") || address == "::1" || address == "localhost";
}

}  // namespace synod::broker::server
