#include "broker/frontdoor/connection_quotas.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace synod::broker::frontdoor {
namespace {

template <typename Value>
std::optional<Value> EntryOf(const std::map<std::string, Value>& map, const std::string& key) {
  const auto found = map.find(key);
  return found == map.end() ? std::nullopt : std::optional(found->second);
}

absl::Status TooManyConnections(const char* whose, size_t count, const char* key) {
  return absl::ResourceExhaustedError(absl::StrCat("this ", whose, " has ", count, " connections; raise ", key));
}

size_t WithoutReserve(size_t limit) { return limit - limit / 9; }

// The first connection of an address may use all of the reserve.
bool HasRoomForConnection(const Holdings& held, const std::string& source, bool for_brokers, size_t limit) {
  return held.total() < limit &&
         (for_brokers || held.Of(source) == 0 || held.HasRoom(source, 1, WithoutReserve(limit)));
}

}  // namespace

// Clients get half of the descriptors, plus the reserve. Brokers get a little more, and the logs need the rest.
size_t ConnectionQuotas::LimitOfBroker(bool for_brokers) const {
  return for_brokers ? descriptors_ / 8 * 5 : std::min(policy_.broker.connections, descriptors_ / 16 * 9);
}

std::string ConnectionQuotas::LargestIfShort() const {
  std::string largest = by_address_.LargestIfShort(WithoutReserve(LimitOfBroker(/*for_brokers=*/false)));
  for (const auto& [listener, held] : by_listener_) {
    if (const auto limits = EntryOf(policy_.listeners, listener); limits && largest.empty())
      largest = held.LargestIfShort(WithoutReserve(limits->connections));
  }
  return largest;
}

absl::StatusOr<ConnectionQuotas::Grant> ConnectionQuotas::Admit(const std::string& listener, bool for_brokers,
                                                                const std::string& address, absl::Duration now) {
  const ConnectionPolicy::Limits of_listener =
      EntryOf(policy_.listeners, listener).value_or(ConnectionPolicy::Limits());
  // A client on the host of another broker must not use up what that broker needs.
  const std::string source = for_brokers ? "brokers " + address : address;
  const size_t from_address = by_address_.Of(source);
  if (from_address >= EntryOf(policy_.overrides, address).value_or(policy_.per_address))
    return TooManyConnections("address", from_address, "max.connections.per.ip or its override");
  Holdings& on_listener = by_listener_[listener];
  if (!HasRoomForConnection(on_listener, source, for_brokers, of_listener.connections))
    return TooManyConnections("listener", on_listener.total(), "listener.name.NAME.max.connections");
  if (const size_t limit = LimitOfBroker(for_brokers); !HasRoomForConnection(by_address_, source, for_brokers, limit)) {
    const bool configured = !for_brokers && limit == policy_.broker.connections;
    return TooManyConnections("broker", size(), configured ? "max.connections" : "the limit on open files (ulimit -n)");
  }

  const struct {
    TokenBuckets* buckets;
    std::string key;
    std::optional<double> rate;
    const char* name;
  } limits[] = {
      {&address_rates_, source, EntryOf(policy_.address_rates, policy_.address_rates.contains(address) ? address : ""),
       "the connection_creation_rate of this address"},
      {&rates_, listener, of_listener.rate, "listener.name.NAME.max.connection.creation.rate"},
      {&rates_, "", for_brokers ? std::nullopt : policy_.broker.rate, "max.connection.creation.rate"},
  };
  absl::Duration delay;
  for (const auto& limit : limits) {
    if (!limit.rate) continue;
    delay = std::max(delay, limit.buckets->Delay(limit.key, *limit.rate, 1, now));
    if (delay > kDelayMax)
      return absl::ResourceExhaustedError(
          absl::StrCat("more than ", *limit.rate, " connections arrive per second; raise ", limit.name));
  }
  for (const auto& limit : limits) {
    if (limit.rate) limit.buckets->Take(limit.key, *limit.rate, 1, now);
  }

  on_listener.Add(source, 1);
  by_address_.Add(source, 1);
  const auto release = [self = shared_from_this(), listener, source](void*) {
    self->by_listener_[listener].Remove(source, 1);
    self->by_address_.Remove(source, 1);
  };
  return Grant{Place(this, release), delay};
}

}  // namespace synod::broker::frontdoor
