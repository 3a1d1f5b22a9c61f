// B2: a broker is registered by a node of its present life, whatever stands in the way.
#include "broker/coordination/registrar.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/cluster/guarded_store.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "tests/support/memory_ensemble.h"

namespace synod::broker::coordination {
namespace {

using cluster::ClusterImage;
using sim::MemoryEnsemble;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

// A broker process, as far as it registers.
struct Life {
  Life(MemoryEnsemble* ensemble, sim::TestExecutor* loop, const Clock* clock, const std::string& log_dir_id,
       const std::string& host)
      : client(ensemble->NewClient()) {
    RegistrarOptions options;
    options.broker.id = BrokerId(1);
    options.broker.registration.log_dir_id = log_dir_id;
    options.broker.endpoints = {{"PLAINTEXT", host, 9092}};
    options.stranger_wait = absl::Seconds(10);
    RegistrarCallbacks callbacks;
    callbacks.registered = [this](const Registration& registration) { registrations.push_back(registration); };
    callbacks.id_taken = [this](const std::string& message) { complaints.push_back(message); };
    registrar = std::make_unique<Registrar>(options, client.get(), clock, loop, std::move(callbacks));
    client->OnSession([this](sim::SessionEvent event) {
      if (event == sim::SessionEvent::kNew) registrar->OnSessionEnded();
    });
    client->Follow(&image, [this](const cluster::ImageDelta&) { registrar->OnImage(image); });
    registrar->Start();
  }

  std::unique_ptr<MemoryEnsemble::Client> client;
  std::unique_ptr<Registrar> registrar;
  ClusterImage image;
  std::vector<Registration> registrations;
  std::vector<std::string> complaints;
};

class RegistrarTest : public ::testing::Test {
 protected:
  std::unique_ptr<Life> Begin(const std::string& log_dir_id, const std::string& host = "") {
    return std::make_unique<Life>(&ensemble_, &loop_, &clock_, log_dir_id, host.empty() ? "host-" + log_dir_id : host);
  }
  // What the ensemble holds; nullopt: nobody is registered.
  std::optional<cluster::BrokerInfo> Registered() const {
    const std::optional<cluster::Value> node = ensemble_.Get("/brokers/ids/1");
    if (!node.has_value()) return std::nullopt;
    return *cluster::DecodeBroker(node->data, BrokerId(1), node->czxid);
  }
  // Whether the life is registered as it believes.
  bool Holds(const Life& life) const {
    return life.registrar->registration().has_value() && Registered().has_value() &&
           Registered()->registration == *life.registrar->registration();
  }
  void Pass(absl::Duration time) {
    const absl::Duration end = loop_.now() + time;
    loop_.PostAfter(time, [] {});
    ASSERT_TRUE(loop_.RunUntil([&] { return loop_.now() >= end; }));
  }

