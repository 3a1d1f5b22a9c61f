// What must be true of what the loads' clients saw. Pure: each says what is wrong, line by line, or nothing.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace synod::testing {

// Elements that clients added to a set, by their value, each of which was tried once.
struct ElementsSeen {
  std::set<std::string> acknowledged;
  std::set<std::string> unknown;   // may have been added
  std::vector<std::string> there;  // in the end, as found
};
// Every acknowledged element is there once, an unknown one at most once, and no other.
std::string JudgeElements(const ElementsSeen& seen);

// That a lock was held for certain, at every moment from `from` to `until`.
struct Tenure {
  int64_t token = 0;
  int64_t from = 0;
  int64_t until = 0;
  int holder = 0;
};
// No two at one time, and the later one has the greater token.
std::string JudgeTenures(std::vector<Tenure> tenures);

// One call on a list of elements: what was read, or the one that was appended. Every element ends with a blank, and was
// tried once.
struct ListCall {
  static constexpr int64_t kNever = INT64_MAX;
  std::string list;
  bool append = false;
  std::string elements;
  int64_t invoked = 0;
  int64_t returned = 0;  // kNever: nobody knows whether it was appended
};
// Every acknowledged element is in its list once, an unknown one at most once, and no other. What was read is a
// beginning of the list as it ended; and calls took effect one by one, each between its begin and its end.
std::string JudgeLists(const std::vector<ListCall>& calls, const std::map<std::string, std::string>& in_the_end);

// That somebody was given an item.
struct QueueTake {
  enum Completed { kNo, kPerhaps, kYes };
  int taker = 0;
  std::string item;
  int64_t claim = 0;  // rises each time the item is given away
  Completed completed = kNo;
};
// Items are "putter.number", each put once and in the order of the numbers.
struct QueueSeen {
  std::set<std::string> put;
  std::set<std::string> unknown;  // may have been put
  std::vector<QueueTake> takes;   // each taker's in their order
  int failed_takes = 0;           // any of which may have had an item in its hands for a while
  std::vector<std::string> left;  // in the end, as found
};
// Every item that was put is left or was completed, once, and is not given away after that. A taker gets the items of
// each putter in order, but for those that had been in the hands of others.
std::string JudgeQueue(const QueueSeen& seen);

// An acknowledged creation of a sequential znode. Each restore or forced recovery begins a new era.
struct EraWrite {
  int era = 0;
  std::string name;  // the sequence number, of fixed width
  int64_t czxid = 0;
  int64_t session = 0;
  bool may_be_lost = false;  // it was acknowledged after the restored backup began
};
// `writes` are in the order of their acknowledgement, and `there` has the czxid of each znode in the end. No other
// write is lost, and names, czxids (fencing tokens) and session ids are above all those of earlier eras, lost or not.
std::string JudgeEras(const std::vector<EraWrite>& writes, const std::map<std::string, int64_t>& there);

// Partition and offset.
using MessagePlace = std::pair<int32_t, int64_t>;
// What one consumer was given from the beginning on.
struct MessagesRead {
  std::map<MessagePlace, std::vector<std::string>> messages;
  std::string trouble;  // a log that ends before the place where it was read

  // What another one was given, which should be the same as far as both came.
  void Merge(const MessagesRead& other);
};
// Every acknowledged message stands in the log at its offset, and who read the log while it was written read the same.
// No offset is missing, none came twice.
std::string JudgeMessages(const std::map<MessagePlace, std::string>& acknowledged, const MessagesRead& log,
                          const MessagesRead& meanwhile);

// What a transactional copier made of one input partition.
struct CopySeen {
  // The output under read_committed: the offset of each input, or "aborted" from a transaction that was to be aborted.
  std::vector<std::string> output;
  int64_t position = 0;      // the group's committed offset
  int64_t acknowledged = 0;  // the highest position whose commit the copier saw succeed
};
// The output has each input below the position once and in order, and nothing else. No acknowledged commit is lost.
std::string JudgeCopy(const CopySeen& seen);

}  // namespace synod::testing
