// Keeps the release of a dead server's memory from delaying the failover (decision 0031).
//
// Linux frees the memory of an exiting process before it closes its sockets, and that takes about 0.1 s per gigabyte
// of small pages. Peers and clients learn of the exit only afterwards. The teardown process shares the address space
// and nothing else, and sleeps until the server has exited. As the last user of the memory, it is the one that frees
// it.
#pragma once

#include <sys/types.h>

#include "absl/status/statusor.h"

namespace synod::process {

// Returns the id of the new process, which is named synod-teardown and blocks all signals. Unavailable: the kernel is
// older than 5.9, or refuses. Any thread.
absl::StatusOr<pid_t> StartTeardownProcess();

// Starts it the first time that this process has much resident memory, and logs the outcome. Any thread but the loop's.
void StartTeardownProcessIfLarge();

}  // namespace synod::process
