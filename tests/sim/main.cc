// synod-sim: runs seeds of a simulator; a failure prints the line that replays it.
#include <spdlog/spdlog.h>

#include <CLI/CLI.hpp>
#include <chrono>
#include <cstdio>
#include <ratio>
#include <string>

#include "tests/sim/apart.h"
#include "tests/sim/brokers/broker_run.h"
#include "tests/sim/shrink.h"
#include "tests/sim/sim_run.h"

namespace {

using synod::sim::RunOptions;
using synod::sim::RunResult;

// What was asked for.
struct Wish {
  synod::sim::RunOptions run;
  uint64_t seeds = 1;
  double minutes = 0;  // not 0: as many seeds as fit
  bool brokers = false;
  bool links = false;
  bool until_failure = false;
  bool shrink = false;
};

// The line that runs it again.
std::string Replay(const Wish& wish, const RunOptions& run) {
  std::string line = "scripts/sim.sh";
  if (wish.brokers) line += " --brokers";
  if (wish.links) line += " --links";
  if (run.machines != 0) line += " --servers " + std::to_string(run.machines);
  line += " --seed " + std::to_string(run.seed);
  for (size_t i = 0; i < run.faults.size(); ++i) line += (i == 0 ? " --faults " : ",") + std::to_string(run.faults[i]);
  return line;
}

std::string Report(const Wish& wish, const RunOptions& run, const std::string& failure) {
  return "seed " + std::to_string(run.seed) + ": " + failure + "\n  replay: " + Replay(wish, run) + "\n";
}

RunResult Run(const Wish& wish, const RunOptions& run) {
  if (wish.links) return synod::sim::RunApart(synod::sim::RunLinkedClusters, run);
  return synod::sim::RunApart(wish.brokers ? synod::sim::RunBrokers : synod::sim::RunEnsemble, run);
}

// Tells what happened in the shortest run that fails in the same way.
void TellStory(const Wish& wish, const RunOptions& run) {
  RunOptions least = synod::sim::Shrink([&](const RunOptions& options) { return Run(wish, options); }, run);
  std::printf("  with fewer faults: %s\n", Replay(wish, least).c_str());
  std::fflush(stdout);
  least.verbose = true;
  std::fprintf(stderr, "%s\n", Run(wish, least).failure.c_str());
}

}  // namespace

int main(int argc, char** argv) {
  CLI::App app(
      "Simulates an ensemble, optionally with brokers, in one process. It injects faults chosen by a seed and checks "
      "the guarantees.");
  Wish wish;
  app.add_option("--seed", wish.run.seed, "The (first) seed");
  app.add_option("--seeds", wish.seeds, "Number of seeds to run, starting at --seed");
  app.add_option("--minutes", wish.minutes, "Run seeds for this long, starting at --seed");
  app.add_flag("--brokers", wish.brokers, "Also simulate brokers and their clients");
  app.add_flag("--links", wish.links, "As --brokers, with a second cluster that copies the first");
  app.add_option("--servers", wish.run.machines, "3 or 5 (brokers: 3 to 5); by default the seed decides");
  app.add_option("--faults", wish.run.faults, "Inject only these faults, numbered as by --shrink")->delimiter(',');
  app.add_flag("--until-failure", wish.until_failure, "Stop at the first seed that fails");
  app.add_flag("--shrink", wish.shrink, "Reduce a failing seed to the faults that it needs, and print its trace");
  app.add_flag("--verbose", wish.run.verbose, "Print a trace, including the servers' logs");
  CLI11_PARSE(app, argc, argv);
  spdlog::set_level(wish.run.verbose ? spdlog::level::info : spdlog::level::off);
  uint64_t ran = 0;
  uint64_t failed = 0;
  uint64_t trace = 0;
  synod::sim::RunCounts total;
  RunOptions run = wish.run;
  const auto end = std::chrono::steady_clock::now() + std::chrono::duration<double, std::ratio<60>>(wish.minutes);
  const auto goes_on = [&] { return wish.minutes > 0 ? std::chrono::steady_clock::now() < end : ran < wish.seeds; };
  for (; goes_on(); ++run.seed) {
    const RunResult result = Run(wish, run);
    ++ran;
    trace = trace * 31 + result.trace;
    for (const auto& [name, count] : result.counts) total[name] += count;
    if (result.failure.empty()) continue;
    ++failed;
    std::fputs(Report(wish, run, result.failure).c_str(), stdout);
    std::fflush(stdout);
    if (wish.shrink) TellStory(wish, run);
    if (wish.until_failure) break;
  }
  std::printf("%lu seeds, %lu failed, trace %016lx; %s\n", ran, failed, trace, synod::sim::ToString(total).c_str());
  return failed == 0 ? 0 : 1;
}
