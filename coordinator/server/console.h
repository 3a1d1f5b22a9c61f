// Puts the web console together: the gateway and all endpoints.
#pragma once

#include <cstddef>
#include <memory>
#include <string>

#include "coordinator/frontdoor/commands/facts.h"
#include "coordinator/server/config.h"

namespace synod::console {
class Gateway;
}  // namespace synod::console

namespace synod::inspect {
class Inspector;
}  // namespace synod::inspect

namespace synod::server {

// Where a browser finds this server's console, without "/ui". Empty if there is none, or if that is not known.
std::string ConsoleUrlOf(const ServerConfig& config);

// It must outlive the admin server.
class Console {
 public:
  // `context` and `inspector` outlive it. `descriptors` is how many the process has for clients.
  Console(const ServerConfig& config, const frontdoor::commands::CommandContext* context, inspect::Inspector* inspector,
          size_t descriptors);
  ~Console();

  console::Gateway* gateway() { return gateway_.get(); }

 private:
  std::unique_ptr<console::Gateway> gateway_;
};

}  // namespace synod::server
