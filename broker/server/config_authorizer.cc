#include "broker/server/config_authorizer.h"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "broker/access/acl.h"
#include "broker/access/principal.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::server {
namespace {

constexpr char kAuthorizerKey[] = "authorizer.class.name";
constexpr char kAclEnsembleKey[] = "authorizer.zookeeper.url";
constexpr char kSuperUsersKey[] = "super.users";
constexpr char kAllowEveryoneKey[] = "allow.everyone.if.no.acl.found";
constexpr char kAclAuthorizer[] = "kafka.security.authorizer.AclAuthorizer";
constexpr char kStandardAuthorizer[] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";

void WarnWithoutAuthorizer(RawConfig* raw) {
  std::vector<std::string>& warnings = raw->config.warnings;
  for (const char* key : {kSuperUsersKey, kAllowEveryoneKey, kAclEnsembleKey}) {
    const Property* property = raw->Find(key);
    if (property == nullptr || (property->key == kAllowEveryoneKey && absl::AsciiStrToLower(property->value) == "true"))
      continue;
    warnings.push_back(absl::StrCat(Describe(*property), ": no effect: ", kAuthorizerKey,
                                    " is not set, so every client that can connect has full access"));
  }
  const auto is_secured = [](const cluster::Endpoint& endpoint) { return endpoint.protocol != "PLAINTEXT"; };
  if (std::any_of(raw->config.endpoints.begin(), raw->config.endpoints.end(), is_secured)) {
    warnings.push_back(absl::StrCat(
        "there is no authorizer, so every client that can connect has full access and can fetch as a follower, which "
        "can lose acknowledged records; set ",
        kAuthorizerKey, "=", kAclAuthorizer));
  }
}

void WarnAboutReplication(BrokerConfig* config) {
  const std::vector<std::string>& super_users = config->options.super_users;
  if (std::find(super_users.begin(), super_users.end(), access::kAnonymous) != super_users.end()) {
    config->warnings.push_back(absl::StrCat(kSuperUsersKey, " includes ", access::kAnonymous,
                                            ": clients that do not authenticate have full access"));
  } else if (config->endpoints.front().protocol == "PLAINTEXT") {
    config->warnings.push_back(absl::StrCat("the inter-broker listener ", config->endpoints.front().listener,
                                            " does not authenticate, so replication needs ",
                                            "ClusterAction on the cluster for ", access::kAnonymous,
                                            "; limit that ACL to the brokers' addresses"));
  }
  if (config->options.allow_everyone_if_no_acl) {
    config->warnings.push_back(
        absl::StrCat(kAllowEveryoneKey,
                     "=true: while the cluster resource has no ACL, every client can change ACLs "
                     "and fetch as a follower"));
  }
}

// Null if a client could have this principal.
const char* WhyPrincipalCannotMatch(const std::string& principal) {
  const std::string text = absl::StrReplaceAll(absl::AsciiStrToLower(principal), {{"\\,", "_"}});
  if (!principal.starts_with("User:")) return "a principal begins with User:, in exactly these letters";
  if (absl::StrContains(text, ",user:") || absl::StrContains(text, ", user:"))
    return "separate principals with semicolons";
  if (principal.starts_with("User: ")) return "remove the blank after User:";
  if (absl::StrContains(text, "=") && absl::StrContains(text, ", ")) return "a subject has no blanks after its commas";
  if (absl::StrContains(text, "emailaddress="))
    return "a subject has 1.2.840.113549.1.9.1=#HEX in place of emailAddress; shorten it with "
           "ssl.principal.mapping.rules";
  return nullptr;
}

void WarnAboutSuperUsers(BrokerConfig* config) {
  for (const std::string& user : config->options.super_users) {
    if (const char* why = WhyPrincipalCannotMatch(user))
      config->warnings.push_back(absl::StrCat(kSuperUsersKey, ": \"", Printable(user), "\" matches no client: ", why));
  }
}

absl::Status ReadSuperUsers(const Property& property, std::vector<std::string>* out) {
  for (const absl::string_view item : absl::StrSplit(property.value, ';', absl::SkipWhitespace())) {
    const std::string& user = out->emplace_back(absl::StripAsciiWhitespace(item));
    if (!access::IsPrincipal(user)) {
      return InvalidProperty(property, absl::StrCat("\"", user, "\" is not a principal; write User:NAME;User:OTHER"));
    }
  }
  return absl::OkStatus();
}

}  // namespace

bool IsAuthorizerKey(std::string_view key) {
  return key == kAuthorizerKey || key == kAclEnsembleKey || key == kSuperUsersKey || key == kAllowEveryoneKey;
}

absl::Status CompleteAuthorizer(RawConfig* raw) {
  const Property* name = raw->Find(kAuthorizerKey);
  if (name == nullptr) {
    WarnWithoutAuthorizer(raw);
    return absl::OkStatus();
  }
  if (name->value != kAclAuthorizer && name->value != kStandardAuthorizer) {
    return InvalidProperty(*name, absl::StrCat("Java classes are not loaded; the supported authorizers are ",
                                               kAclAuthorizer, " and ", kStandardAuthorizer));
  }
  if (const Property* url = raw->Find(kAclEnsembleKey);
      url != nullptr && url->value != raw->ValueOf("zookeeper.connect"))
    return InvalidProperty(*url, "ACLs are read from zookeeper.connect only; copy them there and remove this key");
  BrokerOptions& options = raw->config.options;
  options.authorizer = true;
  if (const Property* users = raw->Find(kSuperUsersKey))
    SYNOD_RETURN_IF_ERROR(ReadSuperUsers(*users, &options.super_users));
  if (const Property* allow = raw->Find(kAllowEveryoneKey)) {
    const std::string value = absl::AsciiStrToLower(allow->value);
    if (value != "true" && value != "false") return InvalidProperty(*allow, "must be true or false");
    options.allow_everyone_if_no_acl = value == "true";
  }
  WarnAboutSuperUsers(&raw->config);
  WarnAboutReplication(&raw->config);
  return absl::OkStatus();
}

}  // namespace synod::broker::server
