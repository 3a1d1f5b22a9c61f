// `synod-coordinator --restore` and `--recover` (K3); the manual is docs/backup.md.
#pragma once

#include "coordinator/runtime/program/program.h"

namespace synod::server {

runtime::Mode RestoreMode();
runtime::Mode RecoverMode();

}  // namespace synod::server
