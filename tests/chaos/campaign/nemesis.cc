#include "tests/chaos/campaign/nemesis.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "tests/chaos/campaign/load.h"
#include "tests/chaos/campaign/security.h"

namespace synod::testing {
namespace {

constexpr absl::Duration kUntilReady = absl::Seconds(60);
constexpr char kTakeBackup[] = "backup";
constexpr char kRenew[] = "renew-certificates";

// The end of a log.
std::string LastWords(const std::string& log) {
  std::ifstream in(log, std::ios::ate);
  in.seekg(std::max<std::streamoff>(0, in.tellg() - std::streamoff{2000}));
  return std::string(std::istreambuf_iterator<char>(in), {});
}

// What a server that started over left behind of an earlier storage is its operator's to remove.
void RemoveRemains(const std::string& data_directory) {
  for (const auto& entry : std::filesystem::directory_iterator(data_directory)) {
    if (entry.path().filename().string().starts_with("synod.wiped-")) std::filesystem::remove_all(entry.path());
  }
}

std::string Servers(const std::vector<int>& ids) { return absl::StrCat("server ", absl::StrJoin(ids, ", ")); }

}  // namespace

struct Nemesis::Kind {
  const char* name;
  std::string (Nemesis::*strike)();
  bool light = false;
  int servers_min = 3;  // below, it would break nothing
};

const std::vector<Nemesis::Kind>& Nemesis::All() {
  static const auto* const kKinds = new std::vector<Kind>{
      {"kill-minority", &Nemesis::KillMinority},
      {"kill-leader", &Nemesis::KillLeader},
      {"kill-all", &Nemesis::KillAll},
      {"pause-leader", &Nemesis::PauseLeader, true},
      {"pause-minority", &Nemesis::PauseMinority, true},
      {"cut-off", &Nemesis::CutOffOne, true},
      {"split", &Nemesis::Split, true},
      {"one-way", &Nemesis::OneWay, true},
      {"bridge", &Nemesis::Bridge, true},
      {"ring", &Nemesis::Ring, true, 5},
      {"slow-network", &Nemesis::Slow, true},
      {"slow-disk", &Nemesis::SlowDisk, true},
      {"rolling-restart", &Nemesis::RollingRestart},
      {"wipe-disk", &Nemesis::Wipe},
      {"flip-bits", &Nemesis::FlipBits},
      {kFillDisk, &Nemesis::FillDisk},
      {"jump-clock", &Nemesis::JumpClock, true},
      {"add-server", &Nemesis::AddServer},
      {"remove-server", &Nemesis::RemoveServer},
      {"remove-leader", &Nemesis::RemoveLeader},
      {"demote", &Nemesis::Demote},
      {kTakeBackup, &Nemesis::Backup, true},
      {kRenew, &Nemesis::Renew},
  };
  return *kKinds;
}

std::vector<std::string> Nemesis::Kinds(int servers, bool secure) {
  std::vector<std::string> names;
  for (const Kind& kind : All()) {
    if (kind.servers_min <= servers) names.emplace_back(kind.name);
  }
  if (!secure) std::erase(names, kRenew);
  return names;
}

Nemesis::Nemesis(RealCluster* cluster, Network* network, BadDisk bad_disk, const std::vector<std::string>& kinds,
                 uint64_t seed)
    : cluster_(cluster), network_(network), random_(seed), bad_disk_(bad_disk), deck_(kinds), operator_(cluster) {
  if (bad_disk.disk == nullptr) deck_.Remove(kFillDisk);
}

std::optional<Fault> Nemesis::Strike() { return Draw(/*light=*/false); }

std::optional<Fault> Nemesis::StrikeLightly() { return Draw(/*light=*/true); }

std::optional<Fault> Nemesis::Draw(bool light) {
  const auto find = [](const std::string& name) {
    return std::find_if(All().begin(), All().end(), [&](const Kind& kind) { return kind.name == name; });
  };
  Fault fault;
  fault.kind = deck_.Draw(random_, [&](const std::string& name) {
    if (name == kTakeBackup && operator_.backing_up()) return false;
    // No disk fails during a membership change: two voters cannot survive the loss of one.
    return !light || find(name)->light || (operating() && name.starts_with("kill-"));
  });
  if (fault.kind.empty()) return std::nullopt;
  fault.begin = CampaignNow();
  fault.detail = (this->*find(fault.kind)->strike)();
  return fault;
}

std::string Nemesis::Crashed() {
  std::string crashed;
  for (int id : cluster_->ids()) {
    if (!cluster_->Running(id) && !ended_.contains(id)) {
      absl::StrAppend(&crashed, "server ", id, " ended by itself with ", cluster_->HowItEnded(id), "; see ",
                      cluster_->log_file(id), "\n");
    }
  }
  return crashed;
}

absl::Status Nemesis::Mend() {
  const std::string crashed = Crashed();
  if (!crashed.empty()) return absl::InternalError(crashed);
  network_->Heal();
  if (bad_disk_.disk != nullptr) bad_disk_.disk->Clear();
  for (int id : cluster_->ids()) {
    cluster_->SetWallClock(id, absl::ZeroDuration());
    cluster_->DelaySyncs(id, 0);
    cluster_->Resume(id);
    if (cluster_->Running(id)) continue;
    const absl::Status started = cluster_->StartServer(id);
    if (!started.ok()) return started;
  }
  ended_.clear();
  if (!damaged_.name.empty()) trouble_.Update(AwaitDamaged());
  if (trouble_.ok()) trouble_ = operator_.Finish();
  return trouble_.ok() ? cluster_->WaitReady(kUntilReady) : trouble_;
}

absl::Status Nemesis::AwaitDamaged() {
  const int id = bad_disk_.server;
  const std::string name = std::exchange(damaged_, {}).name;
  const absl::Status ready = cluster_->WaitReady({id}, kUntilReady);
  if (ready.ok() || cluster_->Running(id)) return ready;
  // Refused, not crashed: it ended by its own decision, and its last words say what to look at.
  const std::string said = LastWords(cluster_->log_file(id));
  if (!cluster_->HowItEnded(id).starts_with("exit code") || said.find(name) == std::string::npos) {
    return absl::InternalError(absl::StrCat("server ", id, " ended with ", cluster_->HowItEnded(id),
                                            " and does not name the damaged ", name, "; it said: ", said));
  }
  absl::StrAppend(&notes_, "server ", id, " refused the damaged ", name, ", and got an empty disk\n");
  cluster_->WipeData(id);
  return cluster_->StartServer(id);
}

// ---- whom ----
int Nemesis::Leader() {
  // There may be none, with another fault going on: then whoever.
  const absl::StatusOr<int> leader = cluster_->WaitLeader(absl::Seconds(2));
  return leader.ok() ? *leader : AnyServer();
}
int Nemesis::AnyServer() { return static_cast<int>(random_.Between(1, static_cast<uint64_t>(cluster_->size()))); }

std::vector<int> Nemesis::Minority() {
  std::vector<int> ids = cluster_->ids();
  while (ids.size() > static_cast<size_t>(cluster_->size() - 1) / 2) {
    ids.erase(ids.begin() + static_cast<int64_t>(random_.Below(ids.size())));
  }
  return ids;
}

void Nemesis::Separate(int a, int b) {
  network_->Block(a, b);
  network_->Block(b, a);
}
void Nemesis::Part(const std::vector<int>& group) {
  const auto within = [&](int id) { return std::find(group.begin(), group.end(), id) != group.end(); };
  for (int a : cluster_->ids()) {
    for (int b : cluster_->ids()) {
      if (within(a) && !within(b)) Separate(a, b);
    }
  }
}
void Nemesis::Kill(const std::vector<int>& ids) {
  // Before: a server that crashed does not count as killed.
  const std::string crashed = Crashed();
  if (!crashed.empty()) trouble_ = absl::InternalError(crashed);
  cluster_->KillTogether(ids);
  ended_.insert(ids.begin(), ids.end());
}

// ---- kinds ----
std::string Nemesis::KillMinority() {
  const std::vector<int> victims = Minority();
  Kill(victims);
  return Servers(victims);
}
std::string Nemesis::KillLeader() {
  const int leader = Leader();
  Kill({leader});
  return Servers({leader});
}
std::string Nemesis::KillAll() {
  Kill(cluster_->ids());
  return "at one moment";
}
std::string Nemesis::PauseLeader() {
  const int leader = Leader();
  cluster_->Pause(leader);
  return Servers({leader});
}
std::string Nemesis::PauseMinority() {
  const std::vector<int> victims = Minority();
  for (int id : victims) cluster_->Pause(id);
  return Servers(victims);
}
std::string Nemesis::CutOffOne() {
  const int lonely = random_.OneIn(2) ? Leader() : AnyServer();
  Part({lonely});
  return Servers({lonely});
}
std::string Nemesis::Split() {
  const std::vector<int> minority = Minority();
  Part(minority);
  return absl::StrCat(Servers(minority), " here, the others there");
}
std::string Nemesis::OneWay() {
  const int victim = random_.OneIn(2) ? Leader() : AnyServer();
  const bool deaf = random_.OneIn(2);
  for (int id : cluster_->ids()) {
    if (id != victim) deaf ? network_->Block(id, victim) : network_->Block(victim, id);
  }
  return absl::StrCat(Servers({victim}), deaf ? " hears nobody" : " is heard by nobody");
}
std::string Nemesis::Bridge() {
  const int bridge = AnyServer();
  std::vector<int> shore;
  for (int id : cluster_->ids()) {
    if (id != bridge && shore.size() < static_cast<size_t>(cluster_->size()) / 2) shore.push_back(id);
  }
  for (int a : shore) {
    for (int b : cluster_->ids()) {
      if (b != bridge && std::find(shore.begin(), shore.end(), b) == shore.end()) Separate(a, b);
    }
  }
  return absl::StrCat("all that ", Servers(shore), " hears of the others comes by server ", bridge);
}
std::string Nemesis::Ring() {
  const int servers = cluster_->size();
  for (int a = 1; a <= servers; ++a) {
    for (int b = a + 2; b <= servers; ++b) {
      if (a != 1 || b != servers) Separate(a, b);
    }
  }
  return "each hears its two neighbours";
}
std::string Nemesis::Slow() {
  const auto delay = absl::Milliseconds(static_cast<int64_t>(random_.Between(5, 100)));
  for (int a : cluster_->ids()) {
    for (int b : cluster_->ids()) network_->Delay(a, b, delay);
  }
  return absl::StrCat(absl::FormatDuration(delay), " each way");
}
std::string Nemesis::SlowDisk() {
  const int id = random_.OneIn(2) ? Leader() : AnyServer();
  const auto milliseconds = static_cast<uint8_t>(random_.Between(50, 250));
  cluster_->DelaySyncs(id, milliseconds);
  return absl::StrCat(Servers({id}), " takes ", int{milliseconds}, " ms for a sync");
}
std::string Nemesis::RollingRestart() {
  for (int id : cluster_->ids()) {
    absl::Status done = cluster_->Terminate(id);
    if (done.ok()) done = cluster_->StartServer(id);
    if (done.ok()) done = cluster_->WaitReady({id}, kUntilReady);
    if (!done.ok()) trouble_ = done;
  }
  return "one after the other, by SIGTERM";
}
std::string Nemesis::Wipe() {
  Kill({bad_disk_.server});
  cluster_->WipeData(bad_disk_.server);
  return Servers({bad_disk_.server});
}
std::string Nemesis::FlipBits() {
  const absl::Status ended = cluster_->Terminate(bad_disk_.server);
  if (!ended.ok()) trouble_ = ended;
  ended_.insert(bad_disk_.server);
  RemoveRemains(cluster_->data_directory(bad_disk_.server));
  damaged_ = DamageServer(cluster_->data_directory(bad_disk_.server), random_);
  return absl::StrCat(Servers({bad_disk_.server}), ", ", damaged_.places);
}
std::string Nemesis::FillDisk() {
  bad_disk_.disk->Fill();
  return Servers({bad_disk_.server});
}
std::string Nemesis::JumpClock() {
  const int id = random_.OneIn(2) ? Leader() : AnyServer();
  // From a tenth of a second to more than a day.
  absl::Duration off = absl::Milliseconds(100) * static_cast<int64_t>(uint64_t{1} << random_.Below(21));
  if (random_.OneIn(2)) off = -off;
  cluster_->SetWallClock(id, off);
  return absl::StrCat(Servers({id}), " by ", absl::FormatDuration(off));
}
std::string Nemesis::AddServer() {
  trouble_.Update(operator_.AddSpare());
  return Servers({cluster_->spare_id()});
}
std::string Nemesis::RemoveServer() {
  const int id = AnyServer();
  operator_.Remove(id);
  return Servers({id});
}
std::string Nemesis::RemoveLeader() {
  const int leader = Leader();
  operator_.Remove(leader);
  return Servers({leader});
}
std::string Nemesis::Demote() {
  const int id = random_.OneIn(2) ? Leader() : AnyServer();
  operator_.Demote(id);
  return Servers({id});
}
std::string Nemesis::Backup() {
  operator_.Backup();
  return "from any server";
}
std::string Nemesis::Renew() {
  trouble_.Update(RenewCertificates(*cluster_));
  return "of all hosts and users";
}

}  // namespace synod::testing
