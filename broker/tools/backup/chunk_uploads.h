// Stores chunks in parallel, while the writer goes on fetching.
#pragma once

#include <cstddef>
#include <deque>
#include <utility>

#include "absl/status/status.h"
#include "broker/tools/backup/topic_run.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/cli/stores/request_queue.h"

namespace synod::topic_backup {

// One thread. An error is that of any chunk that was started, and it is returned once.
class ChunkUploads {
 public:
  explicit ChunkUploads(ObjectStore* store) : store_(store), puts_(store->parallelism()) {}

  absl::Status Start(NewChunk chunk) {
    sizes_.push_back(chunk.batches.size());
    bytes_ += sizes_.back();
    puts_.Add([store = store_, chunk = std::move(chunk)]() mutable {
      std::string object = std::move(chunk.batches);
      FinishChunk(chunk.name, chunk.pieces, &object);
      return store->Put(chunk.name, object);
    });
    return puts_.full() ? WaitForOldest() : absl::OkStatus();
  }

  // Until the chunks that may not be stored yet have no more bytes than this.
  absl::Status WaitUntilWithin(size_t bytes) {
    while (bytes_ > bytes) SYNOD_RETURN_IF_ERROR(WaitForOldest());
    return absl::OkStatus();
  }

  // OK: all are durable (P1).
  absl::Status Finish() { return WaitUntilWithin(0); }

 private:
  absl::Status WaitForOldest() {
    bytes_ -= sizes_.front();
    sizes_.pop_front();
    return puts_.Take();
  }

  ObjectStore* const store_;
  stores::RequestQueue<absl::Status> puts_;
  std::deque<size_t> sizes_;  // of puts_; none is 0
  size_t bytes_ = 0;
};

}  // namespace synod::topic_backup
