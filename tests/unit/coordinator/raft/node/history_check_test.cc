// What the simulator does not produce: peers of release 0.4, and a leader that resumes from a snapshot of its memory.
#include "coordinator/raft/node/history_check.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tests/unit/coordinator/raft/node/toys.h"

namespace synod::node {
namespace {

// Server 1 of three has applied five entries of term 1.
class Histories : public ::testing::Test {
 protected:
  using Type = consensus::MessageType;

  void SetUp() override {
    consensus::RecoveredLog recovered;
    for (const uint32_t server : {1u, 2u, 3u})
      recovered.snapshot_configuration.members.push_back({Voter(server), consensus::MemberRole::kVoter, ""});
    core_ = std::make_unique<consensus::Core>(consensus::CoreConfig{.self = Voter(1)}, recovered, nullptr, Random(1));
    for (uint64_t index = 1; index <= 5; ++index) Apply(EntryAt(index, 1));
    check_.OnPeerUp(Voter(2));
    check_.OnPeerUp(Voter(3));
  }

  static consensus::Identity Voter(uint32_t server) { return {ServerId(server), StorageId(server)}; }
  static consensus::Entry EntryAt(uint64_t index, uint64_t term, std::string payload = "x") {
    return {Term(term), LogIndex(index), consensus::EntryType::kCommands, MakeSharedBytes(std::move(payload))};
  }
  void Apply(const consensus::Entry& entry) {
    log_.entries.push_back(entry);
    check_.OnApplied(entry);
  }
  bool AdmitsAppend(const consensus::Entry& entry, uint64_t commit) {
    consensus::Message append;
    append.term = entry.term;
    append.log_end = {Term(1), entry.index - 1};
    append.commit = LogIndex(commit);
    append.entries = {entry};
    return check_.Admits(*core_, ServerId(2), append);
  }
  bool AdmitsVote(uint64_t term, uint64_t index) {
    consensus::Message request;
    request.type = Type::kVote;
    request.log_end = {Term(term), LogIndex(index)};
    return check_.Admits(*core_, ServerId(2), request);
  }

  ToyLog log_;
  ToyTransport transport_;
  HistoryCheck check_{Voter(1), "", &log_, &transport_};
  std::unique_ptr<consensus::Core> core_;
};

TEST_F(Histories, AnAppendIsEvidenceOnlyOnceItsSenderHasCommittedIt) {  // D15
  EXPECT_TRUE(AdmitsAppend(EntryAt(4, 1), 4));
  EXPECT_FALSE(AdmitsAppend(EntryAt(4, 2), 3));
  EXPECT_FALSE(check_.TakeVerdict(*core_).has_value());
  EXPECT_FALSE(AdmitsAppend(EntryAt(4, 2), 4));
  EXPECT_EQ(check_.TakeVerdict(*core_), LogIndex(4));
}

TEST_F(Histories, ASnapshotThatContradictsTheLogIsNotReceived) {  // D15
  interfaces::SnapshotOffer offer;
  Apply(EntryAt(6, 3));
  offer.meta.index = LogIndex(100);
  offer.meta.term = Term(3);
  EXPECT_TRUE(check_.Admits(*core_, ServerId(2), offer));
  offer.meta.term = Term(2);
  EXPECT_FALSE(check_.Admits(*core_, ServerId(2), offer));
  EXPECT_EQ(check_.DivergedPeers(), std::vector{ServerId(2)});
}

TEST_F(Histories, ACandidateThatLacksACommittedEntryGetsNoVote) {  // D15
  EXPECT_FALSE(AdmitsVote(7, 4));
  EXPECT_TRUE(AdmitsVote(1, 6));
  interfaces::HistoryReport ahead;
  ahead.committed = {LogIndex(9), Term(1), std::nullopt};
  check_.OnReport(ServerId(3), ahead);
  EXPECT_FALSE(AdmitsVote(1, 6));
  check_.OnPeerDown(ServerId(3));
  EXPECT_TRUE(AdmitsVote(1, 6));
}

TEST_F(Histories, HistoriesThatPartWithinATermAreFoundByBothSides) {  // D15
  ToyLog other_log;
  ToyTransport other_transport;
  HistoryCheck other(Voter(2), "", &other_log, &other_transport);
  for (const consensus::Entry& entry : {EntryAt(1, 1), EntryAt(2, 1), EntryAt(3, 1, "other")}) {
    other_log.entries.push_back(entry);
    other.OnApplied(entry);
  }
  other.OnPeerUp(Voter(1));
  check_.OnReport(ServerId(2), other_transport.Take<interfaces::HistoryReport>().back().second);
  EXPECT_TRUE(check_.Diverged(ServerId(2)));
  check_.Tick(*core_, absl::ZeroDuration());
  other.OnReport(ServerId(1), transport_.Take<interfaces::HistoryReport>().back().second);
  EXPECT_TRUE(other.Diverged(ServerId(1)));
  EXPECT_FALSE(check_.TakeVerdict(*core_).has_value()) << "one voter of three, which does not lead, decides nothing";
}

}  // namespace
}  // namespace synod::node
