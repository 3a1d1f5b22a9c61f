// What one reader wants of the partitions of this broker, and the answer as soon as there is one (specification,
// section 13).
//
// A session with an id continues from request to request (KIP-227). It looks only at its dirty entries, so idle
// partitions cost nothing. A follower gets each answer once. A consumer gets it until it asks for something else,
// and an entry of its session is clean only while a full fetch would repeat what it was last told (B36).
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "broker/access/acl_table.h"
#include "broker/handlers/dispatch/handler.h"
#include "broker/handlers/records/data_parts.h"
#include "broker/handlers/records/leader_check.h"
#include "broker/protocol/messages.h"

namespace synod::broker::handlers {

// The first version of Fetch that identifies topics by id.
inline constexpr int16_t kFetchByTopicId = 13;

// Who reads, and how far.
struct Reader {
  enum class Kind : uint8_t {
    kConsumer,  // as far as its isolation level allows, from the leader or a follower in its rack
    kFollower,  // up to the end; its offsets say what it has
    kDebugger,  // the same, from any replica
    kVerifier   // up to the end, from any replica; it names a broker id, and so needs a replica's permission
  };
  bool reads_to_end() const { return kind == Kind::kFollower || kind == Kind::kVerifier; }
  bool needs_leader() const { return kind == Kind::kConsumer || kind == Kind::kFollower; }

  Kind kind = Kind::kConsumer;
  BrokerId broker = kNoBroker;    // kFollower
  int64_t czxid = 0;              // kFollower: of its registration
  bool serves_consumers = false;  // kFollower
};

// Loop thread only. Held by shared_ptr: a request that waits keeps it alive.
class FetchSession : public std::enable_shared_from_this<FetchSession> {
 public:
  // `records` is where answers are put together, by one session at a time. `id` 0: it lives for one request.
  FetchSession(const DataParts& parts, std::shared_ptr<std::string> records, const Reader& reader, int32_t id)
      : parts_(parts), records_(std::move(records)), reader_(reader), id_(id) {}
  ~FetchSession();
  FetchSession(const FetchSession&) = delete;

  const Reader& reader() const { return reader_; }
  int32_t id() const { return id_; }
  int32_t next_epoch() const { return next_epoch_; }

  size_t partitions() const { return entries_.size(); }

  // Takes the epoch and the partitions of the next request. One that still waits is answered first, with nothing.
  void Update(const protocol::FetchRequest& request);
  // Answers the request that Update has just taken. If this is not called, the next response makes up for it.
  void Serve(const RequestInfo& info, const protocol::FetchRequest& request, Respond<protocol::FetchResponse> respond);
  // Answers the request that waits, if any, with nothing.
  void AnswerEmpty(ErrorCode error = ErrorCode::kNone);
  void CheckInvariants() const;

 private:
  using Wish = protocol::FetchRequest::Topics::Partitions;
  using Answer = protocol::FetchResponse::Responses::Partitions;
  struct Entry final : replication::PartitionObserver {
    void OnChange(Change change) override { session->OnChange(this, change); }

    FetchSession* session = nullptr;
    TopicId topic_id;   // from version 13 on
    std::string topic;  // before
    Wish wish;
    replication::Partition* partition = nullptr;  // null: not hosted here
    bool watching = false;
    bool accepted =
        false;  // where it goes on was found good, and a follower's offset was noted; or an error says why not
    bool satisfied = false;        // it has an answer, and has not said where it goes on
    bool dirty = false;            // in dirty_
    bool doubtful = false;         // a consumer is beyond our log, but another broker may lead by now
    bool denied = false;           // by the ACLs
    bool on_follower = false;      // a consumer reads from this broker, which does not lead
    BrokerId sent_to = kNoBroker;  // the replica that the consumer is to read from instead
    ErrorCode error = ErrorCode::kNone;
    log::EpochEnd diverging;  // end_offset -1: its log agrees with ours
    int64_t told_high_watermark = -1;
    int64_t told_stable = -1;
    int64_t told_start = -1;
    uint64_t turn = 0;  // a consumer's entries are read in this order
  };
  using Key = std::tuple<TopicId, std::string, int32_t>;

