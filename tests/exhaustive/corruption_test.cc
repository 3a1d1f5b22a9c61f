// Every way in which three servers can find four committed entries on their disks: each record good, damaged or missing
// (D5, D6). The records are judged by the storage layer's own recovery, and consensus starts from what it says.
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "coordinator/raft/storage/log_recovery.h"
#include "tests/exhaustive/small_ensemble.h"

namespace synod::exhaustive {
namespace {

using consensus::Entry;
using consensus::LogEnd;
using storage::ScannedRecord;

constexpr size_t kEntries = 4;

// Damaged: the header reads well, the payload does not. Missing: not even the header does: a hole, or a lost end.
enum class Found { kGood, kDamaged, kMissing };

// The terms of entries 0 to 4, 0 being the one before the log. `changes` has a bit for each of entries 2 to 4 that
// another leader wrote than the entry before. Odd terms are left to lost branches.
using Terms = std::array<uint64_t, kEntries + 1>;
Terms TermsOf(size_t changes) {
  Terms terms{0, 2};
  for (size_t i = 2; i <= kEntries; ++i) terms[i] = terms[i - 1] + 2 * (changes >> (i - 2) & 1);
  return terms;
}

// What a server had before the rot.
struct Past {
  Terms terms;
  size_t last = kEntries;
  size_t committed = kEntries;  // what it has behind that is of a lost branch
  size_t snapshot = 0;          // the log begins behind it
  bool marked = true;           // a mark says how far it had synced
};

// One server's disk, and what storage makes of it.
struct Disk {
  // For each entry it once held, its term and a letter: good, damaged, missing, in the snapshot; ! if it is marked.
  std::string name;
  std::array<bool, kEntries + 1> has{};  // a good copy of that committed entry
  consensus::RecoveredLog log;
  std::vector<Entry> entries;
};

// `found` is by index.
Disk MakeDisk(const Past& past, const std::vector<Found>& found) {
  const Terms& terms = past.terms;
  Disk disk;
  std::vector<ScannedRecord> records;
  storage::StoredState state;
  state.identity = consensus::MakeIdentity(1);
  state.vote.term = Term(terms[kEntries]);
  auto add = [&](storage::RecordKind kind, size_t index, size_t synced, bool payload_good) {
    ScannedRecord record{.segment = 1, .offset = 4096 * (records.size() + 1), .payload_good = payload_good};
    record.header = {.kind = kind, .type = consensus::EntryType::kCommands};
    record.header.term = Term(terms[index]);
    record.header.index = LogIndex(index);
    record.header.storage = state.identity.storage;
    record.header.previous_term = Term(terms[index - 1]);
    record.header.commit = LogIndex(std::min(synced, past.committed));
    record.header.synced = LogEnd{Term(terms[synced]), LogIndex(synced)};
    records.push_back(record);
  };
  for (size_t i = 1; i <= past.last; ++i) {
    disk.has[i] = i <= past.snapshot || (i <= past.committed && found[i] == Found::kGood);
    disk.name += std::to_string(terms[i]) + (i <= past.snapshot ? 's' : "gdm"[static_cast<size_t>(found[i])]);
    if (found[i] != Found::kMissing) add(storage::RecordKind::kEntry, i, i - 1, found[i] == Found::kGood);
  }
  if (past.marked && past.last > 0) add(storage::RecordKind::kMark, past.last, past.last, true);
  if (past.marked) disk.name += "!";
  disk.log = storage::RecoverLog(records, state, {LogIndex(past.snapshot), Term(terms[past.snapshot])})->log;
  for (size_t i = disk.log.first.value(); i <= disk.log.last.value(); ++i) {
    disk.entries.push_back(consensus::MakeEntry(terms[i], i, "entry " + std::to_string(i)));
    if (found[i] == Found::kGood) continue;
    disk.entries.back().payload = consensus::Payload("rot");
    for (const LogEnd& run : disk.log.term_runs) {
      if (run.index.value() <= i) disk.entries.back().term = run.term;
    }
  }
  return disk;
}

// Every disk with one of these pasts, each record of its log being found in one of these ways.
std::vector<Disk> AllDisks(const std::vector<Past>& pasts,
                           const std::vector<Found>& ways = {Found::kGood, Found::kDamaged, Found::kMissing}) {
  std::vector<Disk> disks;
  for (const Past& past : pasts) {
    size_t count = 1;
    for (size_t i = past.snapshot; i < past.last; ++i) count *= ways.size();
    for (size_t number = 0; number < count; ++number) {
      std::vector<Found> found(past.snapshot + 1, Found::kMissing);
      for (size_t rest = number; found.size() <= past.last; rest /= ways.size())
        found.push_back(ways[rest % ways.size()]);
      disks.push_back(MakeDisk(past, found));
    }
  }
  return disks;
}

// Every log that is behind the committed one, or leaves it for entries of one term that were never committed: an old
// leader went on, or one came between, perhaps after the committed entry was written (Raft's figure 8).
std::vector<Past> LostBranches(const Terms& terms) {
  std::vector<Past> pasts;
  for (size_t shared = 0; shared < kEntries; ++shared) {
    pasts.push_back({.terms = terms, .last = shared, .committed = shared});
    for (uint64_t term = std::max<uint64_t>(terms[shared], 1); term < terms[kEntries]; ++term) {
      if (term == terms[shared + 1] || (term % 2 == 0 && term != terms[shared])) continue;
      Past past{.terms = terms, .committed = shared};
      std::fill(past.terms.begin() + shared + 1, past.terms.end(), term);
      for (past.last = shared + 1; past.last <= kEntries; ++past.last) pasts.push_back(past);
    }
  }
  return pasts;
}

std::vector<Past> WithEverySnapshot(const std::vector<Past>& pasts) {
  std::vector<Past> all;
  for (Past past : pasts) {
    for (; past.snapshot <= past.committed; ++past.snapshot) all.push_back(past);
  }
  return all;
}

using Disks = std::array<const Disk*, kServers>;

// The whole condition: of each entry somebody has a good copy. Who has it, and what else is lost, does not matter.
bool Recoverable(const Disks& disks) {
  for (size_t i = 1; i <= kEntries; ++i) {
    auto good = [&](const Disk* disk) { return disk->has[i]; };
    if (std::none_of(disks.begin(), disks.end(), good)) return false;
  }
  return true;
}

bool IsOriginal(const Entry* entry, const Terms& terms, size_t index) {
  static const std::string kText = "entry ";
  return entry != nullptr && entry->term.value() == terms[index] && entry->payload->size() == kText.size() + 1 &&
         entry->payload->back() == static_cast<char>('0' + index);
}

// Everybody has and applied the four entries, and at least the new leader's first.
bool AllBack(SmallEnsemble& ensemble) {
  for (size_t i = 0; i < kServers; ++i) {
    if (!ensemble.At(i).damaged().empty() || ensemble.At(i).applied() <= LogIndex(kEntries)) return false;
  }
  return true;
}

// D5: what is new was committed by servers that hold all that is before it.
bool CommitIsHeld(SmallEnsemble& ensemble) {
  consensus::TestServer* leader = ensemble.Leader();
  if (leader == nullptr || leader->core().commit() <= LogIndex(kEntries)) return true;
  size_t whole = 0;
  for (size_t i = 0; i < kServers; ++i) {
    consensus::TestServer& server = ensemble.At(i);
    whole += server.damaged().empty() && server.synced() >= leader->core().commit() ? 1 : 0;
  }
  return whole >= 2;
}

class CorruptionMatrix : public testing::TestWithParam<size_t> {
 protected:
  // Starts three servers on these disks. Empty if all went as it must.
  std::string Run(Disks disks) {
    // Which server has which disk matters little (who campaigns first): every order has its turn.
    std::rotate(disks.begin(), disks.begin() + cases_ % 3, disks.end());
    if (cases_ % 2 == 1) std::swap(disks[0], disks[1]);
    SmallEnsemble ensemble(++cases_);
    for (size_t i = 0; i < kServers; ++i) {
      ensemble.At(i).SetFound(disks[i]->log, disks[i]->entries);
      ensemble.At(i).Start();
    }
    bool recoverable = Recoverable(disks);
    recovered_ += recoverable ? 1 : 0;
    std::string problem;
    // Three times the longest election timeout.
    for (int tick = 0; tick < 60 && problem.empty() && !(recoverable && AllBack(ensemble)); ++tick) {
      ensemble.Tick();
      if (!CommitIsHeld(ensemble)) problem = "something was committed that no majority holds";
    }
    if (problem.empty()) problem = Judge(ensemble, disks, recoverable);
    if (ensemble.invariants().violation()) problem = *ensemble.invariants().violation();
    if (problem.empty()) return problem;
    return problem + ": " + disks[0]->name + " " + disks[1]->name + " " + disks[2]->name;
  }

