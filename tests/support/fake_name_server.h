// Host name look-ups that a test answers, delays or fails. No real name server is asked.
#pragma once

#include <condition_variable>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "coordinator/runtime/process/name_resolver.h"

namespace synod::testing {

// Every name is 127.0.0.1 unless it is held or made to fail. Any thread.
class FakeNameServer {
 public:
  FakeNameServer() = default;
  FakeNameServer(const FakeNameServer&) = delete;
  FakeNameServer& operator=(const FakeNameServer&) = delete;
  ~FakeNameServer() {
    const std::lock_guard lock(state_->mutex);
    state_->held.clear();
    state_->changed.notify_all();
  }

  process::NameLookUp look_up() const {
    return [state = state_](const std::string& host) -> absl::StatusOr<std::vector<asio::ip::address>> {
      std::unique_lock lock(state->mutex);
      ++state->asked[host];
      state->changed.wait(lock, [&] { return !state->held.contains(host); });
      if (!state->errors[host].ok()) return state->errors[host];
      return std::vector<asio::ip::address>{asio::ip::address_v4::loopback()};
    };
  }
  // Look-ups of `host` hang until Release.
  void Hold(const std::string& host) {
    const std::lock_guard lock(state_->mutex);
    state_->held.insert(host);
  }
  void Release(const std::string& host) {
    const std::lock_guard lock(state_->mutex);
    state_->held.erase(host);
    state_->changed.notify_all();
  }
  // OK: it resolves again.
  void SetError(const std::string& host, absl::Status error) {
    const std::lock_guard lock(state_->mutex);
    state_->errors[host] = std::move(error);
  }
  int asked(const std::string& host) const {
    const std::lock_guard lock(state_->mutex);
    return state_->asked[host];
  }

 private:
  struct State {
    std::mutex mutex;
    std::condition_variable changed;
    std::set<std::string> held;
    std::map<std::string, absl::Status> errors;
    std::map<std::string, int> asked;
  };
  std::shared_ptr<State> state_ = std::make_shared<State>();
};

}  // namespace synod::testing
