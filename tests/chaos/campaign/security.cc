#include "tests/chaos/campaign/security.h"

#include <filesystem>
#include <fstream>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/tls/context.h"
#include "tests/chaos/campaign/tool_run.h"
#include "tests/support/eventually.h"

namespace synod::testing {
namespace {

std::vector<int> ListeningPorts(pid_t process) {
  const std::string proc = absl::StrCat("/proc/", process);
  std::set<std::string> open_files;
  std::error_code closed;
  for (const auto& entry : std::filesystem::directory_iterator(proc + "/fd", closed))
    open_files.insert(std::filesystem::read_symlink(entry, closed).string());
  std::vector<int> ports;
  for (const char* table : {"/net/tcp", "/net/tcp6"}) {
    std::ifstream in(proc + table);
    for (std::string line; std::getline(in, line);) {
      // The local address is in column 1, the state in 3 and the inode in 9; see proc(5).
      const std::vector<std::string> columns = absl::StrSplit(line, ' ', absl::SkipEmpty());
      if (columns.at(3) == "0A" && open_files.contains("socket:[" + columns.at(9) + "]"))
        ports.push_back(std::stoi(columns[1].substr(columns[1].find(':') + 1), nullptr, 16));
    }
  }
  return ports;
}

// An HTTPS port answers with an HTTP error, and every other TLS port with an alert.
bool RefusesPlaintext(int port) {
  const LoopbackConnection plaintext(port, nullptr, kEventuallyPatience);
  if (!plaintext.Send("GET /ready HTTP/1.0\r\nHost: localhost\r\n\r\n")) return false;
  const std::string start = plaintext.Receive(2);
  return tls::LooksLikeTls(start) || start + plaintext.Receive(10) == "HTTP/1.1 400";
}

}  // namespace

std::string SecureBrokerProperties(const RealCluster& cluster) {
  return absl::StrCat(cluster.StoreProperties("ssl.keystore", "ssl.truststore", "hosts/localhost"),
                      cluster.StoreProperties("zookeeper.ssl.keystore", "zookeeper.ssl.truststore", "users/broker"),
                      "listener.security.protocol.map=CLIENTS:SASL_SSL,PEERS:SSL\n"
                      "ssl.client.auth=required\nlistener.name.clients.ssl.client.auth=required\n"
                      "sasl.enabled.mechanisms=SCRAM-SHA-256\n"
                      "authorizer.class.name=kafka.security.authorizer.AclAuthorizer\n"
                      "super.users=User:CN=admin;User:CN=localhost\n"
                      "zookeeper.ssl.client.enable=true\nzookeeper.set.acl=true\nsynod.audit.enable=true\n");
}

absl::StatusOr<std::map<std::string, std::string>> AddKafkaUser(const RealCluster& cluster) {
  const std::string password = "password-of-app", file = cluster.directory() + "/app.password";
  std::ofstream(file) << password << "\n";
  SYNOD_RETURN_IF_ERROR(RunUntilAccepted(cluster, {"user", "add", "app", "--password-file", file}).status());
  const std::vector<std::string> allow = {
      "topic",      "acl",       "add",       "--allow-principal=User:app", "--producer",
      "--consumer", "--topic=*", "--group=*", "--transactional-id=*"};
  SYNOD_RETURN_IF_ERROR(RunUntilAccepted(cluster, allow).status());
  return std::map<std::string, std::string>{
      {"security.protocol", "SASL_SSL"},
      {"sasl.mechanism", "SCRAM-SHA-256"},
      {"sasl.username", "app"},
      {"sasl.password", password},
      {"ssl.ca.location", cluster.certificates() + "/ca.pem"},
      {"ssl.certificate.location", cluster.certificates() + "/users/app/cert.pem"},
      {"ssl.key.location", cluster.certificates() + "/users/app/key.pem"}};
}

absl::Status RenewCertificates(const RealCluster& cluster) {
  const auto reloads = [&](int id) { return CountLines(cluster.log_file(id), "reloaded the stores"); };
  std::map<int, int64_t> before;
  for (const int id : cluster.ids()) before[id] = reloads(id);
  SYNOD_RETURN_IF_ERROR(ToolRun(cluster, "synod", {"certs", cluster.certificates(), "--renew"}).Wait().status());
  for (const int id : cluster.ids()) {
    if (!Eventually([&] { return reloads(id) > before[id]; }))
      return absl::DeadlineExceededError("a server does not reload its certificate; see " + cluster.log_file(id));
  }
  return absl::OkStatus();
}

absl::Status CheckOnlyTls(const std::vector<pid_t>& processes) {
  for (const pid_t process : processes) {
    const std::vector<int> ports = ListeningPorts(process);
    if (ports.empty()) return absl::InternalError(absl::StrCat("process ", process, " listens on no port"));
    for (const int port : ports) {
      if (!RefusesPlaintext(port))
        return absl::InternalError(absl::StrCat("port ", port, " does not say that it requires TLS"));
    }
  }
  return absl::OkStatus();
}

absl::Status CheckAudited(const RealCluster& cluster) {
  for (const int id : cluster.ids()) {
    const std::string file = absl::StrCat(cluster.directory(), "/server-", id, "/audit.log");
    if (CountLines(file, "x509:CN=app") == 0) return absl::InternalError(file + " does not name the clients");
  }
  return absl::OkStatus();
}

int64_t CountLines(const std::string& file, std::string_view text) {
  std::ifstream in(file);
  int64_t count = 0;
  for (std::string line; std::getline(in, line);) count += line.find(text) != std::string::npos ? 1 : 0;
  return count;
}

}  // namespace synod::testing
