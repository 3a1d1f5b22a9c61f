#include "coordinator/cli/kafka_log_dirs.h"

#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <string_view>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"

namespace synod::cli {
namespace {

// Length 18, API key 35, version 4, correlation id 1, client id, no header tags, all topics (null), no tags.
constexpr std::string_view kLogDirsRequest("\0\0\0\x12\0\x23\0\x04\0\0\0\x01\0\x05synod\0\0\0", 22);
constexpr int64_t kMaxLogDirsResponse = 64 << 20;

// Reads the fields of a flexible Kafka message. Past the end, it returns zeros and ok() is false.
class KafkaFieldReader {
 public:
  explicit KafkaFieldReader(std::string_view bytes) : rest_(bytes) {}
  bool ok() const { return ok_; }

  std::string_view Bytes(uint64_t count) {
    ok_ = ok_ && count <= rest_.size();
    const std::string_view bytes = rest_.substr(0, ok_ ? count : 0);
    rest_.remove_prefix(bytes.size());
    return bytes;
  }
  int64_t Integer(size_t width) {
    uint64_t value = 0;
    for (const char byte : Bytes(width)) value = value << 8 | static_cast<uint8_t>(byte);
    return static_cast<int64_t>(value);
  }
  // Of a compact array or string.
  uint64_t Length() { return std::max<uint64_t>(Varint(), 1) - 1; }
  void SkipTags() {
    for (uint64_t tags = Varint(); ok_ && tags > 0; --tags) {
      Varint();
      Bytes(Varint());
    }
  }

 private:
  uint64_t Varint() {
    uint64_t value = 0;
    for (int shift = 0; shift < 35; shift += 7) {
      const auto byte = static_cast<uint64_t>(Integer(1));
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) break;
    }
    return value;
  }

  std::string_view rest_;
  bool ok_ = true;
};

bool ParseLogDirs(std::string_view response, LogDirUsage* usage) {
  KafkaFieldReader in(response);
  in.Bytes(4);  // correlation id
  in.SkipTags();
  in.Bytes(4);  // throttle time
  if (in.Integer(2) != 0) return false;
  for (uint64_t directories = in.Length(); in.ok() && directories > 0; --directories) {
    if (in.Integer(2) != 0) return false;
    in.Bytes(in.Length());  // path
    for (uint64_t topics = in.Length(); in.ok() && topics > 0; --topics) {
      const std::string topic(in.Bytes(in.Length()));
      for (uint64_t partitions = in.Length(); in.ok() && partitions > 0; --partitions) {
        const auto partition = static_cast<int32_t>(in.Integer(4));
        usage->sizes[{topic, partition}] = std::max<int64_t>(in.Integer(8), 0);
        in.Bytes(9);  // offset lag, is future
        in.SkipTags();
      }
      in.SkipTags();
    }
    in.Bytes(8);  // total bytes
    usage->free_bytes = in.Integer(8);
    in.SkipTags();
  }
  return in.ok();
}

bool ExchangeLogDirs(const addrinfo& peer, absl::Duration timeout, std::string* response) {
  const int fd = socket(peer.ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return false;
  const absl::Cleanup closer = [fd] { close(fd); };
  const timeval limit = absl::ToTimeval(timeout);
  setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
  setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
  const auto receive = [fd, response](size_t size) {
    response->resize(size);
    for (size_t have = 0; have < size;) {
      const ssize_t got = recv(fd, response->data() + have, size - have, 0);
      if (got <= 0) return false;
      have += static_cast<size_t>(got);
    }
    return true;
  };
  if (connect(fd, peer.ai_addr, peer.ai_addrlen) != 0) return false;
  if (send(fd, kLogDirsRequest.data(), kLogDirsRequest.size(), MSG_NOSIGNAL) < 0 || !receive(4)) return false;
  const int64_t size = KafkaFieldReader(*response).Integer(4);
  return size <= kMaxLogDirsResponse && receive(static_cast<size_t>(size));
}

}  // namespace

absl::StatusOr<LogDirUsage> DescribeLogDirs(const std::string& address, absl::Duration timeout) {
  const size_t colon = address.rfind(':');
  std::string host = address.substr(0, colon);
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (colon == std::string::npos || getaddrinfo(host.c_str(), address.c_str() + colon + 1, &hints, &found) != 0)
    return absl::UnavailableError(absl::StrCat("cannot resolve \"", address, "\""));
  const Owned<addrinfo, freeaddrinfo> peers(found);
  for (const addrinfo* peer = peers.get(); peer != nullptr; peer = peer->ai_next) {
    std::string response;
    LogDirUsage usage;
    if (ExchangeLogDirs(*peer, timeout, &response) && ParseLogDirs(response, &usage)) return usage;
  }
  return absl::UnavailableError(absl::StrCat("no valid response from ", address));
}

}  // namespace synod::cli
