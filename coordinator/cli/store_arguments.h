// The arguments with which a command names a backup store.
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "coordinator/cli/environment.h"
#include "coordinator/cli/stores/object_store.h"

namespace synod::cli {

struct StoreArguments {
  std::string location, config_file, key_file;

  // Adds the options that name the two files.
  void AddFileOptions(CLI::App* verb);
  // Its requests are repeated for --timeout, and end after a signal. Both references outlive the store.
  absl::StatusOr<std::unique_ptr<stores::ObjectStore>> Open(Environment& env, const Interrupts& interrupts) const;
};

}  // namespace synod::cli
