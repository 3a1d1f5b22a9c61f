#include "coordinator/cli/kafka_security.h"

#include <gssapi/gssapi_krb5.h>
#include <sys/mman.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdlib>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "coordinator/auth/jaas.h"
#include "coordinator/auth/kerberos.h"
#include "coordinator/auth/oauth.h"
#include "coordinator/auth/plain.h"
#include "coordinator/auth/scram.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/cli/client_properties.h"
#include "coordinator/tls/context.h"

namespace synod::cli {
namespace {

// How often librdkafka asks for a token again. The mechanism keeps a token until it is nearly used up.
constexpr absl::Duration kBearerTokenInterval = absl::Seconds(30);

absl::Status ReadKafkaTls(const ClientProperties& file, KafkaSecurity* out) {
  SYNOD_ASSIGN_OR_RETURN(tls::Settings settings, tls::ReadKafkaSettings("brokers", file.lookup()));
  if (!file.Get("ssl.crl.location").empty())
    return absl::InvalidArgumentError("ssl.crl.location: certificate revocation lists are not supported");
  if (const auto pem = file.Find("ssl.ca.pem")) settings.trust_store = {.key = "ssl.ca.pem", .pem = Secret(*pem)};
  if (const auto path = file.Find("ssl.ca.location")) settings.trust_store = {.key = "ssl.ca.location", .path = *path};
  if (const auto path = file.Find("ssl.certificate.location")) {
    settings.key_store = {.key = "ssl.certificate.location", .path = *path};
    settings.key_path = file.Get("ssl.key.location");
  }
  SYNOD_ASSIGN_OR_RETURN(out->tls, client::LoadTls(settings));
  if (!settings.cipher_suites.empty() || settings.protocols.size() == 1)
    out->warning = "ssl.cipher.suites and ssl.enabled.protocols are not applied; TLS 1.2 or 1.3 is used";
  const std::shared_ptr<const tls::Material> material = out->tls->material();
  out->properties["ssl.endpoint.identification.algorithm"] = settings.verify_host_name ? "https" : "none";
  if (!settings.trust_store.empty()) out->properties["ssl.ca.pem"] = material->trusted_pem();
  const std::string& chain = material->certificate_chain_pem();
  if (chain.empty()) return absl::OkStatus();
  // From ssl.certificate.pem, librdkafka 2.0 would send the leaf without its intermediate certificates.
  const int fd = out->certificate_chain.emplace(memfd_create("certificate", MFD_CLOEXEC)).get();
  if (fd < 0 || write(fd, chain.data(), chain.size()) != static_cast<ssize_t>(chain.size()))
    return absl::ErrnoToStatus(errno, "cannot pass the certificate to librdkafka");
  out->properties["ssl.certificate.location"] = absl::StrCat("/proc/self/fd/", fd);
  out->properties["ssl.key.pem"] = material->private_key_pem().Reveal();
  return absl::OkStatus();
}

std::string JaasOption(const auth::JaasEntry& entry, const std::string& name) {
  const auto found = entry.options.find(name);
  return found == entry.options.end() ? "" : found->second.Reveal();
}

absl::StatusOr<auth::JaasEntry> ReadLogin(const ClientProperties& file, const std::string& mechanism) {
  auth::JaasEntry entry;
  if (const std::string text = file.Get("sasl.jaas.config"); !text.empty()) {
    auto entries = auth::ParseJaasEntries(text);
    if (!entries.ok())
      return absl::InvalidArgumentError(absl::StrCat("sasl.jaas.config: ", entries.status().message()));
    if (entries->size() != 1) return absl::InvalidArgumentError("sasl.jaas.config must have exactly one login module");
    return std::move(entries->front());
  }
  if (mechanism == "GSSAPI") {
    entry.module = "com.sun.security.auth.module.Krb5LoginModule";
    entry.options["useTicketCache"] = Secret("true");
  } else if (const auto user = file.Find("sasl.username")) {
    entry.options = {{"username", Secret(*user)}, {"password", Secret(file.Get("sasl.password"))}};
  } else if (mechanism != "OAUTHBEARER") {
    return absl::InvalidArgumentError(absl::StrCat("sasl.mechanism=", mechanism, " needs sasl.jaas.config"));
  }
  return entry;
}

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

absl::Status ReadKafkaKerberos(const ClientProperties& file, const auth::JaasEntry& entry, KafkaSecurity* out) {
  std::string service = file.Find("sasl.kerberos.service.name").value_or(JaasOption(entry, "serviceName"));
  if (service.empty()) return absl::InvalidArgumentError("sasl.mechanism=GSSAPI needs sasl.kerberos.service.name");
  out->properties["sasl.kerberos.service.name"] = service;
  out->properties["sasl.kerberos.min.time.before.relogin"] = "0";
  SYNOD_ASSIGN_OR_RETURN(out->mechanism, auth::MakeGssapiClient(entry, std::move(service), {}));
  if (const std::string keytab = JaasOption(entry, "keyTab"); !keytab.empty())
    return LogInWithKeytab(keytab, JaasOption(entry, "principal"));
  if (const std::string cache = JaasOption(entry, "ticketCache"); !cache.empty())
    setenv("KRB5CCNAME", cache.c_str(), 1);
  return absl::OkStatus();
}

absl::Status ReadKafkaSasl(const ClientProperties& file, KafkaSecurity* out) {
  const std::string name = file.Find("sasl.mechanism").value_or(file.Find("sasl.mechanisms").value_or("GSSAPI"));
  const std::optional<auth::ScramHash> scram = auth::ScramHashOf(name);
  if (!scram.has_value() && name != "PLAIN" && name != "GSSAPI" && name != "OAUTHBEARER")
    return absl::InvalidArgumentError(
        "sasl.mechanism must be PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER or GSSAPI");
  out->properties["sasl.mechanisms"] = out->mechanism_name = name;
  SYNOD_ASSIGN_OR_RETURN(const auth::JaasEntry entry, ReadLogin(file, name));
  if (name == "GSSAPI") return ReadKafkaKerberos(file, entry, out);
  if (name == "OAUTHBEARER") {
    const auto keys = [&file](std::string_view key) { return file.Find(std::string(key)); };
    SYNOD_ASSIGN_OR_RETURN(auth::OAuthClientSettings settings, auth::ReadOAuthClientSettings(keys, entry));
    out->mechanism = auth::OAuthBearerClient(std::move(settings));
    return absl::OkStatus();
  }
  SYNOD_ASSIGN_OR_RETURN(out->mechanism, scram ? auth::ScramClient(*scram, entry) : auth::PlainClient(entry));
  out->properties["sasl.username"] = JaasOption(entry, "username");
  out->properties["sasl.password"] = JaasOption(entry, "password");
  return absl::OkStatus();
}

absl::Status ReadCommandConfig(const std::string& path, KafkaSecurity* out) {
  SYNOD_ASSIGN_OR_RETURN(const ClientProperties file, ClientProperties::Read(path));
  out->bootstrap_servers = file.Get("bootstrap.servers");
  out->protocol = absl::AsciiStrToUpper(file.Find("security.protocol").value_or("PLAINTEXT"));
  const bool tls = out->protocol == "SSL" || out->protocol == "SASL_SSL";
  const bool sasl = out->protocol == "SASL_PLAINTEXT" || out->protocol == "SASL_SSL";
  if (!tls && !sasl && out->protocol != "PLAINTEXT")
    return absl::InvalidArgumentError("security.protocol must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL");
  if (!file.Find("security.protocol") && (file.HasKeyWithPrefix("ssl.") || file.HasKeyWithPrefix("sasl.")))
    out->warning = "security.protocol is not set, so the ssl.* and sasl.* settings have no effect";
  out->properties["security.protocol"] = out->protocol;
  if (tls) SYNOD_RETURN_IF_ERROR(ReadKafkaTls(file, out));
  return sasl ? ReadKafkaSasl(file, out) : absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::shared_ptr<const KafkaSecurity>> ReadKafkaSecurity(const std::string& path) {
  auto security = std::make_shared<KafkaSecurity>();
  const absl::Status status = path.empty() ? absl::OkStatus() : ReadCommandConfig(path, security.get());
  if (!status.ok()) return absl::Status(status.code(), absl::StrCat("--command-config ", path, ": ", status.message()));
  return std::shared_ptr<const KafkaSecurity>(std::move(security));
}

void RefreshBearerToken(const KafkaSecurity& security, rd_kafka_t* handle) {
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
