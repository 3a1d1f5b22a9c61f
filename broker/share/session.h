// One member's share session on one broker: the partitions that it fetches, and its waiting fetch.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "broker/access/acl_table.h"
#include "broker/share/share_partition.h"

namespace synod::broker::share {

// The outcome of a ShareFetch or ShareAcknowledge. It is sent, in a task of its own, once Close was called as often as
// Open.
class Reply : public std::enable_shared_from_this<Reply> {
 public:
  struct Line {
    EntryResult fetch;
    EntryResult acknowledge;
    Loan loan;
  };
  using Lines = std::map<PartitionId, Line>;

  Reply(ShareWorld* world, absl::AnyInvocable<void(const Lines&)> send) : world_(*world), send_(std::move(send)) {}
  void Open() { ++open_; }
  void Close();

  Lines lines;

 private:
  ShareWorld& world_;
  absl::AnyInvocable<void(const Lines&)> send_;
  size_t open_ = 0;
};

struct FetchLimits {
  int32_t records = 0;
  bool strict = false;
  size_t bytes = 0;
  absl::Duration wait;
};

// Loop thread only.
class Session final : private Borrower {
 public:
  Session(ShareWorld* world, Holder holder, std::string group)
      : world_(*world), holder_(holder), group_(std::move(group)) {}
  ~Session();
  Session(const Session&) = delete;

  // Before each request. A fetch that still waits is answered.
  void Begin(access::Subject subject);
  void Add(const PartitionId& id);
  // Its records there can still be acknowledged.
  void Forget(const PartitionId& id);
  void ForgetAll();
  void Acknowledge(const PartitionId& id, const std::vector<Acknowledgement>& ranges,
                   const std::shared_ptr<Reply>& reply);
  // Keeps `reply` open until it has records or a new error, or the wait is over.
  void Fetch(const FetchLimits& limits, std::shared_ptr<Reply> reply);
  // Releases all its records. A `reply` stays open until that is stored. Only the destructor may follow.
  void Close(const std::shared_ptr<Reply>& reply);

  bool Fetches(const PartitionId& id) const { return fetched_.contains(id); }
  size_t partitions() const { return fetched_.size() + forgotten_.size(); }
  const cluster::ShareSettings& settings() const { return settings_; }

  void CheckInvariants() const;

 private:
  struct Entry {
    std::shared_ptr<SharePartition> partition;
    ErrorCode told = ErrorCode::kNone;  // the last error of leadership or authorization
  };

  uint64_t wait_number() const override { return wait_number_; }
  void Offer(const PartitionId& id) override;
  ErrorCode CheckAccess(SharePartition* partition) const;
  // True: the fetch should not wait any longer.
  bool Serve(const PartitionId& id, Entry* entry);
  void EndFetch();

  ShareWorld& world_;
  const Holder holder_;
  const std::string group_;
  access::Subject subject_;
  cluster::ShareSettings settings_;  // as of the last request
  std::map<PartitionId, Entry> fetched_;
  std::map<PartitionId, std::shared_ptr<SharePartition>> forgotten_;  // in which it held records at the last request
  PartitionId last_served_;  // first in the last response with records; the next fetch begins after it

  // The present fetch.
  std::shared_ptr<Reply> reply_;
  Demand demand_;
  size_t bytes_left_ = 0;
  uint64_t wait_number_ = 0;
  Deadlines::Id deadline_;
};

}  // namespace synod::broker::share
