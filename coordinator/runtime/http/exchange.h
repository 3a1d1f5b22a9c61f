// The bodies of one request and its response. Internal to this folder.
#pragma once

#include <httplib.h>

#include <memory>
#include <string>
#include <vector>

#include "coordinator/runtime/http/connection.h"
#include "coordinator/runtime/http/server.h"

namespace synod::http {

class ConnectionExchange final : public Exchange {
 public:
  explicit ConnectionExchange(Connection* connection) : connection_(connection) {}

  // Once httplib has read the headers. `request` lives until the response has been sent.
  void Begin(httplib::Request* request);
  bool announces_body() const { return announces_body_; }
  // Answers "Expect: 100-continue", if the client has sent that.
  void AskForBody();
  void Respond(Response response, httplib::Response* out);

  // Exchange
  absl::StatusOr<std::string> ReadBody(size_t max_bytes) override;
  void Hold(std::shared_ptr<void> resource) override { held_.push_back(std::move(resource)); }

 private:
  Connection* const connection_;
  httplib::Request* request_ = nullptr;
  bool announces_body_ = false;
  bool expects_continue_ = false;
  std::vector<std::shared_ptr<void>> held_;
};

}  // namespace synod::http
