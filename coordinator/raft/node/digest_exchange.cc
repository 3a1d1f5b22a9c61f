#include "coordinator/raft/node/digest_exchange.h"

#include <utility>

#include "coordinator/base/check.h"
#include "coordinator/base/log.h"

namespace synod::node {

DigestExchange::DigestExchange(const consensus::Identity& self, uint64_t interval,
                               const interfaces::StateMachine* state_machine, interfaces::Transport* transport,
                               const PeerTable* peers)
    : self_(self), interval_(interval), state_machine_(state_machine), transport_(transport), peers_(peers) {
  SYNOD_CHECK_GT(interval, 0u);
}

// While writes are stopped the log does not reach the next multiple of the interval. So such a server compares at every
// entry, and its peers answer at the same index.
DigestExchange::Change DigestExchange::OnApplied(LogIndex index, const consensus::Configuration& configuration) {
  const bool due = index.value() % interval_ == 0 || writes_stopped_ || guard_.Awaited(index);
  return due ? Compare(configuration) : Change::kNone;
}

DigestExchange::Change DigestExchange::OnSnapshotInstalled(LogIndex index,
                                                           const consensus::Configuration& configuration) {
  return guard_.Awaited(index) ? Compare(configuration) : Change::kNone;
}

DigestExchange::Change DigestExchange::OnReport(const consensus::Identity& from, const interfaces::DigestReport& report,
                                                const consensus::Configuration& configuration) {
  guard_.Report(from, report);
  return guard_.Awaited(state_machine_->applied_index()) ? Compare(configuration) : Check(configuration);
}

bool DigestExchange::SetDiskLow(bool low) { return std::exchange(disk_low_, low) != low; }

void DigestExchange::ReportTo(ServerId peer) const {
  interfaces::DigestReport report = guard_.latest().value_or(interfaces::DigestReport{});
  report.state_machine_version_known = state_machine_->version_known();
  report.disk_low = disk_low_;
  transport_->Send(peer, report);
}

void DigestExchange::ReportToAll() const {
  for (const auto& [peer, hello] : peers_->connected()) ReportTo(peer);
}

DigestExchange::Change DigestExchange::Compare(const consensus::Configuration& configuration) {
  guard_.Record(state_machine_->applied_index(), state_machine_->digest(), state_machine_->digest_version());
  ReportToAll();
  return Check(configuration);
}

DigestExchange::Change DigestExchange::Check(const consensus::Configuration& configuration) {
  if (diverged_) return Change::kNone;
  switch (guard_.Judge(self_, configuration)) {
    case DigestVerdict::kNothing:
      if (!std::exchange(writes_stopped_, false)) break;
      SLOG_INFO("a majority of the voters has the same state digest again; writes resume");
      return Change::kWritesResumed;
    case DigestVerdict::kNoMajority:
      if (std::exchange(writes_stopped_, true)) break;
      SLOG_ERROR("no majority of the voters has the same state digest (applied index {}); writes stop until one does",
                 state_machine_->applied_index().value());
      return Compare(configuration);
    case DigestVerdict::kOddOneOut:
      SLOG_ERROR("the state digest of this server differs from the majority's (applied index {}); shutting down",
                 state_machine_->applied_index().value());
      diverged_ = true;
      return Change::kDiverged;
  }
  return Change::kNone;
}

}  // namespace synod::node
