// The wires between the servers of an ensemble on loopback, and between it and its brokers: each is told a port of ours
// for each of the others, and we carry the bytes on, late or not at all.
#pragma once

#include <memory>

#include "absl/time/time.h"

namespace synod::testing {

// Any thread. A blocked direction holds its bytes back, as a network does whose packets are sent again until one comes
// through; connections break only by the servers' own time limits.
class Network {
 public:
  Network();
  // Every connection breaks.
  ~Network();
  Network(const Network&) = delete;

  // A port that leads `from` to `port`, where `to` listens. Ids are 1 to 10.
  int Route(int from, int to, int port);
  void Block(int from, int to);
  // Everything on this way comes so much later.
  void Delay(int from, int to, absl::Duration delay);
  // All ways are open and fast.
  void Heal();

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace synod::testing
