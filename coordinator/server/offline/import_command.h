// `synod-coordinator --import-zookeeper`: founds an ensemble from ZooKeeper's files (docs/migration_offline.md).
#pragma once

#include "coordinator/runtime/program/program.h"

namespace synod::server {

runtime::Mode ImportZooKeeperMode();

}  // namespace synod::server
