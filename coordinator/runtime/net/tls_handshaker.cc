#include "coordinator/runtime/net/tls_handshaker.h"

#include <asio/steady_timer.hpp>
#include <atomic>
#include <deque>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/task_scope.h"
#include "coordinator/runtime/net/tls_stream.h"
#include "coordinator/runtime/process/worker_thread.h"

namespace synod::net {
namespace {

// The headers of the first record and of the ClientHello in it.
constexpr size_t kHelloHeaderBytes = 9;
// OpenSSL allocates as much as a ClientHello claims.
constexpr size_t kClientHelloBytesMax = 16 << 10;
constexpr size_t kHandshakeBytesMax = 256 << 10;
// How long a refused connection stays open, so that a reset does not overtake the alert.
constexpr absl::Duration kAlertLinger = absl::Seconds(1);
// ClientHellos in the worker's queue; enough to keep it busy.
constexpr size_t kQueuedHellosMax = 8;

// The part of a handshake that the worker thread uses. The loop leaves it alone from Compute until Computed.
struct HandshakeWork {
  tls::Role role = tls::Role::kServer;
  std::string host;
  tls::PeerCheck check;
  std::shared_ptr<tls::Context> context;
  EstablishedTls tls;
  std::string output;
  absl::StatusOr<bool> complete = false;
  std::atomic<bool> abandoned = false;

  void Step() {
    if (tls.connection == nullptr) {
      tls.material = context->material();
      tls.connection = std::make_unique<tls::Connection>(*tls.material, role, host, std::move(check));
    }
    std::string_view input = tls.received;
    complete = tls.connection->Handshake(&input, &output);
    tls.received = std::string(input);
    if (complete.ok() && *complete) tls.peer = tls.connection->peer();
  }
};

// Does one thing at a time: waits for input, computes, or writes.
struct PendingHandshake {
  explicit PendingHandshake(asio::io_context& context) : timer(context) {}

  std::unique_ptr<ByteStream> plain;
  std::optional<asio::ip::address> accepted_from;
  TlsHandshaker::Done done;  // null once it has been called
  const std::shared_ptr<HandshakeWork> work = std::make_shared<HandshakeWork>();
  asio::steady_timer timer;
  std::string_view writing;
  size_t bytes_read = 0;
  bool ended = false;
};

absl::Status CheckClientHelloHeader(std::string_view bytes) {
  if (!bytes.empty() && (bytes[0] != '\x16' || (bytes.size() > 1 && bytes[1] != '\x03')))
    return absl::UnauthenticatedError("the client uses plaintext, but this port requires TLS");
  if (bytes.size() < kHelloHeaderBytes) return absl::OkStatus();
  const auto at = [bytes](size_t i) -> size_t { return static_cast<unsigned char>(bytes[i]); };
  if ((at(3) << 8 | at(4)) < 4 || (at(6) << 16 | at(7) << 8 | at(8)) > kClientHelloBytesMax)
    return absl::UnauthenticatedError("the ClientHello is malformed or larger than 16 KB");
  return absl::OkStatus();
}

class ThreadedHandshaker final : public TlsHandshaker {
 public:
  ThreadedHandshaker(process::Loop* loop, HandshakeLimits limits) : loop_(loop), limits_(limits) {}

  ~ThreadedHandshaker() override {
    worker_.Stop();
    while (!pending_.empty()) End(Handshake(*pending_.begin()));
  }

  void Accept(std::unique_ptr<ByteStream> plain, std::string received, std::shared_ptr<tls::Context> context, Done done,
              tls::PeerCheck check) override {
    const asio::ip::address address = plain->peer().address();
    if (absl::Status room = CheckRoom(address); !room.ok()) {
      plain->Close();
      ++context->counters().failed_handshakes;
      return loop_->Post(scope_.Bind([done = std::move(done), room = std::move(room)]() mutable { done(room); }));
    }
    if (!check && context->settings().verify_client_host_name)
      check = HostCheck(address.to_string(), context->settings());
    const Handshake handshake = Begin(std::move(plain), std::move(context), std::move(done));
    handshake->accepted_from = address;
    ++accepted_;
    ++accepted_by_address_[address];
    handshake->work->check = std::move(check);
    handshake->work->tls.received = std::move(received);
    loop_->Post(Then(handshake, &ThreadedHandshaker::OnInput));
  }

