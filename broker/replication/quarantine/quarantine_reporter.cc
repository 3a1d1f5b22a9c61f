#include "broker/replication/quarantine/quarantine_reporter.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"

namespace synod::broker::replication {
namespace {

constexpr absl::Duration kReportRetry = absl::Seconds(1);
constexpr size_t kMaxReportsPerWrite = 200;

}  // namespace

void QuarantineReporter::Report(bool image_changed) {
  for (const auto& directory : *parts_.directories) report_due_ |= directory->quarantine()->TakeChanged();
  report_due_ |= image_changed;
  WriteReports();
}

cluster::QuarantineReports QuarantineReporter::WantedReports() const {
  cluster::QuarantineReports wanted;
  const Quarantine::Contents contents = parts_.directories->quarantined();
  if (contents.empty()) return wanted;
  std::map<TopicId, TopicId> former_ids;  // of undeleted topics; the journal has those
  for (const auto& [id, tombstone] : parts_.image->tombstones()) {
    if (tombstone.kept.has_value() && !tombstone.kept->new_id.empty()) former_ids[tombstone.kept->new_id] = id;
  }
  for (const auto& [key, log] : contents) {
    const auto& [id, name] = key;
    cluster::QuarantineReport& report = wanted[{parts_.self, id}];
    if (report.partitions.empty()) report = {name.topic, parts_.registration->log_dir_id, {}};
    if (report.topic != name.topic) continue;
    Quarantine::Log& reported = report.partitions[name.partition] = log;
    // The last leader has every acknowledged record, even if it wrote nothing in its epoch (K12).
    const TopicId& journaled = former_ids.contains(id) ? former_ids.at(id) : id;
    const cluster::JournalEntry& entry = parts_.directories->journal().Latest({journaled, name.partition});
    if (entry.leader == parts_.self && log.end_offset > 0) reported.last_epoch = std::max(log.last_epoch, entry.epoch);
  }
  return wanted;
}

void QuarantineReporter::WriteReports() {
  if (!report_due_ || reporting_ || parts_.image->zxid() < reported_zxid_) return;
  const cluster::QuarantineReports wanted = WantedReports();
  const cluster::QuarantineReports& reported = parts_.image->quarantine_reports();
  std::vector<cluster::Write> writes;
  for (const auto& [key, report] : reported) {
    if (key.first == parts_.self && !wanted.contains(key) && parts_.directories->all_open() &&
        writes.size() < kMaxReportsPerWrite)
      writes.push_back(cluster::Write::DeleteTree(cluster::QuarantineReportPath(key.first, key.second)));
  }
  size_t bytes = 0;
  for (const auto& [key, report] : wanted) {
    if (const auto known = reported.find(key); known != reported.end() && known->second == report) continue;
    std::string data = cluster::EncodeQuarantineReport(report);
    bytes += data.size();
    if (!writes.empty() && (writes.size() >= kMaxReportsPerWrite || bytes > cluster::Store::kMaxBytes)) break;
    writes.push_back(cluster::Write::Put(cluster::QuarantineReportPath(key.first, key.second), std::move(data)));
    writes.back().make_parents = true;
  }
  // It stays due until the image shows no difference.
  report_due_ = reporting_ = !writes.empty();
  if (!reporting_) return;
  parts_.store->Commit(std::move(writes), scope_.Bind([this](const cluster::WriteOutcome& outcome) {
    const bool done = outcome.result == cluster::WriteResult::kDone;
    if (done) reported_zxid_ = outcome.zxid;
    parts_.loop->PostAfter(done ? absl::ZeroDuration() : kReportRetry, scope_.Bind([this] {
      reporting_ = false;
      WriteReports();
    }));
  }));
}

}  // namespace synod::broker::replication
