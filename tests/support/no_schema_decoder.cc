// Takes the place of broker/tools/schemas in the programs that the suites without brokers run.
#include "broker/tools/schemas/decoder_main.h"

void synod::schemas::RunIfDecoderProcess(int /*argc*/, char** /*argv*/) {}