  void Connect(std::unique_ptr<ByteStream> plain, std::string host, std::shared_ptr<tls::Context> context,
               Done done) override {
    const Handshake handshake = Begin(std::move(plain), std::move(context), std::move(done));
    HandshakeWork& work = *handshake->work;
    work.role = tls::Role::kClient;
    if (work.context->settings().verify_host_name) work.check = HostCheck(host, work.context->settings());
    work.host = std::move(host);
    Compute(handshake);
  }

  size_t pending() const override { return pending_.size(); }

 private:
  using Handshake = std::shared_ptr<PendingHandshake>;

  static tls::PeerCheck HostCheck(std::string host, const tls::Settings& settings) {
    return [host = std::move(host), common_name = settings.common_name_beside_addresses](
               const tls::PeerCertificate& peer) { return tls::CheckHostName(peer, host, common_name); };
  }

  // The destructor ends every handshake, so `this` is valid for one that has not ended.
  Task Then(const Handshake& handshake, void (ThreadedHandshaker::*step)(const Handshake&)) {
    return [this, handshake, step] {
      if (!handshake->ended) (this->*step)(handshake);
    };
  }

  absl::Status CheckRoom(const asio::ip::address& address) const {
    if (accepted_ >= limits_.pending_max)
      return absl::ResourceExhaustedError(
          absl::StrCat(accepted_, " TLS handshakes are in progress, which is the limit"));
    const auto from = accepted_by_address_.find(address);
    if (from == accepted_by_address_.end() || from->second < limits_.pending_per_address_max) return absl::OkStatus();
    return absl::ResourceExhaustedError(
        absl::StrCat(from->second, " TLS handshakes from this address are in progress, which is the limit"));
  }

  Handshake Begin(std::unique_ptr<ByteStream> plain, std::shared_ptr<tls::Context> context, Done done) {
    auto handshake = std::make_shared<PendingHandshake>(loop_->context());
    handshake->plain = std::move(plain);
    handshake->work->context = std::move(context);
    handshake->done = std::move(done);
    pending_.insert(handshake);
    ExpireAfter(handshake, limits_.timeout);
    return handshake;
  }

  void ExpireAfter(const Handshake& handshake, absl::Duration delay) {
    handshake->timer.expires_after(absl::ToChronoNanoseconds(delay));
    handshake->timer.async_wait([this, handshake](const asio::error_code& cancelled) {
      if (cancelled || handshake->ended) return;
      Fail(handshake, absl::DeadlineExceededError(absl::StrCat("the TLS handshake did not finish within ",
                                                               absl::FormatDuration(limits_.timeout))));
    });
  }

  void WaitForInput(const Handshake& handshake) {
    handshake->plain->WaitReadable(Then(handshake, &ThreadedHandshaker::OnReadable));
  }

  void OnReadable(const Handshake& handshake) {
    char buffer[16 << 10];
    const IoResult result = handshake->plain->Read(absl::MakeSpan(buffer));
    if (result.error) return FailOnStream(handshake, result.error);
    handshake->bytes_read += result.bytes;
    if (handshake->bytes_read > kHandshakeBytesMax)
      return Fail(handshake, absl::UnauthenticatedError("the TLS handshake is larger than 256 KB"));
    if (!handshake->done || result.would_block()) return WaitForInput(handshake);
    handshake->work->tls.received.append(buffer, result.bytes);
    OnInput(handshake);
  }

  void OnInput(const Handshake& handshake) {
    const EstablishedTls& tls = handshake->work->tls;
    if (tls.connection == nullptr) {
      if (const absl::Status header = CheckClientHelloHeader(tls.received); !header.ok())
        return Refuse(handshake, tls::kHandshakeAlert, header);
      if (tls.received.size() < kHelloHeaderBytes) return WaitForInput(handshake);
      hellos_.emplace_back(handshake);
      return AnswerHellos();
    }
    Compute(handshake);
  }

  // Handshakes that have begun overtake new ones. Otherwise each one in a large burst would get its first step and time
  // out before its second.
  void AnswerHellos() {
    for (; !hellos_.empty() && queued_hellos_ < kQueuedHellosMax; hellos_.pop_front()) {
      const Handshake handshake = hellos_.front().lock();
      if (handshake == nullptr || handshake->ended) continue;
      ++queued_hellos_;
      Compute(handshake);
      auto next = scope_.Bind([this] {
        --queued_hellos_;
        AnswerHellos();
      });
      worker_.Post([this, next] { loop_->Post(next); });
    }
  }

