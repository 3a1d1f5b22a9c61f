// K8: carries sequence counters and the order of zxids from an export into the importing ensemble.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "coordinator/cli/environment.h"
#include "coordinator/client/blocking.h"
#include "coordinator/client/stream_loop.h"

namespace synod::v1 {
class Request;
}  // namespace synod::v1

namespace synod::cli {

// The number of a znode's next sequential child. The cversion counts both creates and deletes of children.
uint32_t NextSequenceOf(const client::Stat& stat);

struct EnsembleHistory {
  std::string ensemble_id;  // empty if no server answers
  int64_t floor = 0;
  uint32_t state_machine_version = 0;
};
// As the first listed server that belongs to an ensemble reports it.
EnsembleHistory AskEnsembleHistory(Environment& env);

// A restore gives every znode a sequence counter (K7). Returns the Stat of a znode that never had a child, by which an
// export recognizes the others and leaves their counters out; nullopt if it cannot be read.
std::optional<client::Stat> AskChildlessStat(Environment& env, client::ReadStrength strength);

// One thread. What the servers cannot do or do not permit is a warning; only an unavailable ensemble is an error.
class ImportCounters {
 public:
  ImportCounters(Environment& env, client::BlockingClient& client);

  // Call for every znode of the export, parents first, with its path in the importing ensemble. A parent whose
  // `next_sequence` is 0 continues after the highest suffix of its children.
  void Add(const std::string& path, uint32_t next_sequence, bool is_root);

  // Makes new zxids and session ids higher than those of the source, whose own last jump was to `source_floor`.
  client::Error JumpZxid(int64_t source_floor);
  // Call after the znodes were created, because a container without children is deleted once its counter has moved.
  // Returns early if the command is interrupted. Without a jump it raises the state-machine version only as a last
  // resort, and never with `keep_version`.
  client::Error RaiseSequences(bool keep_version);

  const std::vector<std::string>& warnings() const { return warnings_; }

 private:
  struct Parent {
    bool exported = false;  // `next` is from the export, not from suffixes
    uint32_t next = 0;
    uint32_t children = 0;
  };

  // Sends a request that is safe to repeat to one server after another, and returns its zxid.
  client::Result<int64_t> Call(const v1::Request& request);
  // In one command, which needs ADMIN on the znode and state-machine version 3.
  client::Error SetSequence(const std::string& path, uint32_t next);
  // Creates and deletes a child until the counter is there. Needs neither ADMIN nor upgraded servers.
  client::Error StepSequence(const std::string& path, uint32_t next);

  Environment& env_;
  client::BlockingClient& client_;
  std::map<std::string, Parent> parents_;
  std::vector<std::string> warnings_;
  bool jump_requested_ = false;
  uint32_t steps_ = 0;  // of all calls of StepSequence
  size_t server_ = 0;   // the index of the last address that answered
  client::StreamLoop loop_;
};

}  // namespace synod::cli
