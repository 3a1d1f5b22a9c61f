#include "coordinator/cli/store_arguments.h"

#include "coordinator/cli/commands.h"

namespace synod::cli {

void StoreArguments::AddFileOptions(CLI::App* verb) {
  verb->add_option("--store-config", config_file, "For a bucket: its endpoint and keys")->type_name("FILE");
  // An unset shell variable must not turn encryption off.
  verb->add_option("--key-file", key_file, "The keys of an encrypted store, one on each line; the last one encrypts")
      ->type_name("FILE")
      ->check(
          CLI::Validator([](const std::string& path) { return path.empty() ? "the file's name is empty" : ""; }, ""));
}

absl::StatusOr<std::unique_ptr<stores::ObjectStore>> StoreArguments::Open(Environment& env,
                                                                          const Interrupts& interrupts) const {
  return stores::OpenStore({.location = location,
                            .config_file = config_file,
                            .key_file = key_file,
                            .retry_for = env.settings.timeout,
                            .cancelled = [&interrupts] { return interrupts.interrupted(); }});
}

}  // namespace synod::cli
