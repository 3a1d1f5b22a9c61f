#include "broker/protocol/structs.h"

#include "absl/strings/str_cat.h"

namespace synod::broker::protocol {

void MakeRoom(size_t record_bytes, std::string* out) {
  constexpr size_t kBesideRecords = 1 << 10;  // headers and the other fields; more of them cost another growth
  out->reserve(out->size() + record_bytes + record_bytes / 32 + kBesideRecords);
}

absl::Status Malformed(std::string_view message, int16_t version, bool known) {
  return absl::InvalidArgumentError(absl::StrCat(
      known ? "malformed " : "unsupported ", absl::string_view(message.data(), message.size()), ", version ", version));
}

}  // namespace synod::broker::protocol
