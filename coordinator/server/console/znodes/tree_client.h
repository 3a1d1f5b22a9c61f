// Calls the service on behalf of one API request.
#pragma once

#include "absl/time/time.h"
#include "coordinator/server/console/endpoint.h"
#include "coordinator/server/service/request.h"
#include "coordinator/server/service/service.h"

namespace synod::console::znodes {

// Longer than the service's own deadlines, so that its more precise errors come first.
inline constexpr absl::Duration kServiceTimeout = absl::Seconds(12);

// Calls carry the caller's credentials and address, so ACLs, quotas, the audit log and flow control apply as they do
// for unary gRPC calls. Lives on the request's HTTP thread, which it blocks.
class TreeClient {
 public:
  TreeClient(service::Service* service, const Call& call) : service_(service), call_(call) {}

  // If the loop does not answer in time, the error is kOverloaded, and a write may have been done.
  service::Reply Read(service::Operation operation,
                      service::ReadStrength strength = service::ReadStrength::kLinearizable) const;
  service::Reply Write(service::Operation operation) const;

  const Call& call() const { return call_; }
  const http::Request& request() const { return call_.request; }
  // To be dereferenced only on the loop.
  service::Service* service() const { return service_; }

 private:
  service::Reply Execute(service::Operation operation, service::ReadStrength strength) const;

  service::Service* const service_;
  const Call& call_;
};

inline bool Failed(const service::Reply& reply) { return reply.error != service::ErrorCode::kOk; }
inline bool FailedWith(const service::Reply& reply, tree::Error error) {
  return reply.error == service::ToErrorCode(error);
}

}  // namespace synod::console::znodes
