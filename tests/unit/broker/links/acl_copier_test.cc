// Copied ACLs allow nothing that the source denies (C10).
#include "broker/links/acl_copier.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "broker/access/authorizer.h"
#include "coordinator/base/random.h"

namespace synod::broker::links {
namespace {

using access::AclEntries;
using access::AclEntry;
using access::AclOperation;
using access::PatternType;
using access::Permission;
using access::ResourcePattern;
using access::ResourceType;
using cluster::AclHostRules;
using cluster::AclsByResource;

constexpr AclHostRules kKafka3{}, kKafka44{.ranges = true}, kSynod{.ranges = true, .any_spelling = true};
constexpr auto kTwoPhase = static_cast<AclOperation>(15);

ResourcePattern OnTopic(std::string name) { return {ResourceType::kTopic, PatternType::kLiteral, std::move(name)}; }
AclEntry AllowRead(std::string principal, std::string host) {
  return {std::move(principal), std::move(host), AclOperation::kRead, Permission::kAllow};
}
AclEntry DenyRead(std::string principal, std::string host) {
  return {std::move(principal), std::move(host), AclOperation::kRead, Permission::kDeny};
}

// What is stored for one ACL. The mark must be there if, and only if, the ACL is named.
AclEntries StoredFor(const AclEntry& entry, AclHostRules at_source, bool ranges_here = true) {
  cluster::AclCopy copy = cluster::PlanAclCopy({{OnTopic("t"), {entry}}}, at_source, ranges_here).value();
  EXPECT_EQ(copy.acls[OnTopic("t")].erase(cluster::UncopiedAclMark()), copy.uncopied.size()) << entry.ToString();
  EXPECT_EQ(copy.acls[OnTopic("t")].contains(entry), copy.uncopied.empty()) << entry.ToString();
  return copy.acls[OnTopic("t")];
}

TEST(AclCopy, C10AnAllowIsCopiedOnlyIfItsHostMeansTheSame) {
  const AclEntry range = AllowRead("User:a", "10.0.0.0/8"), short_form = AllowRead("User:a", "::1");
  EXPECT_EQ(StoredFor(range, kKafka44), AclEntries{range});
  EXPECT_EQ(StoredFor(range, kKafka3), AclEntries());
  EXPECT_EQ(StoredFor(range, kKafka44, /*ranges_here=*/false), AclEntries());
  EXPECT_EQ(StoredFor(short_form, kSynod), AclEntries{short_form});
  EXPECT_EQ(StoredFor(short_form, kKafka44), AclEntries());
}

TEST(AclCopy, C10ADenyIsWidenedOnlyWhereItMustBe) {
  const AclEntry range = DenyRead("User:a", "10.0.0.0/8");
  EXPECT_EQ(StoredFor(range, kKafka44), AclEntries{range});
  EXPECT_EQ(StoredFor(range, kKafka44, /*ranges_here=*/false), AclEntries{DenyRead("User:a", "*")});
  EXPECT_EQ(StoredFor(DenyRead("Group:a", "10.0.0.1"), kKafka44), AclEntries{DenyRead("User:*", "10.0.0.1")});
  EXPECT_EQ(StoredFor({"User:a", "*", static_cast<AclOperation>(99)}, kKafka44), (AclEntries{{"User:a", "*"}}));
  EXPECT_EQ(StoredFor({"User:a", "*", kTwoPhase}, kKafka44), AclEntries());
  const auto glob = cluster::PlanAclCopy({{OnTopic("t*"), {DenyRead("User:a", "*")}}}, kKafka44, true).value();
  EXPECT_TRUE(glob.acls.empty());
  EXPECT_EQ(glob.uncopied.size(), 1U);
}

TEST(AclCopy, NamesWhatAdmitsFewerClientsHere) {
  const AclsByResource source = {
      {OnTopic("t"), {DenyRead("User:a", "::1"), DenyRead("User:a", "10.0.0.0/8"), AllowRead("Group:\x1b", "*")}}};
  const auto copy = cluster::PlanAclCopy(source, kKafka3, true).value();
  EXPECT_EQ(copy.acls, source);
  ASSERT_EQ(copy.different.size(), 3U);
  EXPECT_TRUE(absl::StrContains(copy.different[0], "Allow Group:\\x1b Read from * on Topic:t")) << copy.different[0];
}

TEST(AclCopy, C10AResourceWithTooManyAclsStaysClosedAndStopsNoOther) {
  for (const auto make : {AllowRead, DenyRead}) {
    AclsByResource source = {{OnTopic("big"), {DenyRead("User:eve", "*")}}, {OnTopic("t"), {AllowRead("User:a", "*")}}};
    for (int i = 0; i < 140; ++i) source[OnTopic("big")].insert(make("User:" + std::string(3900 + i, 'u'), "*"));
    const auto copy = cluster::PlanAclCopy(source, kKafka44, true).value();
    const AclEntry deny = make == AllowRead ? DenyRead("User:eve", "*") : AclEntry{"User:*", "*"};
    source[OnTopic("big")] = {deny, cluster::UncopiedAclMark()};
    EXPECT_EQ(copy.acls, source);
    EXPECT_EQ(copy.uncopied.size(), 1U);
  }
}

TEST(AclCopy, TellsHowASourceComparesHostsByItsFeatures) {
  const auto rules = [](const protocol::ApiVersionsResponse& response) {
    const AclHostRules found = AclHostRules::Of(response);
    return std::pair(found.ranges, found.any_spelling);
  };
  const auto kafka = [&](int16_t supported) {
    return rules({.supported_features = {{"metadata.version", 7, supported}},
                  .finalized_features = {{"metadata.version", 25, 25}, {"group.version", 1, 1}}});
  };
  EXPECT_EQ(rules({}), std::pair(false, false));
  EXPECT_EQ(kafka(30), std::pair(false, false));
  EXPECT_EQ(kafka(33), std::pair(true, false));
  EXPECT_EQ(rules({.finalized_features = {{"group.version", 1, 1}}}), std::pair(false, true));
  EXPECT_EQ(rules({.finalized_features = {{cluster::kAclRangesApiFeature, 1, 1}}}), std::pair(true, true));
}

// ---- generated ACLs, against a model of the source that shares no code with the brokers ----

constexpr const char* kClientAddresses[] = {"10.0.0.1", "11.0.0.1", "0:0:0:0:0:0:0:1"};
constexpr const char* kClientPrincipals[] = {"User:a", "User:b"};
constexpr AclOperation kAskedOperations[] = {AclOperation::kRead, AclOperation::kWrite, AclOperation::kDescribe};

const std::vector<std::string>& AskedNames() {
  static const auto* const kNames =
      new std::vector<std::string>{"a", "ab", "b", "a/b", "a\xff", std::string(5000, 'a')};
  return *kNames;
}

struct ModelSource {
  AclsByResource acls;
  AclHostRules rules;

