// Which limits apply to a client and how they are changed (L16), and how rates delay requests (L17).
#include "coordinator/access/schemes.h"
#include "coordinator/server/service/tenants/rate_charge.h"
#include "coordinator/server/service/tenants/tenant_table.h"
#include "tests/unit/coordinator/server/service/fakes.h"

namespace synod::service::testing {
namespace {

using access::Resource;
using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::Ge;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Le;
using ::testing::Not;
using ::testing::SizeIs;

access::LimitChange LimitOf(std::string_view subject, uint64_t limit, Resource resource = Resource::kRequests) {
  access::LimitChange change{*access::ParseLimitSubject(subject)};
  change.set[resource] = limit;
  return change;
}

access::TenantLimits LimitsOf(const std::vector<access::LimitChange>& changes) {
  access::TenantLimits limits;
  for (const access::LimitChange& change : changes) SYNOD_CHECK(limits.Apply(change).ok());
  return limits;
}

std::vector<std::string> TenantsOf(const access::TenantLimits& limits, const access::IdentitySet& who,
                                   bool exempt = false) {
  std::vector<std::string> names;
  for (const access::AppliedLimit& applied : limits.For(who, exempt)) names.push_back(applied.tenant);
  return names;
}

TEST(TenantLimits, SubjectsHaveOneNameWithoutASecret) {
  for (const auto& [text, name] :
       std::vector<std::pair<std::string, std::string>>{{"ip:10.1.2.3/15", "ip:10.0.0.0/15"},
                                                        {"ip:10.1.2.3", "ip:10.1.2.3/32"},
                                                        {"ip:::ffff:10.1.2.3/120", "ip:10.1.2.0/24"},
                                                        {"ip:2001:DB8:0:0:1:0:0:1", "ip:2001:db8::1:0:0:1/128"},
                                                        {"ip:2001:db8:ffff::/33", "ip:2001:db8:8000::/33"},
                                                        {"ip:0::1", "ip:::1/128"},
                                                        {"ip:1::/0", "ip:::/0"},
                                                        {"digest:" + access::DigestId("bob:secret"), "digest:bob"},
                                                        {"x509:CN=a,O=b", "x509:CN=a,O=b"}}) {
    EXPECT_EQ(access::ParseLimitSubject(text)->name, name);
  }
  for (const char* bad : {"", "bob", "world:anyone", "ip:10.0.0.0/33", "sasl:a\tb", "x509:a", "digest:bob:secret"}) {
    const absl::Status status = access::ParseLimitSubject(bad).status();
    EXPECT_TRUE(absl::IsInvalidArgument(status)) << bad;
    EXPECT_THAT(std::string(status.message()), Not(HasSubstr("secret")));
  }
}

// L16
TEST(TenantLimits, AnotherIdentityLiftsOnlyTheDefaultAndOnlyWithItsPassword) {
  const std::string big = access::DigestId("big:secret");
  const access::TenantLimits limits = access::TenantLimits::Decode(
      LimitsOf({LimitOf("default", 1), LimitOf("ip:10.0.0.0/8", 2), LimitOf("ip:10.1.0.0/16", 3),
                LimitOf("ip:10.1.1.0/24", 4, Resource::kWatches), LimitOf("ip:2001:db8::/32", 5),
                LimitOf("digest:any", 6), LimitOf("digest:" + big, access::kUnlimited), LimitOf("sasl:app", 7)})
          .Encode());
  EXPECT_THAT(TenantsOf(limits, {{"ip", "10.1.1.1"}}), ElementsAre("ip:10.1.1.0/24", "ip:10.1.0.0/16"));
  EXPECT_THAT(TenantsOf(limits, {{"ip", "2001:db8::7"}}), ElementsAre("ip:2001:db8::/32"));
  EXPECT_THAT(TenantsOf(limits, {{"digest", big}, {"ip", "10.2.0.1"}, {"sasl", "app"}}),
              ElementsAre("digest:big", "sasl:app", "ip:10.0.0.0/8"));
  EXPECT_THAT(TenantsOf(limits, {{"digest", big}, {"ip", "::1"}}), ElementsAre("digest:big"));
  EXPECT_THAT(TenantsOf(limits, {{"digest", "any:1"}, {"digest", "any:2"}, {"digest", "big:guess"}, {"ip", "::1"}}),
              ElementsAre("digest:any", "default:::1"));
  EXPECT_THAT(TenantsOf(limits, {{"ip", "10.1.1.1"}, {"sasl", "app"}}, /*exempt=*/true), ElementsAre("sasl:app"));
}

TEST(TenantLimits, TheyAreBounded) {
  std::string text;
  for (size_t i = 0; i < access::kMaxLimitSubjects; ++i) absl::StrAppend(&text, "sasl:u", i, "\trequests=1\tnew=2\n");
  access::TenantLimits limits = access::TenantLimits::Decode(text);
  EXPECT_TRUE(absl::IsResourceExhausted(limits.Apply(LimitOf("default", 1))));
  EXPECT_TRUE(absl::IsInvalidArgument(limits.Apply(LimitOf("sasl:u1", 0))));
  EXPECT_TRUE(limits.Apply(LimitOf("sasl:u1", 500)).ok());
  EXPECT_THAT(limits.subjects(), SizeIs(access::kMaxLimitSubjects));
}

class Rates : public ::testing::Test {
 protected:
  static ServiceConfig Config() {
    ServiceConfig config = TestConfig();
    config.policy.super_digest = access::DigestId("super:secret");
    return config;
  }
  Rates() { w_.Follow(2); }

