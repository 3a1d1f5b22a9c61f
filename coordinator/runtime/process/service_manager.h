// Notifications to the service manager (sd_notify(3)). They do nothing unless NOTIFY_SOCKET is set. Any thread.
#pragma once

#include <string>

namespace synod::process {

// Start-up is complete. `status` is one line, shown by `systemctl status`.
void NotifyReady(const std::string& status);
// Replaces that line.
void NotifyStatus(const std::string& status);
// A graceful shutdown has begun.
void NotifyStopping();

}  // namespace synod::process
