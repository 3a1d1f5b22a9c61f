// Lets many pages share one answer of the brokers.
#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "broker/tools/console/broker_connections.h"

namespace synod::console::topics {

template <typename T>
using Shared = absl::StatusOr<std::shared_ptr<const T>>;

inline constexpr std::chrono::milliseconds kCacheTime{1000};

// A value or an error. Callers that arrive while it is being loaded wait for that result. Thread-safe.
template <typename T>
class Cached {
 public:
  template <typename Function>
  Shared<T> Get(const Function& load, std::chrono::milliseconds max_age = kCacheTime) {
    const Time oldest = Now() - max_age;
    const std::lock_guard lock(mutex_);
    if (loaded_ < oldest) {
      absl::StatusOr<T> value = load();
      value_ = value.ok() ? Shared<T>(std::make_shared<const T>(*std::move(value))) : Shared<T>(value.status());
      loaded_ = Now();
    }
    return value_;
  }

 private:
  std::mutex mutex_;
  Time loaded_ = Time::min();
  Shared<T> value_;
};

// The same for the few names that were asked for last.
template <typename T>
class CachedByName {
 public:
  template <typename Function>
  Shared<T> Get(const std::string& name, const Function& load) {
    return Entry(name)->Get(load);
  }

 private:
  std::shared_ptr<Cached<T>> Entry(const std::string& name) {
    constexpr size_t kMaxEntries = 16;
    const std::lock_guard lock(mutex_);
    if (!entries_.contains(name) && entries_.size() == kMaxEntries) entries_.clear();
    std::shared_ptr<Cached<T>>& entry = entries_[name];
    if (entry == nullptr) entry = std::make_shared<Cached<T>>();
    return entry;
  }

  std::mutex mutex_;
  std::map<std::string, std::shared_ptr<Cached<T>>> entries_;
};

}  // namespace synod::console::topics
