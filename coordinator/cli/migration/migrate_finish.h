// synod migrate --finish: the cut-over from ZooKeeper to its mirror (Z6).
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "coordinator/cli/environment.h"
#include "coordinator/cli/migration/migrate_run.h"
#include "coordinator/cli/migration/migrate_steps.h"

namespace synod::cli {

struct FinishOptions {
  CutoverHook hook;
  std::vector<int64_t> assumed_stopped;
  std::vector<std::string> data_dirs;  // of --from-files
  std::vector<std::string> log_dirs;   // none, or one for each of data_dirs
};

// These return the exit code. REQUIRES: the mirror of `run` has started.
int RunFinish(Environment& env, MigrateRun& run, const FinishOptions& options);
// `source` is as for --from-zookeeper.
int RunFinishFromFiles(Environment& env, const std::string& source, const v1::DescribeMirrorReply& described,
                       mirror::Target& target, Interrupts& interrupts, const FinishOptions& options);

// What both end with: calls `finish` until Synod answers, then has the clients admitted. Returns the exit code.
int OpenSynod(Environment& env, const std::function<absl::Status()>& finish, int64_t zxid, CutoverSteps& steps,
              const mirror::SourceServers& servers, const CutoverSteps::Say& say);

}  // namespace synod::cli
