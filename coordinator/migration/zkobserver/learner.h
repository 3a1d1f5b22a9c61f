// ZooKeeper's learner protocol on one connection, as an observer speaks it. It has no thread, socket or clock.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "coordinator/migration/zkobserver/observer.h"
#include "coordinator/migration/zkobserver/stream.h"

namespace synod::zkobserver {

enum class PacketType : int32_t {
  kRequest = 1,
  kProposal = 2,
  kAck = 3,
  kCommit = 4,
  kPing = 5,
  kSync = 7,
  kInform = 8,
  kCommitAndActivate = 9,
  kNewLeader = 10,
  kUpToDate = 12,
  kDiff = 13,
  kTrunc = 14,
  kSnap = 15,
  kObserverInfo = 16,
  kLeaderInfo = 17,
  kAckEpoch = 18,
  kInformAndActivate = 19,
};

std::string EncodePacket(PacketType type, int64_t zxid, std::optional<std::string_view> data = std::nullopt);

// What outlives a connection.
struct History {
  std::optional<int64_t> zxid;  // of the last delivered commit or snapshot
  int64_t epoch = 0;            // of the last leader
  bool needs_snapshot = false;  // a DIFF has failed
  std::vector<SourceServer> servers;
  int64_t leader_zxid = 0;  // of the latest PING or commit
};

// After an error the connection must be closed.
class Learner {
 public:
  // Takes an event and roughly the memory that it needs. An error ends the connection, and the event is not delivered.
  using Deliver = std::function<absl::Status(Event event, size_t bytes)>;

  // All pointers outlive this. `peer` is the server that `stream` is connected to.
  Learner(const ObserverOptions* options, SourceServer peer, Stream* stream, History* history, Deliver deliver);

  // Exchanges OBSERVERINFO and LEADERINFO. FailedPrecondition: the leader is older than one that was followed.
  // InvalidArgument: the peer speaks another protocol. Unauthenticated: it speaks TLS.
  absl::Status Greet();
  // Reads until UPTODATE, then delivers Attached and the commits of a DIFF.
  absl::Status Synchronize();
  // Reads and handles one more packet.
  absl::Status Step();

  absl::Status RequestSync(uint64_t request, bool await_ping);
  // Names these sessions in every PING answer. Once attached, it sends one at once.
  absl::Status KeepAlive(const zkdata::Image::Sessions& sessions);

  // Attaching again cannot help after the last error.
  bool fatal() const { return fatal_; }
  bool got_snapshot() const { return got_snapshot_; }

 private:
  struct Packet {
    PacketType type = PacketType::kPing;
    int64_t zxid = 0;
    std::string data;
  };
  struct SyncRequest {
    uint64_t number = 0;
    bool await_ping = false;
  };

  absl::StatusOr<Packet> ReadPacket();
  absl::Status ReadSnapshot(int64_t zxid);
  absl::Status OnTrunc(int64_t zxid);
  absl::Status OnCommit(int64_t zxid, std::string_view payload);
  absl::Status OnReconfig(const Packet& packet);
  absl::Status OnConfiguration(std::string_view text);
  absl::Status OnUpToDate();
  absl::Status OnPing(int64_t zxid);
  absl::Status SendPing(int64_t zxid);
  absl::Status OnSync();
  absl::Status Fatal(absl::Status status);
  SourceServer IdentifyLeader() const;

  const ObserverOptions& options_;
  const SourceServer peer_;
  Stream& stream_;
  History& history_;
  const Deliver deliver_;

  int64_t epoch_ = 0;
  bool acknowledged_ = false;  // NEWLEADER
  bool attached_ = false;
  bool fatal_ = false;
  bool got_snapshot_ = false;
  std::optional<int64_t> last_;     // the last commit; after a SNAP, nullopt until the first
  std::optional<Packet> proposal_;  // its COMMIT follows at once

  // Held back until UPTODATE: a leader without a quorum shows its uncommitted tail as committed.
  std::optional<zkdata::Image> image_;
  int64_t snapshot_zxid_ = 0;
  std::optional<uint64_t> digest_;
  Commits diff_;
  size_t diff_bytes_ = 0;
  std::vector<SourceServer> servers_;

  std::string ping_answer_;
  std::deque<SyncRequest> unanswered_;
  std::vector<uint64_t> awaiting_ping_;
};

}  // namespace synod::zkobserver
