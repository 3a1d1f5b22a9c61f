// Shares the loop between large reads and everything else, and between the clients that ask for large reads (L12).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "absl/time/time.h"
#include "coordinator/server/service/request.h"

namespace synod::service {

// Pure; used on the loop. Large reads run until they have cost one slice, then pause for half the time that they took.
// Reads that arrive meanwhile wait in a line ordered by weighted fair queueing: a read's tag is the virtual time at
// which it would end if all waiting clients were served at the same rate. So a moderate read passes huge ones, and
// none starves. Costs are in the units of read_cost.h.
class ReadScheduler {
 public:
  // One of the two is 0.
  struct Reader {
    ConnectionId connection;
    uint64_t call = 0;
  };

  explicit ReadScheduler(uint64_t slice) : slice_(slice) {}

  // Whether a large read may run without waiting.
  bool idle() const { return !paused_ && line_.empty(); }
  // `tag`: the connection's previous one, at first 0; it is updated.
  void AddConnection(ConnectionId connection, uint64_t cost, uint64_t* tag) { Add({connection, 0}, cost, tag); }
  // The calls from one address count as one client.
  void AddCall(uint64_t call, const std::string& address, uint64_t cost) {
    Add({ConnectionId(0), call}, cost, &address_tags_[address]);
  }
  // Takes the next reader out of the line. nullopt: there is none, or the slice is used up.
  std::optional<Reader> Next();
  void Spend(uint64_t cost, absl::Duration took);

  // If a pause begins now, its length; the caller then calls EndPause after that time and serves the line.
  std::optional<absl::Duration> BeginPause();
  void EndPause();

 private:
  struct Waiting {
    Reader reader;
    uint64_t cost = 0;
  };

  void Add(Reader reader, uint64_t cost, uint64_t* tag);

  const uint64_t slice_;
  std::multimap<uint64_t, Waiting> line_;         // by tag, then arrival
  std::map<std::string, uint64_t> address_tags_;  // since the line was last empty
  uint64_t virtual_time_ = 0;
  uint64_t spent_ = 0;  // since the last pause
  absl::Duration took_;
  bool paused_ = false;
};

}  // namespace synod::service
