#include "broker/tools/cli/kafka_security.h"

#include <gssapi/gssapi_krb5.h>

#include <array>
#include <cstdlib>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"

namespace synod::cli {
namespace {

// How often librdkafka asks for a token again. The mechanism keeps a token until it is nearly used up.
constexpr absl::Duration kBearerTokenInterval = absl::Seconds(30);

// librdkafka would run kinit, which replaces the tickets in the user's own cache. Instead it finds the principal's
// ticket in a cache of this process.
absl::Status LogInWithKeytab(const std::string& keytab, std::string principal) {
  setenv("KRB5_CLIENT_KTNAME", keytab.c_str(), 1);
  setenv("KRB5CCNAME", "MEMORY:synod", 1);
  OM_uint32 minor = 0;
  gss_buffer_desc text{principal.size(), principal.data()};
  gss_name_t name = GSS_C_NO_NAME;
  gss_cred_id_t credential = GSS_C_NO_CREDENTIAL;
  OM_uint32 lifetime = 0;  // asking for it makes the library get the ticket now
  gss_OID_set_desc kerberos{1, gss_mech_krb5};
  const bool failed = GSS_ERROR(gss_import_name(&minor, &text, GSS_KRB5_NT_PRINCIPAL_NAME, &name)) != 0 ||
                      GSS_ERROR(gss_acquire_cred(&minor, name, GSS_C_INDEFINITE, &kerberos, GSS_C_INITIATE, &credential,
                                                 nullptr, &lifetime)) != 0;
  OM_uint32 ignored = 0;
  OM_uint32 more = 0;
  gss_buffer_desc why{0, nullptr};
  if (failed) gss_display_status(&ignored, minor, GSS_C_MECH_CODE, GSS_C_NO_OID, &more, &why);
  const std::string reason = why.value == nullptr ? "" : std::string(static_cast<const char*>(why.value), why.length);
  gss_release_buffer(&ignored, &why);
  gss_release_cred(&ignored, &credential);
  gss_release_name(&ignored, &name);
  if (!failed) return absl::OkStatus();
  return absl::UnauthenticatedError(absl::StrCat("cannot get a Kerberos ticket for ", principal, ": ", reason));
}

absl::Status PrepareKerberos(const kafka::KafkaSecurity& security) {
  const auto& [keytab, principal, ticket_cache] = security.kerberos;
  if (!keytab.empty()) return LogInWithKeytab(keytab, principal);
  if (!ticket_cache.empty()) setenv("KRB5CCNAME", ticket_cache.c_str(), 1);
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::shared_ptr<const kafka::KafkaSecurity>> ReadKafkaSecurity(const std::string& path) {
  auto security = kafka::ReadSecurity(path);
  const absl::Status status = security.ok() ? PrepareKerberos(**security) : security.status();
  if (!status.ok()) return absl::Status(status.code(), absl::StrCat("--command-config ", path, ": ", status.message()));
  return security;
}

void RefreshBearerToken(const kafka::KafkaSecurity& security, rd_kafka_t* handle) {
  const auth::Step first = security.mechanism->Begin("")->Next("");
  if (first.state == auth::Step::State::kFailed) {
    rd_kafka_oauthbearer_set_token_failure(handle, first.reason.c_str());
    return;
  }
  // The first message of RFC 7628: a header, auth=Bearer TOKEN and the extensions, separated by 0x01.
  std::string token;
  std::vector<std::string> extensions;
  for (const absl::string_view field : absl::StrSplit(first.reply, '\x01')) {
    const size_t equals = field.find('=');
    if (equals == absl::string_view::npos) continue;
    if (field.substr(0, equals) == "auth") {
      token = std::string(field.substr(field.find(' ') + 1));
    } else {
      extensions.emplace_back(field.substr(0, equals));
      extensions.emplace_back(field.substr(equals + 1));
    }
  }
  std::vector<const char*> pointers;
  pointers.reserve(extensions.size());
  for (const std::string& text : extensions) pointers.push_back(text.c_str());
  std::array<char, 256> why{};
  if (rd_kafka_oauthbearer_set_token(handle, token.c_str(), absl::ToUnixMillis(absl::Now() + kBearerTokenInterval), "",
                                     pointers.data(), pointers.size(), why.data(),
                                     why.size()) != RD_KAFKA_RESP_ERR_NO_ERROR)
    rd_kafka_oauthbearer_set_token_failure(handle, "the token or one of its extensions is malformed");
}

}  // namespace synod::cli
