// Applies the access policy (access/policy.h) to gRPC calls.
#pragma once

#include <grpcpp/support/status.h>

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "coordinator/access/policy.h"
#include "coordinator/runtime/audit/record.h"
#include "coordinator/server/frontdoor/grpc/sasl_users.h"
#include "coordinator/server/service/request.h"

namespace synod::frontdoor {

// What the connection of a call proves (A8).
struct GrpcCaller {
  std::string peer;     // the client's end of the TCP connection, in the form of grpc::ServerContext::peer()
  std::string address;  // without port
  std::vector<service::Credential> credentials;

  // Adds `credentials` to those that the client has presented.
  void AddTo(std::vector<service::Credential>* presented) const {
    presented->insert(presented->begin(), credentials.begin(), credentials.end());
  }
};

// One per gRPC server. Any thread.
class Authorizer {
 public:
  explicit Authorizer(access::Policy policy, audit::Sink* audit = nullptr, SaslUsers sasl = {})
      : policy_(std::move(policy)), audit_(audit), sasl_(std::move(sasl)) {}

  // Null while auditing is off.
  audit::Sink* audit() const { return audit_; }

  const access::Policy& policy() const { return policy_; }

  // `peer` as grpc::ServerContext::peer() gives it. For a relay that is unknown or closed, the result has a credential
  // that is refused.
  GrpcCaller CallerOf(std::string peer);
  // See GrpcServer::TakeRelay.
  void AddRelay(const std::string& name, GrpcCaller caller);
  void RemoveRelay(const std::string& name);

  // Replaces the logins among `credentials` by the sasl identities that they prove. After a failure, which is logged
  // and audited, the status is UNAUTHENTICATED as for Check, and the credential is one that the service refuses.
  grpc::Status LogIn(std::vector<service::Credential>* credentials, const std::string& address) const;

  // OK; UNAUTHENTICATED with a message that begins with access::kAuthenticationRequired; or PERMISSION_DENIED for an
  // accepted caller who is no administrator. A caller that is admitted only because of enforce.auth.grpc=warn is
  // logged, once per address.
  grpc::Status Check(access::Channel channel, std::string_view operation, const access::IdentitySet& identities,
                     const std::string& address);
  // The same for a method whose request carries the credentials. `proved`, if given, gets the caller's identities.
  grpc::Status CheckMethod(std::string_view method, const std::vector<service::Credential>& presented,
                           const std::string& address, access::IdentitySet* proved = nullptr);

 private:
  // Empty after a failure.
  access::IdentitySet CheckPassword(std::string_view user_and_password, bool is_token,
                                    const std::string& address) const;

  const access::Policy policy_;
  audit::Sink* const audit_;
  const SaslUsers sasl_;
  absl::Mutex mutex_;
  std::set<std::string> logged_addresses_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, GrpcCaller> relays_ ABSL_GUARDED_BY(mutex_);  // by name
};

}  // namespace synod::frontdoor
