// Quotas as ZooKeeper stores them, shared by the servers and the clients. The quota of path P is the text in two
// znodes: kQuotaRoot + P + "/" + kLimitsName, and the same with kUsageName.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace synod {

inline constexpr std::string_view kQuotaRoot = "/zookeeper/quota";
inline constexpr std::string_view kLimitsName = "zookeeper_limits";
inline constexpr std::string_view kUsageName = "zookeeper_stats";

// -1 means no limit.
struct QuotaLimits {
  int64_t count = -1;
  int64_t bytes = -1;
  int64_t count_hard = -1;
  int64_t byte_hard = -1;

  // A hard limit takes precedence over the soft one.
  int64_t EffectiveCount() const { return count_hard >= 0 ? count_hard : count; }
  int64_t EffectiveBytes() const { return byte_hard >= 0 ? byte_hard : bytes; }
  bool operator==(const QuotaLimits&) const = default;
};

// "count=N,bytes=M", or with hard limits "count=N,bytes=M=;byteHardLimit=X;countHardLimit=Y".
std::string QuotaLimitsText(const QuotaLimits& limits);
// "count=N,bytes=M".
std::string QuotaUsageText(uint64_t count, uint64_t bytes);
// Parses either text. Fields are separated by "," or ";" and may come in any order. A missing or malformed field means
// no limit, because any client can store any text. The state machine calls this, so its results must never change.
QuotaLimits ParseQuotaLimits(std::string_view text);

}  // namespace synod
