#include "coordinator/runtime/process/service_manager.h"

#include <systemd/sd-daemon.h>

#include <string>
#include <system_error>

#include "coordinator/base/log.h"

namespace synod::process {
namespace {

void NotifyServiceManager(const std::string& state) {
  const int result = sd_notify(/*unset_environment=*/0, state.c_str());
  if (result < 0) {
    SLOG_WARN("cannot notify the service manager: {}; check NOTIFY_SOCKET", std::generic_category().message(-result));
  }
}

}  // namespace

void NotifyReady(const std::string& status) { NotifyServiceManager("READY=1\nSTATUS=" + status); }

void NotifyStatus(const std::string& status) { NotifyServiceManager("STATUS=" + status); }

void NotifyStopping() { NotifyServiceManager("STOPPING=1\nSTATUS=shutting down"); }

}  // namespace synod::process