  // An authorizer of the source's own may know host names and groups. Here they take part in a Deny.
  bool Matches(const AclEntry& entry, const std::string& principal, const std::string& address) const {
    const bool deny = entry.permission != Permission::kAllow;
    std::set<std::string> hosts = {"*", address};
    if (address == "10.0.0.1" && rules.ranges) hosts.insert("10.0.0.0/8");
    if (address == "10.0.0.1" && deny) hosts.insert({"gateway", "10.0.0.0/255.0.0.0"});
    if (address.ends_with(":1") && rules.any_spelling) hosts.insert("::1");
    if (address.ends_with(":1") && rules.ranges) hosts.insert("::/0");
    return hosts.contains(entry.host) && (entry.principal == principal || entry.principal == "User:*" ||
                                          (deny && entry.principal == "Group:g" && principal == "User:b"));
  }

  bool Allows(bool open, const std::string& principal, const std::string& address, const std::string& name,
              AclOperation asked) const {
    bool any = false, allowed = false;
    for (const auto& [resource, entries] : acls) {
      if (resource.pattern == PatternType::kLiteral ? resource.name != name && resource.name != "*"
                                                    : !name.starts_with(resource.name))
        continue;
      any = true;
      for (const AclEntry& entry : entries) {
        if (!Matches(entry, principal, address)) continue;
        const bool same = entry.operation == asked || entry.operation == AclOperation::kAll;
        const bool implies = entry.operation == AclOperation::kRead || entry.operation == AclOperation::kWrite;
        if (entry.permission != Permission::kAllow && same) return false;
        allowed |= entry.permission == Permission::kAllow && (same || (implies && asked == AclOperation::kDescribe));
      }
    }
    return any ? allowed : open;
  }
};

AclsByResource GenerateAcls(Random& random) {
  const auto pick = [&](const auto& values) { return *(values.begin() + random.Below(values.size())); };
  AclsByResource acls;
  for (uint64_t count = random.Below(7); count > 0; --count) {
    const ResourcePattern resource{ResourceType::kGroup,
                                   random.OneIn(3) ? PatternType::kPrefixed : PatternType::kLiteral,
                                   random.OneIn(5) ? "*" : pick(AskedNames())};
    acls[resource].insert(
        {pick(std::array{"User:a", "User:b", "User:*", "User:*", "Group:g"}),
         pick(std::array{"*", "*", "*", "10.0.0.1", "10.0.0.0/8", "::1", "::/0", "gateway", "10.0.0.0/255.0.0.0"}),
         pick(std::array{AclOperation::kAll, AclOperation::kRead, AclOperation::kWrite, AclOperation::kDescribe,
                         kTwoPhase}),
         random.OneIn(20)  ? static_cast<Permission>(0)
         : random.OneIn(3) ? Permission::kDeny
                           : Permission::kAllow});
  }
  return acls;
}

// `ask` gets each question with the table's answer.
template <typename Ask>
void ForEachAccess(const access::AclTable& table, const Ask& ask) {
  BrokerOptions options;
  options.authorizer = true;
  for (const bool open : {false, true}) {
    options.allow_everyone_if_no_acl = open;
    for (const std::string principal : kClientPrincipals) {
      for (const std::string address : kClientAddresses) {
        for (const std::string& name : AskedNames()) {
          const access::Operations granted =
              access::Authorizer(&options, &table).Granted({principal, address}, ResourceType::kGroup, name);
          for (const AclOperation asked : kAskedOperations) {
            ask((granted & access::Bit(asked)) != 0,
                [&](const ModelSource& source) { return source.Allows(open, principal, address, name, asked); });
          }
        }
      }
    }
  }
}

// One resource at a time, as AclWriter may. It calls `check` after each.
template <typename Check>
void WriteAclChange(const handlers::AclChange& change, access::AclTable* table, const Check& check) {
  std::set<ResourcePattern> resources;
  for (const auto& [resource, entries] : change.additions) resources.insert(resource);
  for (const auto& filter : change.removals) resources.insert({filter.type, filter.pattern, *filter.name});
  for (const ResourcePattern& resource : resources) {
    AclEntries entries = change.additions.contains(resource) ? change.additions.at(resource) : AclEntries();
    for (const AclEntry& entry : table->EntriesOf(resource)) {
      const auto removes = [&](const auto& filter) { return filter.Matches(resource) && filter.Matches(entry); };
      if (std::ranges::none_of(change.removals, removes)) entries.insert(entry);
    }
    table->Set(resource, entries);
    check();
  }
}

TEST(AclCopy, C10NothingThatTheSourceDeniesIsAllowedInTheCopyOrOnTheWayToIt) {
  int exact = 0, inexact = 0;
  for (uint64_t seed = 1; seed <= 100 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    Random random(seed);
    const AclHostRules rules{.ranges = random.OneIn(2), .any_spelling = random.OneIn(2)};
    const bool ranges_here = !random.OneIn(3);
    access::AclTable table;
    table.SetComplete(true);
    if (ranges_here) table.EnableRanges();
    ModelSource before{{}, rules};
    for (int round = 0; round < 6; ++round) {
      const ModelSource source{GenerateAcls(random), rules};
      const cluster::AclCopy copy = cluster::PlanAclCopy(source.acls, rules, ranges_here).value();
      for (const handlers::AclChange& change : AclChangesTowards(copy.acls, table)) {
        WriteAclChange(change, &table, [&] {
          ForEachAccess(table, [&](bool here, const auto& allowed_by) {
            EXPECT_TRUE(!here || allowed_by(before) || allowed_by(source));
          });
        });
      }
      EXPECT_TRUE(AclChangesTowards(copy.acls, table).empty());
      for (const auto& [resource, entries] : copy.acls) {
        for (const AclEntry& entry : entries) EXPECT_EQ(access::ProblemOfAcl(resource, entry), std::nullopt);
      }
      // What is not named means the same.
      const bool same = copy.uncopied.empty() && copy.different.empty();
      ++(same ? exact : inexact);
      ForEachAccess(table, [&](bool here, const auto& allowed_by) {
        EXPECT_TRUE(here == allowed_by(source) || (!here && !same));
      });
      before = source;
    }
  }
  EXPECT_GT(exact, 50);
  EXPECT_GT(inexact, 200);
}

}  // namespace
}  // namespace synod::broker::links
