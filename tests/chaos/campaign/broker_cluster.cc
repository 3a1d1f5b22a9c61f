#include "tests/chaos/campaign/broker_cluster.h"

#include <signal.h>
#include <sys/wait.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "broker/cluster/znode_codec.h"
#include "coordinator/base/check.h"
#include "tests/chaos/campaign/file_damage.h"
#include "tests/chaos/campaign/load.h"
#include "tests/chaos/campaign/security.h"
#include "tests/support/eventually.h"
#include "tests/support/places.h"
#include "tests/support/sync_delay.h"

namespace synod::testing {
namespace {

namespace fs = std::filesystem;

constexpr int kBrokers = 3;
constexpr char kFillBrokerDisk[] = "broker-fill-disk";

// Brokers in the network, where the servers are 1 to 6; what one of them hears of the others comes from kPeers.
constexpr int kPeers = 10;
int NodeOf(size_t broker) { return static_cast<int>(broker) + 7; }

int PeerPortOf(const RealCluster& cluster, size_t broker) {
  return cluster.spare_port(static_cast<int>(broker) + 1 + kBrokers);
}

// How often the broker has said that it serves: once in each life.
int64_t TimesServing(const std::string& log) { return CountLines(log, " serves on "); }

std::unique_ptr<client::BlockingClient> ReaderOf(const RealCluster& cluster) {
  client::ClientOptions options;
  options.servers = absl::StrJoin(cluster.grpc_addresses(), ",");
  options.tls_context = cluster.TlsOf("admin");
  options.session = false;
  options.request_timeout = absl::Seconds(1);
  auto client = client::BlockingClient::Create(std::move(options));
  SYNOD_CHECK(client.ok()) << client.status();
  return *std::move(client);
}

}  // namespace

struct BrokerCluster::Kind {
  const char* name;
  std::string (BrokerCluster::*strike)(size_t broker);
  // Only to the one with the bad disk, and only while all others have what it has.
  bool loses = false;
};

const std::vector<BrokerCluster::Kind>& BrokerCluster::All() {
  static const auto* const kKinds = new std::vector<Kind>{
      {"broker-kill", &BrokerCluster::KillOne},          {"broker-kill-all", &BrokerCluster::KillAll},
      {"broker-pause", &BrokerCluster::Pause},           {"broker-restart", &BrokerCluster::Restart},
      {"broker-cut-off", &BrokerCluster::CutOff},        {"broker-part", &BrokerCluster::Part},
      {"broker-wipe-disk", &BrokerCluster::Wipe, true},  {"broker-flip-bits", &BrokerCluster::FlipBits, true},
      {kFillBrokerDisk, &BrokerCluster::FillDisk, true}, {"broker-old-disk", &BrokerCluster::RestoreOldDisk, true},
      {"broker-move", &BrokerCluster::MoveBetweenDisks}, {"broker-reassign", &BrokerCluster::Reassign},
      {"broker-cut-links", &BrokerCluster::CutLinks},    {"broker-slow-disk", &BrokerCluster::SlowDisk},
  };
  return *kKinds;
}

std::vector<std::string> BrokerCluster::Kinds() {
  std::vector<std::string> names;
  for (const Kind& kind : All()) names.emplace_back(kind.name);
  return names;
}

BrokerCluster::BrokerCluster(const RealCluster& cluster, Network* network, std::string directory,
                             const std::vector<std::string>& kinds, uint64_t disk_bytes, uint64_t seed)
    : cluster_(cluster),
      network_(network),
      directory_(std::move(directory)),
      servers_(cluster.ids()),
      random_(seed),
      bad_(random_.Below(kBrokers)),
      with_two_disks_((bad_ + 1) % kBrokers),
      sets_lag_time_(random_.OneIn(2)),
      deck_(kinds),
      truth_(ReaderOf(cluster)) {
  auto disk = SmallDisk::Mount(data_of(bad_), disk_bytes);
  if (disk.ok()) {
    disk_ = *std::move(disk);
  } else {
    deck_.Remove(kFillBrokerDisk);
  }
  for (size_t broker = 0; broker < kBrokers; ++broker)
    told_ports_.push_back(network_->Route(kPeers, NodeOf(broker), PeerPortOf(cluster, broker)));
  for (size_t broker = 0; broker < kBrokers; ++broker) Start(cluster, broker);
}

void BrokerCluster::Start(const RealCluster& cluster, size_t broker) {
  const int id = static_cast<int>(broker) + 1;
  std::vector<std::string> coordinators;
  for (int server : servers_) {
    const int port = network_->Route(NodeOf(broker), server, cluster.client_port(server));
    coordinators.push_back(absl::StrCat("127.0.0.1:", port));
  }
  ports_.push_back(cluster.spare_port(id));
  const int peer_port = PeerPortOf(cluster, broker), told = told_ports_[broker];
  const std::string own = home_of(broker);
  fs::create_directories(data_of(broker));
  SetSyncDelay(own, 0);
  std::ofstream config(own + "/server.properties");
  config << "broker.id=" << id << "\nzookeeper.connect=" << absl::StrJoin(coordinators, ",")
         << "\nlisteners=CLIENTS://127.0.0.1:" << ports_.back() << ",PEERS://127.0.0.1:" << peer_port
         << "\nadvertised.listeners=CLIENTS://127.0.0.1:" << ports_.back() << ",PEERS://127.0.0.1:" << told
         << "\ninter.broker.listener.name=PEERS"
         << "\nlog.dirs=" << data_of(broker)
         << (broker == with_two_disks_ ? "," + second_disk() : "")
         // Both shorter than some faults: others take over, and it comes back to a cluster that went on.
         << "\nzookeeper.session.timeout.ms=2000"
         << (sets_lag_time_ ? "\nreplica.lag.time.max.ms=2000" : "")
         // Soon after it came back it leads again, and others read what its disk has.
         << "\nleader.imbalance.check.interval.seconds=2\nsynod.admin.enable=false\n"
         << (cluster.secure() ? SecureBrokerProperties(cluster)
                              : "listener.security.protocol.map=CLIENTS:PLAINTEXT,PEERS:PLAINTEXT\n");
  SYNOD_CHECK(config.flush().good()) << own;
  brokers_.push_back(std::make_unique<ServerProcess>(absl::StrCat("broker ", id), BinaryDirectory() + "/synod-broker",
                                                     own + "/server.properties", own + "/log", Variables(broker)));
  SYNOD_CHECK(brokers_.back()->Start().ok());
}

std::vector<std::string> BrokerCluster::Variables(size_t broker) {
  std::string routes = "SYNOD_PEER_ROUTES=";
  for (size_t other = 0; other < kBrokers; ++other) {
    if (other == broker) continue;
    absl::StrAppend(&routes, told_ports_[other], ":",
                    network_->Route(NodeOf(broker), NodeOf(other), told_ports_[other]), ",");
  }
  return {routes, SyncDelayVariable(home_of(broker)),
          absl::StrCat("LD_PRELOAD=", BinaryDirectory(), "/../lib/libpeer_routes.so:", SyncDelayLibrary())};
}

std::string BrokerCluster::home_of(size_t broker) const { return absl::StrCat(directory_, "/broker-", broker + 1); }

std::string BrokerCluster::data_of(size_t broker) const { return home_of(broker) + "/data"; }

std::string BrokerCluster::bootstrap() const {
  return absl::StrJoin(ports_, ",", [](std::string* out, int port) { absl::StrAppend(out, "127.0.0.1:", port); });
}

absl::Status BrokerCluster::WaitServing() const {
  for (const auto& broker : brokers_) {
    if (!Eventually([&] { return TimesServing(broker->log()) > 0; }))
      return absl::DeadlineExceededError("a broker does not serve; see " + broker->log());
  }
  return absl::OkStatus();
}

std::vector<pid_t> BrokerCluster::pids() const {
  std::vector<pid_t> pids;
  pids.reserve(brokers_.size());
  for (const auto& broker : brokers_) pids.push_back(broker->pid());
  return pids;
}

std::optional<Fault> BrokerCluster::Strike() {
  const auto find = [](const std::string& name) {
    return std::find_if(All().begin(), All().end(), [&](const Kind& kind) { return kind.name == name; });
  };
  std::optional<bool> in_sync;
  Fault fault;
  fault.kind = deck_.Draw(random_, [&](const std::string& name) {
    if (!find(name)->loses) return true;
    if (!in_sync) in_sync = Lagging().empty();
    return *in_sync;
  });
  if (fault.kind.empty()) return std::nullopt;
  const Kind& kind = *find(fault.kind);
  const size_t broker = kind.loses ? bad_ : random_.Below(kBrokers);
  fault.begin = CampaignNow();
  fault.detail = absl::StrCat("broker ", broker + 1, (this->*kind.strike)(broker));
  return fault;
}

absl::Status BrokerCluster::RestartOne() {
  End(random_.Below(kBrokers), SIGTERM);
  return Mend();
}

absl::Status BrokerCluster::Mend() {
  if (disk_ != nullptr) disk_->Clear();
  std::vector<std::pair<std::string, int64_t>> starting;  // log, and what it says before
  for (size_t i = 0; i < brokers_.size(); ++i) {
    if (!brokers_[i]->Running() && !ended_.contains(i)) {
      trouble_.Update(absl::InternalError(absl::StrCat("broker ", i + 1, " ended by itself with ",
                                                       brokers_[i]->HowItEnded(), "; see ", brokers_[i]->log())));
    }
    SetSyncDelay(home_of(i), 0);
    brokers_[i]->Signal(SIGCONT);
    if (brokers_[i]->Running()) continue;
    // Until it serves: one that is asked to leave while it still starts ends with an error, as it may.
    const std::string& log = brokers_[i]->log();
    starting.emplace_back(log, TimesServing(log));
    trouble_.Update(brokers_[i]->Start());
  }
  for (const auto& [log, before] : starting) {
    if (!Eventually([&, before = before, &log = log] { return TimesServing(log) > before; })) {
      trouble_.Update(absl::DeadlineExceededError(absl::StrCat("a broker does not serve; see ", log)));
    }
  }
  ended_.clear();
  if (command_.has_value()) {
    // A fault may make it fail, but neither crash nor hang.
    if (const absl::Status first = command_->Wait().status(); absl::IsInternal(first)) trouble_.Update(first);
    command_.reset();
    trouble_.Update(RunUntilAccepted(cluster_, last_command_).status());
  }
  return trouble_;
}

absl::Status BrokerCluster::WaitInSync(absl::Duration timeout) {
  std::string lagging;
  if (Eventually([&] { return (lagging = Lagging()).empty(); }, timeout)) return absl::OkStatus();
  return absl::DeadlineExceededError(lagging);
}

std::string BrokerCluster::Lagging() {
  constexpr auto kNow = client::ReadStrength::kLinearizable;
  constexpr char kTopics[] = "/brokers/topics";
  const auto topics = truth_->GetChildren(kTopics, false, kNow);
  if (!topics.ok()) return topics.error().ToString();
  for (const std::string& topic : topics->names) {
    const std::string partitions = absl::StrCat(kTopics, "/", topic, "/partitions");
    const auto names = truth_->GetChildren(partitions, false, kNow);
    if (!names.ok()) return names.error().ToString();
    for (const std::string& name : names->names) {
      const auto node = truth_->Get(absl::StrCat(partitions, "/", name, "/state"), kNow);
      if (!node.ok()) return node.error().ToString();
      const auto state = broker::cluster::DecodePartitionState(node->data.value_or(""), 0);
      if (!state.ok()) return std::string(state.status().message());
      if (state->isr.size() < kBrokers) return absl::StrCat(topic, "/", name, ": ", *node->data);
    }
  }
  return "";
}

absl::Status BrokerCluster::Keep() { return disk_ != nullptr ? disk_->Keep() : absl::OkStatus(); }

void BrokerCluster::End(size_t broker, int signal) {
  ended_.insert(broker);
  if (signal == SIGTERM) return trouble_.Update(brokers_[broker]->Terminate(absl::Seconds(30)));
  brokers_[broker]->Signal(signal);
  brokers_[broker]->Wait();
}

// ---- kinds ----
std::string BrokerCluster::KillOne(size_t broker) {
  End(broker, SIGKILL);
  return "";
}
std::string BrokerCluster::KillAll(size_t) {
  for (const auto& each : brokers_) each->Signal(SIGKILL);
  for (size_t i = 0; i < brokers_.size(); ++i) End(i, SIGKILL);
  return " and all others at one moment";
}
std::string BrokerCluster::Pause(size_t broker) {
  brokers_[broker]->Signal(SIGSTOP);
  return "";
}
std::string BrokerCluster::Restart(size_t broker) {
  End(broker, SIGTERM);
  return "";
}
std::string BrokerCluster::CutOff(size_t broker) {
  for (int server : servers_) {
    network_->Block(NodeOf(broker), server);
    network_->Block(server, NodeOf(broker));
  }
  return " does not reach the ensemble";
}
std::string BrokerCluster::Part(size_t broker) {
  const bool all = random_.OneIn(2);
  for (size_t i = 0; i < brokers_.size(); ++i) {
    if (i != broker && !all) continue;
    network_->Block(kPeers, NodeOf(i));
    network_->Block(NodeOf(i), kPeers);
  }
  return all ? " and all others fetch from nobody" : " is fetched from by nobody";
}
std::string BrokerCluster::CutLinks(size_t broker) {
  const size_t others = random_.Between(1, kBrokers - 1);
  for (size_t step = 1; step <= others; ++step) {
    network_->Block(NodeOf(broker), NodeOf((broker + step) % kBrokers));
    network_->Block(NodeOf((broker + step) % kBrokers), NodeOf(broker));
  }
  absl::SleepFor(absl::Seconds(4));  // until they report each other (B48)
  return others == 1 ? " and the next one do not reach each other" : " reaches no other broker";
}
std::string BrokerCluster::SlowDisk(size_t broker) {
  SetSyncDelay(home_of(broker), 250);
  return " takes 250 ms for a sync";
}
std::string BrokerCluster::Wipe(size_t broker) {
  End(broker, SIGKILL);
  // The directory itself may be a mount.
  for (const auto& entry : fs::directory_iterator(data_of(broker))) fs::remove_all(entry.path());
  return "";
}
std::string BrokerCluster::FlipBits(size_t broker) {
  End(broker, SIGTERM);
  return absl::StrCat(", ", DamageBroker(data_of(broker), random_).places);
}
std::string BrokerCluster::FillDisk(size_t) {
  disk_->Fill();
  return "";
}
std::string BrokerCluster::RestoreOldDisk(size_t broker) {
  const std::string snapshot = directory_ + "/snapshot";
  constexpr auto kAll = fs::copy_options::recursive;
  Pause(broker);
  siginfo_t stopped{};
  waitid(P_PID, static_cast<id_t>(brokers_[broker]->pid()), &stopped, WSTOPPED | WEXITED | WNOWAIT);
  fs::copy(data_of(broker), snapshot, kAll);
  brokers_[broker]->Signal(SIGCONT);
  const auto age = absl::Milliseconds(static_cast<int64_t>(random_.Between(200, 2000)));
  absl::SleepFor(age);
  Wipe(broker);
  fs::copy(snapshot, data_of(broker), kAll);
  fs::remove_all(snapshot);
  return absl::StrCat(" returns with its disk of ", absl::FormatDuration(age), " before");
}
std::string BrokerCluster::MoveBetweenDisks(size_t broker) {
  const std::string path = moves_++ % 2 == 0 ? data_of(with_two_disks_) : second_disk();
  const std::vector<std::string> empty = {"broker", "disks", absl::StrCat(with_two_disks_ + 1), "--empty", path};
  return absl::StrCat(Operate(broker, empty, empty), " while broker ", with_two_disks_ + 1, " empties a disk");
}
std::string BrokerCluster::Reassign(size_t broker) {
  const std::string topic = LoadOptions().topic;
  return Operate(broker, {"topic", "alter", topic, "-r", "2"}, {"topic", "alter", topic, "-r", "3"}) +
         " while replicas are removed, and added again";
}
std::string BrokerCluster::Operate(size_t broker, std::vector<std::string> first, std::vector<std::string> last) {
  command_.emplace(cluster_, std::move(first));
  last_command_ = std::move(last);
  if (random_.OneIn(2)) return " runs on";
  absl::SleepFor(absl::Milliseconds(static_cast<int64_t>(random_.Below(500))));
  End(broker, SIGKILL);
  return " is killed";
}

}  // namespace synod::testing
