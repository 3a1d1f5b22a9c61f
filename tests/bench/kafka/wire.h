// As much of Kafka's protocol as the raw modes need, written apart from the broker's codec: requests of old
// versions without tagged fields, on a blocking socket.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace synod::bench {

class FieldWriter {
 public:
  FieldWriter& Int16(int16_t value) { return Big(static_cast<uint64_t>(value), 2); }
  FieldWriter& Int32(int32_t value) { return Big(static_cast<uint64_t>(value), 4); }
  FieldWriter& Int64(int64_t value) { return Big(static_cast<uint64_t>(value), 8); }
  FieldWriter& String(std::string_view text) { return Int16(static_cast<int16_t>(text.size())).Raw(text); }
  FieldWriter& Bytes(std::string_view bytes) { return Int32(static_cast<int32_t>(bytes.size())).Raw(bytes); }
  FieldWriter& Raw(std::string_view bytes);
  const std::string& bytes() const { return body_; }
  // With its length in front.
  std::string Frame() const { return FieldWriter().Bytes(body_).bytes(); }

 private:
  FieldWriter& Big(uint64_t value, int bytes);
  std::string body_;
};

// Has written the request header.
FieldWriter RequestBuilder(int16_t api_key, int16_t version, int32_t correlation_id);

// Of "host:port,host:port".
std::pair<std::string, int> FirstBroker(const std::string& brokers);

// Fails where the bytes end too early.
class ReplyReader {
 public:
  explicit ReplyReader(std::string_view bytes) : rest_(bytes) {}
  int16_t Int16() { return static_cast<int16_t>(Big(2)); }
  int32_t Int32() { return static_cast<int32_t>(Big(4)); }
  int64_t Int64() { return static_cast<int64_t>(Big(8)); }
  std::string_view String();  // a null one is empty
  void Skip(size_t bytes);

 private:
  uint64_t Big(size_t bytes);
  std::string_view rest_;
};

// A connection to one broker. Fails on every error: nothing is retried.
class Connection {
 public:
  Connection(const std::string& host, int port);
  ~Connection();
  Connection(const Connection&) = delete;

  void Send(std::string_view frames);
  // The next whole reply without its length; blocks if `wait`. Empty: there is none yet. Valid until the next call.
  std::string_view Receive(bool wait);
  void WaitUntilClosed() const;
  int fd() const { return fd_; }

 private:
  int fd_ = -1;
  std::string in_;
  size_t read_ = 0;  // bytes of in_ that were handed out
};

}  // namespace synod::bench
