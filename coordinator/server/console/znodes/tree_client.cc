#include "coordinator/server/console/znodes/tree_client.h"

#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"

namespace synod::console::znodes {

service::Reply TreeClient::Execute(service::Operation operation, service::ReadStrength strength) const {
  const bool write = service::IsWrite(operation);
  const auto request = std::make_shared<service::CallRequest>();
  request->request.strength = strength;
  request->request.operation = std::move(operation);
  request->credentials = call_.credentials;
  request->address = call_.request.peer_address;
  std::optional<service::Reply> reply = call_.loop.CallAsync<service::Reply>(
      [service = service_, request](const auto& done) { service->Call(std::move(*request), done); }, kServiceTimeout);
  if (reply) return *std::move(reply);

  service::Reply unanswered;
  unanswered.error = service::ErrorCode::kOverloaded;
  unanswered.effect = write ? service::Effect::kMayHaveBeenDone : service::Effect::kNotDone;
  unanswered.message = absl::StrCat("this server is stopping or did not answer within ",
                                    absl::FormatDuration(kServiceTimeout), "; try another server");
  return unanswered;
}

service::Reply TreeClient::Read(service::Operation operation, service::ReadStrength strength) const {
  return Execute(std::move(operation), strength);
}

service::Reply TreeClient::Write(service::Operation operation) const {
  return Execute(std::move(operation), service::ReadStrength::kSession);
}

}  // namespace synod::console::znodes
