#include "broker/frontdoor/sasl_authenticator.h"

#include <utility>

#include "absl/strings/str_cat.h"

namespace synod::broker::frontdoor {

SaslAuthenticator::SaslAuthenticator(Parts parts, handlers::Client client, std::unique_ptr<Admission::Ticket> ticket)
    : parts_(parts), client_(std::move(client)), ticket_(std::move(ticket)), session_(parts.options, parts.clock) {}

void SaslAuthenticator::Stop() {
  scope_.Cancel();
  ticket_ = nullptr;
}

absl::Status SaslAuthenticator::CheckFrameSize(int32_t bytes) {
  if (bytes < 0 || static_cast<size_t>(bytes) > parts_.options->frame_bytes_max) {
    return absl::InvalidArgumentError(
        absl::StrCat("a request of ", bytes, " bytes before authentication is outside sasl.server.max.receive.size=",
                     parts_.options->frame_bytes_max, "; check the client's security.protocol"));
  }
  if (ticket_ != nullptr && ticket_->MayReceive(static_cast<size_t>(bytes))) return absl::OkStatus();
  return absl::ResourceExhaustedError("too many unauthenticated connections are sending large requests");
}

void SaslAuthenticator::Handle(std::string_view frame, Done done) {
  done_ = std::move(done);
  React(session_.Receive(frame));
}

void SaslAuthenticator::React(SaslSession::Reaction reaction) {
  if (reaction.exchange != nullptr) {
    auto evaluated = scope_.Bind([this](auth::Step step) { React(session_.Evaluated(std::move(step))); });
    auto post = [loop = parts_.loop, evaluated](auth::Step step) {
      loop->Post([evaluated = evaluated, step = std::move(step)]() mutable { evaluated(std::move(step)); });
    };
    if (parts_.runner->Run(reaction.exchange, std::move(reaction.token), std::move(post))) return;
    return std::exchange(done_, nullptr)("", "too many clients are authenticating at once");
  }
  if (reaction.login) parts_.log->Record(client_, *reaction.login);
  const bool failed = reaction.login && !reaction.login->succeeded();
  if (!session_.principal().empty()) ticket_ = nullptr;
  auto answer = [this, response = std::move(reaction.response), close = std::move(reaction.close)]() mutable {
    std::exchange(done_, nullptr)(std::move(response), std::move(close));
  };
  if (!failed) return answer();
  parts_.loop->PostAfter(parts_.options->failure_delay, scope_.Bind(std::move(answer)));
}

}  // namespace synod::broker::frontdoor
