// Encrypts a store's objects, and keeps encrypted and plaintext stores apart (P9).
#pragma once

#include <memory>

#include "absl/status/statusor.h"
#include "coordinator/cli/stores/object_store.h"

namespace synod::stores {

// Encrypts with the last key of `settings.key_file`; without that file, objects pass unchanged. The first request, and
// the first that writes, look at what the store holds. They fail with FailedPrecondition, and change nothing, if it is
// of the other kind or the keys are wrong. A damaged object is DataLoss. InvalidArgument: the key file is malformed.
absl::StatusOr<std::unique_ptr<ObjectStore>> WithEncryption(std::unique_ptr<ObjectStore> store,
                                                            const StoreSettings& settings);

}  // namespace synod::stores
