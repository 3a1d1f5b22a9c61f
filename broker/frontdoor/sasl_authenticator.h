// Runs the SASL session of a connection: its mechanism off the loop, and its failures after a delay (A9, A12).
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include "broker/frontdoor/admission.h"
#include "broker/frontdoor/connection.h"
#include "broker/frontdoor/login_log.h"
#include "broker/frontdoor/sasl_session.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"
#include "coordinator/runtime/auth/runner.h"

namespace synod::broker::frontdoor {

// Loop only.
class SaslAuthenticator final : public Authenticator {
 public:
  // All are used until Stop.
  struct Parts {
    const SaslOptions* options;
    const Clock* clock;
    Executor* loop;
    auth::Runner* runner;
    LoginLog* log;
  };

  SaslAuthenticator(Parts parts, handlers::Client client, std::unique_ptr<Admission::Ticket> ticket);

  // The connection is closed: gives up its ticket, and drops what is in progress.
  void Stop();

  // Authenticator
  const std::string& principal() const override { return session_.principal(); }
  absl::Status CheckFrameSize(int32_t bytes) override;
  bool Intercepts(std::string_view frame) override { return session_.Intercepts(frame); }
  void Handle(std::string_view frame, Done done) override;

 private:
  void React(SaslSession::Reaction reaction);

  const Parts parts_;
  const handlers::Client client_;
  std::unique_ptr<Admission::Ticket> ticket_;  // null once the client has authenticated
  SaslSession session_;
  Done done_;  // of the frame in progress
  TaskScope scope_;
};

}  // namespace synod::broker::frontdoor
