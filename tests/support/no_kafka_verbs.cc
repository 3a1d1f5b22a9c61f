// Takes the place of broker/tools/cli in the `synod` that the suites without brokers run.
#include "broker/tools/cli/verbs.h"
#include "broker/tools/schemas/decoder_main.h"

void synod::schemas::RunIfDecoderProcess(int /*argc*/, char** /*argv*/) {}

namespace synod::cli {

void AddBrokerVerbs(CLI::App& /*app*/, Environment& /*env*/, Run& /*run*/) {}

}  // namespace synod::cli
