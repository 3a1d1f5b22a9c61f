#include "tests/bench/kafka/wire.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "tests/bench/measure.h"

namespace synod::bench {

FieldWriter& FieldWriter::Big(uint64_t value, int bytes) {
  for (int i = bytes - 1; i >= 0; --i) body_.push_back(static_cast<char>(value >> (8 * i)));
  return *this;
}

FieldWriter& FieldWriter::Raw(std::string_view bytes) {
  body_.append(bytes);
  return *this;
}

FieldWriter RequestBuilder(int16_t api_key, int16_t version, int32_t correlation_id) {
  return FieldWriter().Int16(api_key).Int16(version).Int32(correlation_id).String("kafka_load");
}

std::pair<std::string, int> FirstBroker(const std::string& brokers) {
  const std::string address = brokers.substr(0, brokers.find(','));
  const std::vector<std::string> parts = absl::StrSplit(address, ':');
  int port = 0;
  if (parts.size() != 2 || !absl::SimpleAtoi(parts[1], &port)) Fail(absl::StrCat("not host:port: ", address));
  return {parts[0], port};
}

void ReplyReader::Skip(size_t bytes) {
  if (rest_.size() < bytes) Fail("a reply is too short");
  rest_.remove_prefix(bytes);
}

uint64_t ReplyReader::Big(size_t bytes) {
  if (rest_.size() < bytes) Fail("a reply is too short");
  uint64_t value = 0;
  for (size_t i = 0; i < bytes; ++i) value = value << 8 | static_cast<uint8_t>(rest_[i]);
  rest_.remove_prefix(bytes);
  return value;
}

std::string_view ReplyReader::String() {
  const int16_t length = Int16();
  if (length < 0) return {};
  if (rest_.size() < static_cast<size_t>(length)) Fail("a reply is too short");
  const std::string_view text = rest_.substr(0, static_cast<size_t>(length));
  rest_.remove_prefix(text.size());
  return text;
}

Connection::Connection(const std::string& host, int port) : fd_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<uint16_t>(port));
  if (::inet_pton(AF_INET, host.c_str(), &address.sin_addr) != 1) Fail(absl::StrCat(host, " is no IPv4 address"));
  if (::connect(fd_, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0) {
    Fail(absl::StrCat("connect to ", host, ":", port, ": ", std::strerror(errno)));
  }
  const int on = 1;
  ::setsockopt(fd_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  const timeval timeout{.tv_sec = 90, .tv_usec = 0};
  ::setsockopt(fd_, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
}

Connection::~Connection() { ::close(fd_); }

void Connection::Send(std::string_view frames) {
  while (!frames.empty()) {
    const ssize_t sent = ::send(fd_, frames.data(), frames.size(), MSG_NOSIGNAL);
    if (sent <= 0) Fail(absl::StrCat("send: ", std::strerror(errno)));
    frames.remove_prefix(static_cast<size_t>(sent));
  }
}

void Connection::WaitUntilClosed() const {
  char byte = 0;
  const ssize_t got = ::recv(fd_, &byte, 1, 0);
  if (got > 0 || (got < 0 && errno == EAGAIN)) Fail("the broker's connection is still open; was it the one killed?");
}

std::string_view Connection::Receive(bool wait) {
  for (;;) {
    if (in_.size() - read_ >= 4) {
      uint32_t length = 0;
      std::memcpy(&length, in_.data() + read_, sizeof length);
      length = ntohl(length);
      if (in_.size() - read_ >= 4 + static_cast<size_t>(length)) {
        const std::string_view reply = std::string_view(in_).substr(read_ + 4, length);
        read_ += 4 + static_cast<size_t>(length);
        return reply;
      }
    }
    in_.erase(0, read_);
    read_ = 0;
    std::array<char, 65536> buffer;
    const ssize_t got = ::recv(fd_, buffer.data(), buffer.size(), wait ? 0 : MSG_DONTWAIT);
    if (got < 0 && errno == EAGAIN && !wait) return {};
    if (got <= 0) Fail(got == 0 ? "the broker closed the connection" : absl::StrCat("recv: ", std::strerror(errno)));
    in_.append(buffer.data(), static_cast<size_t>(got));
  }
}

}  // namespace synod::bench
