// Keeps the connection limits and the TLS stores of a running broker in step with /config/brokers and /config/ips.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "broker/cluster/cluster_image.h"
#include "broker/frontdoor/listener.h"
#include "broker/handlers/admin/configs/process_settings.h"
#include "broker/server/config.h"
#include "broker/server/dynamic_stores.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"
#include "coordinator/runtime/process/worker_thread.h"

namespace synod::broker::server {

// Loop thread only. Files and name servers are asked on a thread of its own.
class DynamicSettings final : public handlers::ProcessSettings {
 public:
  // The pointers outlive it.
  DynamicSettings(const BrokerConfig* config, BrokerId id, const ListenerSecurity& security,
                  const cluster::ClusterImage* image, Executor* loop);

  // Applies what the image has, before the listeners accept anybody. Blocks. Fails if a dynamic trust store cannot be
  // used, because the one in the file may trust more (A2).
  absl::Status Start(frontdoor::Listeners* listeners);
  void OnImage(const cluster::ImageDelta& delta);

  // handlers::ProcessSettings
  const std::vector<handlers::BrokerSetting>& StaticSettings() const override { return static_settings_; }
  void Prepare(bool of_all, const cluster::ConfigText& before, const cluster::ConfigText& after,
               Prepared done) override;

 private:
  using Overrides = std::map<std::string, size_t>;

  const cluster::ConfigText& OfAll() const { return image_->broker_config("<default>"); }
  const cluster::ConfigText& Own() const { return image_->broker_config(std::to_string(id_.value())); }
  ConnectionSettings Connections(const cluster::ConfigText& of_all, const cluster::ConfigText& own) const;
  absl::Status CheckLimits(bool of_all, const cluster::ConfigText& before, const cluster::ConfigText& after) const;
  void ApplyLimits();
  Executor& worker();

  const BrokerConfig* const config_;
  const BrokerId id_;
  const cluster::ClusterImage* const image_;
  Executor* const loop_;
  const std::vector<handlers::BrokerSetting> static_settings_;
  frontdoor::Listeners* listeners_ = nullptr;  // null before Start
  bool stale_ = false;                         // the image has changes that are not applied
  Overrides named_overrides_;
  Overrides resolved_overrides_;        // the same by address
  cluster::ConfigText store_settings_;  // as last given to stores_
  DynamicStores stores_;                // the worker's, after Start
  std::deque<Prepared> preparing_;      // in the order of the worker's tasks
  TaskScope scope_;
  std::unique_ptr<process::WorkerThread> worker_;  // null until it is needed; last, as it uses the others
};

}  // namespace synod::broker::server
