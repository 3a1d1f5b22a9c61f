// The server's end of gRPC streams: the real ones (frontdoor::SessionStream, frontdoor::WatchReactor), on calls that
// stand for gRPC's own (ensemble_wire.h).
#pragma once

#include <map>
#include <memory>
#include <utility>

#include "coordinator/base/executor.h"
#include "coordinator/server/frontdoor/grpc/session_stream.h"

namespace synod::sim {

// Of one incarnation of a server. It goes after the service, which says goodbye to the streams.
class GrpcDoor {
 public:
  GrpcDoor(Executor* loop, service::Service* service, size_t unsent_bytes_max, size_t watch_unsent_bytes_max)
      : loop_(loop) {
    environment_.loop = &loop_;
    environment_.service = service;
    environment_.unsent_bytes_max = unsent_bytes_max;
    environment_.watch_unsent_bytes_max = watch_unsent_bytes_max;
    environment_.streams = &streams_;
  }

  const frontdoor::StreamEnvironment* environment() const { return &environment_; }
  // It lives until its stream is gone, or the process.
  void Keep(std::shared_ptr<void> call) { calls_.emplace(call.get(), std::move(call)); }
  size_t calls() const { return calls_.size(); }
  // Calls the last of its reactor's reactions, by which that deletes itself on the loop. `gone` runs right behind that.
  template <typename Reactor>
  void End(Reactor* reactor, void* call, Task gone) {
    loop_.last_words = [this, call, gone = std::move(gone)]() mutable {
      gone();
      calls_.erase(call);
    };
    reactor->OnDone();
  }

 private:
  // No crash comes between the end of a stream and the news of it.
  struct Loop final : Executor {
    explicit Loop(Executor* loop) : below(loop) {}
    void Post(Task task) override {
      if (last_words == nullptr) return below->Post(std::move(task));
      below->Post([task = std::move(task), then = std::exchange(last_words, nullptr)]() mutable {
        task();
        then();
      });
    }
    void PostAfter(absl::Duration delay, Task task) override { below->PostAfter(delay, std::move(task)); }

    Executor* const below;
    Task last_words;
  };

  Loop loop_;
  frontdoor::OpenStreams streams_;
  frontdoor::StreamEnvironment environment_;
  std::map<void*, std::shared_ptr<void>> calls_;
};

}  // namespace synod::sim
