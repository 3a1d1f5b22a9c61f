// Takes the place of broker/tools/console in the `synod-coordinator` that the suites without brokers run.
#include <memory>
#include <vector>

#include "broker/tools/console/kafka_api.h"

namespace synod::console {
namespace {

class NoKafkaApi final : public KafkaApi {
 public:
  std::vector<Endpoint> Endpoints() override { return {}; }
  void Stop() override {}
};

}  // namespace

const KafkaApiFactory kKafkaApiFactory{
    .check = [](const KafkaApiOptions&) { return absl::OkStatus(); },
    .create = [](service::Service*, KafkaApiOptions) -> std::unique_ptr<KafkaApi> {  // NOLINT: the factory's signature
      return std::make_unique<NoKafkaApi>();
    }};

}  // namespace synod::console