  bool for_follower() const { return reader_.kind == Reader::Kind::kFollower; }
  void Put(const TopicId& topic_id, const std::string& topic, const Wish& wish);
  void Forget(const protocol::FetchRequest& request);
  void Watch(Entry* entry);
  void Unwatch(Entry* entry);
  void OnChange(Entry* entry, replication::PartitionObserver::Change change);
  void MarkDirty(Entry* entry);
  // Before a wait. A session with an id watches each partition as soon as it has located it.
  void WatchAll();
  // Stops watching, and has every entry authorized, located and accepted again.
  void InvalidateAll();

  // Finds out whether the reader can go on from where it says.
  void Accept(Entry* entry);
  ErrorCode CheckAcls(const Entry& entry) const;
  ErrorCode Locate(Entry* entry);
  // Sets the entry's error if the log has held a transaction and the reader is a follower of an older release.
  void RefuseOldFollower(Entry* entry) const;
  // Asks the ensemble about the doubtful entries, once for each request. True until it has answered.
  bool AwaitsLeaderCheck();
  bool LeadsForCertain(const replication::Partition& partition) const;
  void CompareLogs(Entry* entry);
  void AcceptAll();
  int64_t LimitOf(const Entry& entry) const;
  size_t ReadableBytes(const Entry& entry) const;
  // Whether what is sent for it counts against leader.replication.throttled.rate.
  bool IsThrottled(const Entry& entry) const;
  bool AwaitsAdmission(const Entry& entry) const;
  void LookWhenThrottleAllows();
  // There is reason to answer before the time is up.
  bool IsReady();
  void LookSoon();

  // fetch_session_response.cc
  // Unless the disk or the ensemble must be waited for: then soon.
  void AnswerNow();
  void Load(const replication::Partition& partition);
  // Whether the entry belongs in the answer. `left`: bytes that there is room for; `found`: one partition had records.
  bool Fill(Entry* entry, Answer* answer, size_t* left, bool* found);
  // Records what a consumer is told, and moves an entry with records to the end of the order.
  void NoteSent(Entry* entry, const Answer& answer);
  // Whether a consumer's entry can have no news until its partition reports a change.
  bool IsIdle(const Entry& entry) const;
  void DropIdleEntries();
  // Into records_, or, if they can stay in their file, into `answer`. As PartitionLog::Read.
  absl::StatusOr<size_t> ReadRecords(const Entry& entry, size_t max_bytes, bool at_least_one, Answer* answer);
  void Hint(const Entry& entry, Answer* answer, protocol::FetchResponse* response) const;
  void Describe(const Entry& entry, Answer* answer) const;

  const DataParts parts_;
  const std::shared_ptr<std::string> records_;
  const Reader reader_;
  const int32_t id_;
  int32_t next_epoch_ = 0;
  std::map<Key, std::unique_ptr<Entry>> entries_;
  std::vector<Entry*> dirty_;  // those that the next response may be about
  uint64_t last_turn_ = 0;
  uint64_t requests_ = 0;
  std::optional<access::Subject> subject_;  // set if the session applies the ACLs itself
  uint64_t acl_generation_ = 0;

  // The request that waits, if respond_ is set.
  RequestInfo info_;
  Respond<protocol::FetchResponse> respond_;
  bool incremental_ = false;
  size_t min_bytes_ = 0;
  size_t max_bytes_ = 0;
  replication::Isolation isolation_ = replication::Isolation::kReadUncommitted;
  std::string rack_;  // of a consumer, if replicas are selected by rack
  bool knows_transactions_ = false;
  bool for_link_ = false;
  Deadlines::Id deadline_;
  bool looking_soon_ = false;
  bool waits_for_throttle_ = false;
  bool loading_ = false;    // something that was not in memory
  int loading_rounds_ = 0;  // for the request that waits
  bool checking_leaders_ = false;
  std::optional<LedEpochs> led_;  // the result of that check
};

}  // namespace synod::broker::handlers
