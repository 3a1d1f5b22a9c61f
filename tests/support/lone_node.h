// The node of a server without disk, network or peers: it always leads, and applies whatever is submitted.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "coordinator/base/check.h"
#include "coordinator/raft/interfaces/command_batch.h"
#include "coordinator/server/service/service.h"
#include "coordinator/state/statemachine/state_machine.h"

namespace synod::testing {

class LoneNode final : public service::NodePort {
 public:
  LoneNode(Executor* loop, const Clock* clock, statemachine::StateMachine* machine)
      : loop_(loop), clock_(clock), machine_(machine) {}

  // Starts `service` as the leader. On the loop.
  void Lead(service::Service* service) {
    service_ = service;
    machine_->SetObserver(service);
    service->Start(this);
    service->OnRoleChange({consensus::Role::kLeader, Term(1), ServerId(1)});
    service->OnResubmit();
  }

  node::SubmitResult Submit(std::string command) override {
    loop_->Post([this, command = std::move(command)] {
      interfaces::CommandBatch batch;
      batch.times.wall_ms = clock_->WallMillis();
      batch.times.log_clock_us = LogClockUs();
      batch.commands = {command};
      const absl::Status applied = machine_->Apply(machine_->applied_index() + 1, Term(1), batch);
      SYNOD_CHECK(applied.ok()) << "no server can apply it: " << applied.ToString();
    });
    return node::SubmitResult::kQueued;
  }
  void ReadBarrier(absl::AnyInvocable<void(bool)> done) override {
    loop_->Post([done = std::move(done)]() mutable { done(true); });
  }
  void SendService(ServerId to, std::string bytes) override {
    loop_->Post([this, to, bytes = std::move(bytes)] { service_->OnServiceMessage(to, bytes); });
  }
  bool leading() const override { return true; }
  bool LeadingAndCaughtUp() const override { return true; }
  uint64_t LogClockUs() const override { return static_cast<uint64_t>(absl::ToInt64Microseconds(clock_->Monotonic())); }
  ServerId leader() const override { return ServerId(1); }
  Term term() const override { return Term(1); }
  ServerId self() const override { return ServerId(1); }
  node::NodeStatus Status() const override {
    node::NodeStatus status;
    status.started = true;
    status.core.leader = ServerId(1);
    status.core.term = Term(1);
    status.core.role = consensus::Role::kLeader;
    status.configuration.members = {{{ServerId(1), StorageId(0xabc)}, consensus::MemberRole::kVoter, "host1:2888"}};
    return status;
  }
  consensus::ProposeResult TransferLeadership(ServerId) override { return consensus::ProposeResult::kInvalid; }
  void TakeSnapshot(absl::AnyInvocable<void(absl::StatusOr<uint64_t>)> done) override { done(uint64_t{7}); }

 private:
  Executor* const loop_;
  const Clock* const clock_;
  statemachine::StateMachine* const machine_;
  service::Service* service_ = nullptr;
};

}  // namespace synod::testing
