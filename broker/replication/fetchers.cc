#include "broker/replication/fetchers.h"

#include <cstddef>

#include "absl/strings/str_cat.h"
#include "broker/replication/follower.h"
#include "coordinator/base/check.h"

namespace synod::broker::replication {

void Fetchers::Update(Partition* partition, bool tell_anew) {
  if (partition->role() != Partition::Role::kFollower) return Remove(partition);
  const BrokerId leader = partition->leader();
  if (const auto now = fetched_from_.find(partition); now != fetched_from_.end()) {
    if (now->second == leader && !tell_anew) return;
    if (now->second != leader) Remove(partition);
  }
  std::unique_ptr<Fetcher>& fetcher = fetchers_[leader];
  if (fetcher == nullptr) fetcher = std::make_unique<Fetcher>(parts_, leader, progress_->registration().czxid);
  fetched_from_[partition] = leader;
  fetcher->Add(partition);
}

void Fetchers::Remove(Partition* partition) {
  const auto now = fetched_from_.find(partition);
  if (now == fetched_from_.end()) return;
  fetchers_[now->second]->Remove(partition);
  fetched_from_.erase(now);
}

std::optional<std::string> Fetchers::Stall(const Partition& partition) const {
  if (partition.role() != Partition::Role::kFollower || partition.follower().listed_in_sync()) return std::nullopt;
  const auto fetcher = fetchers_.find(partition.leader());
  if (fetcher == fetchers_.end() || fetcher->second->request_error().empty()) return partition.follower().Stall();
  return absl::StrCat("cannot fetch from broker ", partition.leader().value(), " (", fetcher->second->request_error(),
                      ")");
}

void Fetchers::DropIfIdle(BrokerId leader) {
  const auto fetcher = fetchers_.find(leader);
  if (fetcher != fetchers_.end() && fetcher->second->empty()) fetchers_.erase(fetcher);
}

void Fetchers::Clear() {
  fetchers_.clear();
  fetched_from_.clear();
}

void Fetchers::CheckInvariants(const HostedReplicas& hosted) const {
  size_t count = 0;
  hosted.ForEach([&](const Partition* partition) {
    const auto from = fetched_from_.find(partition);
    if (from == fetched_from_.end()) return;
    SYNOD_CHECK(partition->role() == Partition::Role::kFollower && partition->leader() == from->second)
        << partition->name().ToString() << " is fetched from a broker that it does not follow";
    const auto fetcher = fetchers_.find(from->second);
    SYNOD_CHECK(fetcher != fetchers_.end() && !fetcher->second->empty()) << partition->name().ToString();
    ++count;
  });
  SYNOD_CHECK_EQ(fetched_from_.size(), count);
  for (const auto& [leader, fetcher] : fetchers_) SYNOD_CHECK_EQ(fetcher->czxid(), progress_->registration().czxid);
}

}  // namespace synod::broker::replication
