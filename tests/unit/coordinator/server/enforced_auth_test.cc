// A1: enforce.auth.* on a whole server. tests/security/authorization_test.py tries every operation.
#include <string>
#include <vector>

#include "coordinator/access/policy.h"
#include "coordinator/access/schemes.h"
#include "coordinator/client/blocking.h"
#include "coordinator/client/ensemble_client.h"
#include "coordinator/server/frontdoor/admin/http_server.h"
#include "coordinator/server/frontdoor/commands/commands.h"
#include "coordinator/server/frontdoor/commands/words.h"
#include "tests/unit/coordinator/server/ensemble.h"

namespace synod::server {
namespace {

using access::Channel;
using ::testing::HasSubstr;
using ::testing::Not;

std::string BigEndian32(int32_t value) {
  const uint32_t bits = htonl(static_cast<uint32_t>(value));
  return {reinterpret_cast<const char*>(&bits), sizeof bits};
}
std::string Sized(const std::string& bytes) { return BigEndian32(static_cast<int32_t>(bytes.size())) + bytes; }

class EnforcedAuthTest : public ::testing::Test {
 protected:
  void Start(bool grpc_warns_only = false, const std::string& allowed_network = "192.0.2.0/24") {
    ServerConfig config = testing::SmallConfig(directory_.path());
    config.all_four_letter_words = true;
    config.policy = {.schemes = {"digest", "ip"},
                     .allowed = {{"digest", access::DigestId("bob:right")}, {"ip", allowed_network}},
                     .grpc_warns_only = grpc_warns_only};
    server_ = std::make_unique<testing::Running>(config);
    ASSERT_TRUE(server_->status().ok()) << server_->status();
    ASSERT_TRUE(testing::Eventually([&] { return HttpStatus("/ready") == 200; }));
  }
  int HttpStatus(const std::string& path, const std::string& authorization = "") {
    testing::RawClient http(server_->server().admin_port());
    const std::string header = authorization.empty() ? "" : "Authorization: " + authorization + "\r\n";
    http.Send("GET " + path + " HTTP/1.0\r\nX-Forwarded-For: 192.0.2.1\r\n" + header + "\r\n");
    int status = 0;
    return absl::SimpleAtoi(http.ReadAll().substr(9, 3), &status) ? status : 0;
  }
  std::string AskWord(const std::string& word) {
    testing::RawClient socket(server_->server().client_port());
    socket.Send(word);
    return socket.ReadAll();
  }
  // The error number of a request without a body, sent after authenticating with `password`.
  int32_t ZooKeeperError(int32_t opcode, const std::string& password) {
    testing::RawClient socket(server_->server().client_port());
    socket.Send(
        Sized(std::string(12, '\0') + BigEndian32(30000) + std::string(8, '\0') + Sized(std::string(16, '\0'))));
    EXPECT_EQ(socket.Read(40).size(), 40u);
    socket.Send(Sized(BigEndian32(-4) + BigEndian32(100) + BigEndian32(0) + Sized("digest") + Sized(password)) +
                Sized(BigEndian32(1) + BigEndian32(opcode)));
    const std::string replies = socket.Read(40);
    uint32_t error = 0;
    replies.copy(reinterpret_cast<char*>(&error), sizeof error, 36);
    return static_cast<int32_t>(ntohl(error));
  }
  std::unique_ptr<client::BlockingClient> NewClient(bool session, std::vector<client::Credential> credentials) {
    client::ClientOptions options;
    options.servers = absl::StrCat("127.0.0.1:", server_->server().client_port());
    options.session = session;
    options.session_timeout = absl::Minutes(1);
    options.credentials = std::move(credentials);
    return *client::BlockingClient::Create(std::move(options));
  }

  testing::TempDirectory directory_;
  std::unique_ptr<testing::Running> server_;
};

TEST(PolicyTableTest, HasEveryRouteCommandAndWord) {
  for (const std::string& path : frontdoor::AdminRoutes())
    EXPECT_TRUE(access::RequirementOf(Channel::kHttpRoute, path)) << path;
  for (const std::string& name : frontdoor::commands::CommandNames())
    EXPECT_TRUE(access::RequirementOf(Channel::kAdminCommand, name)) << name;
  for (const std::string& word : frontdoor::commands::WordNames())
    EXPECT_TRUE(access::RequirementOf(Channel::kFourLetterWord, word)) << word;
}

TEST_F(EnforcedAuthTest, TakesZooKeepersAuthorizationHeader) {
  Start();
  EXPECT_EQ(HttpStatus("/commands/wchc", "digest bob:wrong"), 401);
  EXPECT_EQ(HttpStatus("/commands/wchc", "digest bob:right"), 200);
}

TEST_F(EnforcedAuthTest, AnAllowedAddressNeedsNoCredentials) {
  Start(/*grpc_warns_only=*/false, "127.0.0.0/8");
  EXPECT_THAT(AskWord("cons"), HasSubstr("/127.0.0.1:"));
  EXPECT_EQ(HttpStatus("/slow"), 200);
  EXPECT_TRUE(NewClient(/*session=*/true, {})->Exists("/").ok());
}

TEST_F(EnforcedAuthTest, TheClientLibraryPresentsCredentialsOnEveryKindOfCall) {
  Start();
  for (const bool session : {true, false}) {
    const auto refused = NewClient(session, {{"digest", "bob:wrong"}})->Create("/refused", "");
    ASSERT_FALSE(refused.ok());
    EXPECT_EQ(refused.error().code, client::ErrorCode::kAuthFailed);
    EXPECT_EQ(refused.error().effect, client::Effect::kNotDone);
    EXPECT_TRUE(NewClient(session, {{"digest", "bob:right"}})->Put("/a", "").ok());
    const auto later = NewClient(session, {});
    EXPECT_TRUE(later->Authenticate({"digest", "bob:right"}).ok());
    EXPECT_TRUE(later->Put("/a", "").ok());
    EXPECT_FALSE(later->Get("/refused").ok());
  }
  client::EnsembleClient ensemble({server_->address()}, testing::kPatience, {{"digest", "bob:right"}});
  EXPECT_TRUE(ensemble.StatusOfAll()[0].ok());
  EXPECT_TRUE(ensemble.MembersOfAll()[0].ok());
  EXPECT_TRUE(ensemble.DigestOfAll()[0].ok());
  EXPECT_TRUE(ensemble.Snapshot(0).ok());
  EXPECT_THAT(ensemble.Transfer(0, 9).status().code(), Not(absl::StatusCode::kUnauthenticated));
}

TEST_F(EnforcedAuthTest, TheMigrationSettingAdmitsGrpcClientsOnly) {
  Start(/*grpc_warns_only=*/true);
  EXPECT_TRUE(NewClient(/*session=*/true, {})->Put("/a", "").ok());
  EXPECT_TRUE(NewClient(/*session=*/false, {})->Put("/a", "").ok());
  EXPECT_EQ(ZooKeeperError(/*whoAmI*/ 107, "bob:wrong"), -124);
  EXPECT_EQ(HttpStatus("/slow"), 401);
}

}  // namespace
}  // namespace synod::server