  // The worker gets no reference to the stream, which must be destroyed on the loop.
  void Compute(const Handshake& handshake) {
    worker_.Post([this, work = handshake->work, weak = std::weak_ptr(handshake)] {
      if (work->abandoned) return;
      work->Step();
      loop_->Post([this, weak] {
        if (const Handshake computed = weak.lock(); computed != nullptr && !computed->ended) Computed(computed);
      });
    });
  }

  void Computed(const Handshake& handshake) {
    HandshakeWork& work = *handshake->work;
    if (!work.complete.ok()) return Refuse(handshake, work.output, work.complete.status());
    if (work.output.empty()) return Written(handshake);
    handshake->writing = work.output;
    handshake->plain->AsyncWriteAll({&handshake->writing, 1}, [this, handshake](std::error_code error) {
      if (handshake->ended) return;
      if (error) return FailOnStream(handshake, error);
      Written(handshake);
    });
  }

  void Written(const Handshake& handshake) {
    HandshakeWork& work = *handshake->work;
    std::string().swap(work.output);
    if (!*work.complete) return WaitForInput(handshake);
    std::weak_ptr<TlsStreamGroup>& known = groups_[work.context.get()];
    std::shared_ptr<TlsStreamGroup> group = known.lock();
    if (group == nullptr) known = group = MakeTlsStreamGroup(loop_, work.context);
    SecuredStream secured{nullptr, work.tls.peer, work.tls.connection->application_protocol()};
    secured.stream = MakeTlsStream(std::move(handshake->plain), std::move(work.tls), std::move(group));
    Done done = std::exchange(handshake->done, nullptr);
    End(handshake);
    done(std::move(secured));
  }

  // Reports the failure at once, and closes when the other side has had the time to read `alert`.
  void Refuse(const Handshake& handshake, std::string_view alert, const absl::Status& why) {
    handshake->plain->Write({&alert, 1});
    handshake->plain->ShutdownWrite();
    ExpireAfter(handshake, kAlertLinger);
    WaitForInput(handshake);
    Report(handshake, std::exchange(handshake->done, nullptr), why);
  }

  void FailOnStream(const Handshake& handshake, std::error_code error) {
    const bool unanswered = !handshake->accepted_from && handshake->bytes_read == 0;
    Fail(handshake, absl::UnavailableError(absl::StrCat(
                        StreamErrorToStatus(error).message(), " during the TLS handshake",
                        unanswered ? "; the port may be a plaintext port, or have too many connections" : "")));
  }

  void Fail(const Handshake& handshake, const absl::Status& why) {
    Done done = std::exchange(handshake->done, nullptr);
    End(handshake);
    Report(handshake, std::move(done), why);
  }

  // `done` may destroy the handshaker.
  static void Report(const Handshake& handshake, Done done, const absl::Status& why) {
    if (!done) return;
    ++handshake->work->context->counters().failed_handshakes;
    done(why);
  }

  void End(const Handshake& handshake) {
    handshake->ended = true;
    handshake->work->abandoned = true;
    handshake->done = nullptr;
    handshake->timer.cancel();
    if (handshake->plain != nullptr) handshake->plain->Close();
    if (const auto& address = handshake->accepted_from) {
      --accepted_;
      if (--accepted_by_address_[*address] == 0) accepted_by_address_.erase(*address);
    }
    pending_.erase(handshake);
  }

  process::Loop* const loop_;
  const HandshakeLimits limits_;
  std::set<Handshake> pending_;
  std::deque<std::weak_ptr<PendingHandshake>> hellos_;  // not yet given to the worker
  size_t queued_hellos_ = 0;
  size_t accepted_ = 0;
  std::map<asio::ip::address, size_t> accepted_by_address_;
  std::map<const tls::Context*, std::weak_ptr<TlsStreamGroup>> groups_;
  TaskScope scope_;
  process::WorkerThread worker_;
};

}  // namespace

std::unique_ptr<TlsHandshaker> TlsHandshaker::Create(process::Loop* loop, HandshakeLimits limits) {
  return std::make_unique<ThreadedHandshaker>(loop, limits);
}

}  // namespace synod::net
