#include "tests/chaos/campaign/campaign.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <iterator>
#include <optional>
#include <thread>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "coordinator/base/status_macros.h"
#include "tests/chaos/campaign/broker_cluster.h"
#include "tests/chaos/campaign/disaster.h"
#include "tests/chaos/campaign/load.h"
#include "tests/chaos/campaign/nemesis.h"
#include "tests/chaos/campaign/security.h"
#include "tests/chaos/campaign/timeline.h"
#include "tests/support/eventually.h"

namespace synod::testing {
namespace {

// After the last fault was mended every client must have been served within it.
constexpr absl::Duration kServedWithin = absl::Seconds(30);
// What one fault takes in a campaign that has time. A shorter one hurries.
constexpr absl::Duration kFaultWithRest = absl::Seconds(4);
// How much longer than asked for it may take until every kind came.
constexpr absl::Duration kOvertimeMax = absl::Minutes(2);

std::vector<std::string> Common(const std::vector<std::string>& a, const std::vector<std::string>& b) {
  std::vector<std::string> common;
  std::copy_if(a.begin(), a.end(), std::back_inserter(common),
               [&](const std::string& kind) { return std::find(b.begin(), b.end(), kind) != b.end(); });
  return common;
}

class Campaign {
 public:
  explicit Campaign(const CampaignOptions& options)
      : options_(options),
        random_(options.seed),
        kinds_(options.faults.empty() ? FaultKinds(options) : options.faults),
        pace_(std::min(1.0, absl::FDivDuration(options.length, kFaultWithRest * static_cast<int64_t>(kinds_.size())))) {
  }

  int Run() {
    if (Check("the ensemble starts and serves", Start())) {
      const int64_t begin = CampaignNow();
      const bool mended = Check("after every fault all servers came back", Break());
      if (mended)
        Check(absl::StrCat("every client is served within ", absl::FormatDuration(kServedWithin),
                           " after the last fault"),
              Serves());
      const int64_t end = CampaignNow();
      Judge(mended);
      Report(begin, end);
      if (failed_ == 0) Disasters();
      if (failed_ == 0 && options_.secure) JudgeSecurity();
    }
    Finish();
    return failed_;
  }

 private:
  // The size of a disk that a fault fills. The loads delete no records, and must not fill it themselves.
  uint64_t disk_bytes() const { return static_cast<uint64_t>(256 + 8 * absl::ToInt64Minutes(options_.length)) << 20; }

  absl::Status Start() {
    RealClusterOptions cluster;
    cluster.servers = options_.servers;
    cluster.directory = options_.directory + "/servers";
    cluster.config = {"minSessionTimeout=1000", "linearizableReads=true", "reconfigEnabled=true",
                      // Small, so that a short campaign too sees segments end, snapshots, and the log cut behind them.
                      "preAllocSize=4096", "snapSizeLimitInKb=4096", "logRetainMb=8", "diskReserveMb=16"};
    cluster.secure = options_.secure;
    if (!options_.secure) cluster.config.emplace_back("adminUsers=ip:127.0.0.1");
    cluster.route = [this](int from, int to, int port) { return network_.Route(from, to, port); };
    cluster.own_wall_clocks = true;
    cluster.slow_syncs = true;
    cluster.spare_server = true;
    bad_disk_.server = static_cast<int>(random_.Between(1, static_cast<uint64_t>(options_.servers)));
    auto disk = SmallDisk::Mount(absl::StrCat(cluster.directory, "/server-", bad_disk_.server, "/data"), disk_bytes());
    if (disk.ok()) {
      disk_ = *std::move(disk);
      bad_disk_.disk = disk_.get();
    } else {
      // The brokers' small disk fails for the same reason.
      ++skipped_;
      absl::StrAppend(&report_, "skipped: full disks of servers and brokers: ", disk.status().message(), "\n");
    }
    auto started = RealCluster::Start(cluster);
    if (!started.ok()) return started.status();
    cluster_ = *std::move(started);
    const absl::Status ready = cluster_->WaitReady(absl::Seconds(60));
    if (!ready.ok()) return ready;

    LoadOptions load;
    load.grpc = cluster_->grpc_addresses();
    for (int id : cluster_->ids()) load.zookeeper.push_back(cluster_->client_port(id));
    load.length = options_.length + kOvertimeMax;
    load.session_timeout = absl::Seconds(4);
    load.seed = options_.seed;
    load.tls = cluster_->TlsOf("app");
    load.disk_refusals = &disk_refusals_;
    std::vector makers{
        RegisterLoad, ZooKeeperRegisterLoad, ElementsLoad, LockLoad, EphemeralLoad, WatchLoad, AppendLoad, QueueLoad};
    if (options_.brokers) {
      brokers_ = std::make_unique<BrokerCluster>(*cluster_, &network_, cluster.directory,
                                                 Common(kinds_, BrokerCluster::Kinds()), disk_bytes(), random_.Next());
      load.brokers = brokers_->bootstrap();
      if (options_.secure) {
        SYNOD_RETURN_IF_ERROR(brokers_->WaitServing());
        SYNOD_ASSIGN_OR_RETURN(kafka_login_, AddKafkaUser(*cluster_));
      }
      load.kafka = kafka_login_;
      load.directory = cluster.directory;
      if (options_.anomalies) makers.push_back(AnomalyLoad);
      makers.insert(makers.end(), {MessageLoad, CopyLoad});
    }
    for (const auto make : makers) {
      loads_.push_back(make(load));
      const absl::Status begun = loads_.back()->Start();
      if (!begun.ok()) return absl::Status(begun.code(), absl::StrCat(loads_.back()->name(), ": ", begun.message()));
    }
    return Serves();
  }

