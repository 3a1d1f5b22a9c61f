// synod migrate --finish --from-files: the cut-over after ZooKeeper has been stopped without a proof.
#include <filesystem>
#include <fstream>
#include <optional>
#include <ostream>
#include <set>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/cli/json_output.h"
#include "coordinator/cli/migration/migrate_check.h"
#include "coordinator/cli/migration/migrate_finish.h"
#include "coordinator/cli/migration/migrate_source.h"
#include "coordinator/migration/convert/findings.h"
#include "coordinator/migration/mirror/cutover_files.h"
#include "coordinator/migration/mirror/history.h"
#include "coordinator/migration/zkdata/directory.h"

namespace synod::cli {
namespace {

// The myid of each directory, or -1.
absl::StatusOr<std::vector<int64_t>> DirectoryOwners(const std::vector<std::string>& directories) {
  std::vector<int64_t> ids;
  std::set<std::filesystem::path> seen;
  for (const std::string& directory : directories) {
    std::error_code error;
    std::filesystem::path path = std::filesystem::canonical(directory, error);
    if (error) return absl::InvalidArgumentError(absl::StrCat(directory, ": ", error.message()));
    if (path.filename() == "version-2") path = path.parent_path();
    if (!seen.insert(path).second) return absl::InvalidArgumentError(directory + " is given twice");
    int64_t id = 0;
    ids.push_back(std::ifstream(path / "myid") >> id ? id : -1);
  }
  return ids;
}

// The history that an election among these servers would choose, at the highest zxid that a client can have seen.
absl::StatusOr<zkdata::Image> NewestHistory(const FinishOptions& options, const CutoverSteps::Say& say) {
  zkdata::Image newest;
  std::pair<int64_t, int64_t> newest_vote = {-1, -1};
  for (size_t i = 0; i < options.data_dirs.size(); ++i) {
    const std::string& directory = options.data_dirs[i];
    SYNOD_ASSIGN_OR_RETURN(zkdata::LoadedDirectory loaded,
                           zkdata::LoadDirectory(directory, options.log_dirs.empty() ? "" : options.log_dirs[i]));
    if (!loaded.current_epoch || *loaded.current_epoch < 0 || *loaded.current_epoch > INT32_MAX)
      return absl::FailedPreconditionError(directory + " has no valid currentEpoch file; give the whole dataDir");
    for (const std::string& note : loaded.notes) say(note);
    say(absl::StrCat(directory, " is in epoch ", *loaded.current_epoch, " at zxid ",
                     zkdata::ZxidText(loaded.image.zxid())));
    const std::pair vote(*loaded.current_epoch, loaded.image.zxid());
    if (vote <= newest_vote) continue;
    newest_vote = vote;
    newest = std::move(loaded.image);
  }
  newest.set_zxid(mirror::HighestZxid(newest_vote.second, newest_vote.first));
  return newest;
}

// Without an election port, the quorum port at least shows a leader.
absl::Status CheckSourceStopped(mirror::SourceServers servers) {
  for (zkobserver::SourceServer& server : servers) {
    if (server.election_port == 0) server.election_port = server.quorum_port;
  }
  return mirror::CheckStopped(
      servers, zkobserver::VotePoll(servers, &zkobserver::SourceServer::election_port).Await(absl::Seconds(1)));
}

// `servers` is set to the source's configuration.
absl::StatusOr<zkdata::Image> ReadStoppedSource(const absl::StatusOr<MigrateSource>& source,
                                                const FinishOptions& options, const CutoverSteps::Say& say,
                                                mirror::SourceServers* servers) {
  SYNOD_ASSIGN_OR_RETURN(const std::vector<int64_t> ids, DirectoryOwners(options.data_dirs));
  if (source.ok()) *servers = source->servers;
  SYNOD_RETURN_IF_ERROR(CheckSourceStopped(*servers));
  SYNOD_ASSIGN_OR_RETURN(zkdata::Image image, NewestHistory(options, say));
  // A reconfig, which is a transaction, is later than the addresses that the mirror was started with.
  const auto config = image.nodes().find("/zookeeper/config");
  const bool has_ids = !servers->empty() && servers->front().id >= 0;
  if (config != image.nodes().end() && (!has_ids || config->second.mzxid > 0)) {
    SYNOD_ASSIGN_OR_RETURN(mirror::SourceServers configured,
                           zkobserver::ParseConfiguration(config->second.data.value_or("")));
    if (!configured.empty()) *servers = std::move(configured);
    SYNOD_RETURN_IF_ERROR(CheckSourceStopped(*servers));
  }
  if (servers->empty() || servers->front().id < 0) {
    return absl::FailedPreconditionError(absl::StrCat("ZooKeeper's servers are not known", source.ok() ? "" : " (",
                                                      source.status().message(), source.ok() ? "" : ")",
                                                      "; give its zoo.cfg as --from-zookeeper"));
  }
  SYNOD_RETURN_IF_ERROR(mirror::CheckMajority(*servers, ids));
  return image;
}

}  // namespace

int RunFinishFromFiles(Environment& env, const std::string& source, const v1::DescribeMirrorReply& described,
                       mirror::Target& target, Interrupts& interrupts, const FinishOptions& options) {
  const CutoverSteps::Say say = [&env](std::string_view sentence) {
    env.io.out << (env.settings.json ? JsonText({{"event", "notice"}, {"message", sentence}})
                                     : Printable(sentence) + ".")
               << std::endl;
  };
  const auto fail = [&](const absl::Status& status) {
    if (interrupts.interrupted()) return env.Interrupted("Synod stays closed; run the command again");
    return env.Fail(status);
  };
  if (const absl::Status usable = mirror::CheckTarget(described); !usable.ok()) return fail(usable);
  if (described.state().phase() == v1::MirrorState::PHASE_NONE)
    return env.Refuse("this ensemble has mirrored nothing; use `synod-coordinator --import-zookeeper`");

  mirror::SourceServers servers;
  const absl::StatusOr<zkdata::Image> image =
      ReadStoppedSource(ResolveSource(source, env.settings.timeout), options, say, &servers);
  if (!image.ok() || interrupts.interrupted()) return fail(image.status());
  const std::vector<migration::Finding> findings = migration::Examine(*image, LimitsOf(described));
  for (const migration::Finding& finding : findings) say(migration::FindingText(finding));
  if (migration::AnyBlocking(findings)) return env.Refuse("Synod cannot hold ZooKeeper's state");

  const absl::StatusOr<v1::FinishMirrorRequest> request = mirror::MirrorImage(*image, &target);
  if (!request.ok() || interrupts.interrupted()) return fail(request.status());
  if (const absl::Status stopped = CheckSourceStopped(servers); !stopped.ok()) return fail(stopped);
  CutoverSteps steps(&env, options.hook, say, absl::SleepFor);
  return OpenSynod(
      env, [&] { return target.Finish(*request).status(); }, image->zxid(), steps, servers, say);
}

}  // namespace synod::cli
