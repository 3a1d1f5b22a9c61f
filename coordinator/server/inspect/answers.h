// What the servers replied to one query. Throughout this folder, a server is named by the N of server.N.
#pragma once

#include <cstdint>
#include <map>

#include "absl/time/time.h"
#include "synod/v1/inspection.pb.h"

namespace synod::inspect {

enum class Absence : uint8_t {
  kDisconnected,
  kSilent,       // connected, but it did not answer in time
  kUnsupported,  // connected, but it does not know the query: an older release
};

// Every server that was asked, this one included, is in exactly one of the maps.
struct Answers {
  struct Received {
    v1::PeerAnswer answer;
    absl::Duration at;  // monotonic
  };
  absl::Duration asked_at;
  std::map<uint32_t, Received> received;
  std::map<uint32_t, Absence> missing;

  template <typename Reply>
  void ListMissing(Reply* reply) const {
    for (const auto& [server, absence] : missing) reply->add_missing_servers(server);
  }
};

}  // namespace synod::inspect
