#include "broker/server/admin.h"

#include <httplib.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <future>
#include <optional>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/server/admin_listener.h"
#include "broker/server/admin_pages.h"
#include "broker/server/metrics.h"

namespace synod::broker::server {
namespace {

constexpr std::chrono::seconds kLoopMustAnswerWithin{2};

// Whether the figures may still be asked for: tasks that wait on the loop outlive the door.
struct Source {
  FiguresSource figures;
  std::atomic<bool> open = true;
};

class AdminDoorImpl final : public AdminDoor {
 public:
  AdminDoorImpl(const AdminConfig& config, Executor* loop, FiguresSource figures)
      : config_(config), loop_(loop), source_(std::make_shared<Source>()) {
    source_->figures = std::move(figures);
    // A connection holds a thread until it has sent its request: silent ones are given up soon, and none is kept alive.
    server_.new_task_queue = [] { return new httplib::ThreadPool(4); };
    server_.set_read_timeout(1);
    server_.set_write_timeout(5);
    server_.set_keep_alive_max_count(1);
    server_.set_keep_alive_timeout(1);
    server_.set_payload_max_length(64 << 10);
    Page("/live", [](const node::Figures&) { return AdminPage{200, "{\n  \"live\": true\n}\n"}; });
    Page("/ready", ReadyPage);
    Page("/status", [](const node::Figures& figures) { return StatusPage(figures, process::ReadProcessUse()); });
    const auto metrics = [](const node::Figures& figures) {
      return AdminPage{200, MetricsText(figures, process::ReadProcessUse()), "text/plain; version=0.0.4"};
    };
    Page("/metrics", metrics, /*complete=*/true);
  }
  ~AdminDoorImpl() override { Stop(); }

  absl::Status Listen() {
    // Without it a second broker would share the port silently.
    server_.set_socket_options([](socket_t socket) {
      int yes = 1;
      setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    });
    port_ = config_.port;
    if (port_ == 0) port_ = static_cast<uint16_t>(std::max(server_.bind_to_any_port(config_.address), 0));
    if (config_.port == 0 ? port_ == 0 : !server_.bind_to_port(config_.address, config_.port)) {
      return absl::UnavailableError(absl::StrCat("cannot listen on ", config_.address, ":", config_.port));
    }
    server_.Adopt();
    thread_ = std::thread([this] { server_.Serve(); });
    return absl::OkStatus();
  }

  uint16_t port() const override { return port_; }

  void Stop() override {
    source_->open = false;
    if (!thread_.joinable()) return;
    server_.Shutdown();
    thread_.join();
  }

 private:
  void Page(const char* path, std::function<AdminPage(const node::Figures&)> make, bool complete = false) {
    server_.Get(path, [this, complete, make = std::move(make)](const httplib::Request&, httplib::Response& out) {
      const std::optional<node::Figures> figures = Look(complete);
      const AdminPage page =
          figures ? make(*figures) : AdminPage{503, "{\n  \"error\": \"the loop does not answer\"\n}\n"};
      out.status = page.status;
      out.set_content(page.body, page.type);
    });
  }

  // Nullopt: the loop does not answer.
  std::optional<node::Figures> Look(bool complete) {
    auto promise = std::make_shared<std::promise<node::Figures>>();
    std::future<node::Figures> future = promise->get_future();
    loop_->Post([source = source_, promise, complete] {
      if (!source->open) return;
      if (!complete) return promise->set_value(source->figures.now());
      source->figures.complete([promise](node::Figures figures) { promise->set_value(std::move(figures)); });
    });
    const auto deadline = std::chrono::steady_clock::now() + kLoopMustAnswerWithin;
    // In steps, so that Stop does not wait for a loop that has ended.
    while (source_->open && std::chrono::steady_clock::now() < deadline) {
      if (future.wait_for(std::chrono::milliseconds(50)) == std::future_status::ready) return future.get();
    }
    return std::nullopt;
  }

  const AdminConfig config_;
  Executor* const loop_;
  const std::shared_ptr<Source> source_;
  AdminListener server_;
  uint16_t port_ = 0;
  std::thread thread_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<AdminDoor>> AdminDoor::Open(const AdminConfig& config, Executor* loop,
                                                           FiguresSource figures) {
  auto door = std::make_unique<AdminDoorImpl>(config, loop, std::move(figures));
  if (absl::Status status = door->Listen(); !status.ok()) return status;
  return std::unique_ptr<AdminDoor>(std::move(door));
}

}  // namespace synod::broker::server
