// A ByteStream in memory that uses every liberty of the interface, as a TLS stream might.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <asio/error.hpp>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "coordinator/runtime/net/byte_stream.h"
#include "coordinator/runtime/process/loop.h"

namespace synod::testing {

// It has no descriptor. Every second Read and Write blocks although the stream was ready, and the others move a few
// bytes only, so input stays buffered inside the stream. A Read makes no progress while the output is full.
class FakeStream final : public net::ByteStream {
 public:
  explicit FakeStream(process::Loop* loop) : loop_(loop) {}

  // The remote end.
  void Deliver(std::string_view bytes) {
    input_ += bytes;
    Notify();
  }
  void EndInput() {
    input_ended_ = true;
    Notify();
  }
  // How many more bytes Write accepts.
  void SetOutputRoom(size_t bytes) {
    room_ = bytes;
    Notify();
  }
  const std::string& output() const { return output_; }
  const std::string& first_offer() const { return first_offer_; }  // the argument of the first Write
  size_t unread_bytes() const { return input_.size(); }
  bool shut_down() const { return shut_down_; }
  bool closed() const { return closed_; }

  net::IoResult Read(absl::Span<char> buffer) override {
    if (closed_) return {0, asio::error::bad_descriptor};
    if (++reads_ % 2 == 0 || !Readable()) return {};
    if (input_.empty()) return {0, asio::error::eof};
    const size_t bytes = input_.copy(buffer.data(), std::min<size_t>(buffer.size(), 1 + reads_ % 5));
    input_.erase(0, bytes);
    return {bytes, {}};
  }

  net::IoResult Write(absl::Span<const std::string_view> pieces) override {
    if (closed_ || shut_down_) return {0, asio::error::broken_pipe};
    std::string offer;
    for (const std::string_view piece : pieces) offer += piece;
    EXPECT_TRUE(offer.starts_with(refused_)) << "a retried write must begin with the remaining bytes";
    if (writes_ == 0) first_offer_ = offer;
    const size_t most = ++writes_ % 2 == 0 ? 0 : 1 + writes_ % 7;
    const size_t bytes = std::min({offer.size(), room_, most});
    output_.append(offer, 0, bytes);
    refused_ = offer.substr(bytes);
    room_ -= bytes;
    return {bytes, {}};
  }

  void WaitReadable(ReadyCallback ready) override { Wait(&on_readable_, std::move(ready)); }
  void WaitWritable(ReadyCallback ready) override { Wait(&on_writable_, std::move(ready)); }
  void ShutdownWrite() override { shut_down_ = true; }
  void Close() override {
    closed_ = true;
    Notify();
  }
  asio::ip::tcp::endpoint peer() const override { return {}; }

 private:
  bool Readable() const { return (!input_.empty() || input_ended_) && room_ > 0; }

  void Wait(ReadyCallback* slot, ReadyCallback ready) {
    EXPECT_FALSE(static_cast<bool>(*slot)) << "at most one wait may be pending in each direction";
    *slot = std::move(ready);
    Notify();
  }

  void Notify() {
    if (on_readable_ && (closed_ || Readable())) loop_->Post(std::exchange(on_readable_, nullptr));
    if (on_writable_ && (closed_ || room_ > 0)) loop_->Post(std::exchange(on_writable_, nullptr));
  }

  process::Loop* const loop_;
  std::string input_;
  std::string output_;
  std::string first_offer_;
  std::string refused_;  // what the last Write did not take
  size_t room_ = SIZE_MAX;
  size_t reads_ = 0;
  size_t writes_ = 0;
  bool input_ended_ = false;
  bool shut_down_ = false;
  bool closed_ = false;
  ReadyCallback on_readable_;
  ReadyCallback on_writable_;
};

// For a loop that has only fake streams and no timer that is about to fire.
inline void RunUntilIdle(process::Loop* loop) {
  // RunOneTurn with a timeout of zero would not look for ready handlers.
  while (loop->context().poll() > 0 || loop->RunOneTurn(absl::ZeroDuration())) {
  }
}

}  // namespace synod::testing
