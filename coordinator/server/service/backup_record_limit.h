// Bounds the records that clients other than administrators create for backups of topics (P10). No quota covers them.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>

#include "absl/time/time.h"
#include "coordinator/base/clock.h"
#include "coordinator/server/backup_records/record.h"
#include "coordinator/state/tree/data_tree.h"

namespace synod::service {

// A client can make any number of chroots in its own subtree. So the records also count for a holder: the subtree with
// a quota that includes their chroot, or else its top-level znode. The largest holders are refused first.
//
// A create is checked before it is applied, so those that this server has admitted count too, for a while.
class BackupRecordLimit {
 public:
  // A holder gets another record only if this many times as many as it has stay free.
  static constexpr size_t kFreePerHeld = 8;
  static constexpr absl::Duration kAdmittedFor = absl::Minutes(1);

  explicit BackupRecordLimit(const Clock* clock) : clock_(*clock) {}

  // Whether the record `name` may be created. REQUIRES: it is the name of a record of `subject`.
  bool Admit(std::string_view name, const backup_records::Subject& subject, const tree::DataTree& tree);

 private:
  const Clock& clock_;
  std::map<std::string, absl::Duration> admitted_at_;  // by name; at most kAllRecordsMax
};

}  // namespace synod::service
