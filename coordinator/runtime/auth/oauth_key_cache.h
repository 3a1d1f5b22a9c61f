// Keeps an identity provider's signing keys up to date, on a thread of its own.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <memory>
#include <mutex>
#include <thread>

#include "absl/time/time.h"
#include "coordinator/runtime/auth/oauth_endpoint.h"
#include "coordinator/runtime/auth/oauth_token.h"

namespace synod::auth {

struct KeyCacheSettings {
  OAuthEndpoint endpoint;
  absl::Duration refresh = absl::Hours(1);
  absl::Duration backoff = absl::Milliseconds(100);
  // Also the least time between a read and one that an unknown key id causes.
  absl::Duration backoff_max = absl::Seconds(10);
};

// Thread-safe. The last keys stay in force while the endpoint fails.
class SigningKeyCache {
 public:
  explicit SigningKeyCache(KeyCacheSettings settings);
  ~SigningKeyCache();
  SigningKeyCache(const SigningKeyCache&) = delete;

  // Null: none were read yet.
  std::shared_ptr<const SigningKeys> keys() const;
  // For a token of an unknown key: reads the keys again if the rate limit allows, and waits briefly for a read that is
  // in progress. All callers share one deadline, so that strangers cannot keep the caller's thread waiting.
  std::shared_ptr<const SigningKeys> Refreshed();

 private:
  using Time = std::chrono::steady_clock::time_point;

  void Run();

  const KeyCacheSettings settings_;
  std::atomic<bool> stop_ = false;
  mutable std::mutex mutex_;
  std::condition_variable changed_;
  std::shared_ptr<const SigningKeys> keys_;
  bool reading_ = true;  // a read is in progress, or asked for
  uint64_t reads_ = 0;   // that have ended
  Time wait_until_;      // for that read
  Time on_demand_from_;
  std::thread thread_;
};

}  // namespace synod::auth
