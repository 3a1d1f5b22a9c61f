#include "broker/frontdoor/connection_quotas.h"

#include <gtest/gtest.h>

#include <vector>

namespace synod::broker::frontdoor {
namespace {

class ConnectionQuotasTest : public ::testing::Test {
 protected:
  // How many of 20 connections are admitted.
  int Admitted(const std::string& address, const std::string& listener = "CLIENTS") {
    quotas_->SetPolicy(policy_);
    const size_t before = grants_.size();
    for (int i = 0; i < 20; ++i) {
      if (const auto grant = quotas_->Admit(listener, listener == "BROKERS", address, now_); grant.ok())
        grants_.push_back(*grant);
    }
    return static_cast<int>(grants_.size() - before);
  }

  ConnectionPolicy policy_;
  absl::Duration now_;
  std::shared_ptr<ConnectionQuotas> quotas_ = std::make_shared<ConnectionQuotas>(absl::Seconds(2));
  std::vector<ConnectionQuotas::Grant> grants_;
};

TEST_F(ConnectionQuotasTest, CountsByAddressListenerAndBroker) {
  policy_.per_address = 3;
  policy_.overrides = {{"many", 9}, {"none", 0}};
  policy_.listeners["SMALL"].connections = 1;
  policy_.broker.connections = 10;
  EXPECT_EQ(Admitted("a"), 3);
  grants_.pop_back();
  EXPECT_EQ(Admitted("a"), 1);
  EXPECT_EQ(Admitted("none", "BROKERS"), 0);
  EXPECT_EQ(Admitted("b", "SMALL"), 1);
  EXPECT_EQ(Admitted("many"), 5);
  EXPECT_EQ(Admitted("c"), 1);
  EXPECT_EQ(Admitted("d"), 0);
  EXPECT_EQ(Admitted("a", "BROKERS"), 3);
}

TEST_F(ConnectionQuotasTest, B53EachLimitOnASumHasAReserveWithinIt) {
  const auto check = [this](const ConnectionPolicy& policy, size_t descriptors, int for_brokers) {
    policy_ = policy;
    quotas_ = std::make_shared<ConnectionQuotas>(absl::Seconds(2), descriptors);
    Admitted("greedy");
    EXPECT_EQ(quotas_->LargestIfShort(), "");
    for (int i = 0; i < 10; ++i) Admitted("greedy");
    EXPECT_EQ(quotas_->size(), 160u);
    EXPECT_EQ(quotas_->LargestIfShort(), "greedy");
    EXPECT_EQ(Admitted("quiet"), 4);
    for (int i = 0; i < 30; ++i) Admitted(std::to_string(i));
    EXPECT_EQ(quotas_->size(), 180u);
    EXPECT_EQ(Admitted("greedy", "BROKERS") + Admitted("greedy", "BROKERS"), for_brokers);
  };
  ConnectionPolicy of_broker;
  of_broker.broker.connections = 180;
  check(of_broker, SIZE_MAX, 40);
  ConnectionPolicy of_listener;
  of_listener.listeners["CLIENTS"].connections = 180;
  check(of_listener, SIZE_MAX, 40);
  check({}, 320, 20);
}

TEST_F(ConnectionQuotasTest, ARateDelaysThenRefusesAndRefusalsCostOthersNothing) {
  policy_.address_rates = {{"", 1}, {"fast", 100}};
  policy_.broker.rate = 4;
  EXPECT_EQ(Admitted("a"), 3);
  EXPECT_EQ(grants_[1].delay, absl::ZeroDuration());
  EXPECT_EQ(grants_[2].delay, absl::Seconds(1));
  EXPECT_EQ(Admitted("fast"), 9);
  EXPECT_EQ(Admitted("fast", "BROKERS"), 20);
  now_ += absl::Seconds(2);
  EXPECT_EQ(Admitted("a"), 2);
}

}  // namespace
}  // namespace synod::broker::frontdoor