  // Faults, one or a few at a time, for as long as the campaign lasts.
  absl::Status Break() {
    nemesis_.emplace(cluster_.get(), &network_, bad_disk_,
                     Common(kinds_, Nemesis::Kinds(options_.servers, options_.secure)), random_.Next());
    const absl::Time end = absl::Now() + options_.length;
    absl::Time reported = absl::Now();
    while (absl::Now() < end || !Missing().empty()) {
      if (absl::Now() - reported > absl::Minutes(5)) {
        reported = absl::Now();
        std::cerr << faults_.size() << " faults so far, " << absl::ToInt64Minutes(end - reported) << " minutes left\n";
      }
      if (absl::Now() > end + kOvertimeMax)
        return absl::DeadlineExceededError(absl::StrCat("there was no moment for ", absl::StrJoin(Missing(), ", ")));
      Wait(500, 2000);
      const size_t first = faults_.size();
      const absl::Status mended = OneRound(/*late=*/absl::Now() > end);
      for (size_t i = first; i < faults_.size(); ++i) faults_[i].end = CampaignNow();
      if (mended.ok()) continue;
      const std::string last = faults_.empty() ? "before any fault" : faults_.back().kind;
      return absl::Status(mended.code(), absl::StrCat(last, ": ", mended.message()));
    }
    return absl::OkStatus();
  }

  // Kinds that were asked for by name and did not come yet.
  std::vector<std::string> Missing() const {
    if (options_.faults.empty()) return {};
    std::vector<std::string> missing = nemesis_->Missing();
    if (brokers_ != nullptr) {
      for (std::string& kind : brokers_->Missing()) missing.push_back(std::move(kind));
    }
    return missing;
  }

  // `late`: only for the sake of those that are missing.
  absl::Status OneRound(bool late) {
    const auto strike = [this](std::optional<Fault> fault) {
      if (!fault) return;
      faults_.push_back(*std::move(fault));
      Wait(500, 3000);
    };
    const bool servers = !late || !nemesis_->Missing().empty();
    const bool brokers = brokers_ != nullptr && (!late || !brokers_->Missing().empty());
    // Some hit a broker only while all is well with the others: those need an ensemble.
    const bool brokers_first = random_.OneIn(2);
    if (brokers && brokers_first) strike(brokers_->Strike());
    if (std::optional<Fault> fault = servers ? nemesis_->Strike() : std::nullopt) {
      faults_.push_back(*std::move(fault));
      // An operator's command takes only moments, so a second fault must follow at once to interrupt it.
      const bool interrupt = nemesis_->operating() && random_.OneIn(2);
      interrupt ? absl::SleepFor(absl::Milliseconds(static_cast<int64_t>(random_.Below(150)))) : Wait(500, 3000);
      if (interrupt || random_.OneIn(3)) strike(nemesis_->StrikeLightly());
    }
    if (brokers && !brokers_first) strike(brokers_->Strike());
    const absl::Status mended = nemesis_->Mend();
    return mended.ok() && brokers_ != nullptr ? brokers_->Mend() : mended;
  }

  void Wait(uint64_t low_ms, uint64_t high_ms) {
    absl::SleepFor(pace_ * absl::Milliseconds(static_cast<int64_t>(random_.Between(low_ms, high_ms))));
  }

  // Every client of every load has one more operation acknowledged.
  absl::Status Serves() {
    std::string missing;
    std::vector<std::map<int, int64_t>> before;
    for (const auto& load : loads_) before.push_back(load->log().Served());
    const bool served = Eventually(
        [&] {
          missing.clear();
          for (size_t i = 0; i < loads_.size(); ++i) {
            int clients = 0;
            for (const auto& [client, count] : loads_[i]->log().Served()) clients += count > before[i][client] ? 1 : 0;
            const int silent = loads_[i]->clients() - clients;
            if (silent > 0) absl::StrAppend(&missing, silent, " clients of ", loads_[i]->name(), "; ");
          }
          return missing.empty();
        },
        kServedWithin);
    return served ? absl::OkStatus() : absl::DeadlineExceededError(absl::StrCat("not served: ", missing));
  }

