#include "broker/share/session.h"

#include <algorithm>
#include <utility>

#include "broker/access/authorizer.h"
#include "coordinator/base/check.h"

namespace synod::broker::share {
namespace {

// Nothing wakes a fetch when a partition's error ends.
constexpr absl::Duration kWaitWithErrors = absl::Milliseconds(500);

// Clients retry after this code, or report the records as not acknowledged.
EntryResult NotStored() {
  return {ErrorCode::kNotLeaderOrFollower,
          "the acknowledgement may not be stored, because the leader changed or the ensemble did not answer; the "
          "records may be delivered again"};
}

}  // namespace

void Reply::Close() {
  if (--open_ == 0)
    world_.parts.loop->Post(world_.scope.Bind([self = shared_from_this()] { self->send_(self->lines); }));
}

Session::~Session() {
  world_.parts.replicas->deadlines()->Cancel(deadline_);
  for (const auto& [id, entry] : fetched_) entry.partition->Unwatch(holder_);
}

void Session::Begin(access::Subject subject) {
  EndFetch();
  subject_ = std::move(subject);
  settings_ = cluster::SettingsOfShareGroup(*world_.parts.options, *world_.parts.image, group_);
  std::erase_if(forgotten_, [this](const auto& entry) { return !entry.second->Holds(holder_); });
}

void Session::Add(const PartitionId& id) {
  if (Fetches(id)) return;
  fetched_.emplace(id, Entry{world_.Open(group_, id)}).first->second.partition->Watch(holder_, this);
  forgotten_.erase(id);
}

void Session::Forget(const PartitionId& id) {
  const auto node = fetched_.extract(id);
  if (node.empty()) return;
  const std::shared_ptr<SharePartition>& partition = node.mapped().partition;
  partition->Unwatch(holder_);
  if (partition->Holds(holder_)) forgotten_[id] = partition;
}

void Session::ForgetAll() {
  while (!fetched_.empty()) Forget(PartitionId(fetched_.begin()->first));
}

ErrorCode Session::CheckAccess(SharePartition* partition) const {
  const ErrorCode error = partition->CheckLeader();
  if (error != ErrorCode::kNone || !world_.parts.options->authorizer) return error;
  // The gate cannot decide this: a request does not name all partitions of its session, and ACLs change while it waits.
  const access::Authorizer authorizer(world_.parts.options, &world_.parts.image->acls());
  const auto may_read = [&](access::ResourceType type, const std::string& name) {
    return (authorizer.Granted(subject_, type, name) & access::Bit(access::AclOperation::kRead)) != 0;
  };
  if (!may_read(access::ResourceType::kTopic, partition->log_partition()->name().topic))
    return ErrorCode::kTopicAuthorizationFailed;
  return may_read(access::ResourceType::kGroup, group_) ? ErrorCode::kNone : ErrorCode::kGroupAuthorizationFailed;
}

void Session::Acknowledge(const PartitionId& id, const std::vector<Acknowledgement>& ranges,
                          const std::shared_ptr<Reply>& reply) {
  EntryResult& result = reply->lines[id].acknowledge;
  const std::shared_ptr<SharePartition> partition = world_.Open(group_, id);
  const auto renewals = static_cast<size_t>(std::ranges::count(ranges, AckType::kRenew, &Acknowledgement::type));
  if (const ErrorCode error = CheckAccess(partition.get()); error != ErrorCode::kNone) {
    result = {error};
  } else if (renewals > 0 && !settings_.renewals) {
    result = {ErrorCode::kInvalidRecordState, "the group has share.renew.acknowledge.enable=false"};
  } else if (!partition->Acknowledge(holder_, ranges, settings_)) {
    result = {ErrorCode::kInvalidRecordState,
              "the member does not hold all of these records: their locks have expired, or the leader has changed"};
  } else if (renewals < ranges.size()) {
    reply->Open();
    partition->WhenStored([reply, &result](bool stored) {
      if (!stored) result = NotStored();
      reply->Close();
    });
  }
}

void Session::Fetch(const FetchLimits& limits, std::shared_ptr<Reply> reply) {
  reply_ = std::move(reply);
  reply_->Open();
  demand_ = {holder_, limits.records, limits.strict};
  bytes_left_ = limits.bytes;
  bool done = limits.records <= 0;
  bool troubled = false;
  auto next = fetched_.upper_bound(last_served_);
  for (size_t left = fetched_.size(); left > 0 && demand_.records > 0; --left, ++next) {
    if (next == fetched_.end()) next = fetched_.begin();
    done |= Serve(next->first, &next->second);
    troubled |= next->second.told != ErrorCode::kNone || !next->second.partition->problem().ok();
  }
  if (done || limits.wait <= absl::ZeroDuration()) return EndFetch();
  wait_number_ = ++world_.waits;
  deadline_ = world_.parts.replicas->deadlines()->After(troubled ? std::min(limits.wait, kWaitWithErrors) : limits.wait,
                                                        [this] { EndFetch(); });
}

void Session::Offer(const PartitionId& id) {
  if (Serve(id, &fetched_.at(id))) EndFetch();
}

bool Session::Serve(const PartitionId& id, Entry* entry) {
  SharePartition& partition = *entry->partition;
  const ErrorCode error = CheckAccess(&partition);
  const bool is_news = std::exchange(entry->told, error) != error;
  if (error != ErrorCode::kNone) {
    // Only a new error ends the wait, or a client that keeps the partition would spin.
    reply_->lines[id].fetch = {error};
    return is_news;
  }
  const bool is_first = !demand_.served;
  if (!is_first && bytes_left_ == 0) return true;
  Loan loan;
  partition.Lend(settings_, &demand_, &bytes_left_, &loan);
  if (loan.deliveries.empty()) return false;
  if (is_first) last_served_ = id;
  Reply::Line& line = reply_->lines[id];
  line.fetch = {};
  line.loan = std::move(loan);
  reply_->Open();
  partition.WhenStored([world = &world_, reply = reply_, &line, &problem = partition.problem()](bool stored) {
    if (!stored) {
      line.loan = {};
      line.fetch = problem;
    }
    for (const Delivery& range : line.loan.deliveries)
      world->delivered += static_cast<uint64_t>(range.end - range.first);
    reply->Close();
  });
  return true;
}

void Session::EndFetch() {
  if (reply_ == nullptr) return;
  world_.parts.replicas->deadlines()->Cancel(deadline_);
  wait_number_ = 0;
  // Only a fetch without records reports problems, because they may have passed while it waited.
  for (auto entry = fetched_.begin(); !demand_.served && entry != fetched_.end(); ++entry) {
    const EntryResult& problem = entry->second.partition->problem();
    if (entry->second.told == ErrorCode::kNone && !problem.ok()) reply_->lines[entry->first].fetch = problem;
  }
  std::exchange(reply_, nullptr)->Close();
}

void Session::Close(const std::shared_ptr<Reply>& reply) {
  EndFetch();
  ForgetAll();
  for (const auto& [id, partition] : forgotten_) {
    if (!partition->Release(holder_) || reply == nullptr) continue;
    // The member may leave its group next, and a reset follow that.
    reply->Open();
    partition->WhenStored([reply](bool) { reply->Close(); });
  }
}

void Session::CheckInvariants() const {
  SYNOD_CHECK_EQ(reply_ != nullptr, wait_number_ != 0) << group_;
  for (const auto& [id, partition] : forgotten_) SYNOD_CHECK(!Fetches(id)) << group_;
}

}  // namespace synod::broker::share
