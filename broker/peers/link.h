// One connection to another broker, for one request at a time.
#pragma once

#include <asio/steady_timer.hpp>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "broker/peers/peer_fetches.h"
#include "broker/peers/sasl_login.h"
#include "broker/protocol/headers.h"
#include "coordinator/runtime/net/byte_stream.h"
#include "coordinator/runtime/process/name_resolver.h"

namespace synod::broker::peers {

// Loop thread only. Held by shared_ptr: its own outstanding operations keep it alive until they are told that it
// closed.
class Link : public std::enable_shared_from_this<Link> {
 public:
  // Told OK when the first answer has come, and the reason when the link fails. Never called after Close.
  using Observer = absl::AnyInvocable<void(const absl::Status&)>;

  // They are used until the link is closed.
  struct Parts {
    process::Loop* loop;
    process::NameResolver* resolver;
    const PeerSecurity* security;
    net::TlsHandshaker* handshaker;  // null without TLS
    auth::Runner* runner;            // null without SASL
    net::IoThreads* io_threads;
    std::weak_ptr<void> large_answers;  // has one owner, and one more for each that is being received; null: no limit
  };

  Link(const Parts& parts, PeerFetches::Address address, Observer observer);

  const PeerFetches::Address& address() const { return address_; }
  bool idle() const { return !closed_ && !take_; }
  bool closed() const { return closed_; }

  // Only when idle. Connects and authenticates first if it has not yet, and again if its session is about to expire.
  // `done` is given the response, or an error as PeerClient has them; after an error the link is closed.
  // A little more than the default of replica.fetch.response.max.bytes.
  static constexpr size_t kWholeAnswerBytesMax = 12 << 20;
  using Take = PeerFetches::Take;
  void Ask(PeerFetches::Encode encode, absl::Duration timeout, Take done);
  // Without a word to whoever waits.
  void Close();

 private:
  void Connect(absl::Duration timeout);
  void Secure(std::unique_ptr<net::ByteStream> plain);
  // Sends the request, after logging in if that is due.
  void Proceed();
  void ContinueLogin(SaslLogin::Action action);
  void Send(std::string_view frame);
  void AwaitAnswer();
  // Reads into [in_used_, end) of the buffer.
  void Read(size_t end);
  void OnRead(net::IoResult result);
  void OnAnswer(std::string_view whole, ReceiveBuffer* buffer);
  void Fail(absl::Status status);

  const Parts parts_;
  asio::steady_timer deadline_;
  const PeerFetches::Address address_;
  Observer observer_;
  std::unique_ptr<net::ByteStream> stream_;  // null until connected
  bool answered_ = false;                    // at least once
  bool closed_ = false;
  std::optional<SaslLogin> login_;  // while one is in progress
  std::string login_frame_;
  std::chrono::steady_clock::time_point login_began_;
  std::chrono::steady_clock::time_point login_due_ = std::chrono::steady_clock::time_point::min();
  uint64_t turn_ = 0;  // counts the requests: a deadline of an earlier one means nothing
  Take take_;
  int32_t correlation_id_ = 0;
  std::string out_;
  std::string_view unsent_;     // of `out_` or `login_frame_`, for the stream
  std::shared_ptr<char[]> in_;  // grows with the answers, and is replaced once shared
  size_t in_size_ = 0;
  size_t in_used_ = 0;     // by the current answer
  int small_answers_ = 0;  // in a row
  std::shared_ptr<void> large_answer_;
};

}  // namespace synod::broker::peers
