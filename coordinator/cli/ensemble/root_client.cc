#include "coordinator/cli/ensemble/root_client.h"

#include <utility>

namespace synod::cli {

client::Error RootClient::Call(absl::FunctionRef<client::Error(client::BlockingClient&)> call) {
  client::Error error = CallAt(env_->settings.servers.substr(0, env_->settings.servers.find('/')), call);
  if (error.code != client::ErrorCode::kNoAuth && error.code != client::ErrorCode::kAuthFailed) return error;
  for (const std::string& address : env_->Addresses()) {
    if (CallAt(address, call).ok()) return {};
  }
  return error;
}

client::Error RootClient::CallAt(const std::string& servers,
                                 absl::FunctionRef<client::Error(client::BlockingClient&)> call) {
  if (client_ == nullptr) {
    client::ClientOptions options;
    options.servers = servers;
    options.session = false;
    options.request_timeout = timeout_;
    if (!env_->FillCredentials(&options.credentials))
      return {.code = client::ErrorCode::kBadArguments, .message = "the credentials cannot be read"};
    options.tls_context = env_->tls();
    auto made = client::BlockingClient::Create(std::move(options));
    if (!made.ok()) return {.code = client::ErrorCode::kBadArguments, .message = std::string(made.status().message())};
    client_ = *std::move(made);
  }
  client::Error error = call(*client_);
  if (!error.ok()) client_.reset();
  return error;
}

}  // namespace synod::cli
