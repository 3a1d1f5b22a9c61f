// Takes the place of broker/tools/cli in the `synod` that the suites without brokers run.
#include "broker/tools/cli/verbs.h"

namespace synod::cli {

void AddBrokerVerbs(CLI::App& /*app*/, Environment& /*env*/, Run& /*run*/) {}

}  // namespace synod::cli
