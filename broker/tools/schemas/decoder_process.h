// Decodes in a child process, so that no record and no schema can crash, stall or exhaust the caller. The child is the
// same program (decoder_main.h), with limits on memory and processor time, and without access to files or the network.
#pragma once

#include <sys/types.h>

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "broker/tools/schemas/formats.h"
#include "broker/tools/schemas/framing.h"
#include "coordinator/client/client_socket.h"

namespace synod::schemas {

// One thread at a time. The child starts on first use, and again after it has ended.
class DecoderProcess {
 public:
  explicit DecoderProcess(JsonStyle style) : style_(style) {}
  DecoderProcess(const DecoderProcess&) = delete;
  ~DecoderProcess() { Stop(); }

  // Blocks. `schema` must be the same for each use of an ID. Errors are for people.
  absl::StatusOr<std::string> ToJson(const Framed& framed, const Schema& schema);

 private:
  absl::Status Start();
  // Returns the child's wait status.
  int Stop();

  const JsonStyle style_;
  pid_t pid_ = 0;
  std::optional<client::Descriptor> socket_;
  std::set<std::string> sent_schemas_;
  size_t sent_bytes_ = 0;
};

// The protocol. A request has the schema's ID and the payload; the first for a schema also its type, the style, and the
// name and text of each part. A response has the JSON and the error, one of which is empty.
inline constexpr char kForPeopleField[] = "people";
using Fields = std::vector<std::string>;
bool SendFields(int socket, absl::Duration timeout, const Fields& fields);
bool ReceiveFields(int socket, absl::Duration timeout, Fields* fields);

}  // namespace synod::schemas
