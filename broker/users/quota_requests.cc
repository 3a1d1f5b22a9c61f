#include "broker/users/quota_requests.h"

#include <cmath>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/access/host_address.h"
#include "broker/cluster/config_text.h"
#include "broker/handlers/dispatch/gathering.h"
#include "broker/users/quota_keys.h"
#include "coordinator/base/printable.h"
#include "coordinator/runtime/auth/kafka_entity.h"

namespace synod::broker::users {
namespace {

using handlers::EntryResult;
using QuotaChange = protocol::AlterClientQuotasRequest::Entries;
using QuotaFilter = protocol::DescribeClientQuotasRequest::Components;

constexpr char kUserType[] = "user";
constexpr char kClientType[] = "client-id";
constexpr char kIpType[] = "ip";
constexpr char kAddressAlone[] = "the entity type ip cannot be combined with user or client-id";
constexpr int8_t kMatchExact = 0;
constexpr int8_t kMatchDefault = 1;
constexpr int8_t kMatchAny = 2;

EntryResult InvalidQuota(std::string message) { return {ErrorCode::kInvalidRequest, std::move(message)}; }
std::string QuotedWord(const std::string& word) { return absl::StrCat("'", Printable(word.substr(0, 100)), "'"); }

EntryResult CheckFilters(const std::vector<QuotaFilter>& filters) {
  std::set<std::string> types;
  for (const QuotaFilter& filter : filters) {
    const std::string& type = filter.entity_type;
    if (type != kUserType && type != kClientType && type != kIpType)
      return {ErrorCode::kUnsupportedVersion,
              "unknown entity type " + QuotedWord(type) + "; use user, client-id or ip"};
    if (!types.insert(type).second) return InvalidQuota("the filter names the entity type " + type + " twice");
    if (filter.match_type < kMatchExact || filter.match_type > kMatchAny ||
        (filter.match_type == kMatchExact && !filter.match))
      return InvalidQuota("the filter for the entity type " + type + " has an unknown match type, or lacks its name");
  }
  return types.contains(kIpType) && types.size() > 1 ? InvalidQuota(kAddressAlone) : EntryResult();
}

// The parts of an entity, as names of znodes, by their type. In descending order, so that the user comes first.
using QuotaEntity = std::map<std::string, std::string, std::greater<>>;

// Empty: the path names no entity with quotas.
QuotaEntity ParseQuotaEntity(const std::string& path) {
  QuotaEntity parts;
  if (path.starts_with(kAddressEntityPrefix)) {
    const std::string node = path.substr(kAddressEntityPrefix.size());
    if (node == auth::kDefaultEntity || auth::EntityName(node)) parts[kIpType] = node;
  } else if (const std::optional<auth::KafkaEntity> entity = auth::KafkaEntity::Parse(path)) {
    if (!entity->user.empty()) parts[kUserType] = entity->user;
    if (!entity->client.empty()) parts[kClientType] = entity->client;
  }
  return parts;
}

std::string PathOfEntity(QuotaEntity entity) {
  if (entity.contains(kIpType)) return std::string(kAddressEntityPrefix) + entity[kIpType];
  return auth::KafkaEntity{entity[kUserType], entity[kClientType]}.Path();
}

bool Matches(const QuotaEntity& entity, const protocol::DescribeClientQuotasRequest& request) {
  for (const QuotaFilter& filter : request.components) {
    const auto part = entity.find(filter.entity_type);
    if (part == entity.end()) return false;
    if (filter.match_type == kMatchDefault && part->second != auth::kDefaultEntity) return false;
    if (filter.match_type == kMatchExact && auth::EntityName(part->second) != filter.match) return false;
  }
  return !request.strict || entity.size() == request.components.size();
}

EntryResult ReadEntity(const QuotaChange& change, QuotaEntity* entity) {
  if (change.entity.empty()) return InvalidQuota("the quota names no user, client id or IP address");
  for (const auto& [type, name] : change.entity) {
    if (type != kUserType && type != kClientType && type != kIpType)
      return InvalidQuota("unknown entity type " + QuotedWord(type) + "; use user, client-id or ip");
    if (name && (name->empty() || name->size() > kNameBytesMax))
      return InvalidQuota(absl::StrCat("the name of a ", type, " must have 1 to ", kNameBytesMax, " bytes"));
    if (type == kIpType && name && !access::CanonicalAddress(*name))
      return InvalidQuota(QuotedWord(*name) + " is not an IP address; host names and ranges are not supported");
    if (!entity->emplace(type, name ? auth::EntityNode(*name) : auth::kDefaultEntity).second)
      return InvalidQuota("the entity type " + type + " appears twice in one entity");
  }
  return entity->contains(kIpType) && entity->size() > 1 ? InvalidQuota(kAddressAlone) : EntryResult();
}

bool AllowsFractions(const std::string& key) { return key == kRequestPercentage || key == kMutationRate; }

EntryResult CheckOperations(const QuotaChange& change, bool of_address) {
  std::set<std::string> keys;
  for (const auto& [key, value, remove] : change.ops) {
    if (!keys.insert(key).second) return InvalidQuota("the quota " + QuotedWord(key) + " appears twice");
    if (!IsQuotaKey(key, of_address)) {
      return InvalidQuota(absl::StrCat(
          "the quota ", QuotedWord(key), " is not supported for this entity; use ",
          of_address ? kConnectionRate
                     : "producer_byte_rate, consumer_byte_rate, request_percentage or controller_mutation_rate"));
    }
    if (remove) continue;
    if (AllowsFractions(key)) {
      if (!(value > 0 && std::isfinite(value)))
        return InvalidQuota(absl::StrCat(key, "=", value, ": expected a number above 0"));
    } else if (!(value >= 1 && value <= (of_address ? INT32_MAX : 0x1p63) && value == std::floor(value))) {
      return InvalidQuota(absl::StrCat(key, "=", value, ": expected a whole number of ",
                                       of_address ? "connections" : "bytes", " per second, 1 or more"));
    }
  }
  return {};
}

EntityStore::Edit QuotaEdit(const QuotaChange& change) {
  return [operations = change.ops](EntityConfig* config) {
    for (const auto& [key, value, remove] : operations) {
      if (remove) {
        config->erase(key);
      } else if (AllowsFractions(key)) {
        (*config)[key] = cluster::DoubleText(value);
      } else {
        (*config)[key] = absl::StrCat(value < 0x1p63 ? static_cast<int64_t>(value) : INT64_MAX);
      }
    }
    return EntryResult();
  };
}

}  // namespace

protocol::DescribeClientQuotasResponse DescribeQuotas(const EntityStore& store,
                                                      const protocol::DescribeClientQuotasRequest& request) {
  protocol::DescribeClientQuotasResponse response;
  const EntryResult checked = CheckFilters(request.components);
  response.error_code = checked.code();
  response.error_message = checked.text();
  if (!checked.ok()) return response;
  response.entries.emplace();
  for (const auto& [path, config] : store.configs()) {
    const QuotaEntity entity = ParseQuotaEntity(path);
    if (entity.empty() || !Matches(entity, request)) continue;
    protocol::DescribeClientQuotasResponse::Entries entry;
    for (const auto& [key, text] : config) {
      if (!IsQuotaKey(key, entity.contains(kIpType))) continue;
      if (const std::optional<double> rate = ParseQuota(key, text)) entry.values.push_back({key, *rate});
    }
    if (entry.values.empty()) continue;
    for (const auto& [type, node] : entity) entry.entity.push_back({type, auth::EntityName(node)});
    response.entries->push_back(std::move(entry));
  }
  return response;
}

void AlterQuotas(EntityStore* store, const protocol::AlterClientQuotasRequest& request,
                 handlers::Respond<protocol::AlterClientQuotasResponse> respond) {
  std::map<std::string, int> times;
  for (const QuotaChange& change : request.entries) {
    if (QuotaEntity entity; ReadEntity(change, &entity).ok()) ++times[PathOfEntity(entity)];
  }
  auto answer = std::make_shared<handlers::Gathering<protocol::AlterClientQuotasResponse>>(std::move(respond));
  answer->response.entries.resize(request.entries.size());
  for (size_t i = 0; i < request.entries.size(); ++i) {
    const QuotaChange& change = request.entries[i];
    for (const auto& [type, name] : change.entity) answer->response.entries[i].entity.push_back({type, name});
    answer->Open();
    handlers::Done done = [answer, i](const EntryResult& outcome) {
      answer->response.entries[i].error_code = outcome.code();
      answer->response.entries[i].error_message = outcome.text();
      answer->Close();
    };
    QuotaEntity entity;
    EntryResult checked = ReadEntity(change, &entity);
    if (checked.ok()) checked = CheckOperations(change, entity.contains(kIpType));
    if (checked.ok() && times[PathOfEntity(entity)] > 1)
      checked = InvalidQuota("the entity appears twice in the request");
    if (!checked.ok() || request.validate_only) {
      done(std::move(checked));
    } else {
      store->Alter(PathOfEntity(entity), QuotaEdit(change), std::move(done));
    }
  }
  answer->Close();
}

}  // namespace synod::broker::users
