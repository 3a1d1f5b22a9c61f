#include "broker/coordination/ensemble.h"

#include "broker/coordination/image_watcher.h"
#include "tests/support/fake_coordination.h"
#include "tests/unit/broker/coordination/ensemble_fixture.h"
#include "tests/unit/broker/model/logged_lines.h"

namespace synod::broker::coordination {
namespace {

using cluster::Write;
using cluster::WriteOutcome;
using cluster::WriteResult;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

Write MakingParents(Write write) {
  write.make_parents = true;
  return write;
}

class EnsembleTest : public WithCoordinator {
 protected:
  Broker& broker() {
    if (broker_ == nullptr) broker_ = std::make_unique<Broker>(&loop_, servers(), "/kafka/a");
    return *broker_;
  }
  std::unique_ptr<Broker> broker_;
};

TEST_F(EnsembleTest, TheChrootIsMadeAndSeenByNobody) {
  ASSERT_EQ(broker().Commit({Write::Create("/controller_epoch", "1")}).result, WriteResult::kDone);
  EXPECT_EQ((*broker().Read({"/controller_epoch"}))[0]->data, "1");
  EXPECT_EQ((*broker().List("/", false))[0].first, "controller_epoch");
  v1::Reply reply;
  ASSERT_TRUE(server_.Call(server::testing::GetRequest("/kafka/a/controller_epoch"), &reply).ok());
  EXPECT_EQ(reply.data().value(), "1");
}

TEST_F(EnsembleTest, ParentsAreMadeInTheSameTransaction) {
  EXPECT_EQ(broker().Commit({Write::Create("/a/b/c", "")}).result, WriteResult::kConflict);
  const WriteOutcome refused =
      broker().Commit({MakingParents(Write::Create("/a/b/c", "")), Write::Check("/a/b/d", -1)});
  EXPECT_EQ(refused.result, WriteResult::kConflict);
  EXPECT_EQ(refused.failed, 1);
  EXPECT_FALSE((*broker().Read({"/a"}))[0].has_value());
  const WriteOutcome done = broker().Commit({MakingParents(Write::Create("/a/b/c", "1")),
                                             MakingParents(Write::Put("/a/b/d", "2")), Write::Set("/a/b/c", "3", 0)});
  ASSERT_EQ(done.result, WriteResult::kDone) << done.message;
  EXPECT_THAT(done.versions, ElementsAre(0, 0, 1));
  const auto children = *broker().List("/a/b", true);
  ASSERT_EQ(children.size(), 2u);
  EXPECT_EQ(children[0].second.data, "3");
  EXPECT_EQ(children[0].second.version, 1);
  EXPECT_EQ(children[0].second.czxid, done.zxid);
}

TEST_F(EnsembleTest, AConflictNamesTheFirstWriteThatDidNotHold) {
  ASSERT_EQ(broker().Commit({Write::Create("/a", ""), Write::Create("/b", "")}).result, WriteResult::kDone);
  const auto failed = [&](std::vector<Write> writes) {
    const WriteOutcome outcome = broker().Commit(std::move(writes));
    EXPECT_EQ(outcome.result, WriteResult::kConflict) << outcome.message;
    return outcome.failed;
  };
  EXPECT_EQ(failed({Write::Check("/a", 0), Write::Create("/c", ""), Write::Set("/b", "", 7)}), 2);
  EXPECT_EQ(failed({Write::Create("/a", "")}), 0);
  EXPECT_EQ(failed({Write::Check("/a", 0), Write::Delete("/none")}), 1);
  EXPECT_EQ(failed({MakingParents(Write::Create("/x/y", "")), Write::Delete("/x")}), 1);
  EXPECT_FALSE((*broker().Read({"/c"}))[0].has_value());
}

TEST_F(EnsembleTest, AMissingTreeIsDeletedToo) {
  ASSERT_EQ(broker().Commit({MakingParents(Write::Create("/t/a/b", ""))}).result, WriteResult::kDone);
  const WriteOutcome done = broker().Commit({Write::DeleteTree("/t"), Write::DeleteTree("/none"),
                                             Write::DeleteTree("/none/below"), Write::Create("/after", "")});
  ASSERT_EQ(done.result, WriteResult::kDone) << done.message;
  EXPECT_FALSE((*broker().Read({"/t"}))[0].has_value());
  EXPECT_FALSE((*broker().Read({"/none/below"}))[0].has_value());
}

TEST_F(EnsembleTest, WhatIsTooLargeIsNotDone) {
  const WriteOutcome outcome = broker().Commit({Write::Create("/a", std::string(3 << 20, 'x'))});
  EXPECT_EQ(outcome.result, WriteResult::kNotDone);
  EXPECT_FALSE((*broker().Read({"/a"}))[0].has_value());
}

TEST_F(EnsembleTest, ReadsOfAnySizeAreAnswered) {
  constexpr int kNodes = 2500;
  std::vector<Write> writes;
  std::vector<std::string> paths;
  for (int i = 0; i < kNodes; ++i) {
    paths.push_back(absl::StrCat("/n", 10000 + i));
    writes.push_back(Write::Create(paths.back(), std::string(i < 500 ? 20000 : 1, 'x')));  // 10 MB in all
    if (writes.size() == 25 || i + 1 == kNodes) {
      ASSERT_EQ(broker().Commit(std::exchange(writes, {})).result, WriteResult::kDone);
    }
  }
  paths.push_back("/none");
  const cluster::Store::Values values = broker().Read(paths);
  ASSERT_TRUE(values.has_value());
  ASSERT_EQ(values->size(), paths.size());
  for (int i = 0; i < kNodes; ++i) ASSERT_EQ((*values)[i]->data.size(), i < 500 ? 20000u : 1u) << i;
  EXPECT_FALSE(values->back().has_value());
  EXPECT_EQ(broker().List("/", false)->size(), static_cast<size_t>(kNodes));
  EXPECT_THAT(*broker().Read({}), IsEmpty());
  EXPECT_THAT(*broker().List("/none", false), IsEmpty());
}

// S8: others learn at once, not after the session's timeout.
TEST_F(EnsembleTest, EphemeralsGoWithTheProcess) {
  Broker other(&loop_, servers(), "/kafka/a");
  Write mine = Write::Create("/mine", "");
  mine.ephemeral = true;
  ASSERT_EQ(broker().Commit({mine}).result, WriteResult::kDone);
  ASSERT_TRUE((*other.Read({"/mine"}))[0].has_value());
  const absl::Time start = absl::Now();
  broker_.reset();
  while ((*other.Read({"/mine"}))[0].has_value()) {
  }
  EXPECT_LT(absl::Now() - start, absl::Seconds(5));  // the session's timeout is 6 s
}

TEST_F(EnsembleTest, CloseEndsTheSessionAfterWhatWasAskedBefore) {
  Broker other(&loop_, servers(), "/kafka/a", absl::ZeroDuration());
  Write mine = Write::Create("/mine", "");
  mine.ephemeral = true;
  ASSERT_EQ(broker().Commit({mine}).result, WriteResult::kDone);
  bool closed = false;
  broker().store()->Commit({Write::Create("/last", "")}, [](const WriteOutcome&) {});
  broker().store()->Close([&] { closed = true; });
  ASSERT_TRUE(loop_.RunUntil([&] { return closed; }));
  EXPECT_FALSE((*other.Read({"/mine"}))[0].has_value());
  EXPECT_TRUE((*other.Read({"/last"}))[0].has_value());
  EXPECT_EQ(broker().Commit({Write::Create("/late", "")}).result, WriteResult::kNotDone);
}

// S8: the grace is for dead brokers. A server that dies, leader or not, takes no broker's registration along.
TEST(EnsembleOfThree, TheSessionOutlivesItsServers) {
  server::testing::Ensemble servers;
  ASSERT_TRUE(servers.WaitReady());
  std::string list;
  for (int i = 0; i < servers.size(); ++i)
    absl::StrAppend(&list, i == 0 ? "" : ",", "127.0.0.1:", servers.at(i).server().client_port());
  sim::TestExecutor loop;
  Broker broker(&loop, list);
  Write mine = Write::Create("/mine", "");
  mine.ephemeral = true;
  const WriteOutcome made = broker.Commit({mine});
  ASSERT_EQ(made.result, WriteResult::kDone);
  servers.Stop(servers.Leader());
  ASSERT_EQ(broker.Commit({Write::Create("/after", "")}).result, WriteResult::kDone);
  const cluster::Store::Values values = broker.Read({"/mine"});
  ASSERT_TRUE(values.has_value() && (*values)[0].has_value());
  EXPECT_EQ((*values)[0]->czxid, made.zxid);
  EXPECT_EQ(std::count(broker.states.begin(), broker.states.end(), SessionState::kExpired), 0);
}

// The first base class, so that it outlives the threads of the coordinator.
class RefusedBroker : public LoggedLines, public WithCoordinator {};

TEST_F(RefusedBroker, LogsTheRefusalOnceHoweverOftenItRetries) {
  EnsembleOptions options;
  options.servers = servers();
  options.credentials = {{"unknown-scheme", "secret"}};
  sim::TestExecutor loop;
  int attempts = 0;
  const auto ensemble =
      Ensemble::Start(options, &loop, [&](SessionState state) { attempts += state == SessionState::kLost ? 1 : 0; });
  ASSERT_TRUE(ensemble.ok()) << ensemble.status();
  ImageWatcherOptions watching;
  watching.servers = options.servers;
  watching.credentials = options.credentials;
  cluster::ClusterImage image;
  const auto watcher = ImageWatcher::Start(watching, &image, &loop, [](const cluster::ImageDelta&) {});
  ASSERT_TRUE(watcher.ok()) << watcher.status();
  ASSERT_TRUE(loop.RunUntil([&] { return !With("refuses to send cluster metadata").empty(); }));
  attempts = 0;
  ASSERT_TRUE(loop.RunUntil([&] { return attempts >= 3; }));
  EXPECT_THAT(With("refuses to send cluster metadata"), ::testing::SizeIs(1));
  EXPECT_THAT(With("refuses this broker"), ::testing::SizeIs(1));
  EXPECT_THAT(With("session with the ensemble"), ::testing::IsEmpty());
}

TEST(EnsembleOptionsTest, NonsenseIsRefused) {
  sim::TestExecutor loop;
  for (const char* servers : {"", "host", "host:0", "host:2181,"})
    EXPECT_TRUE(absl::IsInvalidArgument(Ensemble::Start({servers, ""}, &loop, nullptr).status())) << servers;
  EXPECT_TRUE(absl::IsInvalidArgument(Ensemble::Start({"host:2181", "/a//b"}, &loop, nullptr).status()));
}

// ---- sessions that end: over a fake ensemble, which ends them on demand ----

class SessionsEnd : public ::testing::Test {
 protected:
  // While none is connected.
  void ExpireAll() {
    server_.Stop();
    {
      std::lock_guard lock(state_->mutex);
      while (!state_->sessions.empty()) state_->CloseSession(state_->sessions.begin()->first);
    }
    server_.Start();
  }

