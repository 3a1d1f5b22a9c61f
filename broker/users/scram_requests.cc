#include "broker/users/scram_requests.h"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/handlers/dispatch/gathering.h"
#include "coordinator/base/utf8.h"
#include "coordinator/runtime/auth/kafka_entity.h"
#include "coordinator/runtime/auth/scram_credential.h"

namespace synod::broker::users {
namespace {

using DescribedUser = protocol::DescribeUserScramCredentialsResponse::Results;
using Upsertion = protocol::AlterUserScramCredentialsRequest::Upsertions;

constexpr size_t kSaltBytesMax = 1024;

std::string UserEntity(const std::string& user) { return auth::KafkaEntity{auth::EntityNode(user), ""}.Path(); }

DescribedUser DescribeUser(std::string user, const EntityConfig& config) {
  DescribedUser described;
  described.user = std::move(user);
  for (const auth::ScramHash hash : auth::kScramHashes) {
    const auto text = config.find(auth::ScramName(hash));
    if (text == config.end()) continue;
    if (const auto credential = auth::ParseScramCredential(hash, text->second))
      described.credential_infos.push_back({static_cast<int8_t>(hash), credential->iterations});
  }
  return described;
}

handlers::EntryResult Unacceptable(std::string message) {
  return {ErrorCode::kUnacceptableCredential, std::move(message)};
}

// What a request asks for one user.
struct UserChange {
  handlers::EntryResult refusal;
  std::map<auth::ScramHash, std::optional<Secret>> credentials;  // nullopt: delete it

  // `upsertion` is null for a deletion.
  handlers::EntryResult Add(const std::string& user, int8_t mechanism, const Upsertion* upsertion) {
    if (user.empty() || user.size() > kNameBytesMax || !IsUtf8(user) || user.find('\0') != std::string::npos)
      return Unacceptable(absl::StrCat("a user name must be 1 to ", kNameBytesMax, " bytes of UTF-8 without NUL"));
    const auto hash = static_cast<auth::ScramHash>(mechanism);
    if (hash != auth::ScramHash::kSha256 && hash != auth::ScramHash::kSha512)
      return {ErrorCode::kUnsupportedSaslMechanism, "unknown SCRAM mechanism; use SCRAM-SHA-256 or SCRAM-SHA-512"};
    if (!credentials.try_emplace(hash).second)
      return {ErrorCode::kDuplicateResource, "the request changes the same credential twice"};
    if (upsertion == nullptr) return {};
    if (upsertion->iterations < auth::kScramMinIterations || upsertion->iterations > auth::kScramMaxIterations) {
      return Unacceptable(absl::StrCat("iterations=", upsertion->iterations, ": expected ", auth::kScramMinIterations,
                                       " to ", auth::kScramMaxIterations));
    }
    if (upsertion->salt.empty() || upsertion->salt.size() > kSaltBytesMax)
      return Unacceptable(absl::StrCat("the salt must have 1 to ", kSaltBytesMax, " bytes"));
    if (upsertion->salted_password.size() != auth::ScramKeyBytes(hash))
      return Unacceptable(absl::StrCat("the salted password must have ", auth::ScramKeyBytes(hash), " bytes"));
    credentials[hash] = auth::FormatScramCredential(
        auth::MakeScramCredential(hash, Secret(upsertion->salted_password), upsertion->salt, upsertion->iterations));
    return {};
  }

  handlers::EntryResult operator()(EntityConfig* config) const {
    for (const auto& [hash, credential] : credentials) {
      const char* const name = auth::ScramName(hash);
      if (credential) {
        (*config)[name] = credential->Reveal();
      } else if (config->erase(name) == 0) {
        return {ErrorCode::kResourceNotFound, absl::StrCat("the user has no ", name, " credential")};
      }
    }
    return {};
  }
};

}  // namespace

protocol::DescribeUserScramCredentialsResponse DescribeCredentials(
    const EntityStore& store, const protocol::DescribeUserScramCredentialsRequest& request) {
  protocol::DescribeUserScramCredentialsResponse response;
  if (!request.users || request.users->empty()) {
    for (const auto& [path, config] : store.configs()) {
      const std::optional<auth::KafkaEntity> entity = auth::KafkaEntity::Parse(path);
      std::optional<std::string> user =
          entity && entity->client.empty() ? auth::EntityName(entity->user) : std::nullopt;
      if (!user) continue;
      DescribedUser described = DescribeUser(*std::move(user), config);
      if (!described.credential_infos.empty()) response.results.push_back(std::move(described));
    }
    return response;
  }
  std::map<std::string, int> times;
  for (const auto& user : *request.users) ++times[user.name];
  for (const auto& [user, count] : times) {
    const auto config = store.configs().find(UserEntity(user));
    const bool readable = count == 1 && config != store.configs().end();
    DescribedUser described = DescribeUser(user, readable ? config->second : EntityConfig());
    if (described.credential_infos.empty()) {
      described.error_code = Code(count > 1 ? ErrorCode::kDuplicateResource : ErrorCode::kResourceNotFound);
      described.error_message = count > 1 ? "the request names the user twice" : "the user has no SCRAM credential";
    }
    response.results.push_back(std::move(described));
  }
  return response;
}

void AlterCredentials(EntityStore* store, const protocol::AlterUserScramCredentialsRequest& request,
                      handlers::Respond<protocol::AlterUserScramCredentialsResponse> respond) {
  std::map<std::string, UserChange> changes;
  const auto add = [&changes](const std::string& user, int8_t mechanism, const Upsertion* upsertion) {
    UserChange& change = changes[user];
    if (change.refusal.ok()) change.refusal = change.Add(user, mechanism, upsertion);
  };
  for (const auto& deletion : request.deletions) add(deletion.name, deletion.mechanism, nullptr);
  for (const Upsertion& upsertion : request.upsertions) add(upsertion.name, upsertion.mechanism, &upsertion);
  auto answer = std::make_shared<handlers::Gathering<protocol::AlterUserScramCredentialsResponse>>(std::move(respond));
  for (auto& [user, change] : changes) {
    const size_t i = answer->response.results.size();
    answer->response.results.emplace_back().user = user;
    answer->Open();
    handlers::Done done = [answer, i](const handlers::EntryResult& outcome) {
      answer->response.results[i].error_code = outcome.code();
      answer->response.results[i].error_message = outcome.text();
      answer->Close();
    };
    if (change.refusal.ok()) {
      store->Alter(UserEntity(user), std::move(change), std::move(done));
    } else {
      done(change.refusal);
    }
  }
  answer->Close();
}

}  // namespace synod::broker::users
