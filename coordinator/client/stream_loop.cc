#include "coordinator/client/stream_loop.h"

#include <grpcpp/alarm.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/support/byte_buffer.h>
#include <time.h>

#include <algorithm>
#include <atomic>
#include <map>
#include <mutex>
#include <optional>
#include <random>
#include <set>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "coordinator/base/check.h"
#include "coordinator/base/system_tcp.h"
#include "coordinator/base/task_scope.h"
#include "coordinator/client/channels.h"
#include "coordinator/client/completion_queue.h"
#include "coordinator/client/host_names.h"
#include "coordinator/client/tls_probe.h"

namespace synod::client {
namespace {

constexpr char kSessionMethod[] = "/synod.v1.Coordination/Session";

absl::Status ToAbsl(const grpc::Status& status) {
  std::string message = status.error_message();
  // gRPC tells the whole way down to the socket, each step with the address; people want the last of it.
  if (message.starts_with("failed to connect to all addresses")) {
    const size_t last = message.rfind(": ");
    if (last != std::string::npos) message.erase(0, last + 2);
  }
  return absl::Status(static_cast<absl::StatusCode>(status.error_code()), message);
}

// Why TLS ended a channel; empty if it did not.
std::string TlsFailure(const Channels::Channel& channel) {
  return channel.relay != nullptr ? channel.relay->failure() : channel.failure;
}

grpc::ByteBuffer ToBuffer(std::string bytes) {
  grpc::Slice slice(bytes);
  return grpc::ByteBuffer(&slice, 1);
}

std::string ToString(const grpc::ByteBuffer& buffer) {
  grpc::Slice slice;
  if (!buffer.DumpToSingleSlice(&slice).ok()) return "";
  return std::string(reinterpret_cast<const char*>(slice.begin()), slice.size());
}

}  // namespace

absl::Duration MonotonicNow() {
  timespec now{};
  SYNOD_CHECK_EQ(clock_gettime(CLOCK_BOOTTIME, &now), 0);
  return absl::DurationFromTimespec(now);
}

uint64_t DrawSeed() {
  std::random_device device;
  return (uint64_t{device()} << 32) | device();
}

// Members are the loop thread's but for the inbox.
struct StreamLoop::Impl : Tag {
  Impl(Step step, TlsContext tls) : step(std::move(step)), channels(std::move(tls)) {}

  // The alarm rang: tasks were posted, or the loop is to end.
  void Done(bool) override {
    std::vector<absl::AnyInvocable<void()>> tasks;
    {
      std::lock_guard lock(mutex);
      tasks.swap(inbox);
      alarm_set = false;
    }
    begun = true;
    for (auto& task : tasks) task();
  }

  void Post(absl::AnyInvocable<void()> task) {
    std::lock_guard lock(mutex);
    inbox.push_back(std::move(task));
    if (alarm_set) return;
    alarm_set = true;
    alarm.Set(&queue, gpr_time_0(GPR_CLOCK_MONOTONIC), static_cast<Tag*>(this));
  }

  void Run() {
    thread_id.store(std::this_thread::get_id());
    while (!stopping || live > 0) {
      lookups->AnswerOverdue(stopping ? absl::InfiniteDuration() : MonotonicNow());
      if (stopping && live == 0) break;
      // Not before the first task: until then the owner may still be under construction.
      const absl::Duration wake = stopping || !begun ? absl::InfiniteDuration() : step();
      ResumeReads();
      void* tag = nullptr;
      bool ok = false;
      // One wait, then whatever else is there: `step` runs once for all of it, which is what makes batches.
      auto next = queue.AsyncNext(&tag, &ok, GprTime(std::min(wake, lookups->NextDeadline())));
      for (int n = 0; next == grpc::CompletionQueue::GOT_EVENT; ++n) {
        static_cast<Tag*>(tag)->Done(ok);
        if (n >= 256) break;
        next = queue.AsyncNext(&tag, &ok, gpr_time_0(GPR_CLOCK_MONOTONIC));
      }
    }
  }

  void ResumeReads();

