// Linearizable reads without the log (L9, thesis 6.4): the leader's rounds and the follower's questions. Pure
// bookkeeping; neither sends. Ids come from the core, which never gives one out twice.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "coordinator/raft/consensus/types.h"

namespace synod::consensus {

// Leader. A round serves all reads that waited when it began; those that come later need the next, because only answers
// to messages sent after a read came may confirm it. Rounds overlap while few reads are in flight. Under a higher load
// they wait for each other, so that each serves more reads with the same messages.
class ReadRounds {
 public:
  // Who asked: a local read (server 0), or the question of a follower.
  struct Read {
    ServerId asker;
    uint64_t id = 0;
  };

  struct Round {
    uint64_t id = 0;
    LogIndex index;
    std::vector<Read> reads;
  };
  static constexpr size_t kOverlappingReads = 4;

  void Add(Read read) { waiting_.push_back(read); }
  bool WantsRound() const { return !waiting_.empty() && in_flight_ < kOverlappingReads; }
  // Begins round `id` for all that wait; they may be served at `index`, the commit index now.
  void Start(uint64_t id, LogIndex index);
  // The ids of the newest and of the oldest round in flight; 0: there is none.
  uint64_t current() const { return rounds_.empty() ? 0 : rounds_.back().id; }
  uint64_t oldest() const { return rounds_.empty() ? 0 : rounds_.front().id; }
  // A majority has confirmed the oldest round, or a later one.
  Round Finish();
  // Leadership is lost: returns all reads, served by nobody.
  std::vector<Read> Abandon();

 private:
  std::vector<Read> waiting_;
  std::vector<Round> rounds_;
  size_t in_flight_ = 0;  // the reads of all rounds
};

// Follower. Reads that came since the last question share the next one.
class ReadQuestions {
 public:
  void Add(uint64_t read) { waiting_.push_back(read); }
  bool WantsQuestion() const { return !waiting_.empty(); }
  void Start(uint64_t question) { asked_.emplace(question, std::move(waiting_)), waiting_.clear(); }
  // The reads behind a question that was answered; empty if it is not (any more) open.
  std::vector<uint64_t> Finish(uint64_t question);
  // The leader changed: returns all reads, in the order they came.
  std::vector<uint64_t> Abandon();
  // Open questions, to be sent again under the same id: the answer was computed after the reads came all the same.
  std::vector<uint64_t> Open() const;

 private:
  std::vector<uint64_t> waiting_;
  std::map<uint64_t, std::vector<uint64_t>> asked_;
};

}  // namespace synod::consensus
