// Keys that ZooKeeper has and that have no effect here, each with its reason.
#pragma once

#include <span>

#include "coordinator/runtime/program/key_table.h"

namespace synod::server {

// By canonical key (config_keys.h).
std::span<const runtime::IneffectiveKey> IneffectiveKeys();

}  // namespace synod::server
