// How a request reaches the code that answers it. A handler serves one API; the table of handlers (dispatch.h) is also
// what ApiVersions announces.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "absl/functional/any_invocable.h"
#include "broker/access/principal.h"
#include "broker/model/file_records.h"
#include "broker/model/receive_buffer.h"

namespace synod::broker::handlers {

// What one request may use of its client's request_percentage and controller_mutation_rate.
class RequestQuota {
 public:
  virtual ~RequestQuota() = default;
  // The loop works on the request between these two calls. Pairs may nest.
  virtual void BeginWork() = 0;
  virtual void EndWork() = 0;
  // For partitions that are to be created or deleted. False, only if `may_refuse`: the client is over its quota.
  virtual bool ChargeMutations(size_t partitions, bool may_refuse) = 0;
  // For the response. Zero if the client is within both quotas.
  virtual int32_t ThrottleMs() = 0;
};

// Who asks, and how.
struct RequestInfo {
  int16_t version = 0;
  std::string client_id;
  std::string client_host;       // "127.0.0.1"
  std::string listener;          // the name of the listener it came in on: its endpoints are what the client is told
  bool memory_is_short = false;  // answers to clients that read slowly take much: large ones are to be kept small
  std::string client_software = {};  // as Client::software
  std::string principal = access::kAnonymous;
  size_t request_bytes = 0;  // of the body
  // For a Fetch on a connection that can send from files. Records of the response that are the bytes() of something in
  // this list are not copied. The response empties it.
  std::shared_ptr<FileRecordsList> file_records = nullptr;
  uint64_t connection = 0;                        // as Client::connection
  std::shared_ptr<RequestQuota> quota = nullptr;  // null: the client has none
  // Holds the records of a Produce and, like them, is valid until the handler returns. Null: they cannot be kept.
  ReceiveBuffer* buffer = nullptr;
};

// Answers a request. Called once, on the loop, inside the handler or any time later. The response is encoded before the
// call returns, so that what its `records` point to need live no longer. Destroyed without a call: the connection is
// closed.
template <typename Response>
using Respond = absl::AnyInvocable<void(const Response&)>;

// A handler is a function (const RequestInfo&, const Request&, Respond<Response>), called on the loop.
// `request.records` point into the frame and are good until it returns; everything else may be moved or copied.
// Requests of one connection begin in the order in which they came: a Produce behind Produces at once, an
// OffsetCommit behind OffsetCommits too, anything else when all before it were answered.

}  // namespace synod::broker::handlers
