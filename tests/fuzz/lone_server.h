// A server of one without disk, network, peers or threads: the real service and state machine over a node that applies
// whatever it is given, in time that the fuzzer steps. The same input does the same.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "coordinator/server/service/service.h"
#include "coordinator/state/statemachine/state_machine.h"
#include "tests/support/lone_node.h"
#include "tests/support/stepped_loop.h"

namespace synod::fuzz {

class LoneServer {
 public:
  LoneServer() : loop_(&clock_), machine_(statemachine::StateMachineOptions()), node_(&loop_, &clock_, &machine_) {
    service::ServiceDependencies dependencies;
    dependencies.loop = &loop_;
    dependencies.clock = &clock_;
    dependencies.state_machine = &machine_;
    dependencies.secure_bytes = [this](size_t bytes) { return std::string(bytes, static_cast<char>(++drawn_)); };
    service::ServiceConfig config;
    config.tick = absl::Milliseconds(500);  // fewer turns of the loop for the same time
    config.expiry_tick = absl::Milliseconds(500);
    config.report_interval = absl::Milliseconds(500);
    service_ = std::make_unique<service::Service>(config, std::move(dependencies));
    node_.Lead(service_.get());
    loop_.Run();
  }
  ~LoneServer() { service_->Stop(); }

  testing::SteppedLoop* loop() { return &loop_; }
  const Clock* clock() const { return &clock_; }
  service::Service* service() { return service_.get(); }

 private:
  testing::SteppedClock clock_;
  testing::SteppedLoop loop_;
  statemachine::StateMachine machine_;
  uint8_t drawn_ = 0;
  testing::LoneNode node_;
  std::unique_ptr<service::Service> service_;
};

}  // namespace synod::fuzz
