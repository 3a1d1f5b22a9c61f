// A broker's end of a connection: the broker's own frontdoor::Connection on the simulated network.
#pragma once

#include <array>
#include <memory>
#include <string>
#include <utility>

#include "broker/frontdoor/connection.h"
#include "tests/sim/brokers/wire.h"

namespace synod::sim {

// Loop of the broker's process; destroyed with it.
class Served final : public broker::frontdoor::ConnectionHost {
 public:
  Served(Executor* loop, broker::handlers::Dispatch* dispatch, std::shared_ptr<Wire> wire);
  void Received(const std::string& bytes);
  void Wake() override;
  void After(absl::Duration delay, Task task) override { loop_->PostAfter(delay, std::move(task)); }

 private:
  void Turn();

  static constexpr size_t kScratchBytes = 64 << 10;
  const broker::frontdoor::ConnectionLimits limits_;
  Executor* const loop_;
  const std::shared_ptr<Wire> wire_;
  std::string scratch_ = std::string(kScratchBytes, '\0');
  std::string input_;  // what the connection does not want yet
  bool woken_ = false;
  bool closed_ = false;
  bool ends_transaction_ = false;  // the last request is an EndTxn
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
  broker::frontdoor::Connection connection_;
};

}  // namespace synod::sim
