// K8: carries sequence counters and the order of zxids from an export into the importing ensemble.
#pragma once

#include <cstddef>
#include <cstdint>
#include <future>
#include <map>
#include <memory>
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

// The most that the servers accept in RaiseSequence. A higher suffix is taken for a part of the name.
inline constexpr uint32_t kImportedSequenceMax = 2'000'000'000;
// The child that is created and deleted to move a sequence counter.
inline constexpr char kCounterChild[] = "synod-import-counter";

// The number of a znode's next sequential child. The cversion counts both creates and deletes of children.
uint32_t NextSequenceOf(const client::Stat& stat);

struct EnsembleHistory {
  std::string ensemble_id;  // empty if no server answers
  int64_t floor = 0;
  uint32_t state_machine_version = 0;
};
// As the first listed server that belongs to an ensemble reports it.
EnsembleHistory AskEnsembleHistory(Environment& env);

// A client for unary calls that ignores the chroot of the server list. Null if the list is malformed.
std::unique_ptr<client::BlockingClient> ClientWithoutChroot(Environment& env);

// A restore gives every znode a sequence counter (K7). Returns the Stat of a znode that never had a child, by which an
// export recognizes the others and leaves their counters out; nullopt if it cannot be read.
std::optional<client::Stat> AskChildlessStat(Environment& env, client::ReadStrength strength);

// What SetStats gives a znode. Of `stat`, the times and the two versions are used.
struct ImportedStat {
  std::string path;
  client::Stat stat;
  uint32_t next_sequence = 0;
  bool lower_sequence = false;  // otherwise a higher counter stays
  int64_t if_mzxid = 0;         // kBadVersion if the znode was written since
  client::Error error = {};     // set by SetStats
};

// One thread. What the servers cannot do or do not permit is a warning; only an unavailable ensemble is an error.
class ImportCounters {
 public:
  ImportCounters(Environment& env, client::BlockingClient& client);

  // Call for every znode of the export, parents first, with its path in the importing ensemble. A parent whose
  // `next_sequence` is 0 continues after the highest suffix of its children.
  void Add(const std::string& path, uint32_t next_sequence, bool is_root);

  // Makes new zxids and session ids higher than those of the source, whose own last jump was to `source_floor`.
  client::Error JumpZxid(int64_t source_floor);
  // The same for a source whose zxid is known. It does nothing while an earlier call has gone far enough.
  client::Error PassZxid(int64_t source_zxid);
  // Needs ADMIN on each znode and state-machine version 5. A refusal is left in the entry's `error`.
  client::Error SetStats(std::vector<ImportedStat>* stats);
  // Call after the znodes were created, because a container without children is deleted once its counter has moved.
  // Returns early if the command is interrupted. Without a jump it raises the state-machine version only as a last
  // resort, and never with `keep_version`.
  client::Error RaiseSequences(bool keep_version);
  // Lets each counter use all of the limited steps that RaiseSequences otherwise shares among them.
  void LimitStepsPerZnode() { steps_per_znode_ = true; }

  size_t sequences_raised() const { return raised_; }
  // Whether a counter stayed low for lack of a permission.
  bool sequence_denied() const { return denied_; }
  const std::vector<std::string>& warnings() const { return warnings_; }

 private:
  struct Parent {
    bool exported = false;  // `next` is from the export, not from suffixes
    uint32_t next = 0;
    uint32_t children = 0;
  };

  std::string Encode(const v1::Request& request);
  // Starts a call to the server that answered last.
  std::future<client::CallOutcome> Start(std::string call);
  // Sends a request that is safe to repeat to one server after another, and returns its zxid.
  client::Result<int64_t> Call(const v1::Request& request);
  // In one command, which needs ADMIN on the znode and state-machine version 3.
  client::Error SetSequence(const std::string& path, uint32_t next);
  // Creates and deletes a child until the counter is there. Needs neither ADMIN nor upgraded servers.
  client::Error StepSequence(const std::string& path, uint32_t next);

  Environment& env_;
  client::BlockingClient& client_;
  const std::vector<std::string> addresses_;  // not empty, because client_ was made of them
  std::map<std::string, Parent> parents_;
  std::vector<std::string> warnings_;
  bool jump_requested_ = false;
  int64_t jumped_to_ = 0;  // by the last jump; the highest number after a refusal, so that none is tried again
  std::optional<client::Error> set_stat_unsupported_;
  bool set_stat_works_ = false;
  bool steps_per_znode_ = false;
  bool denied_ = false;
  size_t raised_ = 0;
  uint32_t steps_ = 0;  // of all calls of StepSequence
  size_t server_ = 0;   // the index of the last address that answered
  client::StreamLoop loop_;
};

}  // namespace synod::cli
