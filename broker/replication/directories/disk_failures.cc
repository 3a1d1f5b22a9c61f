#include "broker/replication/directories/disk_failures.h"

#include <vector>

#include "broker/cluster/features.h"

namespace synod::broker::replication {

bool DiskFailures::MayGoOffline(const absl::Status& why) const {
  // An older controller would ignore the report, and a start that can open nothing should say so at once (D14).
  const bool may = parts_.progress->registration().czxid == 0
                       ? parts_.directories->open_count() > 1
                       : cluster::IsInForce(*parts_.image, cluster::kLogDirsFeature);
  if (!may) parts_.on_fatal(why);
  return may;
}

void DiskFailures::OnOffline(const LogDirectory* directory) {
  std::vector<const Partition*> concerned;
  parts_.hosted->ForEachIn(directory, [&](const auto& partition) { concerned.push_back(partition.get()); });
  for (const Partition* const partition : concerned) TakeOffline(partition);
  parts_.offline->ReportSoon();
}

void DiskFailures::OnBroken(const Partition* partition) {
  // The next start must recover its log.
  LogDirectory::Contents* const contents = partition->directory()->contents();
  contents->clean = contents->all_opened = false;
  parts_.deadlines->After(absl::ZeroDuration(), [this, name = partition->name()] {
    const Partition* const hosted = parts_.hosted->Find(name);
    if (hosted != nullptr && hosted->broken()) TakeOffline(hosted);
  });
}

void DiskFailures::TakeOffline(const Partition* partition) {
  parts_.offline->OnClosed(*partition);
  parts_.clean_close->StopWaitingFor(partition);
  parts_.opener->Close(partition->name());
}

void DiskFailures::OnReopened() {
  parts_.directories->Reconcile();
  for (const TopicPartition& name : parts_.offline->TakeSuspects()) parts_.reopen(name);
  ReopenAfter({});
}

void DiskFailures::ReopenAfter(const TopicPartition& previous) {
  if (stopped_) return;
  const auto next = parts_.offline->all().upper_bound(previous);
  if (next == parts_.offline->all().end()) {
    parts_.on_all_tried();
    return parts_.offline->ReportSoon();
  }
  const TopicPartition name = next->first;
  parts_.reopen(name);
  parts_.deadlines->After(absl::Milliseconds(1), [this, name] { ReopenAfter(name); });
}

}  // namespace synod::broker::replication
