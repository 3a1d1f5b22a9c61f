// The console's operations, called as the HTTP threads call them.
#include "broker/tools/console/kafka_api.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "tests/support/on_threads.h"
#include "tests/support/temporary_file.h"
#include "tests/support/test_executor.h"
#include "tests/unit/broker/tools/console/fake_broker.h"

namespace synod::console::topics {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

class KafkaApiTest : public ::testing::Test {
 protected:
  http::Response GetTopics() {
    const http::Request request = {.method = "GET", .path = "/api/v1/topics"};
    for (const Endpoint& endpoint : api_->Endpoints()) {
      if (endpoint.path == request.path) return endpoint.handle({request, caller_, {}, {}, /*administrator=*/true});
    }
    return {.status = 404};
  }

  FakeBroker broker_;
  const testing::TemporaryFile config_{"bootstrap.servers=" + broker_.address() + "\n"};
  sim::TestExecutor loop_;
  const http::LoopCaller caller_{&loop_};
  // With bootstrap servers it does not read the tree, so it needs no service.
  const std::unique_ptr<KafkaApi> api_ = kKafkaApiFactory.create(nullptr, {.config_file = config_.path()});
};

TEST_F(KafkaApiTest, TheFirstRequestsOfSeveralThreadsShareOneClient) {
  testing::OnThreads(4, [this](int) {
    const http::Response response = GetTopics();
    EXPECT_EQ(response.status, 200);
    EXPECT_THAT(response.body, HasSubstr("orders"));
  });
  EXPECT_EQ(broker_.connections(), 1);
}

TEST_F(KafkaApiTest, StopEndsTheRequestsThatWait) {
  broker_.Freeze();
  testing::OnThreads(4, [this](int thread) {
    if (thread == 0) {
      EXPECT_TRUE(broker_.AwaitRequests(1));
      return api_->Stop();
    }
    const http::Response response = GetTopics();
    EXPECT_EQ(response.status, 503);
    EXPECT_THAT(response.body, Not(HasSubstr("no response in time")));
  });
  EXPECT_THAT(GetTopics().body, HasSubstr("the server is stopping"));
}

}  // namespace
}  // namespace synod::console::topics
