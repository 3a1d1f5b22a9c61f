#include "broker/tools/cli/result_warning.h"

#include <ostream>

#include "coordinator/cli/json_output.h"

namespace synod::cli {

void WarnOfResult(Environment& env, const char* name, const std::string& message) {
  env.Notice(message);
  if (env.settings.json) env.io.err << JsonText({{"warning", name}, {"message", message}}) << std::endl;
}

}  // namespace synod::cli
