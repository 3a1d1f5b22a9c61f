// One request and its reply, without a server: decoding is total, and what is answered is a whole frame with an answer
// to each part.
#include <string>
#include <variant>

#include "coordinator/base/check.h"
#include "coordinator/server/frontdoor/zookeeper/decode.h"
#include "coordinator/server/frontdoor/zookeeper/encode.h"
#include "coordinator/server/frontdoor/zookeeper/jute.h"
#include "tests/fuzz/targets.h"
#include "tests/support/zookeeper_records.h"

namespace synod::fuzz {
namespace {

using frontdoor::zookeeper::DecodedRequest;
using frontdoor::zookeeper::Dialect;
using frontdoor::zookeeper::ErrorNumber;
using frontdoor::zookeeper::JuteReader;
using frontdoor::zookeeper::OpCode;

constexpr int32_t kXid = 0x01020304;
constexpr size_t kStatBytes = 68;

void CheckCreate(const service::CreateOp& create, OpCode op, std::string_view input) {
  SYNOD_CHECK(create.mode <= service::CreateMode::kPersistentSequentialTtl) << "no command carries it";
  SYNOD_CHECK(create.on_existing ==
              (op == OpCode::kCreateIfNotExists ? service::OnExisting::kKeep : service::OnExisting::kFail));
  const std::string open_acl = testing::Record().OpenAcl().bytes();
  SYNOD_CHECK(create.acl.has_value() || input.find(open_acl) != std::string_view::npos)
      << "a list of the client's own would be taken for the open one";
}

// How many parts the reply has to have. What reaches the service has a representation below the door.
size_t CheckOperation(const DecodedRequest& request, std::string_view input) {
  const service::Operation& operation = request.operation;
  if (const auto* create = std::get_if<service::CreateOp>(&operation)) CheckCreate(*create, request.shape.op, input);
  if (const auto* set = std::get_if<service::SetAclOp>(&operation)) SYNOD_CHECK(set->acl.has_value());
  if (const auto* reads = std::get_if<service::MultiRead>(&operation)) return reads->ops.size();
  const auto* multi = std::get_if<service::MultiOp>(&operation);
  if (multi == nullptr) return 0;
  for (size_t i = 0; i < multi->ops.size(); ++i) {
    if (const auto* create = std::get_if<service::CreateOp>(&multi->ops[i]))
      CheckCreate(*create, request.shape.more->parts.at(i), input);
  }
  return multi->ops.size();
}

service::Reply SomeReply(size_t parts, service::ErrorCode error) {
  service::Reply reply;
  reply.zxid = Zxid(5);
  reply.error = error;
  reply.stat.emplace();
  reply.data = "data";
  reply.children = {"a", "b"};
  reply.result.path = "/a";
  reply.acl = {{31, "world", "anyone"}};
  reply.identities = {{"ip", "127.0.0.1"}};
  reply.results.resize(parts);
  if (error != service::ErrorCode::kOk && parts > 0) reply.results[0].error = tree::Error::kNoNode;
  reply.reads.resize(parts);
  for (service::Reply& read : reply.reads) {
    read.stat.emplace();
    read.children = {"a"};
  }
  if (parts > 0) reply.reads[0].entries = {{"a", tree::Stat(), "data"}};
  if (parts > 1) reply.reads[1].error = service::ToErrorCode(tree::Error::kNoNode);
  return reply;
}

void Skip(JuteReader* in, size_t bytes) {
  for (size_t i = 0; i < bytes; ++i) in->Bool();
}

void SkipStrings(JuteReader* in) {
  for (int32_t left = in->Int(); left > 0 && in->ok(); --left) in->String();
}

// 12.3: one result of a list of operations, behind its header.
void ReadPart(int32_t type, JuteReader* in) {
  switch (type) {
    case -1:
      in->Int();
      return;
    case 1:
    case 502:
      in->String();
      return;
    case 15:
      in->String();
      return Skip(in, kStatBytes);
    case 3:
    case 5:
      return Skip(in, kStatBytes);
    case 4:
      in->Buffer();
      return Skip(in, kStatBytes);
    case 8:
      return SkipStrings(in);
    case 12:
    case 500:
      SkipStrings(in);
      return Skip(in, kStatBytes);
    case 506:
      SkipStrings(in);
      Skip(in, kStatBytes);
      Skip(in, kStatBytes * static_cast<size_t>(in->Int()));
      return SkipStrings(in);
    default:
      SYNOD_CHECK(type == 2 || type == 13 || type == 501 || (type >= 503 && type <= 505)) << type;
  }
}

// `keeper_reads`: a failed part has its own type and no body.
size_t CountParts(JuteReader* in, bool keeper_reads) {
  for (size_t parts = 0;; ++parts) {
    const int32_t type = in->Int();
    const bool done = in->Bool();
    const bool failed = in->Int() != 0;
    SYNOD_CHECK(in->ok());
    if (done) return parts;
    if (failed) SYNOD_CHECK_EQ(type != -1, keeper_reads);
    if (!failed || !keeper_reads) ReadPart(type, in);
  }
}

void CheckReply(const DecodedRequest& request, Dialect dialect, size_t parts, service::ErrorCode error) {
  service::Reply reply = SomeReply(parts, error);
  const ErrorNumber answer = ErrorOf(request.shape, reply);
  std::string out;
  EncodeReply(request.shape, &reply, &out, dialect);
  JuteReader in(out);
  SYNOD_CHECK_EQ(static_cast<size_t>(in.Int()), out.size() - sizeof(int32_t));
  SYNOD_CHECK_EQ(dialect.xid64 ? in.Long() : in.Int(), request.shape.xid);
  in.Long();
  const int32_t header = in.Int();
  SYNOD_CHECK(in.ok());
  const bool lists = request.shape.op == OpCode::kMulti || request.shape.op == OpCode::kMultiRead;
  if (header != 0) {
    SYNOD_CHECK_EQ(header, static_cast<int32_t>(answer));
    SYNOD_CHECK(in.rest().empty()) << "an error has no body";
  } else if (lists) {
    SYNOD_CHECK_EQ(CountParts(&in, dialect.keeper_client && request.shape.op == OpCode::kMultiRead), parts);
    SYNOD_CHECK(in.rest().empty());
  } else {
    SYNOD_CHECK(answer == ErrorNumber::kOk);
  }
}

void CheckRequestInDialect(const Target& target, std::string_view input, Dialect dialect) {
  const std::string upper_xid = dialect.xid64 ? testing::Record().Int(1).bytes() : "";
  const testing::ExactBytes payload(upper_xid + testing::RequestPayload(kXid, target.op, input));
  const std::optional<DecodedRequest> request = frontdoor::zookeeper::DecodeRequest(payload.view(), dialect);
  SYNOD_CHECK(request.has_value()) << "it has a header";
  SYNOD_CHECK_EQ(request->shape.xid, (dialect.xid64 ? int64_t{1} << 32 : 0) + kXid);
  SYNOD_CHECK_EQ(static_cast<int32_t>(request->shape.op), target.op);
  if (request->kind == DecodedRequest::Kind::kPing) return;
  const std::optional<DecodedRequest> oversized = frontdoor::zookeeper::DecodeOversizedRequest(payload.view(), dialect);
  SYNOD_CHECK(oversized.has_value() && !service::IsWrite(oversized->operation));
  const bool answered = request->shape.more && request->shape.more->answer;
  SYNOD_CHECK_EQ(answered, std::holds_alternative<service::Unintelligible>(request->operation));
  const size_t parts = CheckOperation(*request, input);
  if (request->shape.more) SYNOD_CHECK_EQ(request->shape.more->parts.size(), parts);
  for (const tree::Error error : {tree::Error::kOk, tree::Error::kNoNode, tree::Error::kSessionExpired})
    CheckReply(*request, dialect, parts, service::ToErrorCode(error));
}

}  // namespace

void RunRequest(const Target& target, std::string_view input) {
  CheckRequestInDialect(target, input, {});
  CheckRequestInDialect(target, input, {.keeper_opcodes = true, .keeper_client = true, .xid64 = true});
}

void RunConnect(const Target&, std::string_view input) {
  const testing::ExactBytes payload(input);
  const auto frame = frontdoor::zookeeper::DecodeConnect(payload.view());
  if (!frame) return;
  SYNOD_CHECK_LE(frame->request.password.size(), input.size());
  service::ConnectResult result;
  result.session = frame->request.session;
  result.timeout = frame->request.timeout;
  result.password = frame->request.password;
  std::string granted, refused;
  frontdoor::zookeeper::EncodeConnected(result, frame->has_read_only, &granted, {.xid64 = frame->xid64});
  frontdoor::zookeeper::EncodeRefused(frame->has_read_only, &refused);
  // The C client reads just so many bytes (2.2).
  const size_t bytes = sizeof(int32_t) + (frame->has_read_only ? 37 : 36);
  SYNOD_CHECK_EQ(granted.size(), bytes);
  SYNOD_CHECK_EQ(refused.size(), bytes);
}

}  // namespace synod::fuzz