  void Judge(bool mended) {
    // Without an ensemble that serves there is no last look at what it holds.
    std::vector<absl::Status> stopped(loads_.size(), absl::UnavailableError("not judged"));
    // All at one time: some wait until sessions have ended.
    std::vector<std::thread> threads;
    for (size_t i = 0; mended && i < loads_.size(); ++i)
      threads.emplace_back([this, i, &stopped] { stopped[i] = loads_[i]->Stop(); });
    for (std::thread& thread : threads) thread.join();
    loads_stopped_ = mended;
    for (size_t i = 0; i < loads_.size(); ++i) {
      const std::string wrong = stopped[i].ok() ? loads_[i]->Judge() : std::string(stopped[i].message());
      Check(absl::StrCat(loads_[i]->name(), ": ", loads_[i]->promise()),
            wrong.empty() ? absl::OkStatus() : absl::InternalError(wrong.substr(0, 2000)));
    }
    JudgeDiskRefusals();
    if (mended) {
      Check("the servers' digests agree", cluster_->WaitEqualDigests(cluster_->ids(), absl::Seconds(60)).status());
      if (brokers_ != nullptr) Check("the brokers' replicas are in sync", brokers_->WaitInSync(absl::Seconds(60)));
    }
  }

  void JudgeDiskRefusals() {
    const std::vector<OperationTime> refusals = disk_refusals_.All();
    const auto wrong = std::ranges::count_if(refusals, [this](const OperationTime& write) {
      return !MayLackDiskSpace(faults_, write.invoked, write.returned);
    });
    Check(absl::StrCat("one full disk alone refuses no write (", refusals.size(), " refusals)"),
          wrong == 0 ? absl::OkStatus() : absl::InternalError(absl::StrCat(wrong, " refusals without a second fault")));
  }

  // The closing phases, with a producer and consumers that go on through both.
  void Disasters() {
    const std::vector<std::string> phases = Common(kinds_, {kForcedRecovery, kRestoreBackup});
    if (phases.empty()) return;
    loads_.clear();
    loads_stopped_ = false;
    if (brokers_ != nullptr) {
      LoadOptions load;
      load.brokers = brokers_->bootstrap();
      load.kafka = kafka_login_;
      load.topic = "disasters";
      loads_.push_back(MessageLoad(load));
      const absl::Status started = loads_[0]->Start();
      if (!Check("the brokers serve a new topic", started.ok() ? Serves() : started)) return;
    }
    Disaster disaster(cluster_.get(), &network_, random_.Next());
    const auto change_leaders = [this] { return brokers_ != nullptr ? brokers_->RestartOne() : absl::OkStatus(); };
    for (const std::string& phase : phases) {
      const bool recovery = phase == kForcedRecovery;
      const std::string promise = absl::StrCat(phase, ": nothing ", recovery ? "" : "from before the backup ",
                                               "is lost, no number repeats, old members are fenced");
      if (!Check(promise, recovery ? disaster.Recover() : disaster.Restore(change_leaders))) return;
      if (brokers_ == nullptr) continue;
      const absl::Status in_sync = brokers_->WaitInSync(absl::Seconds(60));
      if (!Check(phase + ": the brokers get in sync and serve", in_sync.ok() ? Serves() : in_sync)) return;
    }
    if (brokers_ == nullptr) return;
    const absl::Status stopped = loads_[0]->Stop();
    loads_stopped_ = true;
    const std::string wrong = stopped.ok() ? loads_[0]->Judge() : std::string(stopped.message());
    Check("no acknowledged message was lost with the ensemble",
          wrong.empty() ? absl::OkStatus() : absl::InternalError(wrong.substr(0, 2000)));
  }

  // Last, because recovery and restore must not lose a protection either.
  void JudgeSecurity() {
    std::vector<pid_t> processes = brokers_ != nullptr ? brokers_->pids() : std::vector<pid_t>();
    for (const int id : cluster_->ids()) processes.push_back(cluster_->pid(id));
    Check("no port accepts plaintext", CheckOnlyTls(processes));
    Check("the audit logs name the clients", CheckAudited(*cluster_));
  }

  void Report(int64_t begin, int64_t end) {
    // The brokers' two loads are the last: what they write in bulk would hide that the ensemble stands still.
    const size_t of_ensemble = loads_.size() - (brokers_ != nullptr ? 2 : 0);
    std::string text;
    const int hits = Describe(begin, end, 0, of_ensemble, "timeline.svg", &text);
    if (of_ensemble < loads_.size()) {
      text += "\nThe brokers' clients\n\n";
      Describe(begin, end, of_ensemble, loads_.size(), "messages.svg", &text);
    }
    // A fault that comes between two writes shows nothing.
    const size_t faults = faults_.size();
    const std::string met = absl::StrCat(hits, " of ", faults);
    Check("most faults hit writes in flight",
          static_cast<size_t>(hits) * 2 >= faults ? absl::OkStatus() : absl::InternalError(met));
    report_ = absl::StrCat(text, "\n", nemesis_->notes(), report_);
  }

