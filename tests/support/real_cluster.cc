#include "tests/support/real_cluster.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "coordinator/base/check.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/client/ensemble_client.h"
#include "coordinator/client/tls_relay.h"
#include "tests/support/places.h"
#include "tests/support/sync_delay.h"

namespace synod::testing {
namespace {

namespace fs = std::filesystem;

enum PortKind { kClient = 0, kGrpc = 1, kPeer = 2, kElection = 3, kAdmin = 4, kSpare = 5, kPortKinds = 6 };

sockaddr_in Loopback(int port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  address.sin_port = htons(static_cast<uint16_t>(port));
  return address;
}

bool PortIsFree(int port) {
  const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const int on = 1;
  setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  const sockaddr_in address = Loopback(port);
  const bool free = bind(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0;
  close(fd);
  return free;
}

// Below 32768, where the kernel draws no client ports: a restarted server finds its port as it left it.
absl::StatusOr<int> FreeBasePort() {
  static int next = static_cast<int>(getpid() % 300);
  for (int tries = 0; tries < 300; ++tries) {
    const int base = 14'000 + (next++ % 300) * 60;
    bool free = true;
    for (int port = base; free && port < base + kPortKinds * 10; ++port) free = PortIsFree(port);
    if (free) return base;
  }
  return absl::ResourceExhaustedError("no free block of ports between 14000 and 32000");
}

std::string Binary() { return BinaryDirectory() + "/synod-coordinator"; }

// A connection of its own per question: none that a killed server has left behind in backoff.
client::EnsembleClient Ask(const std::string& address, client::TlsContext tls, absl::Duration timeout) {
  return client::EnsembleClient({address}, timeout, {}, std::move(tls));
}

}  // namespace

LoopbackConnection::LoopbackConnection(int port, client::TlsContext tls, absl::Duration timeout) {
  if (tls != nullptr) {
    auto relay = client::TlsRelay::Start({absl::StrCat("127.0.0.1:", port), std::move(tls), timeout, /*http2=*/false});
    SYNOD_CHECK(relay.ok()) << relay.status();
    relay_ = *std::move(relay);
  }
  fd_ = relay_ != nullptr ? relay_->TakeSocket() : socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const timeval limit = absl::ToTimeval(timeout);
  setsockopt(fd_, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
  setsockopt(fd_, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
  if (relay_ != nullptr) return;
  const int yes = 1;
  setsockopt(fd_, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
  const sockaddr_in address = Loopback(port);
  if (connect(fd_, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0) shutdown(fd_, SHUT_RDWR);
}

LoopbackConnection::~LoopbackConnection() { close(fd_); }

bool LoopbackConnection::Send(std::string_view bytes) const {
  return send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL) == static_cast<ssize_t>(bytes.size());
}

std::string LoopbackConnection::Receive(size_t bytes) const {
  std::string received(bytes, '\0');
  if (recv(fd_, received.data(), bytes, MSG_WAITALL) != static_cast<ssize_t>(bytes)) received.clear();
  return received;
}

absl::StatusOr<std::unique_ptr<RealCluster>> RealCluster::Start(const RealClusterOptions& options) {
  if (::access(Binary().c_str(), X_OK) != 0) return absl::NotFoundError(absl::StrCat(Binary(), " is not there"));
  SYNOD_ASSIGN_OR_RETURN(const int base_port, FreeBasePort());
  std::string directory = options.directory;
  if (directory.empty()) {
    directory = (fs::temp_directory_path() / "synod-cluster-XXXXXX").string();
    SYNOD_CHECK(mkdtemp(directory.data()) != nullptr) << directory;
  }
  std::unique_ptr<RealCluster> cluster(new RealCluster(directory, base_port, options));
  if (options.secure) SYNOD_RETURN_IF_ERROR(cluster->CreateCertificates());
  for (int id : cluster->ids()) SYNOD_RETURN_IF_ERROR(cluster->StartServer(id));
  return cluster;
}

RealCluster::RealCluster(std::string directory, int base_port, const RealClusterOptions& options)
    : directory_(std::move(directory)),
      base_port_(base_port),
      size_(options.servers),
      secure_(options.secure),
      keep_(std::getenv("SYNOD_KEEP") != nullptr) {
  const int configured = options.spare_server ? spare_id() : size_;
  SYNOD_CHECK(size_ >= 1 && configured <= 9);
  for (int id = 1; id <= configured; ++id) servers_[id].directory = absl::StrCat(directory_, "/server-", id);
  for (auto& [id, server] : servers_) {
    server.process = std::make_unique<ServerProcess>(absl::StrCat("server ", id), Binary(), config_file(id),
                                                     log_file(id), Variables(id, options));
    WriteConfig(id, options);
    if (options.own_wall_clocks) SetWallClock(id, absl::ZeroDuration());
    if (options.slow_syncs) DelaySyncs(id, 0);
  }
}

std::vector<std::string> RealCluster::Variables(int id, const RealClusterOptions& options) const {
  std::vector<std::string> variables, libraries;
  if (options.own_wall_clocks) {
    libraries.push_back(BinaryDirectory() + "/../lib/libwall_clock.so");
    variables.push_back(absl::StrCat("SYNOD_WALL_CLOCK=", servers_.at(id).directory, "/wall_clock"));
  }
  if (options.slow_syncs) {
    libraries.push_back(SyncDelayLibrary());
    variables.push_back(SyncDelayVariable(servers_.at(id).directory));
  }
  if (options.route) {
    libraries.push_back(BinaryDirectory() + "/../lib/libpeer_routes.so");
    variables.emplace_back("SYNOD_PEER_ROUTES=");
    for (const auto& [other, server] : servers_) {
      const int peer_port = port(other, kPeer);
      if (other != id) absl::StrAppend(&variables.back(), peer_port, ":", options.route(id, other, peer_port), ",");
    }
  }
  // The loader would only warn, and the faults would have no effect.
  for (const std::string& library : libraries) SYNOD_CHECK(fs::exists(library)) << library << " is missing; build it";
  if (!libraries.empty()) variables.push_back("LD_PRELOAD=" + absl::StrJoin(libraries, ":"));
  return variables;
}

RealCluster::~RealCluster() {
  KillTogether(ids());
  servers_.clear();
  if (!keep_) {
    std::error_code ignored;
    fs::remove_all(directory_, ignored);
  }
}

void RealCluster::WriteConfig(int id, const RealClusterOptions& options) const {
  const std::string& directory = servers_.at(id).directory;
  fs::create_directories(directory + "/data");
  std::ofstream(directory + "/data/myid") << id << "\n";
  std::ofstream config(config_file(id));
  config << "tickTime=2000\ninitLimit=10\nsyncLimit=5\n"
         << "dataDir=" << directory << "/data\n"
         << (secure_ ? "secureClientPort=" : "clientPort=") << port(id, kClient) << "\n"
         << "grpcPort=" << port(id, kGrpc) << "\n"
         << "admin.serverPort=" << port(id, kAdmin) << "\n";
  if (secure_) {
    config << StoreProperties("ssl.keyStore", "ssl.trustStore", "hosts/localhost")
           << StoreProperties("ssl.quorum.keyStore", "ssl.quorum.trustStore", "hosts/localhost")
           << "sslQuorum=true\nadmin.forceHttps=true\nenforce.auth.enabled=true\nenforce.auth.schemes=x509\n"
           << "adminUsers=x509:CN=admin\nX509AuthenticationProvider.superUser=CN=admin\n"
           << "audit.enable=true\naudit.file=" << directory << "/audit.log\n";
  }
  for (const std::string& line : options.config) config << line << "\n";
  for (int other = 1; other <= std::max(size_, id); ++other)
    config << "server." << other << "=" << peer_line(other) << "\n";
  SYNOD_CHECK(config.flush().good()) << directory;
}

absl::Status RealCluster::CreateCertificates() {
  const std::vector<std::string> arguments = {"certs",        certificates(),  "--host=localhost,127.0.0.1",
                                              "--user=admin", "--user=broker", "--user=app"};
  ServerProcess tool("synod certs", BinaryDirectory() + "/synod", arguments, directory_ + "/certs.log");
  SYNOD_RETURN_IF_ERROR(tool.Start());
  tool.Wait();
  if (tool.HowItEnded() != "exit code 0") return absl::InternalError("`synod certs` failed; see " + tool.log());
  admin_tls_ = TlsOf("admin");
  return absl::OkStatus();
}

std::string RealCluster::StoreProperties(const std::string& key_store, const std::string& trust_store,
                                         const std::string& owner) const {
  return absl::StrCat(key_store, ".location=", certificates(), "/", owner, "/keystore.pem\n", trust_store,
                      ".location=", certificates(), "/ca.pem\n");
}

client::TlsContext RealCluster::TlsOf(const std::string& user) const {
  if (!secure_) return nullptr;
  tls::Settings settings;
  settings.key_store.path = absl::StrCat(certificates(), "/users/", user, "/keystore.pem");
  settings.trust_store.path = certificates() + "/ca.pem";
  auto loaded = client::LoadTls(settings);
  SYNOD_CHECK(loaded.ok()) << loaded.status();
  return *std::move(loaded);
}

std::vector<int> RealCluster::ids() const {
  std::vector<int> ids;
  for (int id = 1; id <= size_; ++id) ids.push_back(id);
  return ids;
}

std::string RealCluster::peer_line(int id) const {
  return absl::StrCat("127.0.0.1:", port(id, kPeer), ":", port(id, kElection));
}

std::string RealCluster::config_file(int id) const { return servers_.at(id).directory + "/zoo.cfg"; }

std::string RealCluster::grpc_address(int id) const { return absl::StrCat("127.0.0.1:", port(id, kGrpc)); }

std::vector<std::string> RealCluster::grpc_addresses() const {
  std::vector<std::string> addresses;
  for (int id : ids()) addresses.push_back(grpc_address(id));
  return addresses;
}

int RealCluster::client_port(int id) const { return port(id, kClient); }

int RealCluster::spare_port(int number) const { return port(number, kSpare); }

std::string RealCluster::log_file(int id) const { return servers_.at(id).directory + "/log"; }

std::string RealCluster::data_directory(int id) const { return servers_.at(id).directory + "/data"; }

absl::Status RealCluster::StartServer(int id) { return process(id).Start(); }

void RealCluster::Kill(int id) { KillTogether({id}); }

void RealCluster::KillTogether(const std::vector<int>& ids) {
  for (int id : ids) process(id).Signal(SIGKILL);
  for (int id : ids) process(id).Wait();
}

absl::Status RealCluster::Terminate(int id, absl::Duration timeout) { return process(id).Terminate(timeout); }

void RealCluster::Pause(int id) { process(id).Signal(SIGSTOP); }

void RealCluster::Resume(int id) { process(id).Signal(SIGCONT); }

bool RealCluster::Running(int id) { return process(id).Running(); }

void RealCluster::SetWallClock(int id, absl::Duration off) {
  const int64_t nanoseconds = absl::ToInt64Nanoseconds(off);
  const int file = open((servers_.at(id).directory + "/wall_clock").c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
  // In place: the server has it mapped.
  SYNOD_CHECK(file >= 0 && pwrite(file, &nanoseconds, sizeof nanoseconds, 0) == sizeof nanoseconds) << id;
  close(file);
}

void RealCluster::DelaySyncs(int id, uint8_t milliseconds) { SetSyncDelay(servers_.at(id).directory, milliseconds); }

void RealCluster::WipeData(int id) {
  SYNOD_CHECK(!Running(id));
  const fs::path data = data_directory(id);
  for (const auto& entry : fs::directory_iterator(data)) {
    if (entry.path().filename() != "myid") fs::remove_all(entry.path());
  }
}

bool RealCluster::Ready(int id) {
  const LoopbackConnection http(port(id, kAdmin), admin_tls_, absl::Milliseconds(500));
  // "HTTP/1.x 200"
  return http.Send("GET /ready HTTP/1.0\r\nHost: localhost\r\n\r\n") && http.Receive(12).ends_with(" 200");
}

absl::Status RealCluster::WaitReady(const std::vector<int>& ids, absl::Duration timeout) {
  const absl::Time deadline = absl::Now() + timeout;
  for (int id : ids) {
    while (!Ready(id)) {
      if (!Running(id)) return absl::InternalError(absl::StrCat("server ", id, " ended; see ", log_file(id)));
      if (absl::Now() > deadline)
        return absl::DeadlineExceededError(absl::StrCat("server ", id, " is not ready; see ", log_file(id)));
      absl::SleepFor(absl::Milliseconds(10));
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<v1::StatusReply> RealCluster::Status(int id, absl::Duration timeout) {
  return std::move(Ask(grpc_address(id), admin_tls_, timeout).StatusOfAll().front());
}

absl::StatusOr<v1::MembersReply> RealCluster::Members(int id, absl::Duration timeout) {
  return std::move(Ask(grpc_address(id), admin_tls_, timeout).MembersOfAll().front());
}

absl::StatusOr<int> RealCluster::WaitLeader(absl::Duration timeout) {
  const absl::Time deadline = absl::Now() + timeout;
  while (absl::Now() < deadline) {
    int leader = 0;
    uint64_t term = 0;
    for (int id : ids()) {
      if (!Running(id)) continue;
      // A paused server does not answer; the others are not made to wait for it for long.
      const auto status = Status(id, absl::Milliseconds(300));
      if (status.ok() && status->role() == "leader" && status->ready() && status->term() > term) {
        leader = id;
        term = status->term();
      }
    }
    if (leader != 0) return leader;
    absl::SleepFor(absl::Milliseconds(20));
  }
  return absl::DeadlineExceededError(
      absl::StrCat("no server led within ", absl::FormatDuration(timeout), "; see ", directory_));
}

absl::StatusOr<std::string> RealCluster::WaitEqualDigests(const std::vector<int>& ids, absl::Duration timeout) {
  const absl::Time deadline = absl::Now() + timeout;
  std::string last;
  while (absl::Now() < deadline) {
    std::map<uint64_t, std::set<std::string>> digests;  // by applied index
    size_t answered = 0;
    std::vector<std::string> said;
    for (int id : ids) {
      const auto reply = Ask(grpc_address(id), admin_tls_, absl::Seconds(1)).DigestOfAll().front();
      if (!reply.ok()) continue;
      ++answered;
      digests[reply->applied_index()].insert(reply->digest());
      said.push_back(absl::StrCat("server ", id, " at ", reply->applied_index(), ": ", reply->digest()));
    }
    last = absl::StrJoin(said, "; ");
    for (const auto& [index, different] : digests) {
      if (different.size() > 1) return absl::InternalError(absl::StrCat("digests differ: ", last));
    }
    if (answered == ids.size() && digests.size() == 1) return *digests.begin()->second.begin();
    absl::SleepFor(absl::Milliseconds(20));
  }
  return absl::DeadlineExceededError(absl::StrCat("the servers do not reach one index: ", last));
}

}  // namespace synod::testing
