// The consume-transform-produce process of CopyLoad, which is a mode of synod-chaos.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "tests/chaos/campaign/kafka_clients.h"

namespace synod::testing {

inline constexpr std::string_view kCopierMode = "--copier";
inline constexpr char kCopyTopic[] = "copies";

// A read_committed consumer in the copier's group.
std::unique_ptr<cli::KafkaClient> CopyConsumer(const LoadOptions& load);
// A producer with the copier's transactional id, which has fenced its predecessor and finished its transaction.
absl::StatusOr<std::unique_ptr<cli::KafkaClient>> CopyProducer(const LoadOptions& load);
// The group's stable offset in each input partition.
absl::StatusOr<cli::Offsets> CopyPositions(const LoadOptions& load, const cli::KafkaClient& consumer);

// The command line that starts a copier, beginning with kCopierMode.
std::vector<std::string> CopierArguments(const LoadOptions& load, uint64_t seed);
// Copies until it is killed, or exits with code 1 at the first error. `arguments` are those after kCopierMode.
// After each transaction it prints "committed BEGIN END POSITION..." or "aborted BEGIN END", in CampaignNow's time.
// Other lines show the progress of its start.
[[noreturn]] void RunCopier(const std::vector<std::string>& arguments);

}  // namespace synod::testing
