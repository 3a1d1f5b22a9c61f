// The register workload of the chaos tests, for as long as a campaign lasts.
#include "absl/strings/str_cat.h"
#include "tests/chaos/campaign/load.h"
#include "tests/chaos/workload.h"

namespace synod::testing {
namespace {

constexpr int kRegisterClients = 6;

class Registers final : public Load {
 public:
  explicit Registers(const LoadOptions& options) : workload_(Options(options)) {}
  std::string name() const override { return "registers"; }
  std::string promise() const override { return "linearizable, and every acknowledged set is there exactly once"; }
  int clients() const override { return kRegisterClients; }
  absl::Status Start() override { return workload_.Start(); }
  absl::Status Stop() override { return workload_.Stop(); }
  std::string Judge() override {
    const LinearizabilityResult result = CheckLinearizable(workload_.history(), /*steps_max=*/2'000'000'000);
    std::string wrong = AccountForWrites(workload_.history(), workload_.SetOnlyKeys());
    if (result.verdict != LinearizabilityResult::Verdict::kLinearizable) {
      absl::StrAppend(&wrong, "not linearizable: ", result.explanation, "\n");
    }
    return wrong;
  }
  std::string History() const override { return FormatHistory(workload_.history()); }

 private:
  WorkloadOptions Options(const LoadOptions& options) {
    WorkloadOptions load;
    load.servers = options.grpc;
    load.tls = options.tls;
    load.clients = kRegisterClients;
    load.generation = absl::Seconds(15);
    load.generations = 1 + static_cast<int>(options.length / load.generation);
    load.seed = options.seed;
    load.on_operation = [this](const RegisterOp& op) {
      const bool unknown = op.outcome == RegisterOutcome::kUnknown;
      if (op.client == 0) return;  // made the nodes
      log_.Add(op.client, {op.invoked, op.returned, op.call != RegisterCall::kGet, !unknown});
    };
    return load;
  }

  RegisterWorkload workload_;
};

}  // namespace

std::unique_ptr<Load> RegisterLoad(const LoadOptions& options) { return std::make_unique<Registers>(options); }

}  // namespace synod::testing
