// ClientSession's handling of SASL (opcode 102; A10). A worker computes the step, and its result then goes through the
// session's queue like any request. Nothing more is read until it is answered, so later requests keep their order and
// see the new identity.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/access/external_schemes.h"
#include "coordinator/base/log.h"
#include "coordinator/base/printable.h"
#include "coordinator/server/frontdoor/zookeeper/client_session.h"
#include "coordinator/server/frontdoor/zookeeper/jute.h"
#include "coordinator/server/frontdoor/zookeeper/sasl_server.h"

namespace synod::frontdoor::zookeeper {
namespace {

constexpr size_t kSaslTokenBytesMax = 64 << 10;  // a Kerberos ticket with many groups has up to 48 KB
constexpr size_t kShownUserBytesMax = 256;

}  // namespace

void ClientSession::TakeSasl(int64_t xid, std::string_view payload) {
  SaslServer& server = *options_->sasl;
  if (sasl_ == nullptr) {
    sasl_ = std::make_unique<Sasl>();
    sasl_->exchange = server.login.server->Begin({});
  }
  sasl_->state = Sasl::State::kComputing;
  const std::string_view token = JuteReader(payload.substr(RequestHeaderBytes(keeper_.dialect()))).String();
  if (token.size() > kSaslTokenBytesMax) {
    SLOG_WARN_LIMITED("closing the connection from {}: a SASL token of {} bytes exceeds the limit of {}", address_,
                      token.size(), kSaslTokenBytesMax);
    return Finish();
  }
  auto submit = sasl_->scope.Bind([this, xid](auth::Step step) { SubmitSaslStep(xid, std::move(step)); });
  auto post = [loop = server.loop, submit](auth::Step step) {
    loop->Post([submit = submit, step = std::move(step)]() mutable { submit(std::move(step)); });
  };
  if (server.runner.Run(sasl_->exchange, std::string(token), std::move(post))) return;
  SLOG_WARN_LIMITED("closing the connection from {}: too many SASL logins are waiting", address_);
  Finish();
}

void ClientSession::SubmitSaslStep(int64_t xid, auth::Step step) {
  if (finished_) return;
  const access::Policy& policy = options_->policy;
  if (step.state == auth::Step::State::kSucceeded) {
    sasl_->identities = policy.Establish({access::kSaslScheme, step.user});
    if (sasl_->identities.empty()) step = {.user = step.user, .reason = "the name is too long"};
  }
  if (step.state != auth::Step::State::kContinue) RecordSaslLogin(step);

  Shape shape{xid, OpCode::kSasl, std::make_unique<Shape::More>()};
  service::Request& request = workspace_->requests.emplace_back();
  request.id = static_cast<uint32_t>(xid);
  if (step.state == auth::Step::State::kSucceeded) {
    request.operation = service::Authenticate{{.established = sasl_->identities}};
  } else {
    request.operation.emplace<service::Unintelligible>().error = tree::Error::kOk;
    shape.more->answer = ErrorNumber::kOk;
  }
  const bool required =
      std::find(policy.schemes.begin(), policy.schemes.end(), access::kSaslScheme) != policy.schemes.end();
  if (step.state == auth::Step::State::kFailed && (required || !options_->sasl->allow_failed_clients)) {
    shape.more->answer = required ? ErrorNumber::kSessionClosedRequireSaslAuth : ErrorNumber::kAuthFailed;
    shape.more->close_after = true;
  }
  // Java's client recognizes the end of GSSAPI by a null token.
  if (step.state != auth::Step::State::kFailed && !step.reply.empty()) sasl_->token = std::move(step.reply);
  sasl_->state = Sasl::State::kQueued;
  sasl_->position = shapes_.end_position();
  shapes_.Push({std::move(shape), taken_});
  SubmitBatch();
}

// Called before the oldest request's reply is encoded.
void ClientSession::CompleteSaslReply(service::Reply* reply) {
  if (sasl_->state != Sasl::State::kQueued || sasl_->position != shapes_.front_position()) return;
  reply->data = std::exchange(sasl_->token, std::nullopt);
  const access::IdentitySet identities = std::exchange(sasl_->identities, {});
  if (!identities.empty() && reply->error != service::ErrorCode::kOk) {
    reply->data = std::nullopt;  // the session has too many identities
  } else if (!identities.empty()) {
    NoteAdministrator({{.established = identities}});
    if (options_->policy.Accepts(identities)) authenticated_ = true;
  }
  sasl_->state = Sasl::State::kIdle;
  host_->InputWanted();
}

void ClientSession::RecordSaslLogin(const auth::Step& step) {
  const std::string& mechanism = options_->sasl->login.name;
  audit::Record record{.operation = "login", .address = address_, .detail = mechanism, .session = session_.value()};
  if (step.state == auth::Step::State::kSucceeded) {
    record.identities.push_back(absl::StrCat(access::kSaslScheme, ":", step.user));
    if (!authenticated_ && !options_->policy.Accepts(sasl_->identities)) record.result = audit::Result::kDenied;
  } else {
    const std::string claimed = step.user.substr(0, kShownUserBytesMax);
    if (!claimed.empty()) absl::StrAppend(&record.detail, " as \"", claimed, "\"");
    absl::StrAppend(&record.detail, ": ", step.reason);
    record.result = audit::Result::kDenied;
    ++workspace_->counters.sasl_failures;
    SLOG_WARN_LIMITED("session 0x{:x} from {} failed to authenticate with {}", static_cast<uint64_t>(session_.value()),
                      address_, Printable(record.detail));
  }
  if (audit::Sink* sink = service_->audit()) sink->Write(std::move(record));
}

}  // namespace synod::frontdoor::zookeeper
