// Keeps the cluster's time for one broker process, and what its registration says about expiry (B42, B43).
#pragma once

#include <functional>
#include <utility>

#include "broker/cluster/cluster_image.h"
#include "broker/cluster/topic_config.h"
#include "broker/coordination/cluster_clock.h"
#include "broker/coordination/ensemble.h"
#include "broker/model/options.h"
#include "coordinator/base/clock.h"
#include "coordinator/base/executor.h"

namespace synod::broker::server {

// Loop thread only.
class ExpiryReporter {
 public:
  // The pointers outlive the object, and `worker` is stopped before it goes.
  struct Parts {
    const Clock* host = nullptr;
    Executor* loop = nullptr;
    Executor* worker = nullptr;  // may block
    const coordination::EnsembleOptions* ensemble = nullptr;
    const BrokerOptions* options = nullptr;
    const cluster::ClusterImage* image = nullptr;
    std::function<void()> on_change;  // Report() or History() may have changed
  };
  explicit ExpiryReporter(Parts parts) : parts_(std::move(parts)) {}

  coordination::ClusterClock* clock() { return &clock_; }
  cluster::ExpiryReport Report() const {
    return {cluster::TopicConfig(parts_.options, parts_.image).ExpiryDefaults(), clock_.report(), clock_.disputed()};
  }
  cluster::ExpiryHistory History() const {
    cluster::ExpiryHistory history = clock_.history();
    history.file_defaults = cluster::TopicConfig(parts_.options, parts_.image).FileExpiryDefaults();
    return history;
  }
  // Call it before anything else acts on the image.
  void OnImage(const cluster::ImageDelta& delta) {
    if (!std::exchange(has_image_, true) || !delta.brokers.empty()) clock_.OnBrokers(*parts_.image, parts_.options->id);
    if (delta.broker_configs) parts_.on_change();
  }

 private:
  void Read(coordination::ClusterClock::Done done) const {
    parts_.worker->Post([ensemble = parts_.ensemble, loop = parts_.loop, done = std::move(done)]() mutable {
      loop->Post([times = coordination::ReadCoordinatorClocks(*ensemble), done = std::move(done)]() mutable {
        done(std::move(times));
      });
    });
  }

  const Parts parts_;
  bool has_image_ = false;
  coordination::ClusterClock clock_{
      {parts_.host, parts_.loop, [this](auto done) { Read(std::move(done)); }, parts_.on_change}};
};

}  // namespace synod::broker::server
