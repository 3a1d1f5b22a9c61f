#include <gtest/gtest.h>

#include <cmath>
#include <string>
#include <utility>
#include <vector>

#include "coordinator/server/inspect/limits.h"
#include "coordinator/server/inspect/merge.h"
#include "coordinator/server/inspect/metric_history.h"
#include "coordinator/server/inspect/overview.h"
#include "coordinator/server/inspect/peer_queries.h"
#include "coordinator/server/service/admin/inspection.h"

namespace synod::inspect {
namespace {

// The reports of a healthy ensemble that server 1 leads.
struct Reports {
  explicit Reports(uint32_t size) {
    for (uint32_t id = 1; id <= size; ++id) {
      v1::PeerState& state = of(id);
      state.set_role(id == 1 ? "leader" : "follower");
      state.set_term(5);
      state.set_leader_id(1);
      state.mutable_report()->set_ready(true);
      for (uint32_t other = 1; other <= size; ++other) {
        v1::PeerState::Member* member = state.add_members();
        member->set_id(other);
        member->set_voter(true);
        member->set_connected(true);
        member->set_active(id == 1);
      }
    }
  }
  v1::PeerState& of(uint32_t id) { return *answers.received[id].answer.mutable_state(); }
  v1::PeerState::Member& at_leader(int id) { return *of(1).mutable_members(id - 1); }
  void Hide(uint32_t id, Absence absence = Absence::kDisconnected) {
    answers.received.erase(id);
    answers.missing[id] = absence;
  }
  void Kill(uint32_t id) {
    Hide(id);
    for (auto& [server, received] : answers.received)
      of(server).mutable_members(static_cast<int>(id) - 1)->set_connected(false);
  }
  Answers answers;
};

TEST(Health, NamesTheWorstProblem) {
  const auto expect = [](uint32_t size, const std::string& wanted, void (*change)(Reports&)) {
    Reports reports(size);
    change(reports);
    const v1::OverviewReply overview = OverviewOf(size, reports.answers);
    const std::string found = overview.health().level() + (overview.quorum() ? " +" : " -") +
                              std::to_string(overview.failures_tolerated()) + " " + overview.health().summary();
    EXPECT_EQ(found.substr(0, wanted.size()), wanted) << found;
    EXPECT_EQ(overview.health().advice().empty(), overview.health().level() == "ok") << found;
  };
  expect(5, "ok +2 All 5 servers are healthy", [](Reports&) {});
  expect(1, "ok +0 The server is healthy", [](Reports&) {});
  expect(2, "warning +0 All servers are healthy, but with two voters", [](Reports&) {});
  expect(3, "ok +1", [](Reports& r) { r.Hide(1, Absence::kUnsupported); });
  expect(3, "ok +1", [](Reports& r) { r.Hide(2, Absence::kUnsupported); });
  expect(5, "warning +1 Server 2 is down or unreachable; the ensemble tolerates 1", [](Reports& r) { r.Kill(2); });
  expect(3, "warning +0 Server 2 is down or unreachable; one more", [](Reports& r) {
    r.Kill(2);
    r.Hide(2, Absence::kSilent);
  });
  expect(3, "warning +0 Server 2 is connected, but too slow", [](Reports& r) { r.Hide(2, Absence::kSilent); });
  expect(3, "warning +0 Server 1 is connected, but too slow", [](Reports& r) { r.Hide(1, Absence::kSilent); });
  expect(3, "warning +0 Server 1 is connected, but too slow", [](Reports& r) {
    r.Hide(1, Absence::kSilent);
    r.of(3).clear_leader_id();
  });
  expect(3, "critical -0 Servers 1 and 2 are connected, but too slow", [](Reports& r) {
    for (const uint32_t id : {1U, 2U}) r.Hide(id, Absence::kSilent);
    r.of(3).mutable_report()->set_ready(false);
  });
  expect(3, "warning +0 Server 2 is too slow to catch up", [](Reports& r) {
    r.Hide(2, Absence::kSilent);
    r.of(1).add_outrun_peers(2);
  });
  expect(3, "warning +1 Server 2 is up, but unreachable", [](Reports& r) { r.Hide(2); });
  expect(3, "warning +0 Server 2 is running but not", [](Reports& r) { r.at_leader(2).set_active(false); });
  expect(3, "warning -0 A leader election", [](Reports& r) { r.Kill(1); });
  expect(3, "warning -0 A leader election", [](Reports& r) {
    r.of(2).set_term(6);  // server 1 still believes that it leads
    r.of(2).clear_leader_id();
  });
  expect(3, "critical -0 No leader has been elected for 12 seconds", [](Reports& r) {
    r.Kill(1);
    r.of(3).set_leaderless_ms(12'000);
  });
  expect(5, "critical -0 No quorum: this server reaches 2 of 5 voters, and needs 3.", [](Reports& r) {
    for (const uint32_t id : {2U, 3U, 4U}) r.Kill(id);
  });
  expect(3, "warning +0 This server is cut off from the leader, server 1", [](Reports& r) {
    r.Hide(1);
    r.of(3).clear_leader_id();
  });
  expect(4, "warning +1 Server 2 is down or unreachable, but the quorum", [](Reports& r) {
    r.at_leader(2).set_voter(false);
    r.Kill(2);
  });
  expect(3, "warning +1 Servers 2 and 3 cannot reach each other", [](Reports& r) {
    r.Hide(2);
    r.of(3).mutable_members(1)->set_connected(false);
  });
  expect(3, "warning +1 The log syncs of server 2 take 150 ms", [](Reports& r) { r.of(2).set_slow_sync_ms(150); });
  expect(3, "warning +1 Server 2 is too slow to catch up", [](Reports& r) { r.of(1).add_outrun_peers(2); });
  expect(3, "warning +1 Server 2 is catching up", [](Reports& r) { r.of(2).set_commit_index(5000); });
  expect(3, "warning +1 Server 2 is low on disk", [](Reports& r) { r.of(2).set_disk_low(true); });
  expect(3, "warning +1 Server 2 has damaged", [](Reports& r) { r.of(2).set_damaged_records(1); });
  expect(3, "ok +1", [](Reports& r) { r.of(2).set_tenants_limited(true); });
  expect(3, "warning +1 Servers 2 and 3 are short of memory for watches", [](Reports& r) {
    for (const uint32_t id : {2U, 3U}) r.of(id).add_short_resources("watch_bytes");
  });
  expect(3, "critical +1 Writes are stopped", [](Reports& r) { r.of(2).set_writes_stopped(true); });
  expect(3, "critical +1 Writes that add data are refused", [](Reports& r) { r.of(1).set_refusing_growth(true); });
  expect(3, "critical +1 The new or restored", [](Reports& r) { r.of(1).set_waiting_to_serve(true); });
  expect(3, "warning +1 A membership change", [](Reports& r) { r.of(1).set_membership_changing(true); });
  expect(3, "warning +1 The ensemble is mirroring", [](Reports& r) { r.of(1).set_migration("mirroring"); });
  expect(3, "critical +1 This server was removed", [](Reports& r) { r.of(3).set_removed(true); });
  expect(3, "critical +1 This server belongs to", [](Reports& r) { r.of(3).set_superseded(true); });
}

TEST(Health, WarnsOfClocksThatDifferByMoreThanAMinute) {
  constexpr int64_t kNow = 1'800'000'000'000;
  Reports reports(3);
  const auto answer = [&reports](uint32_t id, int64_t after_ms, int64_t clock_ms) {
    reports.answers.received[id].at = reports.answers.asked_at + absl::Milliseconds(after_ms);
    reports.of(id).set_clock_ms(clock_ms);
  };
  const auto health = [&reports] { return OverviewOf(1, reports.answers).health(); };
  reports.answers.asked_at = absl::Hours(5);
  answer(1, 0, kNow);
  EXPECT_EQ(health().level(), "ok") << "the others run a release that reports no clock";
  answer(2, 0, kNow + 60'000);
  EXPECT_EQ(health().level(), "ok");
  answer(3, 0, kNow - 1000);
  EXPECT_EQ(health().level(), "warning");
  EXPECT_EQ(health().summary(), "The clock of server 2 is 61 seconds ahead of that of server 3.");

  // All clocks are right. Server 1 stalls for 100 s, and one answer waits in its socket meanwhile.
  answer(1, 100'000, kNow + 100'000);
  answer(2, 100'000, kNow + 1);
  answer(3, 1, kNow + 1);
  EXPECT_EQ(health().level(), "ok") << health().summary();
}

service::TenantUsage WatchingTenant(std::string name, uint64_t used, absl::Duration since_last_hit) {
  service::TenantUsage tenant{std::move(name), {}};
  tenant.uses[access::Resource::kWatches] = {10, used, 1, since_last_hit};
  return tenant;
}

TEST(Limits, ShowTheBusiestServerAndNameWhoIsLimited) {
  const auto stored = access::TenantLimits::Decode(
      "default\twatches=10\ndigest:alice:AAAAAAAAAAAAAAAAAAAAAAAAAAA=\twatches=10\tephemerals=5\n");
  Answers answers;
  answers.missing = {{3, Absence::kUnsupported}, {4, Absence::kSilent}};
  *answers.received[1].answer.mutable_limits() =
      LocalLimits({WatchingTenant("digest:alice", 7, absl::Seconds(60)), WatchingTenant("sasl:deleted", 1, {})},
                  {{"request_bytes", 9, 100, false, 0, "10.0.0.9", 9, SessionId(0)}});
  *answers.received[2].answer.mutable_limits() = LocalLimits(
      {WatchingTenant("digest:alice", 4, absl::Hours(1)), WatchingTenant("default:10.0.0.1", 10, absl::Seconds(59)),
       WatchingTenant("default:10.0.0.2", 3, absl::Hours(1))},
      {{"watch_bytes", 90, 100, true, 0, "10.0.0.9", 75, SessionId(31)}});
  const v1::ListLimitsReply reply = MergeLimits(stored, answers);
  std::vector<std::string> rows;
  for (const v1::TenantLimits& tenant : reply.tenants()) {
    for (const v1::LimitUse& use : tenant.limits()) {
      rows.push_back(tenant.subject() + " " + use.scope() + " " + std::to_string(use.used()) + "/" +
                     std::to_string(use.limit()) + (use.limited() ? " limited" : ""));
    }
  }
  EXPECT_EQ(rows,
            (std::vector<std::string>{"default coordinator 10/10 limited", "digest:alice coordinator 7/10",
                                      "digest:alice ensemble 0/5", "default:10.0.0.1 coordinator 10/10 limited"}));
  ASSERT_EQ(reply.notes_size(), 2);
  EXPECT_EQ(reply.notes(0),
            "Server 2 uses 90% of its memory for watches. The largest holder is 10.0.0.9, with 75%; its largest "
            "session is 0x1f.");
  EXPECT_EQ(reply.notes(1), "In the last minute, default:10.0.0.1 was refused by its limit on watches (10).");
  EXPECT_EQ(std::vector(reply.outdated_servers().begin(), reply.outdated_servers().end()), std::vector{3U});
  EXPECT_EQ(std::vector(reply.missing_servers().begin(), reply.missing_servers().end()), std::vector{4U});
}

TEST(Limits, AnAnswerFitsAPeerMessageAndKeepsWhoIsLimited) {
  std::vector<service::TenantUsage> tenants;
  tenants.reserve(1001);
  for (int i = 0; i < 1000; ++i)
    tenants.push_back(WatchingTenant("sasl:" + std::string(300, 'x') + std::to_string(i), 1, absl::Hours(1)));
  tenants.push_back(WatchingTenant("x509:CN=last", 10, {}));
  const v1::ListLimitsReply answer = LocalLimits(tenants, {});
  EXPECT_LT(answer.ByteSizeLong() + 100, service::kInspectionMessageBytesMax);
  EXPECT_TRUE(answer.truncated());
  EXPECT_EQ(answer.tenants(1).subject(), "x509:CN=last");
}

// A server that serves `reads` reads of `latency` in each second.
struct Sampled {
  Sampled(uint32_t id, int64_t start_ms) : wall_ms(start_ms), store(id, now, start_ms) {}
  void Run(int seconds, int reads, absl::Duration latency = absl::Microseconds(100)) {
    for (int i = 0; i < reads * seconds; ++i) totals.Add(latency);
    now += absl::Seconds(seconds);
    wall_ms += seconds * 1000;
    store.Sample(now, wall_ms, totals, {});
  }
  absl::Duration now;
  int64_t wall_ms;
  LatencyStats totals;
  HistoryStore store;
};

std::vector<double> Reads(const v1::HistoryReply& reply) {
  std::vector<double> reads;
  for (const v1::HistorySample& sample : reply.samples()) reads.push_back(sample.reads());
  return reads;
}

TEST(History, SurvivesResetsStallsAndClockSteps) {
  Sampled server(1, 9'000'000);
  server.Run(1, 50);
  server.store.NoteElection(server.now, 2, 1);
  server.totals = {};
  server.Run(1, 20);
  server.Run(2, 30);
  server.wall_ms -= 3'600'000;
  server.Run(1, 40);
  const v1::HistoryReply reply = server.store.Merge(0, {1});
  ASSERT_EQ(Reads(reply), (std::vector<double>{50, 20, 30, 30, 40}));
  EXPECT_EQ(reply.samples(0).time_ms(), server.wall_ms - 4000);
  EXPECT_EQ(reply.elections(0).time_ms(), server.wall_ms - 4000);
  EXPECT_FALSE(reply.samples(0).has_write_p50_ms());
  server.Run(5000, 0);
  EXPECT_EQ(server.store.Merge(0, {1}).samples_size(), 900);
  EXPECT_EQ(server.store.Merge(0, {1}).elections_size(), 0);
}

TEST(History, MergesHistogramsAndWaitsOnlyForLivePeers) {
  Sampled a(1, 9'000'000);
  Sampled b(2, 77'000);
  a.Run(2, 98);
  b.Run(2, 2, absl::Milliseconds(100));
  a.store.Import(2, b.store.Export(b.now, a.store.SecondsNeeded(2)), a.now);
  a.Run(1, 98);
  const v1::HistoryReply reply = a.store.Merge(0, {1, 2});
  ASSERT_EQ(Reads(reply), (std::vector<double>{100, 100}));
  EXPECT_NEAR(reply.samples(0).read_p50_ms(), 0.1, 0.03);
  EXPECT_NEAR(reply.samples(0).read_p99_ms(), 100, 32);
  EXPECT_EQ(Reads(a.store.Merge(0, {1})), (std::vector<double>{100, 100, 98}));

  v1::PeerHistory malformed;
  v1::PeerHistory::Histogram* histogram = malformed.add_seconds()->mutable_reads();
  histogram->set_first_bucket(23);
  for (const float rate : {NAN, -1.0F, 5.0F}) histogram->add_rates(rate);
  a.store.Import(3, malformed, a.now);
  EXPECT_EQ(Reads(a.store.Merge(0, {1})), (std::vector<double>{100, 100, 98}));
}

TEST(Merge, AddsThePathsOfAllServers) {
  Answers answers;
  for (const uint32_t server : {1U, 2U}) {
    v1::LoadReply* load = answers.received[server].answer.mutable_load();
    load->set_enabled(true);
    for (const auto& [path, reads] : {std::pair(server == 1 ? "/a" : "/b", 3.0), {"/both", 2.0}, {"/nan", NAN}}) {
      v1::PathLoad* row = load->add_paths();
      row->set_path(path);
      row->mutable_rates()->set_reads(reads);
    }
  }
  answers.received[3].answer.mutable_load();
  const v1::LoadReply reply = MergeLoad(answers, v1::LOAD_ORDER_OPERATIONS, 1);
  ASSERT_EQ(reply.paths_size(), 1);
  EXPECT_EQ(reply.paths(0).path(), "/both");
  EXPECT_EQ(reply.missing_servers_size(), 1);
}

struct ManualLoop : Executor, Clock {
  void Post(Task task) override { tasks.push_back(std::move(task)); }
  void PostAfter(absl::Duration, Task task) override { Post(std::move(task)); }
  absl::Duration Monotonic() const override { return now; }
  int64_t WallMillis() const override { return 0; }
  absl::Duration now;
  std::vector<Task> tasks;
};

TEST(PeerQueries, SharesRoundsAndWaitsOnceForASilentPeer) {
  ManualLoop loop;
  int sent = 0;
  PeerQueries peers({&loop, &loop, 1,
                     [] {
                       return std::vector<uint32_t>{1, 2};
                     },
                     [&](ServerId, std::string_view) {
                       ++sent;
                       return absl::OkStatus();
                     },
                     [](const v1::PeerQuery&) { return v1::PeerAnswer(); }, [](uint32_t, v1::PeerQuery*) {}});
  v1::PeerQuery query;
  query.set_state(true);
  int without_peer = 0;
  int failed = 0;
  const auto ask = [&] {
    peers.Ask(query, [&](const absl::StatusOr<const Answers*>& answers) {
      failed += answers.ok() ? 0 : 1;
      without_peer += answers.ok() && (*answers)->missing.contains(2) ? 1 : 0;
    });
  };
  for (int i = 0; i < 300; ++i) ask();
  peers.OnMessage(ServerId(2), "\xff\xff");
  peers.OnMessage(ServerId(9), std::string_view("\x1a\x00", 2));  // an answer from a server that was not asked
  EXPECT_EQ(std::vector({sent, without_peer, failed}), std::vector({1, 0, 44}));
  loop.now += PeerQueries::kDeadline;
  loop.tasks.at(0)();
  loop.now += absl::Seconds(1);
  ask();
  EXPECT_EQ(std::vector({sent, without_peer, failed}), std::vector({1, 257, 44}));
  peers.OnMessage(ServerId(2), std::string_view("\x1a\x00", 2));  // late
  loop.now += absl::Seconds(1);
  ask();
  peers.Stop();
  EXPECT_EQ(std::vector({sent, without_peer, failed}), std::vector({2, 257, 45}));
}

}  // namespace
}  // namespace synod::inspect
