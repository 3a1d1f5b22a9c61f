#include "coordinator/cli/ensemble/backup_recorder.h"

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <optional>
#include <ostream>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/znode_path.h"
#include "coordinator/cli/ensemble/root_client.h"
#include "coordinator/cli/exit_code.h"
#include "coordinator/cli/json_output.h"
#include "coordinator/cli/stores/object_store.h"
#include "coordinator/server/backup_records/record.h"

namespace synod::cli {
namespace {

constexpr absl::Duration kRecordTimeout = absl::Seconds(3);
// Less than a minute, so that a backup with that interval records every success.
constexpr std::chrono::seconds kRecordInterval{50};
constexpr std::chrono::seconds kRecordRetry{20};

// The same for every spelling of a location. A directory has its host's name, except in a pod, where that changes.
std::string RecordedStoreName(std::string store) {
  if (!stores::IsBucketUrl(store)) {
    std::error_code error;
    const std::filesystem::path path =
        std::filesystem::weakly_canonical(std::filesystem::absolute(store, error), error);
    if (!error) store = path.native();
    char host[256] = {};
    if (std::getenv("KUBERNETES_SERVICE_HOST") == nullptr && gethostname(host, sizeof host - 1) == 0)
      store = absl::StrCat(host, ":", store);
  }
  while (store.size() > 1 && store.back() == '/') store.pop_back();
  return store;
}

template <typename T>
client::Error RecordCallError(const client::Result<T>& result) {
  return result.ok() ? client::Error() : result.error();
}

}  // namespace

struct BackupRecorder::Impl {
  // Writes the reports so far, if that is due.
  void Report();
  client::Error Write(client::BlockingClient& client);
  client::Error Create(client::BlockingClient& client, const std::string& data) const;

  Environment* env;
  RootClient ensemble;
  std::string store;
  std::string path;
  absl::Duration every;

  int64_t stored_ms = 0;
  std::optional<std::string> problem = {};  // of the last attempt, and empty after a success
  bool postponed = false;                   // the last report came too early to be written
  bool reachable = true;                    // the last write succeeded
  bool warned = false;
  std::chrono::steady_clock::time_point due = {};
};

void BackupRecorder::Impl::Report() {
  postponed = std::chrono::steady_clock::now() < due;
  if (postponed) return;
  const client::Error error = ensemble.Call([this](client::BlockingClient& client) { return Write(client); });
  reachable = error.ok();
  const bool refused = !reachable && ExitCodeOf(error) == kExitRefused;
  due = std::chrono::steady_clock::now() + (reachable || refused ? kRecordInterval : kRecordRetry);
  if (reachable || std::exchange(warned, true)) return;
  std::string text = "the backup goes on, but `synod health` and the alerts will not notice if it stops: ";
  absl::StrAppend(&text, "it cannot write ", path, ": ", error.ToString());
  if (refused) absl::StrAppend(&text, "; see docs/topic_backup.md#check-and-monitor");
  env->io.out.flush();
  env->io.err << (env->settings.json ? JsonText({{"warning", text}}) : "synod: warning: " + Printable(text))
              << std::endl;
}

client::Error BackupRecorder::Impl::Write(client::BlockingClient& client) {
  const auto found = client.Get(path, client::ReadStrength::kLinearizable);
  if (!found.ok() && found.error().code != client::ErrorCode::kNoNode) return found.error();
  backup_records::Record record;
  if (found.ok()) record = backup_records::Record::Decode(found->data.value_or(""), found->stat.mtime_ms);
  record.store = store;
  record.every_ms = absl::ToInt64Milliseconds(every);
  const std::string data = backup_records::Updated(std::move(record), stored_ms, problem).Encode();
  // With the version, a write that timed out cannot replace a later one.
  return found.ok() ? RecordCallError(client.Set(path, data, found->stat.version)) : Create(client, data);
}

client::Error BackupRecorder::Impl::Create(client::BlockingClient& client, const std::string& data) const {
  client::CreateOptions if_absent;
  if_absent.on_existing = client::OnExisting::kKeep;
  const auto root = client.Exists(backup_records::kRootPath);
  if (!root.ok()) return root.error();
  if (!root->stat.has_value()) {
    if (const auto made = client.Create(backup_records::kRootPath, "", if_absent); !made.ok()) return made.error();
  } else if (static_cast<size_t>(root->stat->num_children) >= backup_records::kRecordsMax) {
    return {.code = client::ErrorCode::kLimitExceeded,
            .message = absl::StrCat(backup_records::kRecordsMax,
                                    " backups are recorded; remove retired ones with `synod backups forget`")};
  }
  return RecordCallError(client.Create(path, data));
}

BackupRecorder::BackupRecorder(Environment* env, Kind kind, const std::string& store, absl::Duration every)
    : impl_(
          new Impl{env, {env, std::min(env->settings.timeout, kRecordTimeout)}, RecordedStoreName(store), "", every}) {
  const backup_records::Subject subject{kind == Kind::kTopics, kind == Kind::kTopics ? env->Chroot() : ""};
  impl_->path = ChildPath(backup_records::kRootPath, backup_records::NameOf(subject, impl_->store));
}

BackupRecorder::~BackupRecorder() {
  if (!impl_->postponed || !impl_->reachable) return;
  impl_->due = {};
  impl_->Report();
}

void BackupRecorder::Started() { impl_->Report(); }

void BackupRecorder::Succeeded(int64_t stored_ms) {
  if (impl_->reachable && impl_->problem != "") impl_->due = {};
  impl_->problem = "";
  impl_->stored_ms = stored_ms;
  impl_->Report();
}

void BackupRecorder::Failed(const absl::Status& problem) {
  if (impl_->reachable && impl_->problem.value_or("").empty()) impl_->due = {};
  impl_->problem = problem.message().empty() ? problem.ToString() : std::string(problem.message());
  impl_->Report();
}

int64_t BackupRecorder::ReadRecordedMs() {
  int64_t recorded_ms = 0;
  (void)impl_->ensemble.Call([&](client::BlockingClient& client) {
    const auto found = client.Get(impl_->path, client::ReadStrength::kLinearizable);
    if (found.ok()) recorded_ms = backup_records::Record::Decode(found->data.value_or(""), 0).highest_ms;
    return found.ok() || found.error().code == client::ErrorCode::kNoNode ? client::Error() : found.error();
  });
  return recorded_ms;
}

}  // namespace synod::cli
