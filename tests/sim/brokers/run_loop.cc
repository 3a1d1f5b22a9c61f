#include "tests/sim/brokers/run_loop.h"

#include <csignal>
#include <cstdio>
#include <utility>

#include "absl/strings/str_cat.h"

namespace synod::sim {
namespace {

const World* running_world = nullptr;

void PrintAbortTime(int) {
  std::fprintf(stderr, "  in event %lu, at %.6f s\n", running_world->events(),
               absl::ToDoubleSeconds(running_world->now()));
}

}  // namespace

RunLoop::RunLoop(World* world, bool verbose, std::function<void()> after_event)
    : world_(world),
      verbose_(verbose),
      after_event_(std::move(after_event)),
      abort_handler_before_(std::signal(SIGABRT, &PrintAbortTime)) {
  running_world = world;
}

RunLoop::~RunLoop() { std::signal(SIGABRT, abort_handler_before_); }

void RunLoop::StepUntil(absl::Duration within, const std::function<bool()>& done, int stride) {
  const absl::Duration end = world_->now() + within;
  for (int events = 1; ok() && world_->now() < end && world_->Step(); ++events) {
    after_event_();
    if (done != nullptr && events % stride == 0 && done()) return;
  }
}

bool RunLoop::Await(absl::Duration within, const std::string& what, const std::function<std::string()>& why_not) {
  if (!ok()) return false;
  std::string why = why_not();
  if (!why.empty()) StepUntil(within, [&] { return (why = why_not()).empty(); });
  if (!why.empty()) Fail(absl::StrCat(what, ": ", why));
  return ok();
}

void RunLoop::Fail(const std::string& why) {
  if (ok() && !why.empty()) failure_ = absl::StrCat("at ", absl::FormatDuration(world_->now()), ": ", why);
}

void RunLoop::Say(const std::string& what) const {
  if (verbose_) std::fprintf(stderr, "%10.6f %s\n", absl::ToDoubleSeconds(world_->now()), what.c_str());
}

}  // namespace synod::sim
