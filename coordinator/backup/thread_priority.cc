#include "coordinator/backup/thread_priority.h"

#include <sys/resource.h>
#include <unistd.h>

namespace synod::backup {

void LowerThreadPriority() {
  // Not the lowest priority: on a busy machine a backup must still finish. On Linux, each thread has a nice value.
  constexpr int kNiceIncrement = 5;
  const auto thread = static_cast<id_t>(gettid());
  setpriority(PRIO_PROCESS, thread, getpriority(PRIO_PROCESS, thread) + kNiceIncrement);
}

}  // namespace synod::backup
