// Log rotation for the log of log.h.
#pragma once

namespace synod {

// Opens the log file again under its configured name, so that a renamed file receives no more lines. If that fails, the
// old file stays in use and receives an error. Does nothing if the log goes to standard error or is not set up. Any
// thread, but not a signal handler.
void ReopenLogFile();

}  // namespace synod
