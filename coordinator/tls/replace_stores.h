// Points a TLS endpoint at other stores while it serves (A6).
#pragma once

#include "absl/status/status.h"
#include "coordinator/tls/context.h"
#include "coordinator/tls/settings.h"

namespace synod::tls {

// As Context::Reload, but from `settings`, which the context keeps from then on. They may differ from its own only in
// the stores and their passwords. `context` must come from Context::Load. Blocks.
absl::Status ReplaceStores(Context* context, const Settings& settings);
// The same checks, without the change.
absl::Status CheckReplacement(Context* context, const Settings& settings);

}  // namespace synod::tls
