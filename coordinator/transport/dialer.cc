#include "coordinator/transport/dialer.h"

#include <asio/connect.hpp>
#include <asio/post.hpp>
#include <asio/steady_timer.hpp>
#include <memory>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace synod::transport {
namespace {

using asio::ip::tcp;

struct Attempt {
  explicit Attempt(asio::io_context* context) : socket(*context), timer(*context) {}
  tcp::socket socket;
  asio::steady_timer timer;
  absl::AnyInvocable<void(absl::StatusOr<tcp::socket>)> done;
  bool ended = false;

  void End(absl::StatusOr<tcp::socket> result) {
    if (ended) return;
    ended = true;
    timer.cancel();
    done(std::move(result));
  }
};

absl::Status Failed(const asio::error_code& error) { return absl::UnavailableError(error.message()); }

void Connect(const std::shared_ptr<Attempt>& attempt, const process::NameResolver::Endpoints& endpoints,
             absl::Duration timeout) {
  attempt->timer.expires_after(absl::ToChronoNanoseconds(timeout));
  attempt->timer.async_wait([attempt](const asio::error_code& error) {
    if (error || attempt->ended) return;
    asio::error_code ignored;
    attempt->socket.close(ignored);
    attempt->End(absl::DeadlineExceededError("no connection in time"));
  });
  asio::async_connect(attempt->socket, endpoints, [attempt](const asio::error_code& error, const tcp::endpoint&) {
    if (attempt->ended) return;
    if (error) return attempt->End(Failed(error));
    attempt->End(std::move(attempt->socket));
  });
}

}  // namespace

absl::StatusOr<std::pair<std::string, uint16_t>> SplitAddress(const std::string& address) {
  size_t colon = address.rfind(':');
  std::string host = address.substr(0, colon == std::string::npos ? 0 : colon);
  if (host.size() > 2 && host.front() == '[' && host.back() == ']') host = host.substr(1, host.size() - 2);
  if (host.empty() || colon + 1 >= address.size()) {
    return absl::InvalidArgumentError(absl::StrCat("'", address, "' is not host:port"));
  }
  const std::string port = address.substr(colon + 1);
  uint32_t number = 0;
  if (!absl::SimpleAtoi(port, &number) || number > 65535)
    return absl::InvalidArgumentError(absl::StrCat("bad port ", port));
  return std::pair(host, static_cast<uint16_t>(number));
}

void Dial(asio::io_context* context, process::NameResolver* resolver, const std::string& address,
          absl::Duration timeout, absl::AnyInvocable<void(absl::StatusOr<tcp::socket>)> done) {
  auto attempt = std::make_shared<Attempt>(context);
  attempt->done = std::move(done);
  const auto parts = SplitAddress(address);
  if (!parts.ok()) {
    asio::post(*context, [attempt, status = parts.status()] { attempt->End(status); });
    return;
  }
  resolver->Resolve(parts->first, parts->second, timeout,
                    [attempt, timeout](absl::StatusOr<process::NameResolver::Endpoints> endpoints) {
                      if (!endpoints.ok()) return attempt->End(endpoints.status());
                      Connect(attempt, *endpoints, timeout);
                    });
}

absl::StatusOr<tcp::acceptor> Listen(asio::io_context* context, const tcp::endpoint& endpoint,
                                     const std::string& address) {
  asio::error_code error;
  tcp::acceptor acceptor(*context);
  acceptor.open(endpoint.protocol(), error);
  if (!error) acceptor.set_option(tcp::acceptor::reuse_address(true), error);
  if (!error) acceptor.bind(endpoint, error);
  if (!error) acceptor.listen(64, error);
  if (error) return absl::UnavailableError(absl::StrCat("cannot listen at ", address, ": ", error.message()));
  return acceptor;
}

}  // namespace synod::transport
