// Counts the recent load of this server by path and by client.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "absl/time/time.h"
#include "coordinator/base/random.h"
#include "coordinator/server/service/admin/inspection.h"
#include "coordinator/server/service/admin/load_sketch.h"
#include "coordinator/server/service/request.h"

namespace synod::service {

struct LoadSource {
  SessionId session;         // 0: none
  std::string_view address;  // without port
};

// Each measure is sampled separately, so that a few writes or large replies are not lost among many small reads. An
// operation that is not sampled costs a few additions. Memory is bounded by the number and size of the sketches.
class LoadMeter {
 public:
  static constexpr absl::Duration kPeriod = absl::Seconds(2);
  static constexpr absl::Duration kWindow = absl::Seconds(10);

  LoadMeter(bool enabled, absl::Duration now);
  LoadMeter(const LoadMeter&) = delete;
  LoadMeter& operator=(const LoadMeter&) = delete;

  void OnRead(const LoadSource& source, const Operation& operation, const Reply& reply) {
    if (!enabled_) return;
    const auto* get = std::get_if<GetData>(&operation);  // so cheap that a call would be measurable
    if (get == nullptr) return CountRead(source, operation, reply);
    CountOperation(kReads, source, get->path, reply.data ? reply.data->size() : 0);
  }
  void OnWrite(const LoadSource& source, const Operation& operation) {
    if (enabled_) CountWrite(source, operation);
  }
  // A watch was set or fired.
  void OnWatch(const LoadSource& source, std::string_view path, size_t data_bytes = 0) {
    if (!enabled_) return;
    Count(kWatches, 1, source, path);
    Count(kBytes, data_bytes, source, path);
  }

  // Moves the window. Call several times per kPeriod.
  void Advance(absl::Duration now);
  // The clients have neither port nor identities.
  LoadReport Report(LoadOrder order, size_t limit, absl::Duration now);
  size_t memory_bytes() const;

 private:
  enum Measure : uint8_t { kReads, kWrites, kBytes, kWatches, kMeasures };
  // Sketch i < kPathLevels counts the ancestors i levels above the paths.
  static constexpr size_t kPathLevels = 3;
  static constexpr size_t kClients = kPathLevels;
  struct Period {
    absl::Duration start;
    std::array<LoadSampler, kMeasures> samplers = {};
    std::array<std::array<HeavyKeys, kPathLevels + 1>, kMeasures> sketches = {};
  };
  struct Row {
    std::string_view key;
    LoadRates rates;
  };

  void CountRead(const LoadSource& source, const Operation& operation, const Reply& reply);
  void CountWrite(const LoadSource& source, const Operation& operation);
  [[gnu::always_inline]] void CountOperation(Measure measure, const LoadSource& source, std::string_view path,
                                             size_t data_bytes) {
    Count(measure, 1, source, path);
    Count(kBytes, path.size() + data_bytes, source, path);
  }
  [[gnu::always_inline]] void Count(Measure measure, uint64_t amount, const LoadSource& source, std::string_view path) {
    if (const uint64_t weight = current_->samplers[measure].Offer(amount, random_))
      Record(measure, weight, source, path);
  }
  [[gnu::noinline]] void Record(Measure measure, uint64_t weight, const LoadSource& source, std::string_view path);
  // One sketch over all periods and measures, in no particular order.
  std::vector<Row> Merge(size_t sketch, double seconds) const;
  std::vector<PathLoad> BusiestPaths(LoadOrder order, size_t limit, double seconds) const;
  std::vector<ClientLoad> BusiestClients(LoadOrder order, size_t limit, double seconds) const;

  const bool enabled_;
  Random random_{1};
  std::deque<Period> periods_;  // oldest first; never empty
  Period* current_;             // the last one
  std::string client_key_;      // reused, to save allocations
};

}  // namespace synod::service
