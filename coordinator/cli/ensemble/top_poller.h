// Keeps the report of `synod top` current.
#pragma once

#include <condition_variable>
#include <mutex>
#include <optional>
#include <thread>

#include "coordinator/cli/ensemble/inspection_client.h"
#include "coordinator/cli/ensemble/top_report.h"

namespace synod::cli {

// The calls run on threads of their own, so that neither a hung server nor a long scan delays the keyboard. Subtrees
// are scanned once a minute, brokers are read less often the more partitions they have, and everything else every
// `interval`.
class TopPoller {
 public:
  // `report` has the limit and the orders. `interrupts` is woken whenever it changes.
  TopPoller(InspectionClient* client, BrokerMonitor* monitor, TopReport report, absl::Duration interval,
            Interrupts* interrupts);
  // Cancels the client.
  ~TopPoller();
  TopPoller(const TopPoller&) = delete;
  TopPoller& operator=(const TopPoller&) = delete;

  // The report, if it has changed since the last call.
  std::optional<TopReport> TakeReport();
  void SortBy(v1::LoadOrder by);
  // Scans again, in the other order.
  void ToggleSubtreeOrder();

 private:
  void PollLoad();
  void PollSubtrees();
  void PollBrokers();

  InspectionClient& client_;
  BrokerMonitor& monitor_;
  const absl::Duration interval_;
  const uint32_t limit_;
  Interrupts& interrupts_;
  std::mutex mutex_;  // guards what follows
  std::condition_variable wake_;
  TopReport report_;
  bool changed_ = true;
  bool stopping_ = false;
  v1::LoadOrder by_;
  v1::SubtreeOrder subtrees_by_;
  std::thread load_thread_;
  std::thread subtrees_thread_;
  std::thread brokers_thread_;
};

}  // namespace synod::cli
