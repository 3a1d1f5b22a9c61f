#include "coordinator/raft/transport/dialer.h"

#include <asio/post.hpp>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace synod::transport {

absl::StatusOr<std::pair<std::string, uint16_t>> SplitAddress(const std::string& address) {
  size_t colon = address.rfind(':');
  std::string host = address.substr(0, colon == std::string::npos ? 0 : colon);
  if (host.size() > 2 && host.front() == '[' && host.back() == ']') host = host.substr(1, host.size() - 2);
  if (host.empty() || colon + 1 >= address.size()) {
    return absl::InvalidArgumentError(absl::StrCat("the address '", address, "' must have the form host:port"));
  }
  const std::string port = address.substr(colon + 1);
  uint32_t number = 0;
  if (!absl::SimpleAtoi(port, &number) || number > 65535)
    return absl::InvalidArgumentError(absl::StrCat("the port of '", address, "' must be a number from 0 to 65535"));
  return std::pair(host, static_cast<uint16_t>(number));
}

void Dial(asio::io_context* context, process::NameResolver* resolver, const std::string& address,
          absl::Duration timeout, net::ConnectCallback done) {
  const auto parts = SplitAddress(address);
  if (parts.ok()) return net::ConnectTcp(context, resolver, parts->first, parts->second, timeout, std::move(done));
  asio::post(*context, [done = std::move(done), status = parts.status()]() mutable { done(status); });
}

}  // namespace synod::transport
