#include "coordinator/raft/roster/change.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>

namespace synod::roster {
namespace {

constexpr char kThree[] = "server.1=a:1:2;3\nserver.2=b:1:2;3\nserver.3=c:1:2\nversion=1f";
constexpr Conditions kAllowed{true, true, false, true, 0x1f};

Plan Planned(const Change& change, const Conditions& conditions = kAllowed, const char* current = kThree) {
  return PlanChange(*ParseRoster(FormatRoster(*ParseRoster(current))), change, conditions);
}
Change Incremental(std::string joining, std::string leaving = "") {
  return {std::move(joining), std::move(leaving), {}, -1};
}
Change Bulk(std::string members) { return {"ignored", "ignored", std::move(members), -1}; }

TEST(RosterChangeTest, ServersLeaveBeforeOthersJoin) {  // M5
  const Plan plan = Planned(Incremental(" server.0=a:1:2;3 ,,server.2=b:1:2:observer;b:3", "1, 2,9"));
  EXPECT_EQ(FormatRoster(plan.target),
            "server.0=a:1:2:participant;0.0.0.0:3\nserver.2=b:1:2:observer;b:3\nserver.3=c:1:2:participant");
}

TEST(RosterChangeTest, ABulkChangeAcceptsTheTextOfTheConfigNode) {
  EXPECT_EQ(ConfigVersion(kThree), 0x1f);
  EXPECT_EQ(Planned(Bulk(kThree)).target, Planned(Incremental("")).target);
  EXPECT_EQ(Planned(Bulk("# two\r\nserver.1 = a:1:2,server.5=e:1:2\r\n")).target.size(), 2u);
}

TEST(RosterChangeTest, BadArgumentsAreExplained) {
  std::string many;
  for (size_t i = 0; i <= kMaxServers; ++i) many += "server." + std::to_string(i) + "=a:1:2,";
  const std::pair<Change, const char*> cases[] = {
      {Incremental("server.4=d:1:2"), "no client port"},
      {Incremental("server.4=d:1;3"), "no election port"},
      {Incremental("server.4=d:1:1;3"), "different peer and election"},
      {Incremental("server.4=d:1:2|e:1:2;3"), "several addresses"},
      {Incremental("server.4=d:1:2;3;4"), "secureClientPort"},
      {Incremental("server.4=d\\:1:2;3"), "invalid host"},
      {Incremental("server.4=A:2:9;3"), "would both use a:2"},
      {Incremental("server.4=localhost:1:2;3,server.5=localhost:1:4;5"), "would both use localhost:1"},
      {Incremental("server.x=d:1:2;3"), "server ID"},
      {Incremental("\x1b"), "\"\\x1b\": must be server.N="},
      {Incremental("", "-1"), "server ID"},
      {Incremental("", "1,2"), "standaloneEnabled=false"},
      {Incremental("", "1,2,3"), "no voter"},
      {Bulk(""), "no voter"},
      {Bulk("server.1=a:1:2,server.1=b:1:2"), "same server ID"},
      {Bulk("server.1=a:1:2,weight.1=2"), "groups and weights"},
      {Bulk(many), "the limit is 255"},
  };
  for (const auto& [change, text] : cases) {
    const Plan plan = Planned(change);
    EXPECT_EQ(plan.error, Error::kBadArguments) << text;
    EXPECT_NE(plan.message.find(text), std::string::npos) << plan.message;
  }
}

TEST(RosterChangeTest, StandaloneEnabledOnlyForbidsShrinkingToOneVoter) {
  EXPECT_EQ(Planned(Incremental("", "1,2"), {true, true, false, false, 0}).error, Error::kOk);
  EXPECT_EQ(Planned(Incremental("server.2=b:1:2:observer;3"), kAllowed, "server.1=a:1:2").error, Error::kOk);
}

TEST(RosterChangeTest, ChecksRunInZooKeepersOrder) {  // M1, A13
  Change change{"nonsense", "", {}, 7};
  Conditions conditions{false, false, true, true, 0x1f};
  EXPECT_EQ(Planned(change, conditions).error, Error::kReconfigDisabled);
  conditions.enabled = true;
  EXPECT_EQ(Planned(change, conditions, "").error, Error::kUnimplemented);
  EXPECT_EQ(Planned(change, conditions).error, Error::kReconfigInProgress);
  conditions.in_progress = false;
  EXPECT_EQ(Planned(change, conditions).error, Error::kBadVersion);
  change.from_version = 0x1f;
  EXPECT_EQ(Planned(change, conditions).error, Error::kBadArguments);
  change.joining.clear();
  EXPECT_EQ(Planned(change, conditions).error, Error::kNoAuth);
}

}  // namespace
}  // namespace synod::roster
