// Answers whose entries come from several places.
#pragma once

#include <cstddef>
#include <utility>

#include "broker/handlers/dispatch/handler.h"

namespace synod::broker::handlers {

// A response whose entries are filled one by one. It begins open; it goes out when Close was called once more than
// Open.
template <typename Response>
class Gathering {
 public:
  explicit Gathering(Respond<Response> respond) : respond_(std::move(respond)) {}
  void Open() { ++open_; }
  void Close() {
    if (--open_ == 0) respond_(response);
  }
  Response response;

 private:
  Respond<Response> respond_;
  size_t open_ = 1;
};

}  // namespace synod::broker::handlers
