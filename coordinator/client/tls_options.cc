#include "coordinator/client/tls_options.h"

#include <sys/stat.h>

#include <mutex>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/client/stream_loop.h"
#include "coordinator/tls/context.h"

namespace synod::client {
namespace {

// A certificate that is not yet valid becomes usable without a change to its file.
constexpr absl::Duration kReloadRetry = absl::Seconds(10);

// Changes when one of the files does. A pipe can be read only once, and never counts as changed.
std::string FileStamp(const tls::Settings& settings) {
  std::string stamp;
  for (const std::string& path : tls::FilesOf(settings)) {
    struct stat file = {};
    if (stat(path.c_str(), &file) != 0 || !S_ISREG(file.st_mode)) continue;
    absl::StrAppend(&stamp, file.st_ino, ",", file.st_size, ",", file.st_ctim.tv_sec, ",", file.st_ctim.tv_nsec, ";");
  }
  return stamp;
}

// A context that nobody else reloads. Parsing a key store takes too long to repeat for every connection.
class RefreshingContext final : public tls::Context {
 public:
  RefreshingContext(TlsContext loaded, std::string stamp) : loaded_(std::move(loaded)), stamp_(std::move(stamp)) {}

  const tls::Settings& settings() const override { return loaded_->settings(); }
  std::shared_ptr<const tls::Material> material() const override { return loaded_->material(); }
  absl::StatusOr<bool> Reload() override { return loaded_->Reload(); }
  tls::Subscription Subscribe(std::function<void()> changed) override { return loaded_->Subscribe(std::move(changed)); }
  tls::Counters& counters() override { return loaded_->counters(); }

  absl::Status Refresh() {
    const std::lock_guard lock(mutex_);
    std::string stamp = FileStamp(settings());
    if (stamp == stamp_ && (status_.ok() || MonotonicNow() < retry_at_)) return status_;
    stamp_ = std::move(stamp);
    status_ = Reload().status();
    retry_at_ = MonotonicNow() + kReloadRetry;
    return status_;
  }

 private:
  const TlsContext loaded_;
  std::mutex mutex_;  // guards the rest
  std::string stamp_;
  absl::Status status_;
  absl::Duration retry_at_;
};

}  // namespace

absl::StatusOr<TlsContext> LoadTls(const std::optional<tls::Settings>& settings) {
  if (!settings.has_value()) return TlsContext();
  std::string stamp = FileStamp(*settings);
  SYNOD_ASSIGN_OR_RETURN(TlsContext loaded, tls::Context::Load(*settings, tls::Role::kClient));
  return TlsContext(std::make_shared<RefreshingContext>(std::move(loaded), std::move(stamp)));
}

absl::Status RefreshTls(tls::Context* context) {
  auto* const own = dynamic_cast<RefreshingContext*>(context);
  return own != nullptr && own->settings().watch_files ? own->Refresh() : absl::OkStatus();
}

}  // namespace synod::client
