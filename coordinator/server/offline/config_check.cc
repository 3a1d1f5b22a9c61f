#include "coordinator/server/offline/config_check.h"

#include <vector>

#include "absl/strings/str_cat.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/server/config/config.h"
#include "coordinator/server/console.h"
#include "coordinator/server/open_access.h"
#include "coordinator/server/peer_tls.h"

namespace synod::server {
namespace {

constexpr char kRefusalSteps[] =
    "step: provide the protection in another way, such as a private network, a firewall or a TLS proxy\n"
    "step: then remove the refused keys; an earlier release that started with them ignored them\n";

constexpr char kGrpcSteps[] =
    "step: authentication is enforced for gRPC too, so give every broker, `synod --auth` and gRPC client credentials "
    "before this server starts\n"
    "step: if that is not possible yet, set enforce.auth.grpc=warn, which admits those clients and logs their "
    "addresses\n";

constexpr char kAdminSteps[] =
    "step: /slow and the admin commands that list clients, sessions, watches or the configuration file, or reset "
    "statistics, need an accepted identity, so give scripts that use them an Authorization header\n"
    "step: the four-letter commands cons, dump, wchc, wchp, crst and srst need an accepted ip identity; otherwise use "
    "the "
    "admin commands\n";

void AddReportLine(absl::string_view kind, absl::string_view text, ConfigReport* report) {
  absl::StrAppend(&report->text, Printable(absl::StrCat(kind, ": ", text)), "\n");
}

// Loads the stores. An incomplete configuration, without its refused keys, is not described.
absl::Status CheckStores(const ServerConfig& config, const console::KafkaApiFactory* kafka, ConfigReport* report) {
  SYNOD_ASSIGN_OR_RETURN(const transport::PeerTlsOptions peers, LoadPeerTls(config, nullptr));
  if (const std::string warning = OwnCertificateWarning(config, peers); !warning.empty())
    AddReportLine("warning", warning, report);
  SYNOD_RETURN_IF_ERROR(CheckConsoleFiles(config, kafka));
  tls::Reloader reloader;
  SYNOD_ASSIGN_OR_RETURN(const ListenerContexts contexts, LoadListenerContexts(config, &reloader));
  if (report->accepted) report->text += DescribeOpenAccess(config, contexts, peers.context.get());
  if (!peers.accept_plaintext) report->text += kPeerTlsSteps;
  return absl::OkStatus();
}

}  // namespace

ConfigReport CheckConfigFile(const std::string& path, const console::KafkaApiFactory* kafka) {
  std::vector<std::string> refused;
  const absl::StatusOr<ServerConfig> config = LoadConfig(path, &refused);
  ConfigReport report;
  report.accepted = config.ok() && refused.empty();
  for (const std::string& refusal : refused) AddReportLine("error", absl::StrCat(path, ": ", refusal), &report);
  if (config.ok()) {
    for (const std::string& warning : config->warnings) AddReportLine("warning", warning, &report);
  }
  if (const absl::Status loaded = config.ok() ? CheckStores(*config, kafka, &report) : config.status(); !loaded.ok()) {
    report.accepted = false;
    AddReportLine("error", loaded.message(), &report);
  }
  if (!refused.empty()) report.text += kRefusalSteps;
  if (config.ok() && config->policy.enforced()) {
    absl::StrAppend(&report.text, config->policy.grpc_warns_only ? "" : kGrpcSteps, kAdminSteps);
  }
  absl::StrAppend(&report.text, path, report.accepted ? ": accepted\n" : ": the server would refuse to start\n");
  return report;
}

}  // namespace synod::server
