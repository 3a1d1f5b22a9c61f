#include "coordinator/runtime/program/serve.h"

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <mutex>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "coordinator/base/check.h"
#include "coordinator/base/log.h"
#include "coordinator/base/log_control.h"
#include "coordinator/runtime/process/process_info.h"
#include "coordinator/runtime/process/service_manager.h"
#include "coordinator/runtime/process/signals.h"
#include "coordinator/runtime/program/program.h"

namespace synod::runtime {
namespace {

// Connects the signal thread to the server. Thread-safe. Invariant: while a server is attached, it and the log exist.
class ShutdownSwitch {
 public:
  void Attach(const ServerHandle* server) {
    const std::lock_guard lock(mutex_);
    SYNOD_CHECK(server_ == nullptr);
    server_ = server;
  }

  void Detach() {
    const std::lock_guard lock(mutex_);
    server_ = nullptr;
  }

  void RequestShutdown() {
    const std::lock_guard lock(mutex_);
    if (server_ == nullptr) std::_Exit(kExitFailure);  // no client is being served
    SLOG_INFO("received SIGTERM or SIGINT; shutting down gracefully");
    process::NotifyStopping();
    server_->stop();
  }

  void RequestReload() {
    const std::lock_guard lock(mutex_);
    if (server_ != nullptr) server_->reload();
  }

 private:
  std::mutex mutex_;
  const ServerHandle* server_ = nullptr;  // guarded by mutex_
};

absl::Status CheckLogFile(const LogOptions& log) {
  if (log.file.empty() || std::ofstream(log.file, std::ios::app)) return absl::OkStatus();
  const std::string cause = std::generic_category().message(errno);
  return absl::FailedPreconditionError(absl::StrCat(log.file_key, ": cannot write to ", log.file, ": ", cause));
}

void StartLog(const ServeOptions& options) {
  InitLogging(options.log.level, options.log.file);
  SetLogPrefix(options.log.prefix);
  const std::string source = options.config_file.empty() ? "" : options.config_file + ": ";
  for (const std::string& warning : options.warnings) SLOG_WARN("{}{}", source, warning);
}

// Returns when the server has been destroyed, or could not start.
absl::Status StartAndRun(const ServeOptions& options, const std::function<absl::StatusOr<ServerHandle>()>& start,
                         ShutdownSwitch* shutdown) {
  const absl::StatusOr<ServerHandle> server = start();
  if (!server.ok()) return server.status();
  // Before the ready line: its reader may send SIGTERM at once, and expects a graceful shutdown.
  shutdown->Attach(&*server);
  if (options.print_ready_line) PrintReadyLine(server->ready_line);
  process::NotifyReady(options.initial_status.empty() ? server->ready_line : options.initial_status);
  server->run();
  shutdown->Detach();
  return absl::OkStatus();
}

}  // namespace

int Serve(const ServeOptions& options, const std::function<absl::StatusOr<ServerHandle>()>& start) {
  const LogFormat format = options.log.format == "json" ? LogFormat::kJson : LogFormat::kText;
  SetLogFormat(format);
  // Standard error is the log only if there is no log file.
  if (options.log.file.empty()) process::SetFatalErrorFormat(format);
  if (const absl::Status writable = CheckLogFile(options.log); !writable.ok()) return Fail(writable);

  const auto shutdown = std::make_shared<ShutdownSwitch>();  // shared with the signal thread, which outlives main
  process::HandleSignals([shutdown] { shutdown->RequestShutdown(); }, [shutdown] { shutdown->RequestReload(); });
  StartLog(options);
  process::RaiseFileLimit();

  const absl::Status outcome = StartAndRun(options, start, shutdown.get());
  if (outcome.ok()) {
    SLOG_INFO("shutdown complete");
  } else if (!options.log.file.empty()) {
    SLOG_ERROR("cannot start: {}", std::string(outcome.message()));
  }
  spdlog::shutdown();
  return outcome.ok() ? kExitSuccess : Fail(outcome);
}

void PrintReadyLine(const std::string& line) {
  std::printf("%s\n", line.c_str());
  std::fflush(stdout);
}

}  // namespace synod::runtime
