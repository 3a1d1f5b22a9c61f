// Keys that Kafka has and that have no effect here, each with its reason.
#pragma once

#include <span>

#include "coordinator/runtime/program/key_table.h"

namespace synod::broker::server {

std::span<const runtime::IneffectiveKey> IneffectiveKeys();

}  // namespace synod::broker::server
