#include "coordinator/base/check.h"

#include <cstdio>
#include <cstdlib>

namespace synod::internal {

void CheckFailed(const char* file, int line, const char* condition, const std::string& message) {
  std::fprintf(stderr, "%s:%d: CHECK failed: %s %s\n", file, line, condition, message.c_str());
  std::fflush(stderr);
  std::abort();
}

CheckMessage::CheckMessage(const char* file, int line, const char* condition)
    : file_(file), line_(line), condition_(condition) {}

CheckMessage::~CheckMessage() { CheckFailed(file_, line_, condition_, stream_.str()); }

}  // namespace synod::internal
