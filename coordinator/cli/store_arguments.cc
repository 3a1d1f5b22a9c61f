#include "coordinator/cli/store_arguments.h"

#include <mutex>
#include <ostream>

#include "coordinator/base/printable.h"
#include "coordinator/cli/commands.h"

namespace synod::cli {
namespace {

// As Environment::Notice, but from any thread: it leaves the output stream alone, and writes its line at once.
void WarnAboutStore(Environment& env, const std::string& text) {
  if (env.settings.json) return;
  static auto* const kMutex = new std::mutex;
  const std::lock_guard lock(*kMutex);
  const std::string clear_progress = env.io.err_is_terminal ? "\r\x1b[K" : "";
  env.io.err << clear_progress + "synod: warning: " + Printable(text) + "\n" << std::flush;
}

}  // namespace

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
                            .cancelled = [&interrupts] { return interrupts.interrupted(); },
                            .warn = [&env](const std::string& text) { WarnAboutStore(env, text); }});
}

}  // namespace synod::cli
