// Profiles: their commands, their files, and which one a command line uses.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <vector>

#include "coordinator/cli/commands.h"
#include "coordinator/cli/completion.h"
#include "tests/unit/coordinator/cli/cli_fixture.h"

namespace synod::cli {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

// What the verb `probe` would have connected with.
Settings probed_settings;

void AddProbeVerb(CLI::App& app, Environment& env, Run& run) {
  AddBrokerVerbs(app, env, run);
  app.add_subcommand("probe")->callback([&env, &run] {
    run = [&env] {
      probed_settings = env.settings;
      return 0;
    };
  });
}

class ProfileTest : public CliTest {
 protected:
  ProfileTest() {
    EXPECT_NE(mkdtemp(root_.data()), nullptr);
    directories_ = {root_ + "/user", root_ + "/system"};
  }
  ~ProfileTest() override {
    for (const std::string& name : variables_) unsetenv(name.c_str());
    std::filesystem::remove_all(root_);
  }
  void Export(const std::string& name, const std::string& value) {
    variables_.push_back(name);
    setenv(name.c_str(), value.c_str(), 1);
  }
  std::string File(const std::string& name, const std::string& text = "") {
    std::string path = root_ + "/" + name;
    std::ofstream(path) << text;
    chmod(path.c_str(), 0600);
    return path;
  }
  int Cli(std::vector<std::string> arguments, const std::string& input = "") {
    std::istringstream in(input);
    std::ostringstream out, err;
    probed_settings = Settings();
    const int code =
        RunCommandLine(std::move(arguments), "default:1", false, {in, out, err}, AddProbeVerb, "", directories_);
    out_ = out.str();
    err_ = err.str();
    return code;
  }
  Settings Probe(std::vector<std::string> options = {}) {
    options.emplace_back("probe");
    EXPECT_EQ(Cli(std::move(options)), 0) << err_;
    return probed_settings;
  }
  void CreateProd() {
    ASSERT_EQ(
        Cli({"profile", "create", "prod", "--servers", "prod:1", "--auth-file", File("auth"), "--cert", File("cert"),
             "--key", File("key"), "--cacert", File("ca"), "--command-config", File("kafka"), "--timeout", "90.5s"}),
        0)
        << err_;
  }
  bool HasCredentialOfProd(const Settings& s) const {
    return !s.auth_files.empty() || !s.tls.cert.empty() || !s.tls.key.empty() || !s.tls.cacert.empty() ||
           s.command_config == root_ + "/kafka";
  }

