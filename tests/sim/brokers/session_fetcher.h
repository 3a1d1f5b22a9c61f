// A consumer's side of fetch sessions (KIP-227). Its user sees only full requests and full responses, so the user's
// checks also apply to what a broker leaves out (B36).
#pragma once

#include <cstdint>
#include <map>
#include <memory>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "broker/protocol/messages.h"
#include "tests/sim/brokers/kafka_client.h"

namespace synod::sim {

// Has one session with each broker, and abandons them when it is destroyed.
class SessionFetcher {
 public:
  using Done = absl::AnyInvocable<void(absl::StatusOr<const broker::protocol::FetchResponse*>)>;

  // As Calls::Call, in version 12. Some requests, and all that find the session busy, are sent without it.
  void Fetch(KafkaClient* client, NodeNumber broker, int lane, const broker::protocol::FetchRequest& request,
             absl::Duration timeout, Done done);

 private:
  struct Session;
  std::map<NodeNumber, std::shared_ptr<Session>> sessions_;
};

}  // namespace synod::sim
