#include "broker/tools/client/security.h"

#include <sys/mman.h>
#include <unistd.h>

#include <cerrno>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/base/system_tarball.h"
#include "coordinator/runtime/auth/client_properties.h"
#include "coordinator/runtime/auth/jaas.h"
#include "coordinator/runtime/auth/kerberos.h"
#include "coordinator/runtime/auth/oauth.h"
#include "coordinator/runtime/auth/plain.h"
#include "coordinator/runtime/auth/scram.h"
#include "coordinator/tls/context.h"

namespace synod::kafka {
namespace {

absl::Status ReadKafkaTls(const ClientProperties& file, KafkaSecurity* out) {
  SYNOD_ASSIGN_OR_RETURN(tls::Settings settings, tls::ReadKafkaSettings("brokers", file.lookup()));
  if (!file.Get("ssl.crl.location").empty())
    return absl::InvalidArgumentError("ssl.crl.location: certificate revocation lists are not supported");
  if (const auto pem = file.Find("ssl.ca.pem")) settings.trust_store = {.key = "ssl.ca.pem", .pem = Secret(*pem)};
  if (const auto path = file.Find("ssl.ca.location")) settings.trust_store = {.key = "ssl.ca.location", .path = *path};
  if (const auto path = file.Find("ssl.certificate.location")) {
    settings.key_store = {.key = "ssl.certificate.location", .path = *path};
    settings.key_path = file.Get("ssl.key.location");
    settings.client_key_store = tls::Store();
  }
  SYNOD_ASSIGN_OR_RETURN(out->tls, client::LoadTls(settings));
  if (!settings.cipher_suites.empty() || settings.protocols.size() == 1)
    out->warning =
        "ssl.cipher.suites and ssl.enabled.protocols are not applied when records are produced or consumed; TLS 1.2 or "
        "1.3 is used";
  const std::shared_ptr<const tls::Material> material = out->tls->material();
  out->properties["ssl.endpoint.identification.algorithm"] = settings.verify_host_name ? "https" : "none";
  // The tarball's librdkafka would look for the system's authorities only where Debian keeps them.
  if (!settings.trust_store.empty() || (RunningTarball() && !material->trusted_pem().empty()))
    out->properties["ssl.ca.pem"] = material->trusted_pem();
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

absl::Status ReadKafkaKerberos(const ClientProperties& file, const auth::JaasEntry& entry, KafkaSecurity* out) {
  std::string service = file.Find("sasl.kerberos.service.name").value_or(JaasOption(entry, "serviceName"));
  if (service.empty()) return absl::InvalidArgumentError("sasl.mechanism=GSSAPI needs sasl.kerberos.service.name");
  out->properties["sasl.kerberos.service.name"] = service;
  out->properties["sasl.kerberos.min.time.before.relogin"] = "0";
  SYNOD_ASSIGN_OR_RETURN(out->mechanism, auth::MakeGssapiClient(entry, std::move(service), {}));
  out->kerberos = {JaasOption(entry, "keyTab"), JaasOption(entry, "principal"), JaasOption(entry, "ticketCache")};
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

absl::Status ReadSecurityFile(const std::string& path, KafkaSecurity* out) {
  SYNOD_ASSIGN_OR_RETURN(const ClientProperties file, ClientProperties::Read(path));
  out->bootstrap_servers = file.Get("bootstrap.servers");
  out->protocol = absl::AsciiStrToUpper(file.Find("security.protocol").value_or("PLAINTEXT"));
  const bool tls = out->protocol == "SSL" || out->protocol == "SASL_SSL";
  const bool sasl = out->protocol == "SASL_PLAINTEXT" || out->protocol == "SASL_SSL";
  if (!tls && !sasl && out->protocol != "PLAINTEXT")
    return absl::InvalidArgumentError("security.protocol must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL");
  if (!file.Find("security.protocol") && (file.HasKeyWithPrefix("ssl.") || file.HasKeyWithPrefix("sasl.")))
    out->warning = "security.protocol is not set, so the ssl.* and sasl.* settings have no effect";
  if (!file.Find("security.protocol") && out->warning.empty() && file.HasKeyWithPrefix("secur"))
    out->warning = "security.protocol is not set, so the connection is not encrypted; check the spelling of that key";
  out->properties["security.protocol"] = out->protocol;
  if (tls) SYNOD_RETURN_IF_ERROR(ReadKafkaTls(file, out));
  return sasl ? ReadKafkaSasl(file, out) : absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::shared_ptr<const KafkaSecurity>> ReadSecurity(const std::string& path) {
  auto security = std::make_shared<KafkaSecurity>();
  const absl::Status status = path.empty() ? absl::OkStatus() : ReadSecurityFile(path, security.get());
  if (!status.ok()) return status;
  return std::shared_ptr<const KafkaSecurity>(std::move(security));
}

}  // namespace synod::kafka