  // The loop does not end before `done` has run.
  void Resolve(const std::string& address, absl::Duration timeout, HostLookups::Done done) {
    ++live;
    auto answer = [this, was_stopping = stopping, done = std::move(done)](absl::StatusOr<ServerAddress> found) mutable {
      --live;
      if (stopping && !was_stopping) found = absl::UnavailableError("the client was closed");
      done(std::move(found));
    };
    lookups->Resolve(address, timeout, MonotonicNow(), std::move(answer));
  }

  std::unique_ptr<ByteStream> OpenStream(const std::string& address, const std::string& method,
                                         std::optional<std::string> only_request, absl::Duration connect_timeout,
                                         StreamHandler* handler);

  struct Stream;
  struct UnaryCall;

  Step step;
  grpc::CompletionQueue queue;
  Channels channels;
  std::map<std::string, std::shared_ptr<Channels::Channel>> kept;  // for unary calls
  std::set<grpc::ClientContext*> contexts;                         // of what is under way, for the end
  std::vector<Stream*> paused;  // session streams that have delivered a message and do not read yet
  bool waited_for_tasks = false;
  int live = 0;  // look-ups, and streams and calls with tags in the queue
  bool begun = false;
  bool stopping = false;
  std::thread thread;
  std::atomic<std::thread::id> thread_id;

  std::mutex mutex;  // guards inbox, alarm_set, alarm
  std::vector<absl::AnyInvocable<void()>> inbox;
  bool alarm_set = false;
  grpc::Alarm alarm;

  std::optional<TlsProbes> probes{[this](TlsProbes::Task task) { Post(std::move(task)); }};
  std::optional<HostLookups> lookups{std::in_place, [this](HostLookups::Task task) { Post(std::move(task)); },
                                     DrawSeed()};
};

// A stream outlives its ByteStream until its last tag has come back, then deletes itself.
struct StreamLoop::Impl::Stream {
  // `only_request`: nothing is written after it.
  Stream(Impl* loop, const ServerAddress& server, const std::string& method, std::optional<std::string> only_request,
         absl::Duration connect_timeout, StreamHandler* handler)
      : loop(loop),
        handler(handler),
        address(server.ips.size() == 1 ? server.ToString() : server.HostAndPort()),
        channel(loop->channels.Open(server, connect_timeout)),
        stub(channel->handle),
        writes(!only_request.has_value()),
        only_request(std::move(only_request)) {
    ++loop->live;
    loop->contexts.insert(&context);
    call = stub.PrepareCall(&context, method, &loop->queue);
    ++tags;
    call->StartCall(static_cast<Tag*>(&started_tag));
  }
  ~Stream() {
    loop->contexts.erase(&context);
    --loop->live;
  }

  void Started(bool ok) {
    --tags;
    if (!ok) return End();
    started = true;
    if (handler != nullptr) handler->OnStarted();
    if (only_request.has_value()) {
      ++tags;
      call->WriteLast(ToBuffer(*std::exchange(only_request, std::nullopt)), grpc::WriteOptions(),
                      static_cast<Tag*>(&written_tag));
    }
    ++tags;
    call->Read(&incoming, static_cast<Tag*>(&read_tag));
  }
  void Read(bool ok) {
    --tags;
    if (!ok) return End();
    if (handler != nullptr) {
      grpc::Slice slice;
      if (incoming.TrySingleSlice(&slice).ok() || incoming.DumpToSingleSlice(&slice).ok()) {
        handler->OnMessage({reinterpret_cast<const char*>(slice.begin()), slice.size()});
      }
    }
    ++tags;
    if (writes) return loop->paused.push_back(this);
    call->Read(&incoming, static_cast<Tag*>(&read_tag));
  }
  void Written(bool ok) {
    --tags;
    if (!ok) return End();
    if (handler != nullptr) handler->OnWritten();
    Settle();  // a write that succeeded may be told of after the end
  }
  void End() {
    if (!finishing) {
      finishing = true;
      ++tags;
      call->Finish(&status, static_cast<Tag*>(&finished_tag));
    }
    Settle();
  }
  void Finished(bool) {
    --tags;
    finished = true;
    if (handler != nullptr) std::exchange(handler, nullptr)->OnEnded(Explained());
    Settle();
  }
  // A plaintext stream does not wait for the probe, which would delay a failover: the next attempt has its result.
  absl::Status Explained() {
    absl::Status plain = ToAbsl(status);
    if (loop->channels.use_tls()) {
      const std::string failure = TlsFailure(*channel);
      return failure.empty() ? plain : absl::UnavailableError(failure);
    }
    const std::string why(plain.message());
    if (started || !absl::IsUnavailable(plain) || why.ends_with("refused")) return plain;
    loop->probes->Check(address, nullptr);
    return absl::UnavailableError(loop->probes->Explain(address, why));
  }
  void Settle() {
    if (finished && tags == 0) delete this;
  }

