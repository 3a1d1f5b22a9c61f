// Resources that run short, and the tenants' limits on watches, ephemeral znodes and connections.
#include <list>
#include <optional>
#include <string>
#include <vector>

#include "coordinator/access/tenant_limits.h"
#include "coordinator/server/service/login_slots.h"
#include "coordinator/server/service/shared_resource.h"
#include "coordinator/server/service/tenants/tenant_table.h"
#include "tests/unit/coordinator/server/service/watch_fakes.h"

namespace synod::service::testing {
namespace {

using ::testing::ElementsAre;

constexpr ErrorCode kAtLimit = ToErrorCode(tree::Error::kLimitExceeded);
constexpr ErrorCode kMissing = ToErrorCode(tree::Error::kNoNode);
const char kBigHost[] = "10.0.0.1";
const char kSmallHost[] = "10.0.0.2";

// A ZooKeeper connection, which may have been refused.
FakeDoor& ArriveFrom(World& w, const std::string& address, ConnectRequest request = World::NewSession()) {
  FakeDoor& door = w.Open(/*native=*/false, address);
  w.service.Connect(door.id, std::move(request));
  w.ApplyAll();
  door.Take();
  return door;
}

bool IsServed(const FakeDoor& door) { return door.id != ConnectionId(0) && !door.closed; }

ConnectRequest WithCredential(Credential credential, ConnectRequest request = World::NewSession()) {
  request.credentials = {std::move(credential)};
  return request;
}

ErrorCode ErrorOfRequest(World& w, FakeDoor& door, Operation operation) {
  door.replies.clear();
  w.Submit(door, {Read(1, std::move(operation))});
  w.ApplyAll();
  w.service.CheckInvariants();
  return door.replies.empty() ? ErrorCode::kInternal : door.replies.back().error;
}

// Sets watches until one is refused, and returns them.
std::vector<WatchSet> LeakWatches(World& w, FakeDoor& door) {
  std::vector<WatchSet> granted;
  for (;;) {
    std::string path =
        absl::StrCat("/leak/", door.connected.session.value(), "/", granted.size(), std::string(100, 'x'));
    if (ErrorOfRequest(w, door, Exists{path, true}) != kMissing) break;
    granted.push_back({std::move(path), WatchKind::kExists, w.Now()});
  }
  EXPECT_EQ(door.replies.back().error, ErrorCode::kOverloaded);
  return granted;
}

ResourceStatus ResourceNamed(World& w, std::string_view name) {
  const std::vector<ResourceStatus> all = w.service.SharedResources();
  return *std::ranges::find(all, name, &ResourceStatus::name);
}

void LimitCount(World& w, const std::string& subject, access::Resource resource, uint64_t limit) {
  access::LimitChange change{*access::ParseLimitSubject(subject)};
  change.set[resource] = limit;
  std::optional<absl::Status> done;
  w.service.ChangeLimits(change, [&](absl::Status status) { done = std::move(status); });
  w.loop.Run();
  for (const statemachine::Command& command : w.node.Submitted()) {  // as the leader's Proposer does
    EXPECT_EQ(command.version, resource == access::Resource::kEphemerals ? 6u : 1u);
    w.ApplyOther(statemachine::RaiseVersionOp{command.version});
  }
  w.ApplyAll();
  ASSERT_EQ(done, absl::OkStatus());
}

TenantUsage::Use UseOfTenant(World& w, const std::string& tenant, access::Resource resource) {
  for (const TenantUsage& usage : w.service.tenants().Usage()) {
    if (usage.name == tenant) return usage.uses[resource];
  }
  ADD_FAILURE() << "no tenant " << tenant;
  return {};
}

ServiceConfig WithWatchMemory(uint64_t bytes) {
  ServiceConfig config = TestConfig();
  config.watch_bytes_max = bytes;
  return config;
}

// L14
TEST(Shortage, ASessionThatLeaksWatchesIsRefusedAndKeepsWhatItHas) {
  World w(WithWatchMemory(100'000));
  w.Lead();
  FakeDoor& leaker = ArriveFrom(w, kBigHost);
  const std::vector<WatchSet> granted = LeakWatches(w, leaker);
  EXPECT_EQ(ErrorOfRequest(w, ArriveFrom(w, kBigHost), Exists{"/lock", true}), kMissing);
  EXPECT_EQ(ErrorOfRequest(w, leaker, Exists{granted[0].path, true}), kMissing) << "it has that watch already";
  EXPECT_EQ(ErrorOfRequest(w, leaker, GetData{"/none", true}), kMissing) << "that sets no watch";
  EXPECT_EQ(w.service.Stats().watches, granted.size() + 1);
  const ResourceStatus status = ResourceNamed(w, "watch_bytes");
  EXPECT_TRUE(status.scarce);
  EXPECT_EQ(status.refusals, 1u);
  EXPECT_EQ(status.largest_address, kBigHost);
  EXPECT_EQ(status.largest_session, leaker.connected.session);
  w.service.ConnectionClosed(leaker.id, true);
  EXPECT_TRUE(ResourceNamed(w, "watch_bytes").scarce) << "a short shortage must be seen too";
  EXPECT_EQ(ResourceNamed(w, "watch_bytes").largest_address, kBigHost);
  w.AdvanceAcknowledged(absl::Minutes(1));
  EXPECT_FALSE(ResourceNamed(w, "watch_bytes").scarce);
}

TEST(Shortage, ManySessionsOfOneAddressLeaveRoomForOtherAddresses) {
  World w(WithWatchMemory(100'000));
  w.Lead();
  while (!LeakWatches(w, ArriveFrom(w, kBigHost)).empty()) {
  }
  FakeStream stream;
  WatchStreamRequest request = Watching("/a", true);
  request.address = "10.0.0.3";
  OpenStream(&w, &stream, request);
  EXPECT_FALSE(stream.end);
  EXPECT_FALSE(LeakWatches(w, ArriveFrom(w, kSmallHost)).empty());
  EXPECT_LE(ResourceNamed(w, "watch_bytes").used, 100'000u);
}

TEST(Shortage, ASharedPathIsCountedOnce) {
  World w;
  w.Lead();
  const std::string path = "/" + std::string(10'000, 'x');
  for (int i = 0; i < 5; ++i) ErrorOfRequest(w, ArriveFrom(w, kBigHost), Exists{path, true});
  EXPECT_LT(ResourceNamed(w, "watch_bytes").used, 11'000u);
  w.ApplyOther(Create(path));
  EXPECT_EQ(ResourceNamed(w, "watch_bytes").used, 0u);
}

TEST(Shortage, WatchesFromAnotherServerAreRestoredBesideTheReserve) {
  World w(WithWatchMemory(100'000));
  w.Lead();
  const std::vector<WatchSet> granted = LeakWatches(w, ArriveFrom(w, kBigHost));
  std::vector<WatchSet> moved = granted;
  for (WatchSet& set : moved) set.path[1] = 'm';
  FakeDoor& arrived = ArriveFrom(w, "10.0.0.3");
  EXPECT_EQ(ErrorOfRequest(w, arrived, SetWatches{moved}), ErrorCode::kOk);
  EXPECT_EQ(w.service.Stats().watches, 2 * granted.size());
  EXPECT_EQ(ErrorOfRequest(w, arrived, Exists{"/more" + std::string(200, 'x'), true}), ErrorCode::kOverloaded);
  EXPECT_EQ(ErrorOfRequest(w, ArriveFrom(w, kSmallHost), Exists{"/lock", true}), kMissing);
  FakeDoor& third = ArriveFrom(w, "10.0.0.4");
  w.Submit(third, {Read(1, SetWatches{moved})});
  EXPECT_EQ(third.closed, CloseReason::kOverloaded) << "twice the memory is the end";
  w.service.ConnectionClosed(arrived.id, true);
  LeakWatches(w, ArriveFrom(w, kSmallHost));
  EXPECT_LE(ResourceNamed(w, "watch_bytes").used, 100'000u);
}

TEST(Shortage, StreamsAreKeptForSmallAddressesAndResumedOnes) {
  ServiceConfig config = TestConfig();
  config.max_watch_streams = 16;
  World w(config);
  w.Lead();
  std::list<FakeStream> streams;
  const auto open = [&](const std::string& address, bool resumed) {
    WatchStreamRequest request = Watching("/a", false);
    request.address = address;
    request.resumed = resumed;
    OpenStream(&w, &streams.emplace_back(), request);
    return !streams.back().end;
  };
  for (int i = 0; i < 14; ++i) ASSERT_TRUE(open(kBigHost, false));
  EXPECT_FALSE(open(kBigHost, false));
  for (int i = 0; i < 5; ++i) EXPECT_TRUE(open(kBigHost, true));
  EXPECT_TRUE(open(kSmallHost, false));
}

TEST(Shortage, ConnectionsAreKeptForSmallAddressesAndResumedSessions) {
  ServiceConfig config = TestConfig();
  config.max_connections = 32;
  World w(config);
  w.Lead();
  FakeDoor& away = ArriveFrom(w, kBigHost);
  w.service.ConnectionClosed(away.id, true);
  for (int i = 0; i < 28; ++i) ASSERT_TRUE(IsServed(ArriveFrom(w, kBigHost))) << i;
  EXPECT_FALSE(IsServed(ArriveFrom(w, kBigHost)));
  EXPECT_TRUE(IsServed(ArriveFrom(w, kBigHost, World::Resume(away))));
  EXPECT_TRUE(IsServed(ArriveFrom(w, kSmallHost)));
  EXPECT_EQ(ResourceNamed(w, "connections").largest_amount, 29u);
}

TEST(Shortage, UnaryCallsAreKeptForSmallAddresses) {
  ServiceConfig config = TestConfig();
  config.max_unary_calls = 16;
  int refused = 0;
  World w(config);
  w.Follow(2);
  const auto call = [&](const std::string& address) {
    w.service.Call({Read(1, Set("/a", "")), {}, {}, address},
                   [&](const Reply& reply) { refused += reply.error == ErrorCode::kOverloaded ? 1 : 0; });
  };
  for (int i = 0; i < 20; ++i) call(kBigHost);
  EXPECT_EQ(refused, 6);
  call(kSmallHost);
  EXPECT_EQ(refused, 6);
  w.ApplyAll();
  EXPECT_EQ(ResourceNamed(w, "unary_calls").used, 0u);
}

TEST(Shortage, TheLargestWritersArePausedBeforeEverybodyIs) {
  ServiceConfig config = TestConfig();
  config.total_bytes_max = 100'000;
  World w(config);
  w.Follow(2);
  FakeDoor& big = ArriveFrom(w, kBigHost);
  FakeDoor& small = ArriveFrom(w, kBigHost);
  for (int i = 0; i < 100 && !big.paused; ++i) w.Submit(big, {Read(1, Set("/a", std::string(2'000, 'x')))});
  EXPECT_TRUE(big.paused);
  EXPECT_FALSE(small.paused);
  EXPECT_NE(w.Open().id, ConnectionId(0));
  w.ApplyAll();
  EXPECT_FALSE(big.paused);
  EXPECT_EQ(ResourceNamed(w, "request_bytes").used, 0u);
}

TEST(Shortage, LoginSlotsAreKeptForSmallAddresses) {
  LoginSlots slots;
  std::vector<LoginSlots::Slot> held;
  for (int host = 0; host < 20; ++host) {
    while (LoginSlots::Slot slot = slots.Take(absl::StrCat("10.1.0.", host))) held.push_back(std::move(slot));
  }
  EXPECT_NE(slots.Take(kSmallHost), nullptr);
}

// L15
TEST(CountLimits, WatchesOfAllKindsAndSessionsShareTheLimit) {
  World w;
  w.Lead();
  LimitCount(w, "ip:10.0.0.0/8", access::Resource::kWatches, 4);
  FakeDoor& first = ArriveFrom(w, kBigHost);
  FakeDoor& second = ArriveFrom(w, kSmallHost);
  WatchStreamRequest request = Watching("/a", false);
  request.address = kBigHost;
  FakeStream stream, excess, resumed;
  OpenStream(&w, &stream, request);
  EXPECT_EQ(ErrorOfRequest(w, first, Exists{"/a", true}), kMissing);
  EXPECT_EQ(ErrorOfRequest(w, first, AddWatch{"/a", WatchKind::kPersistent}), ErrorCode::kOk);
  MultiRead two{{GetChildren{"/", true}, GetData{"/", true}}};
  two.sets_watches = true;
  EXPECT_EQ(ErrorOfRequest(w, second, two), kAtLimit);
  EXPECT_EQ(ErrorOfRequest(w, second, GetChildren{"/", true}), ErrorCode::kOk);
  EXPECT_EQ(ErrorOfRequest(w, second, GetData{"/", true}), kAtLimit);
  EXPECT_FALSE(second.replies.back().stat);
  EXPECT_EQ(ErrorOfRequest(w, second, GetChildren{"/", true}), ErrorCode::kOk) << "it has that watch already";
  OpenStream(&w, &excess, request);
  EXPECT_EQ(excess.end, WatchEnd::kLimitExceeded);
  EXPECT_EQ(ErrorOfRequest(w, ArriveFrom(w, "192.168.0.1"), GetData{"/", true}), ErrorCode::kOk);
  EXPECT_EQ(UseOfTenant(w, "ip:10.0.0.0/8", access::Resource::kWatches).hits, 3u);

  w.ApplyOther(Create("/a"));
  EXPECT_EQ(ErrorOfRequest(w, first, RemoveWatch{"/a", WatchKind::kPersistent}), ErrorCode::kOk);
  EXPECT_EQ(UseOfTenant(w, "ip:10.0.0.0/8", access::Resource::kWatches).used, 1u);

  LimitCount(w, "ip:10.0.0.0/8", access::Resource::kWatches, 0);
  request.resumed = true;
  OpenStream(&w, &resumed, request);
  EXPECT_FALSE(stream.end || resumed.end);
  EXPECT_EQ(ErrorOfRequest(w, ArriveFrom(w, kBigHost, World::Resume(first)),
                           SetWatches{{{"/b", WatchKind::kExists, w.Now()}}}),
            ErrorCode::kOk);
  EXPECT_EQ(UseOfTenant(w, "ip:10.0.0.0/8", access::Resource::kWatches).used, 3u);
}

// L15
TEST(CountLimits, WatchesThatFireAboveALowerLimitCanBeSetAgain) {
  World w;
  w.Lead();
  FakeDoor& door = ArriveFrom(w, kBigHost);
  const std::vector<std::string> paths = {"/a", "/b", "/c", "/d", "/e"};
  for (const std::string& path : paths) EXPECT_EQ(ErrorOfRequest(w, door, Exists{path, true}), kMissing);
  LimitCount(w, "default", access::Resource::kWatches, 2);
  for (const std::string& path : paths) w.ApplyOther(Create(path));
  for (const std::string& path : paths) EXPECT_EQ(ErrorOfRequest(w, door, GetData{path, true}), ErrorCode::kOk);
  EXPECT_EQ(ErrorOfRequest(w, door, Exists{"/new", true}), kAtLimit);
  EXPECT_EQ(w.service.Stats().watches, paths.size());
  w.service.CheckInvariants();
}

TEST(CountLimits, EphemeralsAreCountedExactlyInPipelinesMultisAndTxns) {
  World w;
  w.Lead();
  LimitCount(w, "default", access::Resource::kEphemerals, 2);
  FakeDoor& door = ArriveFrom(w, kBigHost);
  w.Submit(door,
           {Read(1, Ephemeral("/1")), Read(2, Ephemeral("/1")), Read(3, Ephemeral("/2")), Read(4, Ephemeral("/3")),
            Read(5, Ephemeral("/2")), Read(6, Delete("/2")), Read(7, Create("/persistent"))});
  w.ApplyAll();
  EXPECT_THAT(door.Take(), ElementsAre("reply 1 Ok", "reply 2 NodeExists", "reply 3 Ok", "reply 4 LimitExceeded",
                                       "reply 5 NodeExists", "reply 6 Ok", "reply 7 Ok"));
  const auto pause_after_refusal = [&w] { w.AdvanceAcknowledged(absl::Milliseconds(250)); };
  pause_after_refusal();
  EXPECT_EQ(ErrorOfRequest(w, door, MultiOp{{Ephemeral("/2"), Ephemeral("/3")}}), kAtLimit);
  EXPECT_EQ(ErrorOfRequest(w, door, TxnOp{{}, {Ephemeral("/2"), Ephemeral("/3")}, {}}), kAtLimit);
  EXPECT_EQ(ErrorOfRequest(w, door, TxnOp{{}, {Ephemeral("/2")}, {Ephemeral("/2"), Ephemeral("/3")}}), ErrorCode::kOk);
  pause_after_refusal();
  EXPECT_EQ(ErrorOfRequest(w, door, MultiOp{{Delete("/2"), Ephemeral("/3")}}), ErrorCode::kOk);
  EXPECT_EQ(ErrorOfRequest(w, ArriveFrom(w, kSmallHost), Ephemeral("/other")), ErrorCode::kOk);
  const TenantUsage::Use use = UseOfTenant(w, "default:10.0.0.1", access::Resource::kEphemerals);
  EXPECT_EQ(use.used, 2u);
  EXPECT_EQ(use.hits, 3u);

  FakeDoor& neighbor = ArriveFrom(w, kBigHost);
  EXPECT_EQ(ErrorOfRequest(w, neighbor, Ephemeral("/4")), kAtLimit);
  ErrorOfRequest(w, door, CloseSession{});
  pause_after_refusal();
  EXPECT_EQ(ErrorOfRequest(w, neighbor, Ephemeral("/4")), ErrorCode::kOk);
}

TEST(CountLimits, EphemeralsFollowTheirSessionAndSurviveASnapshot) {
  World w;
  w.Lead();
  FakeDoor& door = ArriveFrom(w, kBigHost);
  for (const char* path : {"/1", "/2"}) ErrorOfRequest(w, door, Ephemeral(path));
  LimitCount(w, "digest:ann", access::Resource::kEphemerals, 1);
  EXPECT_EQ(ErrorOfRequest(w, door, Authenticate{Digest(kAnn)}), ErrorCode::kOk);
  EXPECT_EQ(ErrorOfRequest(w, door, Ephemeral("/3")), kAtLimit);
  EXPECT_EQ(w.machine.tree().ephemeral_count(), 2u);
  World other;
  other.random = Random(2);
  other.Follow(2);
  Install(&other, &w);
  EXPECT_EQ(ErrorOfRequest(other, ArriveFrom(other, kSmallHost, WithCredential(Digest(kAnn))), Ephemeral("/3")),
            kAtLimit);
  ArriveFrom(other, kSmallHost, World::Resume(door));
  EXPECT_EQ(other.machine.EphemeralsOfTenant("digest:ann"), 0u);
}

TEST(CountLimits, AnExemptionTravelsInTheCommand) {
  ServiceConfig config = TestConfig();
  config.policy.admin_users = IdentityOf(kAnn);
  World w(config);
  w.Lead();
  LimitCount(w, "default", access::Resource::kEphemerals, 0);
  FakeDoor& administrator = ArriveFrom(w, kBigHost, WithCredential(Digest(kAnn)));
  World unaware;
  Install(&unaware, &w);
  w.Submit(administrator, {Read(1, Ephemeral("/a"))});
  unaware.ApplyBatch(w.node.submitted);
  w.ApplyAll();
  EXPECT_THAT(administrator.Take(), ElementsAre("reply 1 Ok"));
  EXPECT_EQ(unaware.machine.digest(), w.machine.digest());
  EXPECT_EQ(ErrorOfRequest(w, ArriveFrom(w, kBigHost, WithCredential(Digest(kBob))), Ephemeral("/b")), kAtLimit);
}

// L6: release 0.4 stores the setting and ignores it.
TEST(CountLimits, EphemeralsAreNotRefusedBelowVersion6) {
  World w;
  w.Lead();
  w.ApplyOther(statemachine::SetSettingOp{std::string(statemachine::kTenantLimitsSetting), "default\tephemerals=0\n"});
  FakeDoor& door = ArriveFrom(w, kBigHost);
  EXPECT_EQ(ErrorOfRequest(w, door, Ephemeral("/1")), ErrorCode::kOk);
  w.ApplyOther(statemachine::RaiseVersionOp{6});
  EXPECT_EQ(ErrorOfRequest(w, door, Ephemeral("/2")), kAtLimit);
}

TEST(CountLimits, OnlyAnExcessConnectionIsClosed) {
  World w;
  w.Lead();
  FakeDoor& first = ArriveFrom(w, kBigHost);
  FakeDoor& second = ArriveFrom(w, kBigHost);
  LimitCount(w, "default", access::Resource::kConnections, 1);
  EXPECT_EQ(ArriveFrom(w, kBigHost).closed, CloseReason::kOverloaded);
  EXPECT_EQ(w.machine.sessions().count(), 2u);
  EXPECT_EQ(ErrorOfRequest(w, first, Authenticate{Digest(kAnn)}), ErrorCode::kOk);
  w.service.ConnectionClosed(second.id, true);
  EXPECT_TRUE(IsServed(ArriveFrom(w, kBigHost, World::Resume(second))));
  EXPECT_TRUE(IsServed(ArriveFrom(w, kSmallHost)));
}

TEST(CountLimits, SessionsThatAreLeftOpenCountUntilTheyEnd) {
  World w;
  w.Lead();
  LimitCount(w, "default", access::Resource::kConnections, 1);
  FakeDoor& first = ArriveFrom(w, kBigHost);
  w.service.ConnectionClosed(first.id, true);
  w.service.ConnectionClosed(ArriveFrom(w, kBigHost).id, true);
  EXPECT_EQ(ArriveFrom(w, kBigHost).closed, CloseReason::kOverloaded);
  EXPECT_EQ(ResourceNamed(w, "detached_sessions").used, 2u);
  EXPECT_TRUE(IsServed(ArriveFrom(w, kSmallHost)));
  ErrorOfRequest(w, ArriveFrom(w, kBigHost, World::Resume(first)), CloseSession{});
  EXPECT_TRUE(IsServed(ArriveFrom(w, kBigHost)));
}

TEST(CountLimits, OnlyAResumedSessionHasWatchesToRestore) {
  World w;
  w.Lead();
  LimitCount(w, "default", access::Resource::kWatches, 1);
  const SetWatches two{{{"/a", WatchKind::kExists, w.Now()}, {"/b", WatchKind::kExists, w.Now()}}};
  FakeDoor& door = ArriveFrom(w, kBigHost);
  EXPECT_EQ(ErrorOfRequest(w, door, two), kAtLimit);
  EXPECT_EQ(ErrorOfRequest(w, ArriveFrom(w, kBigHost, World::Resume(door)), two), ErrorCode::kOk);
}

void PassTenths(World& w, int tenths) {
  for (; tenths > 0; --tenths, w.ApplyAll()) w.AdvanceAcknowledged(absl::Milliseconds(100));
}

TEST(CountLimits, ARefusedCreateIsNotRepeatedAtOnce) {
  World w;
  w.Lead();
  LimitCount(w, "default", access::Resource::kEphemerals, 0);
  for (const Operation& create : {Operation(Ephemeral("/1")), Operation(statemachine::MultiOp{{Ephemeral("/1")}})}) {
    FakeDoor& door = ArriveFrom(w, kBigHost, World::NewSession(absl::Seconds(20)));
    ErrorOfRequest(w, door, create);
    EXPECT_EQ(door.replies.size(), 1u);
    ErrorOfRequest(w, door, create);
    EXPECT_TRUE(door.replies.empty());
    PassTenths(w, 4);
    EXPECT_EQ(door.replies.size(), 1u);
  }
}

TEST(CountLimits, OnlyARefusedLatchIsReconnectedWhenThereIsRoom) {
  for (const bool lifted : {true, false}) {
    World w;
    w.Lead();
    LimitCount(w, "default", access::Resource::kEphemerals, 1);
    FakeDoor& latch = ArriveFrom(w, kBigHost, World::NewSession(absl::Seconds(20)));
    FakeDoor& lock = ArriveFrom(w, kBigHost, World::NewSession(absl::Seconds(20)));
    EXPECT_EQ(ErrorOfRequest(w, lock, Ephemeral("/held")), ErrorCode::kOk);
    EXPECT_EQ(ErrorOfRequest(w, lock, Ephemeral("/_c_1-lock-")), kAtLimit);
    EXPECT_EQ(ErrorOfRequest(w, latch, Ephemeral("/_c_1-latch-")), kAtLimit);
    PassTenths(w, 5);
    EXPECT_EQ(ErrorOfRequest(w, latch, Ephemeral("/other")), kAtLimit);
    PassTenths(w, 50);
    EXPECT_FALSE(latch.closed);
    if (lifted) w.ApplyOther(statemachine::SetSettingOp{std::string(statemachine::kTenantLimitsSetting), ""});
    if (!lifted) ErrorOfRequest(w, lock, statemachine::DeleteOp{"/held"});
    PassTenths(w, 25);
    EXPECT_EQ(latch.closed, CloseReason::kResume);
    EXPECT_FALSE(lock.closed);
  }
}

TEST(CountLimits, AClientThatAuthenticatesLateGainsNothingByReconnecting) {
  World w;
  w.Lead();
  LimitCount(w, "digest:ann", access::Resource::kConnections, 1);
  const auto log_in = [&](ConnectRequest request) -> FakeDoor& {
    FakeDoor& door = ArriveFrom(w, kBigHost, std::move(request));
    w.Submit(door, {Read(1, Authenticate{Digest(kAnn)}), Read(2, Exists{"/"})});
    w.ApplyAll();
    return door;
  };
  FakeDoor& first = log_in(World::NewSession());
  FakeDoor& excess = log_in(World::NewSession());
  EXPECT_THAT(excess.Take(), ElementsAre("close: overloaded"));
  EXPECT_FALSE(IsServed(log_in(World::Resume(excess))));
  w.service.ConnectionClosed(first.id, true);
  EXPECT_TRUE(IsServed(log_in(World::Resume(excess))));
  EXPECT_TRUE(IsServed(log_in(World::Resume(first)))) << "it was admitted before";
  EXPECT_EQ(UseOfTenant(w, "digest:ann", access::Resource::kConnections).used, 2u);
}

}  // namespace
}  // namespace synod::service::testing
