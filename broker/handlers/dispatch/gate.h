// The point between decoding a request and handling it, where requests are authorized (A1).
#pragma once

#include <string_view>
#include <utility>

#include "broker/handlers/dispatch/handler.h"
#include "broker/protocol/headers.h"

namespace synod::broker::handlers {

// A reference to the handler of one API. Valid as long as the Dispatch.
template <typename Request>
class HandlerRef {
 public:
  using Reply = Respond<typename Request::Response>;

  template <typename Handler>
  static HandlerRef To(Handler* handler) {
    return HandlerRef(handler, [](void* target, const RequestInfo& info, Request& request, Reply respond) {
      (*static_cast<Handler*>(target))(info, request, std::move(respond));
    });
  }
  void operator()(const RequestInfo& info, Request& request, Reply respond) const {
    run_(handler_, info, request, std::move(respond));
  }

 private:
  using Run = void (*)(void*, const RequestInfo&, Request&, Reply);
  HandlerRef(void* handler, Run run) : handler_(handler), run_(run) {}

  void* handler_;
  Run run_;
};

// A decoded request of any API. It is a Call<Request> of the Request whose kKey is `key`.
struct AnyCall {
  protocol::ApiKey key;
  std::string_view name;  // "Produce"
  const RequestInfo& info;
};

template <typename Request>
struct Call : AnyCall {
  Request& request;
  Respond<typename Request::Response> respond;
  HandlerRef<Request> handler;
};

// Loop thread only.
class Gate {
 public:
  virtual ~Gate() = default;
  // Answers the call, or passes all or part of it to its handler. If it does neither, the connection is closed.
  virtual void Pass(AnyCall* call) = 0;
};

}  // namespace synod::broker::handlers
