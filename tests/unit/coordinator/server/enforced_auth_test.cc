// enforce.auth.* on every listener of a whole server. The operations are enumerated from what the listeners offer, so
// a new one fails here until it is in the policy's table.
#include <google/protobuf/descriptor.h>
#include <grpcpp/generic/generic_stub.h>

#include <set>
#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "coordinator/access/policy.h"
#include "coordinator/access/schemes.h"
#include "coordinator/client/blocking.h"
#include "coordinator/client/ensemble_client.h"
#include "coordinator/frontdoor/admin/http_server.h"
#include "coordinator/frontdoor/commands/commands.h"
#include "coordinator/frontdoor/commands/words.h"
#include "coordinator/frontdoor/zookeeper/decode.h"
#include "tests/unit/coordinator/server/ensemble.h"

namespace synod::server {
namespace {

using access::Channel;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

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
  // Sends one empty message, which is a valid request of any method.
  grpc::Status CallWithoutCredentials(const google::protobuf::MethodDescriptor& method) {
    grpc::ClientContext context;
    testing::Running::Limit(&context);
    grpc::Slice empty{std::string()};
    const grpc::ByteBuffer request(&empty, 1);
    grpc::ByteBuffer reply;
    const std::string name = "/" + method.service()->full_name() + "/" + method.name();
    grpc::CompletionQueue queue;
    grpc::Status status;
    auto call = grpc::GenericStub(server_->channel()).PrepareUnaryCall(&context, name, request, &queue);
    call->StartCall();
    call->Finish(&reply, &status, &status);
    void* tag = nullptr;
    bool ok = false;
    EXPECT_TRUE(queue.Next(&tag, &ok));
    return status;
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

TEST_F(EnforcedAuthTest, EveryZooKeeperOpcodeIsCovered) {
  Start();
  std::set<int32_t> open;
  for (int32_t opcode = -20; opcode < 200; ++opcode) {
    const auto request = frontdoor::zookeeper::DecodeRequest(BigEndian32(1) + BigEndian32(opcode));
    ASSERT_TRUE(request);
    if (request->shape.more && request->shape.more->answer == frontdoor::zookeeper::ErrorNumber::kUnimplemented)
      continue;
    const auto requirement = access::RequirementOf(Channel::kZooKeeperOpcode, std::to_string(opcode));
    ASSERT_TRUE(requirement) << opcode;
    if (requirement == access::Requirement::kNone) {
      open.insert(opcode);
    } else {
      EXPECT_EQ(ZooKeeperError(opcode, "bob:wrong"), -124) << opcode;
    }
  }
  EXPECT_THAT(open, ::testing::ElementsAre(-11, 11, 100, 102));
  EXPECT_EQ(ZooKeeperError(/*whoAmI*/ 107, "bob:right"), 0);
}

TEST_F(EnforcedAuthTest, EveryGrpcMethodIsCovered) {
  Start();
  for (const auto* file : {v1::Request::descriptor()->file(), v1::StatusRequest::descriptor()->file()}) {
    ASSERT_EQ(file->service_count(), 1);
    for (int i = 0; i < file->service(0)->method_count(); ++i) {
      const google::protobuf::MethodDescriptor& method = *file->service(0)->method(i);
      EXPECT_TRUE(access::RequirementOf(Channel::kGrpcMethod, method.full_name())) << method.full_name();
      if (method.name() == "Session") continue;
      const grpc::Status status = CallWithoutCredentials(method);
      EXPECT_EQ(status.error_code(), grpc::StatusCode::UNAUTHENTICATED) << method.full_name();
      EXPECT_THAT(status.error_message(), StartsWith("authentication required"));
    }
  }
}

TEST_F(EnforcedAuthTest, EveryRequestOfASessionIsCovered) {
  Start();
  const auto* operations = v1::Request::descriptor()->FindOneofByName("operation");
  for (int i = 0; i < operations->field_count(); ++i) {
    const std::string& name = operations->field(i)->name();
    EXPECT_TRUE(access::RequirementOf(Channel::kGrpcRequest, name)) << name;
    if (name == "authenticate" || name == "close_session") continue;
    testing::Stream stream(*server_);
    ASSERT_TRUE(stream.Connect());
    v1::ClientMessage message;
    v1::Request::GetReflection()->MutableMessage(message.add_requests(), operations->field(i));
    stream.Write(message);
    EXPECT_FALSE(stream.Next()) << name;
    EXPECT_EQ(stream.Finish().error_code(), grpc::StatusCode::UNAUTHENTICATED) << name;
  }
}

TEST_F(EnforcedAuthTest, WatchesCannotBeSetByConnecting) {
  Start();
  testing::Stream stream(*server_);
  v1::ClientMessage message;
  message.mutable_connect()->add_rearm()->set_path("/");
  stream.Write(message);
  EXPECT_EQ(stream.Finish().error_code(), grpc::StatusCode::UNAUTHENTICATED);
}

TEST_F(EnforcedAuthTest, EveryAdminRouteAndCommandIsCovered) {
  Start();
  std::vector<std::string> paths = frontdoor::AdminRoutes();
  for (const std::string& name : frontdoor::commands::CommandNames()) paths.push_back("/commands/" + name);
  std::set<std::string> denied;
  for (const std::string& path : paths) {
    if (HttpStatus(path) == 401) denied.insert(path);
    EXPECT_EQ(HttpStatus(path, "Basic " + absl::Base64Escape("bob:right")), 200) << path;
  }
  EXPECT_THAT(denied, ::testing::ElementsAre("/commands/connection_stat_reset", "/commands/connections",
                                             "/commands/dump", "/commands/initial_configuration",
                                             "/commands/stat_reset", "/commands/system_properties", "/commands/watches",
                                             "/commands/watches_by_path", "/log/level", "/slow"));
  EXPECT_EQ(HttpStatus("/commands/wchc"), 401);
  EXPECT_EQ(HttpStatus("/commands/wchc", "digest bob:wrong"), 401);
  EXPECT_EQ(HttpStatus("/commands/wchc", "digest bob:right"), 200);
}

TEST_F(EnforcedAuthTest, EveryFourLetterWordIsCovered) {
  Start();
  std::set<std::string> denied;
  for (const std::string& word : frontdoor::commands::WordNames()) {
    EXPECT_TRUE(access::RequirementOf(Channel::kFourLetterWord, word)) << word;
    if (AskWord(word).find("authentication is required") != std::string::npos) denied.insert(word);
  }
  EXPECT_THAT(denied, ::testing::ElementsAre("cons", "crst", "dump", "srst", "wchc", "wchp"));
  EXPECT_THAT(AskWord("stat"), HasSubstr("Clients:\n\n"));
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
