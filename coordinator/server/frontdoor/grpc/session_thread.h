// The thread that serves all Session streams from a gRPC completion queue (docs/internals/decisions/0040).
#pragma once

#include <grpcpp/alarm.h>
#include <grpcpp/grpcpp.h>

#include <cstddef>
#include <memory>
#include <thread>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/synchronization/mutex.h"
#include "coordinator/base/executor.h"
#include "coordinator/runtime/process/worker_thread.h"
#include "coordinator/server/frontdoor/grpc/coordination_service.h"
#include "coordinator/server/frontdoor/grpc/session_stream.h"

namespace synod::frontdoor {

// Owned by the gRPC server. The thread also polls the sockets of all its other calls. There is only one, because
// gRPC's pollers wake each other at every socket event. Under load, writer threads encode and send the replies.
//
// Work passes between the thread and the loop in batches, because waking a thread costs more than a read. To that end
// the streams get this object as their loop. Tasks that one thread posts keep their order.
class SessionThread final : private Executor {
 public:
  // `service` and what `environment` points to outlive this object, which outlives the server that `builder` builds.
  SessionThread(const StreamEnvironment& environment, CoordinationService* service, grpc::ServerBuilder* builder);
  SessionThread(const SessionThread&) = delete;

  // Once the server is built.
  void Start(size_t writer_threads);
  // After Start and the server's Shutdown. Waits until the loop has finished every stream, so not on the loop.
  void Stop();

 private:
  class Call;
  // The type of every tag in the queue.
  using Completion = absl::AnyInvocable<void(bool ok)>;

  void Post(Task task) override;
  void PostAfter(absl::Duration delay, Task task) override { loop_->PostAfter(delay, std::move(task)); }

  void Run();
  void FlushToLoop();
  void PostFlush();
  void FlushOperations();
  void HandOver(std::vector<Task> tasks);
  void RunHandedOver();

  Executor* const loop_;
  CoordinationService* const service_;
  const std::unique_ptr<grpc::ServerCompletionQueue> queue_;
  StreamEnvironment environment_;

  // This thread only.
  std::vector<Task> for_loop_;
  size_t calls_ = 0;  // including the one that waits for a client
  bool stopping_ = false;

  // Loop only.
  std::vector<Call*> deferred_;  // with operations that the loop has asked for, and that have not started
  bool flush_due_ = false;
  size_t next_writer_ = 0;

  absl::Mutex mutex_;
  std::vector<Task> handed_over_ ABSL_GUARDED_BY(mutex_);
  grpc::Alarm alarm_ ABSL_GUARDED_BY(mutex_);  // set while handed_over_ is not empty
  Completion on_alarm_ = [this](bool) { RunHandedOver(); };

  std::vector<std::unique_ptr<process::WorkerThread>> writers_;
  std::thread thread_;
};

}  // namespace synod::frontdoor
