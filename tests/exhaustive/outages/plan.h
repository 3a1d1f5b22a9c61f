// The outages of three brokers and their ensemble: every way to stop them, and every way to start them again.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <vector>

namespace synod::sim {

// Machines are brokers 1 to 3, and this one.
inline constexpr int kEnsembleMachine = 0;
inline constexpr int kOutageBrokers = 3;

// The brokers always stop in the order 1, 2, 3. That stands for every order, because the topics have a partition for
// every order of replicas.
struct Shutdown {
  std::vector<int> order;
  std::array<bool, kOutageBrokers> clean{};  // otherwise it crashes
  int controller = 1;                        // before the outage

  std::string ToString() const;
};

struct Restart {
  enum class Disk : uint8_t {
    kIntact,
    kEmpty,
    kOldCopy,     // from before the outage
    kRecentCopy,  // from before the last writes that preceded its stop
  };
  // Its machines start within one session timeout. The others are absent until the cluster has been judged.
  struct Phase {
    std::vector<int> starts;
    std::vector<int> crashes = {};  // before the starts
  };
  std::vector<Phase> phases;
  Disk disk = Disk::kIntact;
  int broker = 0;  // which has that disk

  std::string ToString() const;
};

std::vector<Shutdown> AllShutdowns();
std::vector<Restart> AllRestarts();

}  // namespace synod::sim
