// Checks a mirror batch before any of it is applied, which makes the batch atomic (Z2).
#pragma once

#include <cstdint>
#include <string>

#include "coordinator/state/statemachine/mirror_command.h"
#include "coordinator/state/tree/data_tree.h"

namespace synod::statemachine {

// Each returns why the batch must be refused, or an empty string.
std::string BatchSizeProblem(const MirrorBatchOp& batch, uint32_t max_data_bytes);
std::string BatchProblem(const MirrorBatchOp& batch, const tree::DataTree& tree);

}  // namespace synod::statemachine