  void Store(const std::vector<access::LimitChange>& changes) {
    w_.ApplyOther(
        statemachine::SetSettingOp{std::string(statemachine::kTenantLimitsSetting), LimitsOf(changes).Encode()});
  }
  FakeDoor& Client(bool native = true, const std::string& address = "10.0.0.1", std::vector<Credential> with = {}) {
    FakeDoor& door = *w_.doors.emplace_back(std::make_unique<FakeDoor>());
    door.id = w_.service.Open(&door, {native, address, /*pings_in_order=*/!native});
    ConnectRequest request = World::NewSession(absl::Seconds(3));
    request.credentials = std::move(with);
    w_.service.Connect(door.id, std::move(request));
    w_.ApplyAll();
    door.Take();
    return door;
  }
  void SendReads(FakeDoor& door, size_t count) {
    std::vector<Request> reads;
    reads.reserve(count);
    for (size_t i = 0; i < count; ++i) reads.push_back(Read(i, Exists{"/"}));
    w_.Submit(door, std::move(reads));
  }
  void Pass(absl::Duration time) {
    for (; time > absl::ZeroDuration(); time -= absl::Milliseconds(50)) {
      w_.AdvanceAcknowledged(absl::Milliseconds(50));
      w_.ApplyAll();
    }
    w_.service.CheckInvariants();
  }

