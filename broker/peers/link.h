// One connection to another broker, for one request at a time, or for a pipeline of small ones.
#pragma once

#include <asio/steady_timer.hpp>
#include <chrono>
#include <cstdint>
#include <deque>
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
#include "coordinator/base/system_tcp.h"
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
    std::shared_ptr<PeerFetches::Limits> limits;  // null: none
  };

  Link(const Parts& parts, PeerFetches::Address address, Observer observer);

  const PeerFetches::Address& address() const { return address_; }
  bool idle() const { return !closed_ && takes_.empty() && queued_.empty(); }
  bool closed() const { return closed_; }
  // It has pipelined requests out, and takes more.
  bool pipelines() const { return pipelines_ && !closed_ && !idle(); }
  // The kernel has seen neither side close it.
  bool Established() const { return State().established; }
  // It is idle, and the peer has closed it, or it was unused for so long that a firewall may have forgotten it.
  bool Neglected() const;
  // A large response has begun to arrive.
  bool Receives() const;

  // A little more than the default of replica.fetch.response.max.bytes.
  static constexpr size_t kWholeAnswerBytesMax = 12 << 20;
  using Take = PeerFetches::Take;
  // Only when idle, or `pipelined` while it pipelines. Connects and authenticates first if it has not yet, and again if
  // its session is about to expire. It fails if a period of `timeout` passes with no response and next to no traffic.
  // `done` is given the response, or an error as PeerClient has them; after an error the link is closed.
  void Ask(PeerFetches::Encode encode, absl::Duration timeout, bool pipelined, Take done);
  // Closes it, and tells whoever waits.
  void Fail(absl::Status status);
  // Without a word to whoever waits.
  void Close();

 private:
  struct Queued {
    std::string frame;
    Take take;
  };

  TcpState State() const { return socket_ < 0 ? TcpState() : ReadTcpState(socket_); }
  // Starts the wait for the next response.
  void BeginWait();
  void WatchTraffic(uint64_t before);
  void Connect();
  void Secure(std::unique_ptr<net::ByteStream> plain);
  // Sends the request, after logging in if that is due.
  void Proceed();
  void ContinueLogin(SaslLogin::Action action);
  void Send(std::string_view frame);
  void AwaitAnswer();
  // Reads into [in_used_, end) of the buffer.
  void Read(size_t end);
  void OnRead(net::IoResult result);
  // How much to read before the size is known. Nothing of the response after this one may be read.
  size_t FirstRead() const { return takes_.size() > 1 ? protocol::kFrameSizeBytes : in_size_; }
  // True: the pipeline has more, so Continue is due.
  bool OnAnswer(std::string_view whole, ReceiveBuffer* buffer);
  void Continue();

  const Parts parts_;
  asio::steady_timer deadline_;
  const PeerFetches::Address address_;
  Observer observer_;
  std::unique_ptr<net::ByteStream> stream_;  // null until connected
  int socket_ = -1;                          // of the stream, which may be on another thread
  bool pipelines_ = false;
  bool answered_ = false;  // at least once
  bool closed_ = false;
  std::optional<SaslLogin> login_;  // while one is in progress
  std::string login_frame_;
  std::chrono::steady_clock::time_point login_began_;
  std::chrono::steady_clock::time_point login_due_ = std::chrono::steady_clock::time_point::min();
  uint64_t turn_ = 0;  // counts the requests: a deadline of an earlier one means nothing
  absl::Duration timeout_;
  uint64_t received_before_ = 0;  // this wait
  std::chrono::steady_clock::time_point answered_at_;
  std::deque<Take> takes_;      // of the requests in `out_`
  std::deque<Queued> queued_;   // until those are answered
  int32_t correlation_id_ = 0;  // of the last request
  int32_t answered_id_ = 0;
  std::string out_;
  std::string_view unsent_;     // of `out_` or `login_frame_`, for the stream
  std::shared_ptr<char[]> in_;  // grows with the answers, and is replaced once shared
  size_t in_size_ = 0;
  size_t in_used_ = 0;                                // by the current answer
  int small_answers_ = 0;                             // in a row
  std::shared_ptr<void> large_answer_, slow_answer_;  // shares of Parts::limits
};

}  // namespace synod::broker::peers
