// What load accounting costs per operation and per report. The arguments are operations per second and distinct paths.
#include <benchmark/benchmark.h>

#include <string>
#include <vector>

#include "absl/strings/str_format.h"
#include "coordinator/server/service/admin/load_meter.h"

namespace synod::service {
namespace {

// Operations of 16 sessions with 100 bytes of data, on a simulated clock.
class Workload {
 public:
  Workload(const benchmark::State& state, bool write) : per_second_(state.range(0)), write_(write) {
    reply_.data = std::string(100, 'x');
    for (int64_t i = 0; i < state.range(1); ++i) {
      const std::string path = absl::StrFormat("/app/d%04d/node-%011d", i % 1000, i);
      operations_.push_back(write ? Operation(SetDataOp{path, reply_.data, -1}) : Operation(GetData{path}));
    }
  }
  void Next() {
    if (--left_in_second_ <= 0) {
      left_in_second_ = per_second_;
      meter_.Advance(now_ += absl::Seconds(1));
    }
    if (++next_ == operations_.size()) next_ = 0;
    const LoadSource source{SessionId(1 + (left_in_second_ & 15)), "10.0.0.1"};
    if (write_) return meter_.OnWrite(source, operations_[next_]);
    meter_.OnRead(source, operations_[next_], reply_);
  }
  LoadReport Report() { return meter_.Report(LoadOrder::kOperations, 100, now_); }

 private:
  const int64_t per_second_;
  const bool write_;
  std::vector<Operation> operations_;
  Reply reply_;
  size_t next_ = 0;
  int64_t left_in_second_ = 0;
  absl::Duration now_;
  LoadMeter meter_{true, absl::ZeroDuration()};
};

void Count(benchmark::State& state, bool write) {
  Workload workload(state, write);
  while (state.KeepRunning()) workload.Next();
}
BENCHMARK_CAPTURE(Count, getData, false)->ArgsProduct({{100, 10'000, 1'000'000}, {1, 10'000}});
BENCHMARK_CAPTURE(Count, setData, true)->Args({300'000, 10'000});

void Report(benchmark::State& state) {
  Workload workload(state, false);
  for (int64_t i = 0; i < 10 * state.range(0); ++i) workload.Next();
  while (state.KeepRunning()) benchmark::DoNotOptimize(workload.Report());
}
BENCHMARK(Report)->Args({10'000, 10'000});

}  // namespace
}  // namespace synod::service

BENCHMARK_MAIN();
