// overload_load: more load than servers can take, by ZooKeeper's client protocol. overload_test.py says when, and
// judges.
#include <CLI/CLI.hpp>
#include <string>

#include "coordinator/runtime/process/process_info.h"
#include "tests/overload/modes.h"

int main(int argc, char** argv) {
  CLI::App app{"More load than servers can take, by ZooKeeper's client protocol; prints lines of JSON."};
  app.require_subcommand(1);
  synod::bench::Target target;
  app.add_option("--ports", target.ports, "Client ports of the servers, on 127.0.0.1")->delimiter(',')->required();
  app.add_option("--session-timeout", target.session_timeout_ms, "Milliseconds")->capture_default_str();
  app.fallthrough();

  synod::overload::FloodOptions options;
  CLI::App* const flood = app.add_subcommand("flood", "Writes at a rate that does not care for answers");
  flood->add_option("--sessions", options.sessions)->check(CLI::PositiveNumber)->capture_default_str();
  flood->add_option("--times", options.times, "The rate, in what the servers can take")->capture_default_str();
  flood->add_option("--seconds", options.seconds)->capture_default_str();
  flood->add_option("--patience", options.patience, "Seconds of silence until all is asked elsewhere")
      ->capture_default_str();
  flood->callback([&] { synod::overload::RunFlood(target, options); });

  size_t sessions = 1'000;
  std::string parent;
  CLI::App* const crowd = app.add_subcommand("crowd", "Sessions that only live; commands by stdin");
  crowd->add_option("--sessions", sessions)->check(CLI::PositiveNumber)->capture_default_str();
  crowd->add_option("--parent", parent, "Of their znodes")->required();
  crowd->callback([&] { synod::overload::RunCrowd(target, sessions, parent); });

  synod::process::RaiseFileLimit();
  CLI11_PARSE(app, argc, argv);
  return 0;
}
