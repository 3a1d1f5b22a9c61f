// What the ensemble has agreed on besides the tree (L4): read by apply and by reads, changed by SetSettingOp alone.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "coordinator/state/statemachine/mirror_state.h"

namespace synod::access {
class TenantLimits;
}

namespace synod::statemachine {

// Names as in SetSettingOp; values as text, empty or missing: the default.
inline constexpr std::string_view kSuperDigestSetting = "super_digest";
inline constexpr std::string_view kSkipAclSetting = "skip_acl";
inline constexpr std::string_view kEnforceQuotaSetting = "enforce_quota";
inline constexpr std::string_view kExtendedTypesSetting = "extended_types";
// The server lines, one per line without a newline at the end. Setting it writes them and a line "version=ZXID" (hex,
// of the command that set it) into /zookeeper/config, as a change of data that keeps version -1 (specs: ZooKeeper
// protocol, section 17). Empty: the node's data is empty.
inline constexpr std::string_view kMembershipSetting = "membership";
// An encoded RosterState (M1). Once it is set, only a membership change may set kMembershipSetting.
inline constexpr std::string_view kRosterSetting = "roster";
// The zxid, in decimal, to which the last restore, recovery or import jumped (K5). Missing: there was none.
inline constexpr std::string_view kHistoryFloorSetting = "history_floor";
// "ZXID GAP" in decimal: the floor of the last restore or recovery, and the sum of the gaps of all of them (K7).
inline constexpr std::string_view kRestorePointSetting = "restore_point";
// An encoded MirrorState (Z2). Only the mirror's operations set it.
inline constexpr std::string_view kMirrorSetting = "mirror";
// Encoded access::TenantLimits (L16).
inline constexpr std::string_view kTenantLimitsSetting = "tenant_limits";

struct Settings {
  std::string super_digest;    // "user:base64": that digest identity bypasses every ACL; empty: nobody does
  bool skip_acl = false;       // "yes": no ACL is looked at
  bool enforce_quota = true;   // "no": hard quotas only warn
  bool extended_types = true;  // "no": TTL nodes are refused with kUnimplemented
  int64_t history_floor = 0;
  int64_t restore_zxid = 0;
  uint64_t restore_gaps = 0;
  MirrorState mirror;
  std::shared_ptr<const access::TenantLimits> tenant_limits;  // null: none. Every change makes a new object

  // Takes the setting over if it is one of these; an unknown name changes nothing here.
  void Set(std::string_view name, std::string_view value);
};

}  // namespace synod::statemachine
