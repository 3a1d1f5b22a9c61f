// Keeps the work of a backup from delaying the servers on the same machine.
#pragma once

namespace synod::backup {

// Makes the calling thread yield to the other threads of the machine, for the rest of its life. Best effort.
void LowerThreadPriority();

}  // namespace synod::backup
