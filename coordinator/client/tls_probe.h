// Finds out whether a plaintext connection failed because the port requires TLS. gRPC only reports a closed socket.
#pragma once

#include <map>
#include <string>
#include <thread>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"

namespace synod::client {

// Used on the thread of a StreamLoop. Each probe has a thread of its own.
class TlsProbes {
 public:
  using Task = absl::AnyInvocable<void()>;

  // `post` runs a task on the loop's thread, and may be called from any thread.
  explicit TlsProbes(absl::AnyInvocable<void(Task) const> post) : post_(std::move(post)) {}
  // Waits for the probes that are running, for at most half a second plus a name lookup.
  ~TlsProbes();

  // Probes the port, unless that was done within the last second, and then runs `done`, which may be null.
  void Check(const std::string& address, Task done);
  // The error to report if the last probe found that the port requires TLS; otherwise `otherwise`.
  std::string Explain(const std::string& address, std::string otherwise) const;

 private:
  struct Probe {
    std::thread thread;  // joinable until its result has arrived
    absl::Duration finished_at = -absl::InfiniteDuration();
    bool requires_tls = false;
    std::vector<Task> waiting;
  };

  const absl::AnyInvocable<void(Task) const> post_;
  std::map<std::string, Probe> probes_;
};

}  // namespace synod::client
