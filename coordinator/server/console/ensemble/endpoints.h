// The API's operations on the ensemble's health, load, sessions and watchers.
#pragma once

#include <vector>

#include "coordinator/server/console/endpoint.h"

namespace synod::inspect {
class Inspector;
}  // namespace synod::inspect

namespace synod::console {

// `inspector` is used only on the loop, through Call::loop.
std::vector<Endpoint> EnsembleEndpoints(inspect::Inspector* inspector);

}  // namespace synod::console