  Impl* loop;
  StreamHandler* handler;  // null: abandoned
  const std::string address;
  std::shared_ptr<Channels::Channel> channel;
  grpc::GenericStub stub;
  const bool writes;  // more than one message
  std::optional<std::string> only_request;
  grpc::ClientContext context;
  std::unique_ptr<grpc::GenericClientAsyncReaderWriter> call;
  grpc::ByteBuffer incoming;
  grpc::Status status;
  int tags = 0;
  bool started = false;
  bool finishing = false;
  bool finished = false;
  MemberTag<Stream, &Stream::Started> started_tag{this};
  MemberTag<Stream, &Stream::Read> read_tag{this};
  MemberTag<Stream, &Stream::Written> written_tag{this};
  MemberTag<Stream, &Stream::Finished> finished_tag{this};

  // The owner's end. `stream` dangles once the stream has ended, and is not touched then.
  struct Handle : ByteStream, StreamHandler {
    void Write(std::string bytes) override {
      if (stream == nullptr || stream->finishing) return;
      ++stream->tags;
      stream->call->Write(ToBuffer(std::move(bytes)), static_cast<Tag*>(&stream->written_tag));
    }
    ~Handle() override {
      if (stream == nullptr) return;
      stream->handler = nullptr;
      stream->context.TryCancel();
    }
    void OnStarted() override { owner->OnStarted(); }
    void OnMessage(std::string_view bytes) override { owner->OnMessage(bytes); }
    void OnWritten() override { owner->OnWritten(); }
    void OnEnded(const absl::Status& status) override {
      stream = nullptr;
      owner->OnEnded(status);
    }
    Stream* stream = nullptr;  // null during the look-up
    StreamHandler* owner = nullptr;
    TaskScope scope;
  };
};

// A read sends the HTTP/2 window update for the previous message in a packet of its own, unless a write has carried it.
// So reads start after `step`, or one step later if its callbacks have posted requests.
void StreamLoop::Impl::ResumeReads() {
  if (paused.empty()) return;
  if (!std::exchange(waited_for_tasks, false)) {
    const std::lock_guard lock(mutex);
    waited_for_tasks = alarm_set;
    if (waited_for_tasks) return;
  }
  for (Stream* stream : paused) stream->call->Read(&stream->incoming, static_cast<Tag*>(&stream->read_tag));
  paused.clear();
}

struct StreamLoop::Impl::UnaryCall {
  UnaryCall(Impl* loop, const std::string& address, absl::AnyInvocable<void(CallOutcome)> done)
      : loop(loop), address(address), channel(loop->kept.at(address)), stub(channel->handle), done(std::move(done)) {
    ++loop->live;
    loop->contexts.insert(&context);
  }
  ~UnaryCall() {
    loop->contexts.erase(&context);
    --loop->live;
  }