  // Either everybody has everything, or nobody led and what is left is still there for whoever brings a lost disk back.
  std::string Judge(SmallEnsemble& ensemble, const Disks& disks, bool recoverable) {
    if (recoverable && !AllBack(ensemble)) return "not all came back";
    if (!recoverable && ensemble.elections() != 0) return "led without the whole log";
    for (size_t number = 0; number < kServers; ++number) {
      const consensus::TestServer& server = ensemble.At(number);
      for (const Entry& entry : server.applied_entries()) {
        const size_t i = entry.index.value();
        if (i <= kEntries && !IsOriginal(&entry, terms_, i)) return "something else was applied";
      }
      for (size_t i = server.snapshot().index.value() + 1; i <= kEntries; ++i) {
        const bool due = recoverable || disks[number]->has[i];
        if (due && !IsOriginal(server.Record(LogIndex(i)), terms_, i)) return "a committed record is gone";
      }
    }
    return "";
  }

  const Terms terms_ = TermsOf(GetParam());
  size_t cases_ = 0;
  size_t recovered_ = 0;
};

// 3^12 = 531,441 ways, 91,881 when the order of the servers does not count.
TEST_P(CorruptionMatrix, EntriesComeBackIfEachHasAGoodCopyElseNobodyLeads) {
  std::vector<Disk> all = AllDisks({{.terms = terms_}});
  for (size_t a = 0; a < all.size(); ++a) {
    for (size_t b = a; b < all.size(); ++b) {
      for (size_t c = b; c < all.size(); ++c) ASSERT_EQ(Run({&all[a], &all[b], &all[c]}), "");
    }
  }
  EXPECT_EQ(cases_, 91881u);
  EXPECT_EQ(recovered_, 22033u);
}

// The same, but one of the three never had all four, or lost its end and the mark that would tell: a majority still
// knows what there was, so it makes no difference.
class CorruptionMatrixWithAnOddServer : public CorruptionMatrix {};

TEST_P(CorruptionMatrixWithAnOddServer, EntriesComeBackAllTheSame) {
  std::vector<Disk> all = AllDisks({{.terms = terms_}});
  std::vector<Past> pasts = {{.terms = terms_, .marked = false}};
  for (size_t last = 0; last < kEntries; ++last) pasts.push_back({.terms = terms_, .last = last});
  std::vector<Disk> odd = AllDisks(pasts);
  for (size_t a = 0; a < all.size(); ++a) {
    for (size_t b = a; b < all.size(); ++b) {
      for (const Disk& c : odd) ASSERT_EQ(Run({&all[a], &all[b], &c}), "");
    }
  }
  EXPECT_EQ(cases_, 3321u * 121u);
}

// Where terms are guessed (decision 0017), which is only for missing records. One of the three has a lost branch, and
// each a snapshot anywhere.
TEST_P(CorruptionMatrix, ALostBranchIsNeverAppliedAndNoSnapshotCostsAnEntry) {
  const std::vector<Found> ways = {Found::kGood, Found::kMissing};
  const std::vector<Disk> all = AllDisks(WithEverySnapshot({{.terms = terms_}}), ways);
  const std::vector<Disk> astray = AllDisks(WithEverySnapshot(LostBranches(terms_)), ways);
  for (size_t a = 0; a < all.size(); ++a) {
    for (size_t b = a; b < all.size(); ++b) {
      for (const Disk& c : astray) ASSERT_EQ(Run({&all[a], &all[b], &c}), "");
    }
  }
  EXPECT_GT(recovered_, 0u);
  EXPECT_LT(recovered_, cases_);
}

INSTANTIATE_TEST_SUITE_P(Terms, CorruptionMatrix, testing::Range<size_t>(0, 8));
INSTANTIATE_TEST_SUITE_P(Terms, CorruptionMatrixWithAnOddServer, testing::Values<size_t>(2, 7));

}  // namespace
}  // namespace synod::exhaustive
