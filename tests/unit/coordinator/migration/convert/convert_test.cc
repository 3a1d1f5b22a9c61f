#include "coordinator/migration/convert/convert.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "coordinator/migration/convert/findings.h"
#include "coordinator/migration/convert/ignored_keys.h"
#include "coordinator/state/statemachine/restore.h"

namespace synod::migration {
namespace {

using Kind = zkdata::Lifetime::Kind;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr int64_t kEpochStart = int64_t{3} << 32, kNowMs = 1'700'000'000'000, kSession = -0x37ffffffffff0000;

void AddNode(zkdata::Image* image, const std::string& path, int32_t created = 0, zkdata::Lifetime lifetime = {},
             const access::Acl& acl = {{31, "world", "anyone"}}) {
  zkdata::Node node;
  if (path != "/a/null") node.data = path;
  node.acl = image->Intern(acl);
  node.czxid = kEpochStart + 1;
  node.mzxid = kEpochStart + 2;
  node.pzxid = kEpochStart + (created == 0 ? 1 : 3);
  node.ctime_ms = kNowMs - 9000;
  node.mtime_ms = kNowMs - 4000;
  node.stored_owner = zkdata::StoredOwner(lifetime);
  node.version = 7;
  node.aversion = 2;
  node.stored_cversion = created;
  image->Put(path, std::move(node));
}

zkdata::Image Sample() {
  zkdata::Image image;
  image.set_zxid(kEpochStart + 9);
  image.PutSession(kSession, 30'000);
  for (const char* path : {"/zookeeper", "/zookeeper/config", "/zookeeper/quota", "/a/null", "/a-b"})
    AddNode(&image, path);
  AddNode(&image, "/", 50);
  AddNode(&image, "/a", INT32_MIN + 5, {}, {{3, "digest", "ann:x"}});
  AddNode(&image, "/a/ephemeral", 0, {.kind = Kind::kEphemeral, .session = kSession});
  AddNode(&image, "/container", 0, {.kind = Kind::kContainer});
  AddNode(&image, "/ttl", 0, {.kind = Kind::kTtl, .ttl_ms = 10'000});
  return image;
}

void ImportSample(statemachine::StateMachine* machine) {
  const absl::StatusOr<Snapshot> snapshot = ToSnapshot(Sample(), kEpochStart + 9, kNowMs);
  ASSERT_TRUE(snapshot.ok()) << snapshot.status();
  std::unique_ptr<interfaces::StateLoader> loader = machine->NewLoader();
  ASSERT_EQ(snapshot->Deliver(loader.get()), absl::OkStatus());
  ASSERT_EQ(loader->Finish(snapshot->meta), absl::OkStatus());
  machine->Install(std::move(loader), snapshot->meta);
}

TEST(ConvertTest, AnImportedStateGivesTheSourceBack) {
  statemachine::StateMachine machine;
  ASSERT_NO_FATAL_FAILURE(ImportSample(&machine));
  const zkdata::Image back = ToImage(machine);
  EXPECT_EQ(back.digest(), Sample().digest());
  EXPECT_EQ(back.zxid(), Sample().zxid());
  const zkdata::Changes changes = zkdata::Difference(back, Sample());
  EXPECT_THAT(changes.paths, ElementsAre("/zookeeper/config"));
  EXPECT_TRUE(changes.sessions.empty());
}

TEST(ConvertTest, ATtlKeepsTheTimeThatIsLeft) {
  statemachine::StateMachine machine;
  ASSERT_NO_FATAL_FAILURE(ImportSample(&machine));
  EXPECT_TRUE(machine.tree().FindIdle({machine.log_clock_us() + 5'900'000, machine.last_zxid()}, 9).empty());
  EXPECT_EQ(machine.tree().FindIdle({machine.log_clock_us() + 6'100'000, machine.last_zxid()}, 9).size(), 1u);
}

TEST(ConvertTest, ARestoredStateGivesTheStatThatClientsRead) {
  statemachine::StateMachine machine;
  ASSERT_NO_FATAL_FAILURE(ImportSample(&machine));
  ASSERT_EQ(machine.Restore({Zxid(kEpochStart * 2), 1000}), absl::OkStatus());
  const zkdata::Image image = ToImage(machine);
  EXPECT_EQ(image.CheckSettled(), absl::OkStatus());
  for (const auto& [path, node] : image.nodes()) {
    tree::Stat stat;
    ASSERT_EQ(machine.tree().Exists(access::Caller::Unrestricted(), path, &stat), tree::Error::kOk);
    EXPECT_EQ(node.pzxid, stat.pzxid.value()) << path;
    // ZooKeeper would delete the unused container if it had a cversion.
    const int32_t cversion = path == "/container" ? 0 : stat.cversion;
    EXPECT_EQ(static_cast<int32_t>(int64_t{2} * node.stored_cversion - stat.num_children), cversion) << path;
  }
}

std::vector<std::string> Lines(const std::vector<Finding>& findings) {
  std::vector<std::string> lines;
  lines.reserve(findings.size());
  for (const Finding& finding : findings) lines.push_back(FindingText(finding));
  return lines;
}

std::vector<std::string> LinesFor(const zkdata::Image& image, const EnsembleSettings& ensemble) {
  TargetLimits limits;
  limits.ensemble = ensemble;
  return Lines(Examine(image, limits));
}

void AddData(zkdata::Image* image, const std::string& path, const std::string& data,
             const access::Acl& acl = {{31, "world", "anyone"}}) {
  AddNode(image, path, 0, {}, acl);
  zkdata::Node node = image->nodes().at(path);
  node.data = data;
  image->Put(path, std::move(node));
}

TEST(FindingsTest, HardQuotasAreNamedWithTheCountedUsageIfSynodEnforcesThem) {
  zkdata::Image image;
  for (const char* path : {"/full", "/full/a", "/full/a/b", "/full-2", "/fuller", "/big", "/roomy", "/soft"})
    AddData(&image, path, "1234");
  const auto quota = [&](const std::string& path, const char* limits) {
    AddData(&image, "/zookeeper/quota" + path + "/zookeeper_limits", limits);
  };
  quota("/full", "count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=3");
  quota("/big", "count=-1,bytes=-1=;byteHardLimit=3;countHardLimit=9");
  quota("/roomy", "count=-1,bytes=-1=;byteHardLimit=5;countHardLimit=2");
  quota("/soft", "count=0,bytes=0");
  for (const char* exempt : {"", "/zookeeper"}) quota(exempt, "count=-1,bytes=-1=;countHardLimit=0");
  AddData(&image, "/zookeeper_limits", "count=-1,bytes=-1=;countHardLimit=0");
  EXPECT_THAT(LinesFor(image, {}),
              ElementsAre(HasSubstr("above their hard quota: 2 (/big with 4 of 3 bytes, /full with 3 of 3 znodes)"),
                          HasSubstr("below their hard quota: 1 (/roomy)")));
  EXPECT_THAT(LinesFor(image, {.enforce_quota = false}), IsEmpty());
}

TEST(FindingsTest, AddressesThatWouldStrandCuratorAreNamedInBothDirections) {
  const std::string theirs =
      "server.1=zk1:2888:3888:participant;0.0.0.0:2181\nserver.2=zk2:2888:3888:participant;Front2:2181\nversion=0";
  const std::string plain = "server.1=zk1:2889:3889:participant";
  const auto between = [](const std::string& zookeeper, const EnsembleSettings& synod) {
    zkdata::Image image;
    AddData(&image, "/zookeeper/config", zookeeper, {{1, "world", "anyone"}});
    return LinesFor(image, synod);
  };
  const auto stranded = HasSubstr("that are not Synod's: 2 (front2:2181, zk1:2181). Curator");
  const auto no_way_back = HasSubstr("that are not in ZooKeeper's: 1 (zk1:2182). Curator");
  EXPECT_THAT(between(theirs, {.server_lines = plain}), ElementsAre(stranded));
  EXPECT_THAT(between(theirs, {.server_lines = plain + ";2182"}), ElementsAre(no_way_back, stranded));
  EXPECT_THAT(between(plain, {.server_lines = plain + ";[::]:2182"}), ElementsAre(no_way_back));
  EXPECT_THAT(between(theirs, {.server_lines = plain + ";2181", .client_addresses = {"front2:2181"}}), IsEmpty());
  EXPECT_THAT(between(plain, {.server_lines = plain}), IsEmpty());
}

TEST(FindingsTest, AclsThatWorkDifferentlyAreNamedUnlessSynodSkipsThem) {
  zkdata::Image image;
  const access::AclEntry ann = {31, "digest", "ann:x"}, bob = {31, "digest", "bob:x"};
  AddNode(&image, "/");
  AddNode(&image, "/closed", 0, {}, {ann, {4, "digest", "bob:x"}});
  for (const char* path : {"/closed/one", "/closed/two"}) AddNode(&image, path, 0, {}, {bob});
  AddNode(&image, "/shared", 0, {}, {ann, {1, "digest", "bob:x"}});
  AddNode(&image, "/shared/one", 0, {}, {bob});
  AddNode(&image, "/zookeeper/config", 0, {}, {ann});
  EXPECT_THAT(LinesFor(image, {}), ElementsAre(HasSubstr("ACL is not migrated: 1 (/zookeeper/config)"),
                                               HasSubstr("may not read: 1 (/closed)")));
  EXPECT_THAT(LinesFor(image, {.skip_acl = true}), IsEmpty());
}

TEST(FindingsTest, KeysThatOnlySynodObeysAreNamedByTheirEffect) {
  EXPECT_THAT(
      Lines(ExamineKeys({{"requireClientAuthScheme", "sasl"},
                         {"zookeeper.sessionRequireClientSASLAuth", "true"},
                         {"enforce.auth.enabled", "yes"},
                         {"skipACL", "true"},
                         {"readonlymode.enabled", "true"},
                         {"jute.maxbuffer", "0xffff"},
                         {"connectionMaxTokens", "5"},
                         {"znode.container.maxNeverUsedIntervalMs", "1000"},
                         {"zookeeper.maxCnxns", "5"}})),
      ElementsAre(HasSubstr("never had a child: 1 (znode.container.maxNeverUsedIntervalMs)"),
                  HasSubstr("without SASL: 2 (requireClientAuthScheme, zookeeper.sessionRequireClientSASLAuth)"),
                  HasSubstr("limit allows: 1 (jute.maxbuffer)"),
                  HasSubstr("unauthenticated clients: 1 (enforce.auth.enabled)"),
                  HasSubstr("without a quorum: 1 (readonlymode.enabled)"), HasSubstr("checking ACLs: 1 (skipACL)"),
                  HasSubstr("effect in Synod: 2 (connectionMaxTokens, zookeeper.maxCnxns)")));
  EXPECT_THAT(Lines(ExamineKeys({{"requireClientAuthScheme", "sasl"},
                                 {"sessionRequireClientSASLAuth", "true"},
                                 {"enforce.auth.enabled", "true"},
                                 {"skipACL", "yes"},
                                 {"readonlymode.enabled", "false"},
                                 {"jute.maxbuffer", "0x9fffff"},
                                 {"maxCnxns", "5"},
                                 {"zookeeper.maxCnxns", "5"}})),
              IsEmpty());
}

TEST(FindingsTest, EachProblemIsCountedAndErrorsComeFirst) {
  zkdata::Image image = Sample();
  EXPECT_TRUE(Examine(image, {}).empty());
  for (const char* path : {"/k1", "/k2", "/k3", "/k4"})
    AddNode(&image, path, 0, {}, {{1, "my\n", "a"}, {2, "my\n", "b"}, {1, "x509", "CN=a"}});
  AddNode(&image, "/sasl", 0, {}, {{1, "sasl", "ann"}, {1, "digest", "ann:" + std::string(43, 'A') + "="}});
  AddNode(&image, "/empty", 0, {}, {});
  AddNode(&image, "/long", 0, {}, access::Acl(access::kMaxAclEntries + 1, {1, "world", "anyone"}));
  AddNode(&image, "/more-than-17-bytes");
  AddNode(&image, "/\x1b");
  const std::vector<Finding> findings = Examine(image, {1000, 20'000, 17, false, {"x509"}});
  const std::vector<std::string> lines = Lines(findings);
  const char* const expected[] = {"1 (/\\x1b)",
                                  "error: znodes with an ACL of more than 256 entries",
                                  "error: znodes with an empty ACL: 1 (/empty)",
                                  "error: znodes with more than 17 bytes of data: 1 (/more-than-17-bytes)",
                                  "warning: TTL znodes: 1 (/ttl)",
                                  "warning: sessions with a timeout above 20000 ms: 1 (0xc800000000010000)",
                                  "other than SHA-1: 1 (/sasl)",
                                  "\"my\\n\", which Synod does not have: 4 (/k1, /k2, /k3, ...)",
                                  "\"sasl\", which is not set up: 1 (/sasl)"};
  ASSERT_EQ(lines.size(), std::size(expected)) << ::testing::PrintToString(lines);
  for (size_t i = 0; i < lines.size(); ++i) EXPECT_THAT(lines[i], HasSubstr(expected[i]));
  EXPECT_TRUE(AnyBlocking(findings));
}

}  // namespace
}  // namespace synod::migration
