#include "broker/users/quota_requests.h"

#include <cmath>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/handlers/gathering.h"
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
      return {ErrorCode::kUnsupportedVersion, "unknown entity type " + QuotedWord(type) + "; use user or client-id"};
    if (!types.insert(type).second) return InvalidQuota("the filter names the entity type " + type + " twice");
    if (filter.match_type < kMatchExact || filter.match_type > kMatchAny ||
        (filter.match_type == kMatchExact && !filter.match))
      return InvalidQuota("the filter for the entity type " + type + " has an unknown match type, or lacks its name");
  }
  return {};
}

bool Matches(const auth::KafkaEntity& entity, const protocol::DescribeClientQuotasRequest& request) {
  for (const QuotaFilter& filter : request.components) {
    const std::string& part = filter.entity_type == kUserType ? entity.user : entity.client;
    if (filter.entity_type == kIpType || part.empty()) return false;
    if (filter.match_type == kMatchDefault && part != auth::kDefaultEntity) return false;
    if (filter.match_type == kMatchExact && auth::EntityName(part) != filter.match) return false;
  }
  const size_t parts = (entity.user.empty() ? 0 : 1) + (entity.client.empty() ? 0 : 1);
  return !request.strict || parts == request.components.size();
}

EntryResult ReadEntity(const QuotaChange& change, auth::KafkaEntity* entity) {
  if (change.entity.empty()) return InvalidQuota("the quota names neither a user nor a client id");
  for (const auto& [type, name] : change.entity) {
    if (type != kUserType && type != kClientType)
      return InvalidQuota("quotas for the entity type " + QuotedWord(type) +
                          " are not supported; use user or client-id");
    std::string& part = type == kUserType ? entity->user : entity->client;
    if (!part.empty()) return InvalidQuota("the entity type " + type + " appears twice in one entity");
    if (name && (name->empty() || name->size() > kNameBytesMax))
      return InvalidQuota(absl::StrCat("the name of a ", type, " must have 1 to ", kNameBytesMax, " bytes"));
    part = name ? auth::EntityNode(*name) : auth::kDefaultEntity;
  }
  return {};
}

EntryResult CheckOperations(const QuotaChange& change) {
  std::set<std::string> keys;
  for (const auto& [key, value, remove] : change.ops) {
    if (!keys.insert(key).second) return InvalidQuota("the quota " + QuotedWord(key) + " appears twice");
    // A tree that was imported from Kafka may have these.
    if (remove && (key == "request_percentage" || key == "controller_mutation_rate")) continue;
    if (key != auth::kProducerByteRate && key != auth::kConsumerByteRate) {
      return InvalidQuota("the quota " + QuotedWord(key) +
                          " is not supported; Synod enforces producer_byte_rate and consumer_byte_rate");
    }
    if (!remove && !(value >= 1 && value <= 0x1p63 && value == std::floor(value)))
      return InvalidQuota(absl::StrCat(key, "=", value, ": expected a whole number of bytes per second, 1 or more"));
  }
  return {};
}

EntityStore::Edit QuotaEdit(const QuotaChange& change) {
  return [operations = change.ops](EntityConfig* config) {
    for (const auto& [key, value, remove] : operations) {
      if (remove) {
        config->erase(key);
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
    const std::optional<auth::KafkaEntity> entity = auth::KafkaEntity::Parse(path);
    if (!entity || !Matches(*entity, request)) continue;
    protocol::DescribeClientQuotasResponse::Entries entry;
    for (const char* key : {auth::kConsumerByteRate, auth::kProducerByteRate}) {
      const auto text = config.find(key);
      if (text == config.end()) continue;
      if (const std::optional<double> rate = auth::ParseByteRate(text->second)) entry.values.push_back({key, *rate});
    }
    if (entry.values.empty()) continue;
    if (!entity->user.empty()) entry.entity.push_back({kUserType, auth::EntityName(entity->user)});
    if (!entity->client.empty()) entry.entity.push_back({kClientType, auth::EntityName(entity->client)});
    response.entries->push_back(std::move(entry));
  }
  return response;
}

void AlterQuotas(EntityStore* store, const protocol::AlterClientQuotasRequest& request,
                 handlers::Respond<protocol::AlterClientQuotasResponse> respond) {
  std::map<std::string, int> times;
  for (const QuotaChange& change : request.entries) {
    if (auth::KafkaEntity entity; ReadEntity(change, &entity).ok()) ++times[entity.Path()];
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
    auth::KafkaEntity entity;
    EntryResult checked = ReadEntity(change, &entity);
    if (checked.ok()) checked = CheckOperations(change);
    if (checked.ok() && times[entity.Path()] > 1) checked = InvalidQuota("the entity appears twice in the request");
    if (!checked.ok() || request.validate_only) {
      done(std::move(checked));
    } else {
      store->Alter(entity.Path(), QuotaEdit(change), std::move(done));
    }
  }
  answer->Close();
}

}  // namespace synod::broker::users
