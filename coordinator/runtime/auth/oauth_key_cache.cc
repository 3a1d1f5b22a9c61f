#include "coordinator/runtime/auth/oauth_key_cache.h"

#include <algorithm>
#include <string>
#include <utility>

#include "coordinator/base/log.h"

namespace synod::auth {
namespace {

constexpr std::chrono::seconds kKeyReadWait(2);

}  // namespace

SigningKeyCache::SigningKeyCache(KeyCacheSettings settings)
    : settings_(std::move(settings)),
      wait_until_(std::chrono::steady_clock::now() + kKeyReadWait),
      thread_([this] { Run(); }) {}

SigningKeyCache::~SigningKeyCache() {
  {
    const std::lock_guard lock(mutex_);
    stop_ = true;
  }
  changed_.notify_all();
  thread_.join();
}

std::shared_ptr<const SigningKeys> SigningKeyCache::keys() const {
  const std::lock_guard lock(mutex_);
  return keys_;
}

std::shared_ptr<const SigningKeys> SigningKeyCache::Refreshed() {
  std::unique_lock lock(mutex_);
  const Time now = std::chrono::steady_clock::now();
  if (!reading_ && now >= on_demand_from_) {
    reading_ = true;
    wait_until_ = now + kKeyReadWait;
    changed_.notify_all();
  }
  const Time deadline = wait_until_;
  if (reading_) changed_.wait_until(lock, deadline, [this, before = reads_] { return reads_ != before; });
  return keys_;
}

void SigningKeyCache::Run() {
  absl::Duration backoff = settings_.backoff;
  bool announce = true;
  while (!stop_) {
    const absl::StatusOr<std::string> text = ReadOAuthEndpoint(settings_.endpoint, nullptr, &stop_);
    if (stop_) return;
    absl::StatusOr<SigningKeys> read = text.ok() ? SigningKeys::Parse(*text) : text.status();
    const bool usable = read.ok() && read->size() > 0;
    if (!read.ok()) {
      SLOG_WARN_LIMITED("cannot refresh the OAUTHBEARER signing keys from {}; the previous ones, if any, stay: {}",
                        settings_.endpoint.Shown(), std::string(read.status().message()));
    } else if (!usable) {
      SLOG_WARN_LIMITED("{} has no RSA or EC signing key, so every token is refused", settings_.endpoint.Shown());
    } else if (announce) {
      SLOG_INFO("read {} OAUTHBEARER signing keys from {}", read->size(), settings_.endpoint.Shown());
    }
    announce = !usable;
    const absl::Duration pause = usable ? settings_.refresh : backoff;
    backoff = usable ? settings_.backoff : std::min(backoff * 2, settings_.backoff_max);

    std::unique_lock lock(mutex_);
    if (read.ok()) keys_ = std::make_shared<const SigningKeys>(*std::move(read));
    reading_ = false;
    ++reads_;
    on_demand_from_ = std::chrono::steady_clock::now() + absl::ToChronoMilliseconds(settings_.backoff_max);
    changed_.notify_all();
    changed_.wait_for(lock, absl::ToChronoMilliseconds(pause), [this] { return stop_ || reading_; });
    reading_ = true;
  }
}

}  // namespace synod::auth
