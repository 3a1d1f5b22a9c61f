// Calls without a session at the root of the ensemble, whatever the chroot of --servers is.
#pragma once

#include <memory>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "coordinator/cli/environment.h"

namespace synod::cli {

// One thread. It prints nothing about the ensemble.
class RootClient {
 public:
  RootClient(Environment* env, absl::Duration timeout) : env_(env), timeout_(timeout) {}

  // Returns what `call` returns. After a denial it calls it for each server in turn, because an administrator's token
  // is valid on only one; the server that accepts is used until it fails.
  client::Error Call(absl::FunctionRef<client::Error(client::BlockingClient&)> call);

 private:
  client::Error CallAt(const std::string& servers, absl::FunctionRef<client::Error(client::BlockingClient&)> call);

  Environment* const env_;
  const absl::Duration timeout_;
  std::unique_ptr<client::BlockingClient> client_;  // null after a failure
};

}  // namespace synod::cli