  sim::TestExecutor loop_;
  sim::ExecutorClock clock_{&loop_};
  MemoryEnsemble ensemble_{&loop_, &clock_, 1};
};

TEST_F(RegistrarTest, TheRegistrationIsCzxidAndLogDirectory) {
  auto life = Begin("a");
  ASSERT_TRUE(loop_.RunUntil([&] { return !life->registrations.empty(); }));
  ASSERT_TRUE(Holds(*life));
  EXPECT_EQ(life->registrations[0], Registered()->registration);
  EXPECT_EQ(life->registrations[0].log_dir_id, "a");
  EXPECT_EQ(Registered()->endpoints[0].host, "host-a");
}

// KAFKA-7165, apache/pulsar#6788: a restarted broker met its own old node and stayed out.
TEST_F(RegistrarTest, ItsOwnStaleNodeIsReplacedInOneTransaction) {
  auto first = Begin("a");
  ASSERT_TRUE(loop_.RunUntil([&] { return Holds(*first); }));
  const Registration old = first->registrations[0];
  int gone = 0;
  ensemble_.Observe([&](const sim::MemoryTree::Changes&, int64_t) { gone += !Registered().has_value(); });
  first.reset();  // its session lives on for the grace
  auto second = Begin("a");
  ASSERT_TRUE(loop_.RunUntil([&] { return Holds(*second); }));
  EXPECT_GT(second->registrations[0].czxid, old.czxid);
  Pass(absl::Seconds(10));
  EXPECT_TRUE(Holds(*second));
  EXPECT_EQ(gone, 0);
}

TEST_F(RegistrarTest, TheRemainsOfAnotherBrokerAreWaitedFor) {
  auto other = Begin("b");
  ASSERT_TRUE(loop_.RunUntil([&] { return Holds(*other); }));
  auto life = Begin("a");
  Pass(absl::Seconds(5));
  EXPECT_THAT(life->registrations, IsEmpty());
  EXPECT_TRUE(Holds(*other));
  other.reset();
  ASSERT_TRUE(loop_.RunUntil([&] { return Holds(*life); }));
  EXPECT_THAT(life->complaints, IsEmpty());
}

TEST_F(RegistrarTest, TwoLiveBrokersOfOneIdAreReportedOnce) {
  auto other = Begin("b");
  ASSERT_TRUE(loop_.RunUntil([&] { return Holds(*other); }));
  auto life = Begin("a");
  Pass(absl::Seconds(60));
  EXPECT_THAT(life->complaints, ElementsAre(HasSubstr("another broker at host-b:9092")));
  EXPECT_TRUE(Holds(*other));
  other.reset();
  ASSERT_TRUE(loop_.RunUntil([&] { return Holds(*life); }));
}

// Whoever copies a machine copies the identity in its log directory.
TEST_F(RegistrarTest, ACopyOfALogDirectoryDoesNotDisplaceItsOriginal) {
  auto original = Begin("a", "first");
  ASSERT_TRUE(loop_.RunUntil([&] { return Holds(*original); }));
  auto copy = Begin("a", "second");
  Pass(absl::Seconds(60));
  EXPECT_TRUE(Holds(*original));
  EXPECT_THAT(copy->registrations, IsEmpty());
  EXPECT_THAT(copy->complaints, ElementsAre(HasSubstr("with a copy of this log directory")));
}

// pinterest/memq#55, KAFKA-4229, KAFKA-5473: never registered again after an expiry, or after several.
TEST_F(RegistrarTest, RegistersAgainAfterEveryExpiryWheneverItComes) {
  Random random(7);
  auto life = Begin("a");
  for (int i = 0; i < 1000; ++i) {
    Pass(absl::Milliseconds(random.Below(20)));
    if (random.OneIn(5)) {
      life->client->Cut();
      Pass(absl::Milliseconds(random.Below(5000)));
      life->client->Heal();
    } else {
      life->client->Expire();
    }
  }
  Pass(absl::Seconds(2));
  EXPECT_TRUE(Holds(*life));
  for (size_t i = 1; i < life->registrations.size(); ++i)
    ASSERT_GT(life->registrations[i].czxid, life->registrations[i - 1].czxid);
  EXPECT_GT(life->registrations.size(), 100u);
}

TEST_F(RegistrarTest, LostAnswersAndRefusalsDoNotKeepItOut) {
  auto life = Begin("a");
  life->client->lose_one_in = 3;
  life->client->refuse_one_in = 3;
  for (int i = 0; i < 200; ++i) {
    life->client->Expire();
    ASSERT_TRUE(loop_.RunUntil([&] { return Holds(*life); })) << i;
  }
}

TEST_F(RegistrarTest, ANodeDeletedByHandComesBack) {
  auto life = Begin("a");
  ASSERT_TRUE(loop_.RunUntil([&] { return Holds(*life); }));
  ensemble_.Commit({cluster::Write::Delete("/brokers/ids/1")});
  ASSERT_TRUE(loop_.RunUntil([&] { return Holds(*life); }));
  EXPECT_EQ(life->registrations.size(), 2u);
}

TEST_F(RegistrarTest, LeavingIsShownWithoutANewRegistration) {
  auto life = Begin("a");
  ASSERT_TRUE(loop_.RunUntil([&] { return Holds(*life); }));
  EXPECT_FALSE(Registered()->leaving);
  life->registrar->Leave();
  ASSERT_TRUE(loop_.RunUntil([&] { return Registered()->leaving; }));
  EXPECT_TRUE(Holds(*life));
  EXPECT_EQ(life->registrations.size(), 1u);
  life->client->Expire();
  ASSERT_TRUE(loop_.RunUntil([&] { return life->registrations.size() == 2; }));
  EXPECT_TRUE(Registered()->leaving);
}

TEST_F(RegistrarTest, WhoLeavesWhileItRegistersIsLeaving) {
  for (int turns = 0; turns < 12; ++turns) {
    auto life = Begin("a");
    for (int i = 0; i < turns; ++i) loop_.RunOne();
    life->registrar->Leave();
    ASSERT_TRUE(loop_.RunUntil([&] { return Holds(*life) && Registered()->leaving; })) << turns;
  }
}

TEST_F(RegistrarTest, BrokerStaysKnownWhenItsSessionEnds) {
  auto life = Begin("a");
  ASSERT_TRUE(loop_.RunUntil([&] { return Holds(*life); }));
  life.reset();
  ASSERT_TRUE(loop_.RunUntil([&] { return !Registered().has_value(); }));
  EXPECT_TRUE(ensemble_.Get(cluster::KnownBrokerPath(BrokerId(1))).has_value());
}

TEST_F(RegistrarTest, B9NothingIsWrittenUntilTheClusterIdIsBack) {
  const auto set_id = [&](const std::string& id) {
    cluster::Write write = cluster::Write::Put("/cluster/id", cluster::EncodeClusterId(id));
    write.make_parents = true;
    ensemble_.Commit({write});
  };
  const auto wait = [&] {
    const absl::Duration end = loop_.now() + absl::Seconds(2);
    loop_.RunUntil([&] { return loop_.now() >= end; });
  };
  set_id("ours");
  auto life = Begin("a");
  cluster::GuardedStore store(life->client.get(), &life->image, &loop_);
  const auto write = [&] {
    std::optional<cluster::WriteResult> result;
    store.Commit({cluster::Write::Put("/x", "")},
                 [&](const cluster::WriteOutcome& outcome) { result = outcome.result; });
    loop_.RunUntil([&] { return result.has_value(); });
    return result;
  };
  ASSERT_TRUE(loop_.RunUntil([&] { return Holds(*life); }));
  ensemble_.Commit({cluster::Write::DeleteTree("/cluster"), cluster::Write::DeleteTree("/brokers")});
  wait();
  EXPECT_FALSE(Registered().has_value());
  EXPECT_EQ(write(), cluster::WriteResult::kNotDone);
  EXPECT_THAT(life->image.problems(), ElementsAre(HasSubstr("ours")));
  set_id("another");
  wait();
  EXPECT_FALSE(Registered().has_value());
  set_id("ours");
  EXPECT_TRUE(loop_.RunUntil([&] { return Holds(*life); }));
  EXPECT_EQ(write(), cluster::WriteResult::kDone);
}

TEST_F(RegistrarTest, B23DiskReportKeepsTheRegistrationAndOutlivesTheSession) {
  const cluster::DiskReport report{.directories = {{"/a", "offline"}}};
  auto life = Begin("a");
  ASSERT_TRUE(loop_.RunUntil([&] { return Holds(*life); }));
  life->registrar->SetDisks(report);
  ASSERT_TRUE(loop_.RunUntil([&] { return Registered()->disks == report; }));
  EXPECT_EQ(life->registrations.size(), 1u);
  life->client->Expire();
  ASSERT_TRUE(loop_.RunUntil([&] { return life->registrations.size() == 2; }));
  EXPECT_EQ(Registered()->disks, report);
}

TEST_F(RegistrarTest, B23LastDiskReportWinsWhateverWriteIsInFlight) {
  for (int turns = 0; turns < 20; ++turns) {
    auto life = Begin("a");
    for (int i = 0; i < turns; ++i) loop_.RunOne();
    life->registrar->SetDisks({.directories = {{"/a", "slow"}}});
    loop_.RunOne();
    life->registrar->SetDisks({});
    Pass(absl::Seconds(2));
    ASSERT_TRUE(Holds(*life)) << turns;
    EXPECT_EQ(Registered()->disks, cluster::DiskReport()) << turns;
    EXPECT_EQ(life->registrations.size(), 1u) << turns;
  }
}

}  // namespace
}  // namespace synod::broker::coordination
