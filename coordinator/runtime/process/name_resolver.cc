#include "coordinator/runtime/process/name_resolver.h"

#include <pthread.h>

#include <algorithm>
#include <asio/post.hpp>
#include <asio/steady_timer.hpp>
#include <map>
#include <mutex>
#include <utility>

#include "absl/strings/str_cat.h"

namespace synod::process {
namespace {

using Addresses = std::vector<asio::ip::address>;

// Lets a look-up thread post to a loop that may be gone.
struct LoopHandle {
  std::mutex mutex;
  asio::io_context* context = nullptr;  // guarded by mutex; null once the resolver is destroyed
};

// Not std::thread, which throws when the process is out of threads.
bool RunDetached(absl::AnyInvocable<void()> function) {
  using Function = absl::AnyInvocable<void()>;
  const auto run = [](void* argument) -> void* {
    const std::unique_ptr<Function> owned(static_cast<Function*>(argument));
    (*owned)();
    return nullptr;
  };
  auto* const argument = new Function(std::move(function));
  pthread_t thread{};
  if (pthread_create(&thread, nullptr, run, argument) != 0) {
    delete argument;
    return false;
  }
  pthread_detach(thread);
  return true;
}

}  // namespace

absl::StatusOr<Addresses> SystemLookUp(const std::string& host) {
  asio::io_context context;
  asio::ip::tcp::resolver resolver(context);
  asio::error_code error;
  const auto results = resolver.resolve(host, "", error);
  if (error == asio::error::host_not_found) return absl::NotFoundError(error.message());
  if (error) return absl::UnavailableError(error.message());
  Addresses addresses;
  for (const auto& result : results) addresses.push_back(result.endpoint().address());
  return addresses;
}

// Handlers hold it weakly. Look-up threads never own it, so it is destroyed on the loop.
class NameResolver::State : public std::enable_shared_from_this<State> {
 public:
  State(asio::io_context* context, NameLookUp look_up) : context_(context), look_up_(std::move(look_up)) {
    loop_->context = context;
  }

  void Resolve(const std::string& host, uint16_t port, absl::Duration timeout, Done done) {
    asio::error_code not_numeric;
    const asio::ip::address numeric = asio::ip::make_address(host, not_numeric);
    if (!not_numeric) {
      asio::post(*context_, [weak = weak_from_this(), numeric, port, done = std::move(done)]() mutable {
        if (const auto self = weak.lock(); self && !self->closed_) done(Endpoints{{numeric, port}});
      });
      return;
    }
    if (names_.size() >= kMaxNames) std::erase_if(names_, [](const auto& item) { return item.second.idle(); });
    Name& name = names_[host];
    const char* reason = "the name server did not answer in time";
    if (!name.looking_up && !StartLookUp(host, &name)) {
      reason = "too many look-ups are in progress";
      timeout = absl::ZeroDuration();
    }
    if (!name.known.empty()) timeout = std::min(timeout, kFreshAnswerWait);
    const uint64_t id = next_waiter_++;
    Waiter& waiter =
        name.waiters.emplace(id, Waiter{port, std::move(done), asio::steady_timer(*context_)}).first->second;
    waiter.timer.expires_after(absl::ToChronoNanoseconds(timeout));
    waiter.timer.async_wait([weak = weak_from_this(), host, id, reason](const asio::error_code& error) {
      if (const auto self = weak.lock(); self && !error) self->Answer(host, id, reason);
    });
  }

  void Close() {
    closed_ = true;
    const std::lock_guard lock(loop_->mutex);
    loop_->context = nullptr;
  }

 private:
  struct Waiter {
    uint16_t port = 0;
    Done done;
    asio::steady_timer timer;
  };
  struct Name {
    bool idle() const { return !looking_up && waiters.empty(); }
    Addresses known;
    bool looking_up = false;
    std::map<uint64_t, Waiter> waiters;
  };

  bool StartLookUp(const std::string& host, Name* name) {
    if (look_ups_ >= kMaxLookUps) return false;
    name->looking_up = RunDetached([loop = loop_, look_up = look_up_, weak = weak_from_this(), host] {
      absl::StatusOr<Addresses> result = look_up(host);
      const std::lock_guard lock(loop->mutex);
      if (loop->context == nullptr) return;
      asio::post(*loop->context, [weak, host, result = std::move(result)] {
        if (const auto self = weak.lock()) self->OnLookedUp(host, result);
      });
    });
    if (name->looking_up) ++look_ups_;
    return name->looking_up;
  }

  void OnLookedUp(const std::string& host, const absl::StatusOr<Addresses>& result) {
    --look_ups_;
    Name& name = names_[host];
    name.looking_up = false;
    if (result.ok()) name.known = *result;
    if (absl::IsNotFound(result.status())) name.known.clear();
    std::vector<uint64_t> ids;  // a callback may add waiters
    ids.reserve(name.waiters.size());
    for (const auto& [id, waiter] : name.waiters) ids.push_back(id);
    for (const uint64_t id : ids) Answer(host, id, result.ok() ? "it has no address" : result.status().message());
  }

  // With the known addresses, or else with `reason`.
  void Answer(const std::string& host, uint64_t id, absl::string_view reason) {
    const auto name = names_.find(host);
    if (closed_ || name == names_.end()) return;
    auto waiter = name->second.waiters.extract(id);
    if (waiter.empty()) return;
    Endpoints endpoints;
    for (const asio::ip::address& address : name->second.known) endpoints.emplace_back(address, waiter.mapped().port);
    if (endpoints.empty()) {
      waiter.mapped().done(absl::NotFoundError(absl::StrCat("cannot resolve ", host, ": ", reason)));
    } else {
      waiter.mapped().done(std::move(endpoints));
    }
  }

  asio::io_context* const context_;
  const NameLookUp look_up_;
  const std::shared_ptr<LoopHandle> loop_ = std::make_shared<LoopHandle>();
  std::map<std::string, Name> names_;
  size_t look_ups_ = 0;
  uint64_t next_waiter_ = 0;
  bool closed_ = false;
};

NameResolver::NameResolver(asio::io_context* context, NameLookUp look_up)
    : state_(std::make_shared<State>(context, std::move(look_up))) {}

NameResolver::~NameResolver() { state_->Close(); }

void NameResolver::Resolve(const std::string& host, uint16_t port, absl::Duration timeout, Done done) {
  state_->Resolve(host, port, timeout, std::move(done));
}

}  // namespace synod::process
