// The keys of --key-file, and the bytes of an encrypted object (docs/internals/formats/encrypted_store.md).
#pragma once

#include <array>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace synod::stores {

struct ObjectKey {
  std::string id;  // 16 hexadecimal digits, which are no secret
  std::array<unsigned char, 32> secret{};
};

// At least one key, in the file's order. An InvalidArgument names the line, and never quotes it.
absl::StatusOr<std::vector<ObjectKey>> ReadKeyFile(const std::string& path);

// The result reuses the memory of `object`. REQUIRES: at most kObjectBytesMax of `plain`.
std::string EncryptObject(const ObjectKey& key, const std::string& name, std::string_view plain, std::string object);

// The size of an encrypted object of `plain` bytes, and how much of a longer one's end is needed to decrypt that many.
size_t EncryptedBytes(size_t plain);
size_t EncryptedTailBytes(size_t plain);

// The id of the key of the object that ends in `bytes`. DataLoss: it is damaged, or not encrypted. FailedPrecondition:
// a later release wrote it.
absl::StatusOr<std::string> KeyIdOfObject(std::string_view bytes);

// Decrypts in place. `bytes` is the whole object if `tail` is 0, and otherwise its last EncryptedTailBytes(tail), or
// all of it. The errors are those of KeyIdOfObject.
absl::StatusOr<std::string> DecryptObject(const ObjectKey& key, const std::string& name, std::string bytes,
                                          size_t tail);

}  // namespace synod::stores
