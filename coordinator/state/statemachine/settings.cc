#include "coordinator/state/statemachine/settings.h"

#include <algorithm>
#include <charconv>

#include "coordinator/access/tenant_limits.h"

namespace synod::statemachine {
namespace {

// 0 if there is none.
int64_t LeadingNumber(std::string_view text) {
  int64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return std::max<int64_t>(number, 0);
}

}  // namespace

void Settings::Set(std::string_view name, std::string_view value) {
  if (name == kSuperDigestSetting) {
    super_digest = std::string(value);
  } else if (name == kSkipAclSetting) {
    skip_acl = value == "yes";
  } else if (name == kEnforceQuotaSetting) {
    enforce_quota = value != "no";
  } else if (name == kExtendedTypesSetting) {
    extended_types = value != "no";
  } else if (name == kHistoryFloorSetting) {
    history_floor = LeadingNumber(value);
  } else if (name == kRestorePointSetting) {
    restore_zxid = LeadingNumber(value);
    restore_gaps = static_cast<uint64_t>(LeadingNumber(value.substr(value.find(' ') + 1)));
  } else if (name == kMirrorSetting) {
    mirror = MirrorState::Decode(value);
  } else if (name == kTenantLimitsSetting) {
    tenant_limits = std::make_shared<const access::TenantLimits>(access::TenantLimits::Decode(value));
    if (tenant_limits->empty()) tenant_limits = nullptr;
  }
}

}  // namespace synod::statemachine