  std::vector<Reply> call_replies_;
  World w_{Config()};
};

// L17
TEST_F(Rates, SessionsShareTheRateInTurnAndOthersAreNotDelayed) {
  FakeDoor& a = Client();
  FakeDoor& b = Client(false, "10.0.0.2");
  Store({LimitOf("ip:10.0.0.0/24", 100)});
  SendReads(a, 900);
  SendReads(b, 900);
  EXPECT_THAT(a.replies, SizeIs(11)) << "the burst";
  EXPECT_EQ(w_.service.Stats().outstanding, 0u);
  FakeDoor& other = Client(true, "10.0.1.1");
  SendReads(other, 900);
  EXPECT_THAT(other.replies, SizeIs(900));
  Pass(absl::Seconds(4));
  EXPECT_THAT(a.replies, SizeIs(AllOf(Ge(208), Le(213))));
  EXPECT_THAT(b.replies, SizeIs(AllOf(Ge(197), Le(202))));
  const TenantUsage::Use use = w_.service.tenants().Usage().at(0).uses[Resource::kRequests];
  EXPECT_THAT(use.used, AllOf(Ge(98u), Le(102u)));
  EXPECT_GT(use.hits, 300u);

  Store({});
  Pass(absl::Milliseconds(50));
  ASSERT_THAT(a.replies, SizeIs(900));
  for (size_t i = 0; i < a.replies.size(); ++i) ASSERT_EQ(a.replies[i].id, i);
  EXPECT_THAT(b.replies, SizeIs(900));
}

// L17: the second write waits for a day.
TEST_F(Rates, ADelayedSessionIsAliveAndHearsFromTheServerEvenWhilePaused) {
  Store({LimitOf("default", 10, Resource::kWriteBytes)});
  for (const bool native : {true, false}) {
    FakeDoor& door = Client(native, native ? "10.0.0.1" : "10.0.0.2");
    for (uint64_t i = 1; i <= 20; ++i) {
      EXPECT_EQ(door.paused, i > 18);
      w_.Submit(door, {Write(i, Set("/", std::string(1'000'000, 'x')))});
    }
    w_.ApplyAll();
    EXPECT_THAT(door.Take(), ElementsAre("reply 1 Ok"));
    EXPECT_EQ(w_.service.Stats().outstanding_bytes, 0u);
    for (int third = 0; third < 9; ++third) {
      w_.loop.Advance(absl::Milliseconds(100));
      const std::vector<LivenessReport> reports = w_.Reports();
      ASSERT_THAT(reports, Not(IsEmpty()));
      EXPECT_THAT(reports.back().heard, SizeIs(1));
      w_.Acknowledge(reports.back());
      Pass(absl::Milliseconds(900));
      EXPECT_THAT(door.Take(), AllOf(Not(IsEmpty()), ::testing::Each(HasSubstr("pong"))));
    }
    w_.service.ConnectionClosed(door.id, true);
  }
}

TEST_F(Rates, PingsOvertakeDelayedRequestsAndHeartbeatsNeedTheLeader) {
  FakeDoor& door = Client(false);
  Store({LimitOf("default", 1)});
  w_.Submit(door, {Read(1, MultiRead{std::vector<ReadOp>(100, Exists{"/"})}), Read(2, Exists{"/"})});
  w_.service.Ping(door.id, 0);
  Pass(absl::Milliseconds(100));
  EXPECT_THAT(door.Take(), ElementsAre("reply 1 Ok", "pong 1"));
  w_.loop.Advance(absl::Seconds(3));  // S6
  EXPECT_THAT(door.Take(), ElementsAre("close: no quorum"));
}

TEST_F(Rates, TheDebtSurvivesReconnectingAndAbandonedRequestsAreRefunded) {
  for (int i = 0; i < 4; ++i) Client();
  Store({LimitOf("default", 10)});
  const MultiRead five_seconds{std::vector<ReadOp>(50, Exists{"/"})};
  for (int i = 0; i < 3; ++i) {
    FakeDoor& door = *w_.doors[i];
    w_.Submit(door, {Read(1, five_seconds)});
    EXPECT_THAT(door.replies, SizeIs(i == 0 ? 1 : 0));
    w_.service.ConnectionClosed(door.id, true);
    Pass(absl::Milliseconds(1500));
  }
  FakeDoor& last = *w_.doors[3];
  SendReads(last, 1);
  EXPECT_THAT(last.replies, IsEmpty());
  Pass(absl::Milliseconds(500));
  EXPECT_THAT(last.replies, SizeIs(1));
}

TEST_F(Rates, AnIdentityCountsFromItsAuthenticateOn) {
  Store({LimitOf("digest:app", 1)});
  FakeDoor& door = Client();
  w_.Submit(door, {Read(7, Exists{"/"}), Write(1, Authenticate{{"digest", "app:x"}}), Read(8, Exists{"/"}),
                   Read(9, Exists{"/"})});
  Pass(absl::Milliseconds(50));
  EXPECT_THAT(door.Take(), ElementsAre("reply 7 Ok", "reply 1 Ok")) << "its session counts too";
  Pass(absl::Seconds(1));
  EXPECT_EQ(door.Take().back(), "reply 8 Ok");
  FakeDoor& second = Client();
  w_.Submit(second, {Write(1, Authenticate{{"digest", "app:x"}}), Write(2, Authenticate{{"digest", "b:x"}}),
                     Read(3, Exists{"/"})});
  Pass(absl::Milliseconds(50));
  EXPECT_THAT(second.Take(), ElementsAre("reply 1 Ok", "reply 2 Ok")) << "logins pass, and lift nothing";
}

TEST_F(Rates, TheLoginOfANewZooKeeperSessionWaitsForItsTenant) {
  Store({LimitOf("digest:app", 5)});
  int logins = 0;
  FakeDoor* waiting = nullptr;
  for (int step = 0; step < 40; ++step) {
    if (waiting == nullptr) w_.Submit(*(waiting = &Client(false)), {Read(1, Authenticate{{"digest", "app:x"}})});
    Pass(absl::Milliseconds(50));
    if (waiting->replies.empty()) continue;
    ++logins;
    waiting = nullptr;
  }
  EXPECT_THAT(logins, AllOf(Ge(9), Le(12)));
}

// L16
TEST_F(Rates, BrokersAndAdministratorsAreExemptUnlessNamed) {
  Store({LimitOf("ip:10.0.0.0/8", 1), LimitOf("digest:kafka", 1)});
  const Credential mark{access::kBrokerMarkScheme, access::kBrokerMark};
  for (const auto& [credentials, replies] :
       std::vector<std::pair<std::vector<Credential>, size_t>>{{{mark}, 10},
                                                               {{{"digest", "super:secret"}}, 10},
                                                               {{{"digest", "super:guess"}}, 0},
                                                               {{{"digest", "kafka:x"}, mark}, 0}}) {
    FakeDoor& door = Client(true, "10.0.0.1", credentials);
    SendReads(door, 10);
    EXPECT_FALSE(door.closed);
    EXPECT_THAT(door.replies, SizeIs(replies)) << "a limited one has used up its rate for the session";
  }
}

TEST(Tenants, WithBrokerUsersOnlyThoseAreBelievedToBeBrokers) {  // L16
  access::Policy policy;
  EXPECT_TRUE(policy.MayBeBroker({}));
  policy.broker_users = {{"ip", "10.0.0.0/24"}};
  SteppedClock clock;
  TenantTable table(policy, clock);
  for (const auto& [address, exempt] : {std::pair("10.0.0.7", true), std::pair("10.0.1.7", false)}) {
    Tenancy tenancy;
    tenancy.Bind(&table, {{"ip", address}}, /*broker=*/true);
    EXPECT_EQ(tenancy.exempt(), exempt);
  }
}

TEST_F(Rates, ANewSessionCountsAsARequest) {  // L17
  Store({LimitOf("ip:10.0.0.0/8", 10)});
  for (int i = 0; i < 20; ++i) Client();
  EXPECT_EQ(w_.machine.sessions().count(), 2u) << "the burst";
  Pass(absl::Seconds(1));
  EXPECT_EQ(w_.machine.sessions().count(), 7u) << "those that wait for a sixth of their timeout";
  EXPECT_EQ(w_.doors.back()->closed, CloseReason::kOverloaded);
}

TEST_F(Rates, CallsAreDelayedForTenSecondsAtMost) {
  Store({LimitOf("default", 1)});
  for (uint64_t id = 0; id < 13; ++id) {
    w_.service.Call({Read(id, Exists{"/"}), Zxid(0), {}, "10.0.0.1"},
                    [this](Reply reply) { call_replies_.push_back(std::move(reply)); });
  }
  ASSERT_THAT(call_replies_, SizeIs(3));
  EXPECT_EQ(call_replies_[1].id, 11u);
  EXPECT_EQ(call_replies_[1].error, ErrorCode::kOverloaded);
  EXPECT_THAT(call_replies_[1].message, HasSubstr("default:10.0.0.1 is over its limit of requests"));
  Pass(absl::Seconds(5));
  ASSERT_THAT(call_replies_, SizeIs(8));
  EXPECT_EQ(call_replies_.back().error, ErrorCode::kOk);
  w_.service.Stop();
  ASSERT_THAT(call_replies_, SizeIs(13));
  EXPECT_EQ(call_replies_.back().error, ErrorCode::kNoQuorum);
}

TEST_F(Rates, AClientThatReadsNoRepliesGetsNoMoreAndIsClosed) {
  FakeDoor& door = Client(false);
  Store({LimitOf("default", 10)});
  SendReads(door, 100);
  door.room_for_replay = false;
  Pass(absl::Seconds(4));
  EXPECT_THAT(door.replies, SizeIs(2));
  EXPECT_EQ(door.closed, CloseReason::kOverloaded);
}

TEST_F(Rates, BatchesAndLargeReadsCountByTheirSize) {
  w_.ApplyOther(Create("/p", std::string(600'000, 'x')));
  for (int i = 0; i < 2000; ++i) w_.ApplyOther(Create(absl::StrCat("/p/", i)));
  const auto charge = [this](const Operation& operation) {
    const RateCharge of = RateChargeOf(operation, w_.machine.tree());
    return std::vector<uint64_t>{of.requests, of.write_bytes};
  };
  EXPECT_THAT(charge(Set("/a", "123")), ElementsAre(1, 5));
  EXPECT_THAT(charge(MultiOp{{Set("/a", "123"), Delete("/b")}}), ElementsAre(2, 7));
  EXPECT_THAT(charge(TxnOp{{}, {Set("/a", "123")}, {Delete("/b")}}), ElementsAre(2, 7));
  EXPECT_THAT(charge(GetData{"/p"}), ElementsAre(3, 0));
  EXPECT_THAT(charge(GetChildren{"/p"}), ElementsAre(3, 0));
  EXPECT_THAT(charge(MultiRead{{GetChildren{"/p"}, GetChildren{"/p"}}}), ElementsAre(6, 0));
  GetChildren with_data{"/"};
  with_data.child_data = true;
  EXPECT_THAT(charge(with_data), ElementsAre(3, 0));
  EXPECT_THAT(charge(List{.path = "/", .with_data = true}), ElementsAre(3, 0));
  EXPECT_THAT(charge(List{.path = "/", .after = "p", .with_data = true}), ElementsAre(1, 0));
}

// L16
TEST_F(Rates, AChangeKeepsOneThatItOverwroteAndRaisesNoVersion) {
  Store({LimitOf("sasl:old", 1)});
  const uint32_t version = w_.machine.version_in_force();
  std::optional<absl::Status> result;
  w_.service.ChangeLimits(LimitOf("default", 5), [&](absl::Status status) { result = std::move(status); });
  w_.loop.Run();
  EXPECT_EQ(w_.node.Submitted().at(0).version, 1u);
  Store({LimitOf("default", 9, Resource::kWatches), LimitOf("sasl:new", 2)});
  w_.ApplySubmitted();
  EXPECT_EQ(result, std::nullopt);
  w_.ApplyAll();
  EXPECT_EQ(result, absl::OkStatus());
  const std::string stored = "default\trequests=5\twatches=9\nsasl:new\trequests=2\n";
  EXPECT_EQ(w_.machine.Setting(statemachine::kTenantLimitsSetting), stored);
  EXPECT_EQ(w_.machine.version_in_force(), version);

  World behind;
  Install(&behind, &w_);
  EXPECT_EQ(behind.service.tenants().limits().Encode(), stored);

  w_.service.ChangeLimits(LimitOf("default", 6), [&](absl::Status status) { result = std::move(status); });
  w_.loop.Run();
  w_.Follow(3);
  EXPECT_TRUE(absl::IsUnavailable(*result));
}

}  // namespace
}  // namespace synod::service::testing