  void Begin() {
    // The relay holds the request back until the connection stands.
    if (loop->channels.use_tls()) return loop->stopping ? Fail("the client was closed") : Send();
    const grpc_connectivity_state state = channel->handle->GetState(true);
    if (state == GRPC_CHANNEL_READY) return Send();
    if (loop->stopping) return Fail("the client was closed");
    if (state == GRPC_CHANNEL_SHUTDOWN || (state == GRPC_CHANNEL_TRANSIENT_FAILURE && was_connecting))
      return loop->probes->Check(address, [this] { Fail(loop->probes->Explain(address, "connection refused")); });
    if (state == GRPC_CHANNEL_TRANSIENT_FAILURE) loop->probes->Check(address, nullptr);
    was_connecting = was_connecting || state == GRPC_CHANNEL_CONNECTING;
    const absl::Duration until = std::min(connect_until, MonotonicNow() + absl::Milliseconds(200));
    channel->handle->NotifyOnStateChange(state, GprTime(until), &loop->queue, static_cast<Tag*>(&state_tag));
  }
  void StateChanged(bool) {
    if (MonotonicNow() >= connect_until && channel->handle->GetState(false) != GRPC_CHANNEL_READY)
      return Fail(loop->probes->Explain(address, "timed out while connecting"));
    Begin();
  }
  void Send() {
    outcome.sent = true;
    const int64_t ms = std::max<int64_t>(1, absl::ToInt64Milliseconds(timeout));
    if (limit == Limit::kSilence) {
      traffic = Traffic();
      Watch();
    } else {
      context.set_deadline(gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC), gpr_time_from_millis(ms, GPR_TIMESPAN)));
    }
    call = stub.PrepareUnaryCall(&context, method, request, &loop->queue);
    call->StartCall();
    call->Finish(&reply, &status, static_cast<Tag*>(&finished_tag));
  }
  uint64_t Traffic() const {
    uint32_t port = 0;
    return absl::SimpleAtoi(ServerAddress::Parse(address).port, &port) ? TcpTrafficToPort(static_cast<uint16_t>(port))
                                                                       : 0;
  }
  void Watch() { watch.emplace().Set(&loop->queue, GprTime(MonotonicNow() + timeout), static_cast<Tag*>(&watch_tag)); }
  void Watched(bool) {
    watch.reset();
    if (finished) return Finished(true);
    const uint64_t before = std::exchange(traffic, Traffic());
    if (traffic >= before + kTcpProgressBytesMin) return Watch();
    silent = true;
    context.TryCancel();
  }
  void Finished(bool) {
    finished = true;
    if (watch.has_value()) return watch->Cancel();  // its tag comes back first
    outcome.status = silent && !status.ok() ? absl::DeadlineExceededError("Deadline Exceeded") : ToAbsl(status);
    outcome.details = status.error_details();
    if (status.ok()) outcome.reply = ToString(reply);
    if (!status.ok() && loop->channels.use_tls()) ExplainTls();
    Deliver();
  }
  void ExplainTls() {
    outcome.sent = channel->relay != nullptr && !channel->relay->StopUnlessEstablished();
    if (const std::string failure = TlsFailure(*channel); !failure.empty() && outcome.details.empty())
      outcome.status = absl::UnavailableError(failure);
  }
  // After a failure, a name is looked up again and leads to its next address. An error without details is the
  // transport's, after which a TLS connection may take no more calls.
  bool NeedsNewChannel() const {
    const absl::Status& why = outcome.status;
    if (!absl::IsUnavailable(why) && !absl::IsDeadlineExceeded(why) && !absl::IsResourceExhausted(why)) return false;
    return ServerAddress::Parse(address).ips.empty() ||
           (loop->channels.use_tls() && absl::IsUnavailable(why) && outcome.details.empty());
  }
  void Fail(const std::string& why) {
    outcome.status = absl::UnavailableError(why);
    Deliver();
  }
  void Deliver() {
    const auto kept = loop->kept.find(address);
    if (NeedsNewChannel() && kept != loop->kept.end() && kept->second == channel) loop->kept.erase(kept);
    done(std::move(outcome));
    delete this;
  }

  Impl* loop;
  const std::string address;
  const std::shared_ptr<Channels::Channel> channel;
  grpc::GenericStub stub;
  absl::AnyInvocable<void(CallOutcome)> done;
  std::string method;
  grpc::ByteBuffer request;
  absl::Duration connect_until;
  absl::Duration timeout;
  Limit limit = Limit::kWholeCall;
  std::optional<grpc::Alarm> watch;  // for silence
  uint64_t traffic = 0;              // when it was set
  bool silent = false, finished = false;
  bool was_connecting = false;
  grpc::ClientContext context;
  std::unique_ptr<grpc::GenericClientAsyncResponseReader> call;
  grpc::ByteBuffer reply;
  grpc::Status status;
  CallOutcome outcome;
  MemberTag<UnaryCall, &UnaryCall::StateChanged> state_tag{this};
  MemberTag<UnaryCall, &UnaryCall::Watched> watch_tag{this};
  MemberTag<UnaryCall, &UnaryCall::Finished> finished_tag{this};
};

