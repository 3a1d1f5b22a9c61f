#include "broker/controller/controller.h"

#include <functional>
#include <utility>

#include "broker/controller/feature_gate.h"
#include "broker/controller/group_slots.h"
#include "broker/controller/leader_balance.h"
#include "broker/controller/mandate.h"
#include "broker/controller/partition_index.h"
#include "broker/controller/partition_states.h"
#include "broker/controller/reassignments.h"
#include "broker/controller/recoveries.h"
#include "broker/controller/requested_elections.h"
#include "broker/controller/topic_deletion.h"
#include "coordinator/base/log.h"

namespace synod::broker::controller {

// One time in office: all that is known and under way goes with it.
struct Controller::Term {
  Term(const Parts& parts, EventLog* events, absl::Duration* balance_due, const Appointment& appointment,
       std::function<void()> fenced)
      : mandate(parts.store, parts.executor, appointment, std::move(fenced)),
        index(parts.image),
        states(&mandate, parts.image, &index, parts.options, parts.clock, events),
        recoveries(&mandate, parts.image, parts.options, parts.clock, events),
        deletion(&mandate, parts.image, parts.options, parts.clock),
        reassignments(&mandate, parts.image, parts.options, events),
        elections(&mandate, parts.image, &states),
        slots(&mandate, parts.image),
        features(&mandate, parts.image),
        balance(&mandate, parts.image, &index, &states, parts.options, parts.clock, balance_due) {}

  void OnImage(const cluster::ImageDelta& delta) {
    index.OnImage(delta);
    states.OnImage(delta);
    recoveries.OnImage(delta);
    deletion.OnImage();
    reassignments.OnImage(delta);
    elections.OnImage();
    features.OnImage(delta);
    slots.OnImage(!delta.brokers.empty() || !delta.group_slots.empty());
  }

  Mandate mandate;
  PartitionIndex index;
  PartitionStates states;
  Recoveries recoveries;
  TopicDeletion deletion;
  Reassignments reassignments;
  RequestedElections elections;
  GroupSlots slots;
  FeatureGate features;
  LeaderBalance balance;
};

Controller::Controller(const Parts& parts)
    : parts_(parts),
      events_(parts.clock, parts.executor),
      seat_(parts.store, parts.image, parts.clock, parts.executor, parts.random, parts.options->id,
            {[this](const Appointment& appointment) {
               term_ =
                   std::make_unique<Term>(parts_, &events_, &balance_due_, appointment, [this] { seat_.OnFenced(); });
             },
             [this] { term_.reset(); }}) {}

Controller::~Controller() = default;

void Controller::OnImage(const cluster::ImageDelta& delta) {
  const int64_t seen_zxid = std::exchange(seen_zxid_, parts_.image->zxid());
  const bool continues = acting();
  seat_.OnImage();
  if (!continues || !acting()) return;
  for (const BrokerId id : delta.brokers) LogBrokerChange(id, seen_zxid);
  term_->OnImage(delta);
}

void Controller::LogBrokerChange(BrokerId id, int64_t seen_zxid) const {
  const cluster::BrokerInfo* const broker = parts_.image->broker(id);
  if (broker == nullptr) {
    SLOG_INFO("broker {} left the cluster: its registration ended", id.value());
  } else if (broker->leaving) {
    SLOG_INFO("broker {} began a controlled shutdown", id.value());
  } else if (broker->registration.czxid > seen_zxid) {
    SLOG_INFO("broker {} joined the cluster, broker epoch {}", id.value(), broker->registration.czxid);
  }
}

void Controller::OnSessionLost() { seat_.OnSessionLost(); }

void Controller::OnSessionBack() { seat_.OnSessionBack(); }

void Controller::CheckInvariants() const {
  seat_.CheckInvariants(acting());
  if (acting()) term_->states.CheckInvariants();
}

}  // namespace synod::broker::controller