  // Appends what the loads [from, to) did and suffered, and draws it. Returns how many faults hit their writes.
  int Describe(int64_t begin, int64_t end, size_t from, size_t to, const std::string& picture, std::string* text) {
    std::vector<OperationTime> all;
    std::string counts;
    for (size_t i = from; i < to; ++i) {
      const std::vector<OperationTime> some = loads_[i]->log().All();
      all.insert(all.end(), some.begin(), some.end());
      const auto unknown =
          std::count_if(some.begin(), some.end(), [](const OperationTime& o) { return !o.acknowledged; });
      absl::StrAppendFormat(&counts, "%-36s %8d operations, %d with unknown outcome\n", loads_[i]->name(), some.size(),
                            unknown);
    }
    const Timeline timeline(begin, end, all, faults_);
    absl::StrAppend(text, timeline.Plot(), "\n", counts, "\n", faults_.size(), " faults, ", timeline.hits(),
                    " of them with writes in flight\n\n");
    absl::StrAppendFormat(text, "%-20s %5s  %s\n", "fault", "times", "longest time without an acknowledged write");
    for (const auto& [kind, effect] : timeline.effects()) {
      absl::StrAppendFormat(text, "%-20s %5d  %.2f s\n", kind, effect.times,
                            static_cast<double>(effect.longest_gap) / 1e9);
    }
    std::ofstream(options_.directory + "/" + picture) << timeline.Svg();
    return timeline.hits();
  }

  void Finish() {
    if (failed_ > 0) {
      for (const auto& load : loads_) {
        if (loads_stopped_)
          std::ofstream(absl::StrCat(options_.directory, "/", load->name(), ".history")) << load->History();
      }
      if (cluster_ != nullptr) cluster_->Keep();
      // What is on a small disk goes with this process.
      for (const absl::Status& kept : {disk_ != nullptr ? disk_->Keep() : absl::OkStatus(),
                                       brokers_ != nullptr ? brokers_->Keep() : absl::OkStatus()}) {
        if (!kept.ok()) absl::StrAppend(&report_, kept.message(), "\n");
      }
      absl::StrAppend(&report_, loads_stopped_ ? "histories, and " : "", "the servers' logs and data are in ",
                      options_.directory, "\n");
    }
    absl::StrAppend(&report_, passed_, " passed, ", failed_, " failed, ", skipped_, " skipped\n");
    std::ofstream(options_.directory + "/report.txt") << report_;
    std::cout << report_ << std::flush;
    // Clients first: their threads wait for servers that end.
    loads_.clear();
    nemesis_.reset();
    brokers_.reset();
    cluster_.reset();
    disk_.reset();
    if (failed_ == 0) std::filesystem::remove_all(options_.directory + "/servers");
  }

  bool Check(const std::string& what, const absl::Status& status) {
    status.ok() ? ++passed_ : ++failed_;
    absl::StrAppend(&report_, status.ok() ? "ok      " : "FAILED  ", what, "\n");
    if (!status.ok()) absl::StrAppend(&report_, status.message(), "\n");
    return status.ok();
  }

  const CampaignOptions options_;
  Random random_;
  const std::vector<std::string> kinds_;
  const double pace_;
  Network network_;
  std::unique_ptr<SmallDisk> disk_;
  Nemesis::BadDisk bad_disk_;
  std::unique_ptr<RealCluster> cluster_;
  std::optional<Nemesis> nemesis_;
  std::unique_ptr<BrokerCluster> brokers_;
  std::map<std::string, std::string> kafka_login_;
  OperationLog disk_refusals_;
  std::vector<std::unique_ptr<Load>> loads_;
  bool loads_stopped_ = false;  // until then, their threads still write the histories
  std::vector<Fault> faults_;
  std::string report_;
  int passed_ = 0;
  int failed_ = 0;
  int skipped_ = 0;
};

}  // namespace

std::vector<std::string> FaultKinds(const CampaignOptions& options) {
  std::vector<std::string> kinds = Nemesis::Kinds(options.servers, options.secure);
  if (options.brokers) {
    for (const std::string& kind : BrokerCluster::Kinds()) kinds.push_back(kind);
  }
  kinds.insert(kinds.end(), {kForcedRecovery, kRestoreBackup});
  return kinds;
}

int RunCampaign(const CampaignOptions& options) { return Campaign(options).Run(); }

}  // namespace synod::testing
