// Reads chunks with parallel requests, and hands them out in order.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "broker/tools/backup/catalog.h"
#include "coordinator/cli/stores/request_queue.h"

namespace synod::topic_backup {

// One thread. No name tells a chunk's size, so it first asks for the end of each. That is all of most chunks, and tells
// the size of the others, which it then reads ahead only within kReadAheadBytes.
class ChunkReader {
 public:
  static constexpr size_t kTailBytes = 128 << 10;
  static constexpr uint64_t kReadAheadBytes = 20 << 20;

  struct Chunk {
    size_t topic = 0;
    std::string name = {};
    absl::Status status = {};  // as of ReadChunk
    std::vector<Piece> pieces = {};
    std::string bytes = {};  // they begin with the pieces' batches; may be empty if the chunk was not needed

    uint64_t BatchBytes() const;
  };
  // Both are called on the reader's thread. `next` names the next chunk to read, and `needs` sees its pieces.
  using NextName = std::function<std::optional<Chunk>()>;
  using Needs = std::function<bool(const Chunk&)>;

  ChunkReader(ObjectStore* store, NextName next, Needs needs)
      : store_(store), next_(std::move(next)), needs_(std::move(needs)) {}

  // nullopt: there are no more.
  std::optional<Chunk> Take();

 private:
  struct Slot {
    std::optional<Chunk> chunk;  // nullopt: it is in `wholes_`
    uint64_t bytes = 0;
  };

  void ReadAhead();

  ObjectStore* const store_;
  const NextName next_;
  const Needs needs_;
  // A chunk passes through these in this order.
  stores::RequestQueue<Chunk> tails_{store_->parallelism()};
  std::optional<Chunk> waiting_;  // for room
  std::deque<Slot> window_;
  uint64_t window_bytes_ = 0;
  stores::RequestQueue<Chunk> wholes_{store_->parallelism()};
};

}  // namespace synod::topic_backup
