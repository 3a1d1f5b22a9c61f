#include "coordinator/server/service/backup_record_limit.h"

#include <optional>
#include <vector>

#include "coordinator/base/check.h"
#include "coordinator/base/quota_format.h"
#include "coordinator/base/znode_path.h"

namespace synod::service {
namespace {

// Empty for brokers without a chroot.
std::string_view HolderOfChroot(std::string_view chroot, const tree::DataTree& tree) {
  if (chroot.empty()) return {};
  std::string_view holder = chroot;
  while (ParentPath(holder) != "/" && !tree.Has(ChildPath(std::string(kQuotaRoot).append(holder), kLimitsName)))
    holder = ParentPath(holder);
  return holder;
}

std::vector<tree::PageEntry> StoredBackupRecords(const tree::DataTree& tree) {
  const tree::PageArgs page{.path = backup_records::kRootPath, .limit = backup_records::kAllRecordsMax};
  std::vector<tree::PageEntry> entries;
  bool more = false;
  tree::Stat root;
  if (tree.ListPage(access::Caller::Unrestricted(), page, &entries, &more, &root) != tree::Error::kOk) return {};
  return entries;
}

}  // namespace

bool BackupRecordLimit::Admit(std::string_view name, const backup_records::Subject& subject,
                              const tree::DataTree& tree) {
  const auto is_stored = [&tree](std::string_view record) {
    return tree.Has(ChildPath(backup_records::kRootPath, record));
  };
  const absl::Duration now = clock_.Monotonic();
  std::erase_if(admitted_at_,
                [&](const auto& entry) { return now - entry.second > kAdmittedFor || is_stored(entry.first); });
  if (is_stored(name) || admitted_at_.contains(std::string(name))) return true;

  const std::string_view holder = HolderOfChroot(subject.chroot, tree);
  size_t all = 0, of_holder = 0, of_subject = 0;
  const auto count = [&](std::string_view record) {
    ++all;
    const std::optional<backup_records::Subject> other = backup_records::SubjectOf(record);
    if (!other.has_value() || !other->topics || HolderOfChroot(other->chroot, tree) != holder) return;
    ++of_holder;
    of_subject += other == subject ? 1 : 0;
  };
  for (const tree::PageEntry& entry : StoredBackupRecords(tree)) count(entry.name);
  for (const auto& [record, at] : admitted_at_) count(record);
  // One too many for a chroot is allowed, because a backup creates its new record before it deletes the old one.
  if (of_subject > backup_records::kRecordsMax || all + kFreePerHeld * of_holder >= backup_records::kAllRecordsMax)
    return false;
  admitted_at_.emplace(name, now);
  SYNOD_CHECK_LE(admitted_at_.size(), backup_records::kAllRecordsMax);
  return true;
}

}  // namespace synod::service