  std::shared_ptr<testing::FakeState> state_ = std::make_shared<testing::FakeState>();
  testing::FakeServer server_{state_, 1};
  sim::TestExecutor loop_;
};

// KAFKA-5473, pulsar#23015: no new session after several expiries.
TEST_F(SessionsEnd, AnotherSessionFollowsByItself) {
  Broker broker(&loop_, server_.address());
  ASSERT_TRUE(broker.WaitFor(SessionState::kConnected));
  for (int i = 0; i < 10; ++i) {
    broker.states.clear();
    ExpireAll();
    ASSERT_TRUE(broker.WaitFor(SessionState::kConnected)) << i;
    EXPECT_EQ(std::count(broker.states.begin(), broker.states.end(), SessionState::kExpired), 1) << i;
    EXPECT_EQ(broker.states.front(), SessionState::kSuspended) << i;
    ASSERT_EQ(broker.Commit({Write::Create(absl::StrCat("/a", i), "")}).result, WriteResult::kDone) << i;
  }
}

TEST_F(SessionsEnd, EachExpiryLengthensTheGraceUpToTheTimeout) {  // S8
  Broker broker(&loop_, server_.address());
  ASSERT_TRUE(broker.WaitFor(SessionState::kConnected));
  for (const int seconds : {1, 5, 6, 6}) {
    broker.states.clear();
    ExpireAll();
    ASSERT_TRUE(broker.WaitFor(SessionState::kConnected));
    EXPECT_EQ(broker.store()->disconnect_grace(), absl::Seconds(seconds));
  }
}

TEST_F(SessionsEnd, TheGraceIsRestoredWithinTheSameSession) {  // S8
  EnsembleOptions options;
  options.servers = server_.address();
  options.longer_grace_lasts = absl::ZeroDuration();
  int connections = 0;
  const auto ensemble = Ensemble::Start(
      options, &loop_, [&](SessionState state) { connections += state == SessionState::kConnected ? 1 : 0; });
  ASSERT_TRUE(ensemble.ok()) << ensemble.status();
  ASSERT_TRUE(loop_.RunUntil([&] { return connections > 0; }));
  ExpireAll();
  ASSERT_TRUE(loop_.RunUntil([&] { return (*ensemble)->disconnect_grace() > options.disconnect_grace; }));
  ASSERT_TRUE(loop_.RunUntil([&] {
    const std::lock_guard lock(state_->mutex);
    return !state_->sessions.empty() && state_->sessions.begin()->second.generation > 1;
  }));
  EXPECT_EQ((*ensemble)->disconnect_grace(), options.disconnect_grace);
}

TEST_F(SessionsEnd, WhatWasNotAnsweredIsUnknownAndWhatWasNotSentIsNotDone) {
  Broker broker(&loop_, server_.address());
  ASSERT_TRUE(broker.WaitFor(SessionState::kConnected));
  server_.Stop();
  ASSERT_TRUE(loop_.RunUntil([&] { return broker.states.back() != SessionState::kConnected; }));
  std::optional<WriteResult> result;
  broker.store()->Commit({Write::Create("/a", "")}, [&](const WriteOutcome& outcome) { result = outcome.result; });
  ExpireAll();
  ASSERT_TRUE(loop_.RunUntil([&] { return result.has_value(); }));
  EXPECT_EQ(result, WriteResult::kNotDone);
  EXPECT_FALSE((*broker.Read({"/a"}))[0].has_value());
}

}  // namespace
}  // namespace synod::broker::coordination
