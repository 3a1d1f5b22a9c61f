#include "coordinator/state/tree/quota_tracker.h"

#include <utility>

#include "coordinator/base/check.h"

namespace synod::tree {

QuotaTracker::Usage QuotaTracker::UsageOf(Handle node) const {
  if (node == kNoHandle) return {};
  Usage usage{1, NodeStore::Fields(store_.at(node)).data.size()};
  if (const Directory* d = store_.directory(node); d != nullptr) {
    usage.count += d->descendants;
    usage.bytes += d->descendant_bytes;
  }
  return usage;
}

Error QuotaTracker::Check(const ChangeContext& context, std::string_view path, Handle node, Handle parent,
                          int64_t count_growth, int64_t bytes_growth, std::optional<QuotaExcess>* excess) const {
  // Only the quota of the longest matching prefix applies.
  const QuotaLimits* limits = node == kNoHandle ? limits_.Find(path) : nullptr;
  std::string holder(path);
  Handle above = kNoHandle;
  if (limits == nullptr) {
    above = node == kNoHandle ? parent : node;
    while (above != kNoHandle && (store_.at(above).flags & Znode::kQuota) == 0) above = store_.at(above).parent;
    if (above == kNoHandle) return Error::kOk;
    holder = store_.Path(above);
    limits = limits_.Find(holder);
    SYNOD_CHECK(limits != nullptr);
  }
  Usage usage = UsageOf(above);
  QuotaExcess after;
  after.path = std::move(holder);
  after.count = static_cast<int64_t>(usage.count) + count_growth;
  after.bytes = static_cast<int64_t>(usage.bytes) + bytes_growth;
  after.count_limit = limits->EffectiveCount();
  after.bytes_limit = limits->EffectiveBytes();
  bool count_exceeded = count_growth > 0 && after.count_limit >= 0 && after.count > after.count_limit;
  bool bytes_exceeded = bytes_growth > 0 && after.bytes_limit >= 0 && after.bytes > after.bytes_limit;
  if (context.enforce_quota &&
      ((count_exceeded && limits->count_hard >= 0) || (bytes_exceeded && limits->byte_hard >= 0))) {
    return Error::kQuotaExceeded;
  }
  if (count_exceeded || bytes_exceeded) *excess = std::move(after);
  return Error::kOk;
}

void QuotaTracker::OnCreated(Handle handle, std::string_view path) {
  Znode& node = store_.at(handle);
  if (!limits_.empty() && limits_.Find(path) != nullptr) node.flags |= Znode::kQuota;
  if ((node.flags & Znode::kLimits) != 0) LimitsChanged(handle, path, true);
}

void QuotaTracker::LimitsChanged(Handle limits, std::string_view path, bool exists) {
  std::string_view target = QuotaTarget(path, kLimitsName);
  bool registered = false;
  if (exists) {
    registered = limits_.Set(target, ParseQuotaLimits(NodeStore::Fields(store_.at(limits)).data));
  } else {
    limits_.Erase(target);
  }
  if (Handle node = table_.Find(target); node != kNoHandle) {
    uint8_t& flags = store_.at(node).flags;
    flags = registered ? flags | Znode::kQuota : flags & ~Znode::kQuota;
  }
}

const std::string& QuotaTracker::UsageText(Handle node) const {
  auto [text, added] = usage_texts_.try_emplace(node);
  if (added) {
    Usage usage = UsageOf(table_.Find(QuotaTarget(store_.Path(node), kUsageName)));
    text->second = QuotaUsageText(usage.count, usage.bytes);
  }
  return text->second;
}

Stat QuotaTracker::ShownStat(Handle node) const {
  Stat stat = store_.StatOf(node);
  if ((store_.at(node).flags & Znode::kUsage) != 0) stat.data_length = static_cast<int32_t>(UsageText(node).size());
  return stat;
}

std::optional<std::string_view> QuotaTracker::ShownData(Handle handle) const {
  const Znode& node = store_.at(handle);
  if ((node.flags & Znode::kUsage) != 0) return UsageText(handle);
  if (node.null_data()) return std::nullopt;
  return NodeStore::Fields(node).data;
}

}  // namespace synod::tree
