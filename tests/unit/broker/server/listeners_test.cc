#include "broker/server/listeners.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "broker/server/listener_security.h"
#include "broker/server/principal_rules.h"

namespace synod::broker::server {
namespace {

using cluster::Endpoint;
using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

absl::StatusOr<BrokerConfig> ParseListeners(const std::string& lines) {
  return ParseConfig(absl::StrCat("broker.id=1\nlog.dirs=/data\nzookeeper.connect=127.0.0.1:2181\n", lines), {},
                     "host.example");
}
std::string ListenersError(const std::string& lines) { return std::string(ParseListeners(lines).status().message()); }

TEST(Listeners, OnLoopbackUnlessToldOtherwise) {
  absl::StatusOr<BrokerConfig> silent = ParseListeners("");
  ASSERT_TRUE(silent.ok()) << silent.status();
  EXPECT_THAT(silent->listeners, ElementsAre(Listener{"PLAINTEXT", "127.0.0.1", 9092}));
  EXPECT_THAT(silent->endpoints, ElementsAre(Endpoint{"PLAINTEXT", "127.0.0.1", 9092}));
  EXPECT_THAT(silent->warnings, IsEmpty());

  absl::StatusOr<BrokerConfig> open = ParseListeners("listeners=PLAINTEXT://:9095\n");
  ASSERT_TRUE(open.ok()) << open.status();
  EXPECT_THAT(open->listeners, ElementsAre(Listener{"PLAINTEXT", "127.0.0.1", 9095}));
  EXPECT_THAT(open->warnings, ElementsAre(HasSubstr("use PLAINTEXT://0.0.0.0:9095")));
}

TEST(Listeners, OnAllAddressesThisMachinesNameIsAdvertised) {
  absl::StatusOr<BrokerConfig> config = ParseListeners("listeners=PLAINTEXT://0.0.0.0:9092\n");
  ASSERT_TRUE(config.ok()) << config.status();
  EXPECT_THAT(config->endpoints, ElementsAre(Endpoint{"PLAINTEXT", "host.example", 9092}));
  EXPECT_THAT(ParseListeners("listeners=PLAINTEXT://[::]:9092\n")->endpoints,
              ElementsAre(Endpoint{"PLAINTEXT", "host.example", 9092}));
}

TEST(Listeners, AdvertisedOnesArePublishedAndNoOthers) {
  absl::StatusOr<BrokerConfig> config = ParseListeners(
      "listeners=in://0.0.0.0:9092,OUT://0.0.0.0:9093\nlistener.security.protocol.map=IN:PLAINTEXT,OUT:PLAINTEXT\n"
      "advertised.listeners=OUT://broker.example.com:443,IN://10.0.0.5:9092\ninter.broker.listener.name=in\n");
  ASSERT_TRUE(config.ok()) << config.status();
  EXPECT_THAT(config->listeners, ElementsAre(Listener{"IN", "0.0.0.0", 9092}, Listener{"OUT", "0.0.0.0", 9093}));
  // The first is for the other brokers.
  EXPECT_THAT(config->endpoints,
              ElementsAre(Endpoint{"IN", "10.0.0.5", 9092}, Endpoint{"OUT", "broker.example.com", 443}));
}

TEST(Listeners, AnAdvertisedOneMustLeadSomewhere) {
  const std::string listeners = "listeners=PLAINTEXT://0.0.0.0:9092\n";
  EXPECT_THAT(
      ListenersError(listeners + "advertised.listeners=PLAINTEXT://0.0.0.0:9092\n"),
      AllOf(HasSubstr("line 5: advertised.listeners="), HasSubstr("is not an address that clients can connect to")));
  EXPECT_THAT(ListenersError(listeners + "advertised.listeners=EXTERNAL://a:9092\n"),
              HasSubstr("EXTERNAL is not among the listeners: PLAINTEXT"));
}

TEST(Listeners, A8SubjectsAreMappedAsInKafka) {
  const auto map = [](const char* rules, const char* subject) {
    const absl::StatusOr<PrincipalRules> parsed = PrincipalRules::Parse(rules);
    return parsed.ok() ? parsed->Map(subject).value_or("(refused)") : "(invalid)";
  };
  const char* rules = "RULE:^CN=(.*?),OU=Service.*$/$1/L, RULE:^CN=(.*?),OU=(.*?)$/$1@$2/U,DEFAULT";
  EXPECT_EQ(map(rules, "CN=Émile,OU=ServiceUsers,O=x"), "émile");
  EXPECT_EQ(map(rules, "CN=bob,OU=ops"), "BOB@OPS");
  EXPECT_EQ(map(rules, "O=x,CN=bob,OU=ops"), "O=x,CN=bob,OU=ops");
  EXPECT_EQ(map("RULE:CN=a\\/(b)/\\/$1$2$10/", "CN=a/b"), "/b$2b0");
  EXPECT_EQ(map(rules, "CN=Strauß,OU=ops"), "STRAUSS@OPS");
  EXPECT_EQ(map("RULE:[][:alpha:]\\[]+&&[b]/x/", "a[&&b"), "x") << "no operator of Java's";
  EXPECT_EQ(map("RULE:.*/x/", "CN=a"), "xx") << "as String.replaceAll";
  EXPECT_EQ(map("RULE:CN=a/a/", "CN=ab"), "(refused)");
  EXPECT_EQ(map("RULE:CN=(.*)/$1/,DEFAULT", "CN="), "(refused)");
  for (const char* bad : {"RULE:a/b", "RULE:(/b/", "RULE:a/b/X", "default", "RULE:[a-z&&[^k]]/b/", "RULE:[a[bc]]/b/"})
    EXPECT_EQ(map(bad, "a"), "(invalid)") << bad;
}

TEST(Listeners, A15AFollowerUsesItsOwnListenerAndNeverAWeakerOne) {
  cluster::BrokerInfo leader;
  leader.endpoints = {{"OLD", "h", 1}, {"NEW", "h", 2, "SSL"}};
  const auto port = [&](const char* name, const char* protocol) {
    return InterBrokerAddress({name, "me", 9, protocol}, leader).value_or(peers::PeerFetches::Address{}).port;
  };
  EXPECT_EQ(port("NEW", "SSL"), 2);
  EXPECT_EQ(port("OTHER", "PLAINTEXT"), 1);
  EXPECT_EQ(port("OTHER", "SSL"), 0);
  EXPECT_EQ(port("OLD", "SSL"), 0);
}

TEST(Listeners, A2NoneFallsBackToPlaintext) {
  for (const char* protocol : {"SSL", "SASL_SSL"})
    EXPECT_THAT(ListenersError(absl::StrCat("listeners=", protocol, "://127.0.0.1:9093\n")),
                HasSubstr("has no key store"));
  EXPECT_THAT(ListenersError("listeners=SSL://127.0.0.1:9093\nlistener.security.protocol.map=SSL:PLAINTEXT\n"
                             "security.inter.broker.protocol=SSL\n"),
              HasSubstr("no advertised listener has this name and protocol"));
  // A protocol that no listener uses asks for nothing: Kafka's own default map names them all.
  EXPECT_TRUE(ParseListeners("listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_SSL:SASL_SSL\n").ok());
}

TEST(Listeners, EveryNameNeedsAProtocol) {
  EXPECT_THAT(ListenersError("listeners=CLIENTS://127.0.0.1:9093\n"),
              HasSubstr("add CLIENTS:PLAINTEXT to listener.security.protocol.map"));
  EXPECT_THAT(ListenersError("listener.security.protocol.map=CLIENTS=PLAINTEXT\n"), HasSubstr("is not NAME:PROTOCOL"));
}

TEST(Listeners, MalformedOnesAreShownWithAGoodOne) {
  for (const char* bad :
       {"127.0.0.1:9092", "PLAINTEXT://127.0.0.1", "PLAINTEXT://127.0.0.1:port", "PLAINTEXT://a b:1", "://a:1"}) {
    EXPECT_THAT(ListenersError(absl::StrCat("listeners=", bad, "\n")), HasSubstr("as in PLAINTEXT://127.0.0.1:9092"))
        << bad;
  }
  EXPECT_THAT(ListenersError("listeners=PLAINTEXT://::1:9092\n"), HasSubstr("must be in brackets"));
  EXPECT_THAT(ListenersError("listeners=,\n"), HasSubstr("must list at least one listener"));
}

TEST(Listeners, NamesAndPortsAreTheirOwn) {
  EXPECT_THAT(ListenersError("listeners=PLAINTEXT://127.0.0.1:9092,PLAINTEXT://127.0.0.1:9093\n"),
              HasSubstr("two listeners are named"));
  const std::string map = "listener.security.protocol.map=A:PLAINTEXT,B:PLAINTEXT\ninter.broker.listener.name=A\n";
  EXPECT_THAT(ListenersError(map + "listeners=A://127.0.0.1:9092,B://0.0.0.0:9092\n"),
              HasSubstr("A and B have the same port, 9092"));
  EXPECT_TRUE(ParseListeners(map + "listeners=A://127.0.0.1:9092,B://[::1]:9092\n").ok())
      << "one of IPv4 and one of IPv6";
  EXPECT_TRUE(ParseListeners(map + "listeners=A://127.0.0.1:0,B://127.0.0.1:0\n").ok());
}

TEST(Listeners, OtherBrokersNeedOneOfSeveral) {
  const std::string two =
      "listeners=A://127.0.0.1:1,B://127.0.0.1:2\nlistener.security.protocol.map=A:PLAINTEXT,B:PLAINTEXT\n";
  EXPECT_THAT(
      ListenersError(two),
      HasSubstr("inter.broker.listener.name is missing: set it to the listener that other brokers use, one of A, B"));
  EXPECT_THAT(ListenersError(two + "inter.broker.listener.name=C\n"),
              HasSubstr("one of the advertised listeners: A, B"));
  EXPECT_THAT(ListenersError(two + "inter.broker.listener.name=A\nsecurity.inter.broker.protocol=PLAINTEXT\n"),
              HasSubstr("remove one of them"));
  EXPECT_TRUE(ParseListeners("listeners=A://127.0.0.1:1\nlistener.security.protocol.map=A:PLAINTEXT\n").ok())
      << "the only one needs no naming";
}

}  // namespace
}  // namespace synod::broker::server
