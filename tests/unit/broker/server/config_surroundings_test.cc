// Config providers, KAFKA_OPTS and the JAAS section Client.
#include "broker/server/config_surroundings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <string>
#include <utility>

#include "absl/strings/str_join.h"
#include "broker/server/config.h"

namespace synod::broker::server {
namespace {

using ::testing::AllOf;
using ::testing::Contains;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::Pair;

class SurroundedConfig : public ::testing::Test {
 protected:
  absl::StatusOr<BrokerConfig> Read(const std::string& more) const {
    Surroundings surroundings;
    surroundings.variable = [this](const std::string& name) {
      return variables_.contains(name) ? std::optional(variables_.at(name)) : std::nullopt;
    };
    surroundings.read_file = [this](const std::string& path) -> absl::StatusOr<std::string> {
      if (files_.contains(path)) return files_.at(path);
      return absl::NotFoundError(path + ": cannot be read");
    };
    return ParseConfig(
        "broker.id=1\nlog.dirs=/data\nzookeeper.connect=z\nlisteners=PLAINTEXT://127.0.0.1:9092\n" + more, {},
        "host.example", surroundings);
  }
  std::string Error(const std::string& more) const { return std::string(Read(more).status().message()); }
  std::string Warnings(const std::string& more) const { return absl::StrJoin(Read(more).value().warnings, "\n"); }

  const std::string providers_ = R"(config.providers=env,file,dir,vault
config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider
config.providers.env.param.allowlist.pattern=KAFKA_.*
config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider
config.providers.file.param.allowed.paths=/opt/kafka
config.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider
config.providers.dir.param.allowed.paths=/opt/kafka/
config.providers.vault.class=com.example.Vault
)";
  std::map<std::string, std::string> variables_ = {{"KAFKA_HOST", "zk"}, {"OTHER", "x"}};
  std::map<std::string, std::string> files_ = {
      {"/opt/kafka/a.properties", "port=1\nport=2182\nagain=${env:KAFKA_HOST}\n"},
      {"/opt/kafka/init/rack.id", "hunter2\n"},
      {"/opt/kafka2/a", "a=b"}};
};

TEST_F(SurroundedConfig, ProvidersFillInValuesThatAreNotShown) {
  const auto config = Read(providers_ +
                           "broker.rack=${dir:/opt/kafka/init:rack.id}\n"
                           "synod.audit.file=${file:/opt/kafka/a.properties:again}\n"
                           "zookeeper.connect=${env:KAFKA_HOST}:${file:/opt/kafka/a.properties:port}/k\n");
  ASSERT_TRUE(config.ok()) << config.status();
  EXPECT_EQ(config->options.rack, "hunter2");
  EXPECT_EQ(config->ensemble + config->chroot, "zk:2182/k");
  EXPECT_EQ(config->audit_file, "${env:KAFKA_HOST}") << "a provider's value is not resolved again";
  EXPECT_THAT(config->given, Contains(Pair("broker.rack", "(not shown)")));
  EXPECT_THAT(Read(providers_)->warnings, IsEmpty());
  EXPECT_THAT(Error(providers_ + "num.partitions=${dir:/opt/kafka/init:rack.id}"),
              AllOf(HasSubstr("must be an integer"), Not(HasSubstr("hunter2"))));
  EXPECT_THAT(Warnings("broker.rack=${env:KAFKA_HOST}"), HasSubstr("is taken literally"));
}

TEST_F(SurroundedConfig, AVariableWithoutAValueStopsTheStart) {
  for (const auto& [variable, why] :
       std::map<std::string, std::string>{{"${env:KAFKA_NONE}", "is not set"},
                                          {"${env:OTHER}", "allowlist.pattern"},
                                          {"${file:port}", "needs a path"},
                                          {"${file:/opt/kafka/none:a}", "cannot be read"},
                                          {"${file:/opt/kafka/a.properties:none}", "no such key"},
                                          {"${file:/opt/kafka2/a:a}", "allowed.paths"},
                                          {"${file:/opt/kafka/../kafka2/a:a}", "allowed.paths"},
                                          {"${dir:/opt/kafka:../kafka2/a}", "without a slash"},
                                          {"${vault:a:b}", "com.example.Vault"}}) {
    EXPECT_THAT(Error(providers_ + "ssl.key.password=" + variable), AllOf(HasSubstr(variable), HasSubstr(why)));
  }
}

TEST_F(SurroundedConfig, TheClientSectionIsUsedOrItsDefectIsNamed) {
  variables_["KAFKA_OPTS"] = "-Djava.security.auth.login.config=/jaas";
  files_["/jaas"] =
      R"(Client { org.apache.zookeeper.server.auth.DigestLoginModule required username="k" password="hunter2"; };
      Other { com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true; };)";
  EXPECT_EQ(Read("zookeeper.set.acl=true").value().ensemble_login.password.Reveal(), "hunter2");
  EXPECT_THAT(Warnings(""), AllOf(HasSubstr("unencrypted"), Not(HasSubstr("hunter2"))));
  EXPECT_EQ(Warnings("zookeeper.ssl.client.enable=true"), "");
  variables_["KAFKA_OPTS"] += " -Dzookeeper.sasl.clientconfig=Other";
  EXPECT_THAT(Warnings(""), HasSubstr("section Other is not used: it asks for Kerberos"));
  EXPECT_THAT(Error("zookeeper.set.acl=true"), HasSubstr("it asks for Kerberos"));
  variables_["KAFKA_OPTS"] += " -Dzookeeper.sasl.client=false";
  EXPECT_EQ(Warnings(""), "");
}

TEST_F(SurroundedConfig, A2ProtectionsInJvmOptionsHoldOrStopTheStart) {
  variables_["KAFKA_OPTS"] =
      "-Dzookeeper.client.secure=true -Dzookeeper.ssl.keyStore.location=/own -Djavax.net.ssl.trustStore=/trust";
  const tls::Settings ensemble = Read("").value().ensemble_tls.value();
  EXPECT_EQ(ensemble.key_store.path + ensemble.trust_store.path, "/own/trust");
  const auto secure = Read("listeners=SSL://127.0.0.1:9093\ninter.broker.listener.name=SSL\nssl.keystore.location=/k");
  EXPECT_EQ(secure.value().security.listeners.at("SSL").tls.value().trust_store.path, "/trust");
  EXPECT_FALSE(Read("zookeeper.ssl.client.enable=false").value().ensemble_tls.has_value());
  variables_["KAFKA_OPTS"] += " -Dzookeeper.ssl.crl=true -Dcom.sun.net.ssl.checkRevocation=true";
  EXPECT_THAT(Error(""), HasSubstr("set zookeeper.ssl.crl.location"));
  EXPECT_THAT(Error("zookeeper.ssl.crl.enable=false"), HasSubstr("checkRevocation"));
  EXPECT_EQ(Error("zookeeper.ssl.crl.location=/lists"), "");
}

TEST_F(SurroundedConfig, SuperUsersThatCannotMatchAreNamed) {
  const std::string authorizer = "authorizer.class.name=kafka.security.authorizer.AclAuthorizer\nsuper.users=";
  for (const char* users : {"User:a,User:b", "user:admin", "User:CN=a, O=b", "User:emailAddress=a@b,CN=a"})
    EXPECT_THAT(Warnings(authorizer + users), HasSubstr("matches no client")) << users;
  EXPECT_THAT(Warnings(authorizer + R"(User:a; User:CN=b,O=Acme\\, Inc)"), Not(HasSubstr("matches no client")));
}

}  // namespace
}  // namespace synod::broker::server