StreamLoop::StreamLoop(Step step) : StreamLoop(std::move(step), nullptr) {}

StreamLoop::StreamLoop(Step step, TlsContext tls) : impl_(std::make_unique<Impl>(std::move(step), std::move(tls))) {
  impl_->thread = std::thread([impl = impl_.get()] { impl->Run(); });
}

StreamLoop::~StreamLoop() {
  SYNOD_CHECK(!OnLoopThread()) << "a client was destroyed inside one of its own callbacks";
  impl_->Post([impl = impl_.get()] {
    impl->stopping = true;
    for (grpc::ClientContext* context : impl->contexts) context->TryCancel();
  });
  impl_->thread.join();
  impl_->probes.reset();
  impl_->lookups.reset();
  impl_->queue.Shutdown();
  void* tag = nullptr;
  bool ok = false;
  while (impl_->queue.Next(&tag, &ok)) {
  }
}

void StreamLoop::Post(absl::AnyInvocable<void()> task) { impl_->Post(std::move(task)); }

size_t StreamLoop::MostAddressesOfAName() const { return impl_->lookups->most_addresses(); }

bool StreamLoop::OnLoopThread() const { return std::this_thread::get_id() == impl_->thread_id.load(); }

std::unique_ptr<ByteStream> StreamLoop::Impl::OpenStream(const std::string& address, const std::string& method,
                                                         std::optional<std::string> only_request,
                                                         absl::Duration connect_timeout, StreamHandler* handler) {
  auto handle = std::make_unique<Stream::Handle>();
  handle->owner = handler;
  auto open = [this, handle = handle.get(), method, only_request = std::move(only_request),
               connect_timeout](const absl::StatusOr<ServerAddress>& server) mutable {
    if (!server.ok()) return handle->OnEnded(server.status());
    handle->stream =
        new Stream(this, *server, method, std::move(only_request), connect_timeout, handle);  // deletes itself
  };
  Resolve(address, connect_timeout, handle->scope.Bind(std::move(open)));
  return handle;
}

std::unique_ptr<ByteStream> StreamLoop::Open(const std::string& address, absl::Duration connect_timeout,
                                             StreamHandler* handler) {
  return impl_->OpenStream(address, kSessionMethod, std::nullopt, connect_timeout, handler);
}

std::unique_ptr<ByteStream> StreamLoop::OpenAnswers(const std::string& address, const std::string& method,
                                                    std::string request, absl::Duration connect_timeout,
                                                    StreamHandler* handler) {
  return impl_->OpenStream(address, method, std::move(request), connect_timeout, handler);
}

void StreamLoop::Call(const std::string& address, const std::string& method, const std::string& request,
                      absl::Duration connect_timeout, absl::Duration timeout,
                      absl::AnyInvocable<void(CallOutcome)> done, Limit limit) {
  auto begin = [loop = impl_.get(), address, method, request = ToBuffer(request), connect_timeout, timeout, limit,
                done = std::move(done)](const absl::StatusOr<ServerAddress>& server) mutable {
    if (!server.ok()) return done({server.status(), /*sent=*/false, "", ""});
    std::shared_ptr<Channels::Channel>& kept = loop->kept[address];
    if (kept == nullptr) kept = loop->channels.Open(*server, connect_timeout);
    auto* call = new Impl::UnaryCall(loop, address, std::move(done));  // deletes itself
    call->method = method;
    call->request = request;
    call->connect_until = MonotonicNow() + connect_timeout;
    call->timeout = timeout;
    call->limit = limit;
    call->Begin();
  };
  if (const auto kept = impl_->kept.find(address); kept != impl_->kept.end()) {
    if (kept->second->relay == nullptr || !kept->second->relay->finished()) return begin(ServerAddress());
    impl_->kept.erase(kept);
  }
  impl_->Resolve(address, connect_timeout, std::move(begin));
}

}  // namespace synod::client