  std::string root_ = ::testing::TempDir() + "profiles-XXXXXX";
  ProfileDirectories directories_;
  std::vector<std::string> variables_;
};

TEST_F(ProfileTest, WithoutOneNothingChangesAndNothingIsWritten) {
  EXPECT_EQ(Probe().servers, "default:1");
  EXPECT_FALSE(probed_settings.servers_given);
  EXPECT_TRUE(Probe({"--servers", "a:1"}).servers_given);
  EXPECT_EQ(Cli({"profile", "list"}), 0);
  EXPECT_EQ(Cli({"profile", "show"}), 1);
  EXPECT_TRUE(std::filesystem::is_empty(root_));
}

TEST_F(ProfileTest, IsCreatedSelectedChangedListedAndDeleted) {
  CreateProd();
  const Settings prod = Probe();
  EXPECT_EQ(prod.servers, "prod:1");
  EXPECT_TRUE(prod.servers_given);
  EXPECT_THAT(prod.auth_files, ElementsAre(root_ + "/auth"));
  EXPECT_EQ(prod.timeout, absl::Milliseconds(90500));

  ASSERT_EQ(Cli({"profile", "create", "test", "--bootstrap-server", "test:9092"}), 0) << err_;
  EXPECT_EQ(Probe().servers, "prod:1") << "only the first is selected by itself";
  ASSERT_EQ(Cli({"profile", "use", "test"}), 0);
  EXPECT_EQ(Probe().brokers, "test:9092");
  EXPECT_FALSE(HasCredentialOfProd(probed_settings));
  ASSERT_EQ(Cli({"--json", "profile", "list"}), 0);
  EXPECT_THAT(out_, HasSubstr(R"("selected":true,"options":{"brokers":"test:9092"})"));

  EXPECT_EQ(Cli({"profile", "create", "prod", "--servers", "new:1"}), 1);
  ASSERT_EQ(Cli({"profile", "set", "prod", "--servers", "new:1"}), 0) << err_;
  ASSERT_EQ(Cli({"profile", "show", "prod"}), 0);
  EXPECT_THAT(out_, AllOf(HasSubstr("\nservers=new:1\n"), HasSubstr("\ncert=" + root_ + "/cert\n")));
  ASSERT_EQ(Cli({"profile", "create", "prod", "--replace", "--servers", "new:1"}), 0);
  EXPECT_FALSE(HasCredentialOfProd(Probe({"--profile", "prod"})));

  ASSERT_EQ(Cli({"profile", "delete", "test"}), 0);
  EXPECT_EQ(Probe().servers, "default:1") << "the remaining one is not selected";
  EXPECT_EQ(Cli({"--profile", "test", "probe"}), 2);
  EXPECT_THAT(err_, HasSubstr("there is no profile test"));
}

TEST_F(ProfileTest, OneWithoutServersDoesNotUseTheDefaultEnsemble) {
  ASSERT_EQ(Cli({"profile", "create", "staging", "--brokers", "staging:9092"}), 0) << err_;
  for (const std::vector<std::string>& words : std::vector<std::vector<std::string>>{
           {"delete", "/a"}, {"get", "/a"}, {"ensemble", "status"}, {"lock", "/a", "--", "true"}, {"watch", "/a"}}) {
    EXPECT_EQ(Cli(words), 2) << words[0];
    EXPECT_THAT(err_, HasSubstr("the profile staging has no servers")) << words[0];
  }
  EXPECT_EQ(Probe({"--profile", "staging", "--servers", "staging:1"}).servers, "staging:1");
}

TEST_F(ProfileTest, TheUsersSelectionComesBeforeTheHosts) {
  const mode_t before = umask(077);
  EXPECT_EQ(Cli({"profile", "create", "host", "--system", "--servers", "host:1"}), 0) << err_;
  umask(before);
  for (const char* path : {"/system", "/system/host.properties", "/system/selected"}) {
    EXPECT_NE(std::filesystem::status(root_ + path).permissions() & std::filesystem::perms::others_read,
              std::filesystem::perms::none);
  }
  EXPECT_EQ(Cli({"profile", "create", "host", "--replace", "--servers", "x:1"}), 1) << "it would hide the host's";
  CreateProd();
  EXPECT_EQ(Probe().servers, "host:1");
  ASSERT_EQ(Cli({"profile", "use", "prod"}), 0);
  EXPECT_EQ(Probe().servers, "prod:1");
  ASSERT_EQ(Cli({"profile", "use", "--none"}), 0);
  EXPECT_EQ(Probe().servers, "default:1");
}

TEST_F(ProfileTest, OneThatWasNotNamedIsIgnoredWholeWhenAClusterIsNamed) {
  CreateProd();
  const std::string other = File("other", "bootstrap.servers=other:9092\n");
  for (const std::vector<std::string>& options :
       std::vector<std::vector<std::string>>{{"--servers", "other:1"},
                                             {"-server", "other:1"},
                                             {"--endpoints=other:1"},
                                             {"--brokers", "other:9092"},
                                             {"--bootstrap-server", "other:9"},
                                             {"--command-config", other}}) {
    EXPECT_FALSE(HasCredentialOfProd(Probe(options))) << options[0];
    EXPECT_NE(probed_settings.servers, "prod:1") << options[0];
  }
  for (const char* variable : {"SYNOD_SERVERS", "SYNOD_BROKERS", "SYNOD_COMMAND_CONFIG"}) {
    Export(variable, other);
    EXPECT_FALSE(HasCredentialOfProd(Probe())) << variable;
    Export(variable, "");
    EXPECT_TRUE(HasCredentialOfProd(Probe())) << variable;
  }
}

TEST_F(ProfileTest, OptionsOverrideItsValuesAndThoseThatBelongToThem) {
  CreateProd();
  const Settings mixed = Probe({"--cert", "mine", "--auth", "digest:a:b", "--command-config", File("mine")});
  EXPECT_EQ(mixed.servers, "prod:1");
  EXPECT_EQ(mixed.tls.cacert, root_ + "/ca");
  EXPECT_EQ(mixed.tls.cert, "mine");
  EXPECT_EQ(mixed.tls.key, "");
  EXPECT_THAT(mixed.auth_files, IsEmpty());
  EXPECT_EQ(mixed.command_config, root_ + "/mine");
  EXPECT_TRUE(HasCredentialOfProd(Probe({"--profile", "prod", "--servers", "prod:2"})));
  EXPECT_EQ(probed_settings.servers, "prod:2");
  Export("SYNOD_PROFILE", "prod");
  EXPECT_TRUE(HasCredentialOfProd(Probe({"--brokers", "prod:9092"})));
}

TEST_F(ProfileTest, TheFlagSetsAsideVariablesThatDescribeAnotherCluster) {
  CreateProd();
  Export("SYNOD_AUTH", "digest:a:b");
  EXPECT_THAT(Probe({"--profile", "prod"}).auth, ElementsAre("digest:a:b"));
  Export("SYNOD_BROKERS", "other:9092");
  Export("SYNOD_SERVERS", "other:1");
  const Settings prod = Probe({"--profile", "prod"});
  EXPECT_EQ(prod.servers, "prod:1");
  EXPECT_EQ(prod.brokers, "");
  EXPECT_THAT(prod.auth, IsEmpty());
  Export("SYNOD_PROFILE", "prod");
  EXPECT_EQ(Cli({"probe"}), 2);
  EXPECT_THAT(err_, HasSubstr("names a cluster too"));
}

TEST_F(ProfileTest, HoldsAbsolutePathsAndNoSecretAndNothingOfTheEnvironment) {
  for (const char* option : {"--auth", "--auth-file"}) {
    EXPECT_EQ(Cli({"profile", "create", "p", "--servers", "a:1", option, "digest:alice:s3cret"}), 2);
    EXPECT_THAT(err_, Not(HasSubstr("s3cret")));
  }
  EXPECT_EQ(Cli({"profile", "create", "p"}), 2);
  EXPECT_EQ(Cli({"profile", "create", "p", "--servers", "a:1", "--cert", File("blank ")}), 2);
  EXPECT_FALSE(std::filesystem::exists(directories_.user));

  Export("SYNOD_CERT", File("exported"));
  const std::string file = File("\xc3\xa9 a\\b\nkey=c", "alice:s3cret\n");
  ASSERT_EQ(Cli({"profile", "create", "p", "--servers", "a:1", "--auth-file", std::filesystem::relative(file)}), 0)
      << err_;
  ASSERT_EQ(Cli({"profile", "show"}), 0);
  EXPECT_THAT(out_, AllOf(Not(HasSubstr("s3cret")), Not(HasSubstr("exported"))));
  ASSERT_THAT(Probe().auth_files, ElementsAre(::testing::StartsWith("/")));
  EXPECT_TRUE(std::filesystem::equivalent(probed_settings.auth_files[0], file));
}

TEST_F(ProfileTest, ANameCannotLeaveTheDirectory) {
  CreateProd();
  File("x.properties", "servers=outside:1\n");
  for (const std::string& name : std::vector<std::string>{"../x", "/x", ".x", "a b", std::string(65, 'a')}) {
    for (const char* verb : {"create", "set", "show", "use", "delete"}) {
      EXPECT_EQ(Cli({"profile", verb, name, "--servers", "a:1"}), 2) << verb;
      EXPECT_THAT(err_, HasSubstr("is not a profile name"));
    }
    EXPECT_EQ(Cli({"--profile", name, "probe"}), 2);
  }
  File("user/selected", "../x\n");
  EXPECT_EQ(Cli({"probe"}), 2);
  EXPECT_THAT(err_, HasSubstr("selected names a profile that does not exist"));
}

TEST_F(ProfileTest, AFaultyFileIsNamedAndStopsOnlyTheCommandsThatWouldUseIt) {
  CreateProd();
  const std::string path = directories_.user + "/prod.properties";
  const auto expect_refused = [&](const std::string& why) {
    EXPECT_EQ(Cli({"probe"}), 2) << why;
    EXPECT_THAT(err_, AllOf(HasSubstr(directories_.user), HasSubstr(why), Not(HasSubstr("s3cret"))));
    EXPECT_EQ(Probe({"--servers", "a:1"}).servers, "a:1");
    EXPECT_EQ(Cli({"profile", "list"}), 0);
    EXPECT_THAT(err_, HasSubstr(why));
  };
  for (const auto& [text, why] : std::vector<std::pair<std::string, std::string>>{
           {"servers=a:1\npassword=s3cret", "line 2: unknown key \"password\""},
           {"auth=digest:a:s3cret", "holds no password"},
           {"s3cret", "line 1: write KEY=VALUE"},
           {"servers=a:1\nservers=b:1", "servers is set twice"},
           {"servers=", "servers has no value"},
           {"servers=a:1\ntls=yes", "tls must be true or false"},
           {"servers=a:1\ntimeout=22d", "at most 21d"},
           {"brokers=a:1\nauth-file=/a", "it needs servers"},
           {"", "it needs servers or brokers"}}) {
    File("user/prod.properties", text);
    expect_refused(why);
  }
  File("user/prod.properties", "servers=a:1\nauth-file=beside\n");
  EXPECT_THAT(Probe().auth_files, ElementsAre(directories_.user + "/beside"));
  EXPECT_EQ(Cli({"ls", "/"}), 2);
  EXPECT_THAT(err_, AllOf(HasSubstr("beside: cannot open"), HasSubstr("the profile prod is in use")));
  for (const std::string& writable : {path, directories_.user, directories_.user + "/selected"}) {
    chmod(writable.c_str(), 0720);
    expect_refused(writable + " is writable by others");
    chmod(writable.c_str(), 0700);
  }
  std::filesystem::remove(path);
  std::filesystem::create_symlink("gone", path);
  expect_refused("cannot read " + path);
  EXPECT_EQ(Cli({"profile", "delete", "prod"}), 0);
  EXPECT_EQ(Probe().servers, "default:1");
}

TEST_F(ProfileTest, AChangeNamesItIfThereAreSeveral) {
  ASSERT_EQ(Cli({"profile", "create", "fake", "--servers", List()}), 0);
  ASSERT_EQ(Cli({"create", "/a"}), 0) << err_;
  EXPECT_EQ(err_, "");
  CreateProd();
  ASSERT_EQ(Cli({"set", "/a", "1"}), 0);
  EXPECT_EQ(err_, "synod: using the profile fake\n");
  ASSERT_EQ(Cli({"get", "/a"}), 0);
  EXPECT_EQ(err_, "");
  ASSERT_EQ(Cli({}, "get /a\nset /a 2\n"), 0);
  EXPECT_EQ(err_, "synod: using the profile fake\n");
  ASSERT_EQ(Cli({"--servers", List(), "set", "/a", "3"}), 0);
  EXPECT_EQ(err_, "");
  Cli({"broker", "config"});
  EXPECT_THAT(err_, Not(HasSubstr("using the profile")));
  Cli({"broker", "config", "--config", "a=b"});
  EXPECT_THAT(err_, HasSubstr("using the profile fake"));
}

TEST_F(ProfileTest, AShellKeepsItsProfileAndItsCredentialsFromOtherClusters) {
  CreateProd();
  ASSERT_EQ(Cli({"profile", "create", "test", "--servers", "test:1"}), 0);
  for (const char* line : {"probe --servers other:1", "probe --brokers other:9092", "probe --profile test"}) {
    EXPECT_EQ(Cli({}, line), 2) << line;
    EXPECT_THAT(err_, HasSubstr("this shell uses the profile prod"));
    EXPECT_EQ(probed_settings.servers, "") << "it has not run";
  }
  ASSERT_EQ(Cli({}, "profile use test\nprobe\n"), 0) << err_;
  EXPECT_EQ(probed_settings.servers, "prod:1");
  ASSERT_EQ(Cli({"--profile", "prod"}, "probe --brokers prod:9092\n"), 0) << err_;
  EXPECT_TRUE(HasCredentialOfProd(probed_settings));
}

TEST_F(ProfileTest, TabOffersTheNames) {
  CreateProd();
  std::stringstream unused;
  Environment env(Settings(), {unused, unused, unused});
  env.add_broker_verbs = AddBrokerVerbs;
  env.profile_directories = directories_;
  EXPECT_THAT(Completions(env, {"profile", "use"}, ""), ElementsAre("prod"));
  EXPECT_THAT(Completions(env, {"get", "--profile"}, "p"), ElementsAre("prod"));
  EXPECT_THAT(Completions(env, {"profile", "create"}, ""), IsEmpty());
}

}  // namespace
}  // namespace synod::cli
