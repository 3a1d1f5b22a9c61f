#include "broker/replication/start_proposal.h"

#include <algorithm>

namespace synod::broker::replication {
namespace {

bool Includes(const std::optional<AgreedStart>& agreed, const AgreedStart& start) {
  return agreed.has_value() && agreed->RaisedTo(start) == *agreed;
}

}  // namespace

void StartProposal::Raise(const AgreedStart& start, bool urgent, const std::optional<AgreedStart>& agreed) {
  wanted_ = wanted_.RaisedTo(start);
  if (urgent && !Includes(agreed, start)) urgent_ = true;
}

void StartProposal::OnAgreed(const std::optional<AgreedStart>& agreed) {
  if (Includes(agreed, wanted_)) urgent_ = false;
}

std::optional<AgreedStart> StartProposal::Next(const cluster::PartitionState& state, const Assignment& assignment,
                                               StartOf start_of, absl::Duration now) const {
  if (!assignment.agrees_start) return state.start;
  if (state.start.has_value()) return state.start->RaisedTo(wanted_);
  const std::optional<int64_t> first = First(state, assignment, start_of, now);
  // What has expired or was deleted needs no other replica's word.
  if (!first.has_value() && wanted_ == AgreedStart()) return std::nullopt;
  return wanted_.RaisedTo({.offset = first.value_or(0)});
}

// The lowest start in the ISR, so that a replica which has lost its first segments cannot set it. A replica outside the
// ISR may have missed a deletion, so it counts only if the leader would otherwise decide alone.
std::optional<int64_t> StartProposal::First(const cluster::PartitionState& state, const Assignment& assignment,
                                            StartOf start_of, absl::Duration now) const {
  int64_t lowest = first_log_start_;
  bool complete = true;
  bool one_is_stuck = false;
  for (const BrokerId id : state.isr.size() > 1 ? state.isr : assignment.replicas) {
    const int64_t start = id == self_ ? lowest : start_of(id);
    if (start >= 0) lowest = std::min(lowest, start);
    complete &= start >= 0;
    // A replica whose log ends before this one starts never says, and cannot fetch before there is a value.
    one_is_stuck |= start < 0 && assignment.registered.contains(id) && now - replicas_changed_at_ > lag_time_max_;
  }
  return complete || one_is_stuck ? std::optional(lowest) : std::nullopt;
}

}  // namespace synod::broker::replication
