#include "tests/chaos/campaign/disaster.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/client/blocking.h"
#include "tests/chaos/campaign/tool_run.h"
#include "tests/support/eventually.h"

namespace synod::testing {
namespace {

constexpr char kEraWrites[] = "/era-writes";
constexpr char kEraSessions[] = "/era-sessions";
constexpr size_t kWritesPerSession = 10;

// Its session outlasts a phase: only the disaster ends it.
std::unique_ptr<client::BlockingClient> EraClient(const RealCluster& cluster, absl::Duration request_timeout) {
  client::ClientOptions options;
  options.servers = absl::StrJoin(cluster.grpc_addresses(), ",");
  options.tls_context = cluster.TlsOf("app");
  options.session_timeout = absl::Seconds(40);
  options.request_timeout = request_timeout;
  auto client = client::BlockingClient::Create(std::move(options));
  SYNOD_CHECK(client.ok()) << client.status();
  return *std::move(client);
}

}  // namespace

void Disaster::StartWriter() {
  stopping_ = false;
  writer_ = std::thread([this] { Write(); });
}

void Disaster::StopWriter() {
  stopping_ = true;
  if (writer_.joinable()) writer_.join();
}

void Disaster::Write() {
  while (!stopping_) {
    const auto client = EraClient(*cluster_, absl::Seconds(1));
    const std::string era = absl::StrCat(era_);
    if (!client->Put(kEraWrites, "").ok() || !client->Put(kEraSessions, "").ok()) continue;
    if (!client->Create(absl::StrCat(kEraSessions, "/s-"), era, client::CreateMode::kEphemeralSequential).ok())
      continue;
    const int64_t session = client->async().session_id();
    for (size_t i = 0; i < kWritesPerSession && !stopping_; ++i) {
      const auto created =
          client->Create(absl::StrCat(kEraWrites, "/"), era, client::CreateMode::kPersistentSequential);
      if (!created.ok()) break;
      absl::SleepFor(absl::Milliseconds(2));
      const std::lock_guard lock(mutex_);
      writes_.push_back({era_, created->path.substr(sizeof kEraWrites), created->stat.czxid, session, false});
    }
  }
}

absl::StatusOr<size_t> Disaster::AwaitWrites() {
  const auto count = [this] {
    const std::lock_guard lock(mutex_);
    return writes_.size();
  };
  const size_t wanted = count() + 3 * kWritesPerSession;
  if (Eventually([&] { return count() >= wanted; })) return wanted;
  return absl::DeadlineExceededError("the ensemble acknowledges no writes");
}

absl::Status Disaster::Recover() {
  StartWriter();
  SYNOD_RETURN_IF_ERROR(AwaitWrites().status());
  const auto behind = static_cast<int>(random_.Between(1, static_cast<uint64_t>(cluster_->size())));
  cluster_->Kill(behind);
  SYNOD_RETURN_IF_ERROR(AwaitWrites().status());
  cluster_->KillTogether(cluster_->ids());
  StopWriter();
  SYNOD_ASSIGN_OR_RETURN(const int survivor, MostAdvanced());
  return Refound(survivor, {"--recover"});
}

absl::Status Disaster::Restore(const std::function<absl::Status()>& after_backup) {
  const std::string file = cluster_->directory() + "/restored.backup";
  StartWriter();
  SYNOD_ASSIGN_OR_RETURN(const size_t before_backup, AwaitWrites());
  SYNOD_RETURN_IF_ERROR(RunUntilAccepted(*cluster_, {"backup", file}).status());
  SYNOD_RETURN_IF_ERROR(after_backup());
  SYNOD_RETURN_IF_ERROR(AwaitWrites().status());
  cluster_->KillTogether(cluster_->ids());
  StopWriter();
  for (size_t i = before_backup; i < writes_.size(); ++i) writes_[i].may_be_lost = true;
  const auto host = static_cast<int>(random_.Between(1, static_cast<uint64_t>(cluster_->size())));
  if (random_.OneIn(2)) cluster_->WipeData(host);
  return Refound(host, {"--restore", file});
}

absl::StatusOr<int> Disaster::MostAdvanced() {
  std::vector<std::tuple<uint64_t, uint64_t, int>> logs;
  for (const int id : cluster_->ids()) {
    ToolRun dry_run(*cluster_, "synod-coordinator", {"--recover", "--dry-run", cluster_->config_file(id)});
    SYNOD_ASSIGN_OR_RETURN(const std::string output, dry_run.Wait());
    // "last log entry: term T, index I"
    const std::string rest = output.substr(std::min(output.find("last log entry: "), output.size()));
    const std::vector<std::string> words = absl::StrSplit(rest, absl::ByAnyChar(" ,.\n"), absl::SkipEmpty());
    uint64_t term = 0, index = 0;
    if (words.size() < 7 || !absl::SimpleAtoi(words[4], &term) || !absl::SimpleAtoi(words[6], &index))
      return absl::InternalError("the dry run names no last log entry: " + output);
    logs.emplace_back(term, index, id);
  }
  return std::get<2>(*std::max_element(logs.begin(), logs.end()));
}

absl::Status Disaster::Refound(int host, std::vector<std::string> mode) {
  mode.insert(mode.end(), {"--fence-wait", "0", cluster_->config_file(host)});
  SYNOD_RETURN_IF_ERROR(ToolRun(*cluster_, "synod-coordinator", mode).Wait().status());
  std::vector<int> old_members = cluster_->ids(), majority = {host};
  std::erase(old_members, host);
  while (majority.size() <= old_members.size()) {
    majority.push_back(old_members[random_.Below(old_members.size())]);
    std::erase(old_members, majority.back());
    cluster_->WipeData(majority.back());
  }
  for (const int id : majority) SYNOD_RETURN_IF_ERROR(cluster_->StartServer(id));
  SYNOD_RETURN_IF_ERROR(cluster_->WaitReady(majority, kEventuallyPatience));
  ++era_;
  StartWriter();
  for (const int id : old_members) SYNOD_RETURN_IF_ERROR(ReturnOldMember(id));
  SYNOD_RETURN_IF_ERROR(AwaitWrites().status());
  StopWriter();
  SYNOD_RETURN_IF_ERROR(JudgeWrites());
  return cluster_->WaitEqualDigests(cluster_->ids(), kEventuallyPatience).status();
}

absl::Status Disaster::ReturnOldMember(int id) {
  // The second time it is cut off, and must remember that it was superseded.
  for (const bool cut_off : {false, true}) {
    for (const int other : cut_off ? cluster_->ids() : std::vector<int>()) {
      network_->Block(id, other);
      network_->Block(other, id);
    }
    SYNOD_RETURN_IF_ERROR(cluster_->StartServer(id));
    bool served = false;
    const bool fenced = Eventually([&] {
      const auto status = cluster_->Status(id);
      served = cluster_->Ready(id) || (status.ok() && status->ready());
      return served || (status.ok() && status->role() == "superseded");
    });
    if (served || !fenced) {
      return absl::InternalError(
          absl::StrCat("the old member ", id, served ? " serves" : " is not fenced", "; see ", cluster_->log_file(id)));
    }
    SYNOD_RETURN_IF_ERROR(cluster_->Terminate(id));
  }
  network_->Heal();
  SYNOD_RETURN_IF_ERROR(
      ToolRun(*cluster_, "synod-coordinator", {"--rejoin", cluster_->config_file(id)}).Wait().status());
  SYNOD_RETURN_IF_ERROR(cluster_->StartServer(id));
  return cluster_->WaitReady({id}, kEventuallyPatience);
}

absl::Status Disaster::JudgeWrites() {
  const auto client = EraClient(*cluster_, kEventuallyPatience);
  std::map<std::string, int64_t> czxids;
  std::string wrong;
  client::ListOptions options;
  options.with_stat = options.with_data = true;
  for (const char* parent : {kEraWrites, kEraSessions}) {
    const auto collect = [&](client::Listing& page) {
      for (const client::ListEntry& entry : page.entries) {
        if (entry.stat->ephemeral_owner == 0) {
          czxids[entry.name] = entry.stat->czxid;
        } else if (entry.data != absl::StrCat(era_)) {
          absl::StrAppend(&wrong, "the ephemeral ", entry.name, " of an old session is still there\n");
        }
      }
      return true;
    };
    const auto listed = client->ListAll(parent, options, collect, client::ReadStrength::kLinearizable);
    if (!listed.ok()) return absl::UnavailableError(listed.error().ToString());
  }
  wrong += JudgeEras(writes_, czxids);
  return wrong.empty() ? absl::OkStatus() : absl::InternalError(wrong.substr(0, 2000));
}

}  // namespace synod::testing
