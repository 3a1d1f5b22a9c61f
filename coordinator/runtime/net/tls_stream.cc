#include "coordinator/runtime/net/tls_stream.h"

#include <algorithm>
#include <asio/error.hpp>
#include <cstring>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "absl/time/clock.h"
#include "coordinator/base/log.h"

namespace synod::net {
namespace {

constexpr size_t kTlsRecordBytes = tls::Connection::kRecordBytes;
// The most that one system call moves.
constexpr size_t kTlsBatchBytes = 16 * kTlsRecordBytes;
constexpr size_t kTlsReadAheadBytes = kTlsRecordBytes + 512;
// Replies that the other side provokes without reading them.
constexpr size_t kTlsUnsentBytesMax = 2 * kTlsBatchBytes;
constexpr absl::Duration kExpiryCheckInterval = absl::Seconds(1);

// Where a record ends in the ciphertext, and how many of the user's bytes it holds.
struct TlsRecord {
  size_t end;
  size_t plain_bytes;
};

// Shared by all streams of a thread; its contents last for one call.
struct TlsScratch {
  std::string input = std::string(kTlsBatchBytes, '\0');
  std::string gathered;
  std::string output;
  std::vector<TlsRecord> records;
};

TlsScratch& ThreadScratch() {
  thread_local TlsScratch scratch;
  return scratch;
}

// Cuts the pieces of a Write into full records. Only those that span pieces are copied.
class RecordCutter {
 public:
  explicit RecordCutter(absl::Span<const std::string_view> pieces) : pieces_(pieces) {
    for (const std::string_view piece : pieces) remaining_ += piece.size();
  }

  size_t remaining() const { return remaining_; }

  void Skip(size_t bytes) {
    while (bytes > 0) bytes -= TakeUpTo(bytes).size();
  }

  std::string_view Next(std::string* gathered) {
    const size_t size = std::min(remaining_, kTlsRecordBytes);
    const std::string_view first = TakeUpTo(size);
    if (first.size() == size) return first;
    gathered->assign(first);
    while (gathered->size() < size) gathered->append(TakeUpTo(size - gathered->size()));
    return *gathered;
  }

 private:
  std::string_view TakeUpTo(size_t bytes) {
    for (; current_.empty(); pieces_.remove_prefix(1)) current_ = pieces_.front();
    const std::string_view taken = current_.substr(0, bytes);
    current_.remove_prefix(taken.size());
    remaining_ -= taken.size();
    return taken;
  }

  absl::Span<const std::string_view> pieces_;
  std::string_view current_;
  size_t remaining_ = 0;
};

}  // namespace

class TlsStreamGroup : public std::enable_shared_from_this<TlsStreamGroup> {
 public:
  class Member {
   public:
    virtual void CheckTrust(const std::shared_ptr<const tls::Material>& material) = 0;
    virtual absl::Time peer_expiry() const = 0;

   protected:
    ~Member() = default;
  };

  TlsStreamGroup(process::Loop* loop, std::shared_ptr<tls::Context> context)
      : loop_(loop), context_(std::move(context)) {}

  void Start() {
    subscription_ = context_->Subscribe([loop = loop_, weak = weak_from_this()] {
      loop->Post([weak] {
        if (const auto self = weak.lock()) {
          self->unchecked_.merge(self->checked_);
          self->CheckLater();
        }
      });
    });
  }

  process::Loop* loop() const { return loop_; }

  // The group of the same context on another loop.
  std::shared_ptr<TlsStreamGroup> On(process::Loop* loop) {
    std::shared_ptr<TlsStreamGroup> sibling = siblings_[loop].lock();
    if (sibling != nullptr) return sibling;
    siblings_[loop] = sibling = MakeTlsStreamGroup(loop, context_);
    sibling->origin_ = shared_from_this();
    return sibling;
  }

  void Add(Member* member, const tls::Material& verified_by) {
    const bool current = verified_by.generation() == context_->material()->generation();
    (current ? checked_ : unchecked_).insert(member);
    CheckLater();
    WatchExpiry();
  }

  void Remove(Member* member) {
    checked_.erase(member);
    unchecked_.erase(member);
  }

 private:
  // Polls, because the wall clock can jump.
  void WatchExpiry() {
    if (!context_->settings().close_expired || std::exchange(watching_expiry_, true)) return;
    loop_->PostAfter(kExpiryCheckInterval, [weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->CheckExpired();
    });
  }

  void CheckExpired() {
    const absl::Time now = absl::Now();
    for (auto member = checked_.begin(); member != checked_.end();) {
      const auto current = member++;
      if (now > (*current)->peer_expiry()) unchecked_.insert(checked_.extract(current));
    }
    CheckLater();
    watching_expiry_ = false;
    if (!checked_.empty() || !unchecked_.empty()) WatchExpiry();
  }

  // A check verifies signatures, so the loop does only one in each turn.
  void CheckLater() {
    if (unchecked_.empty() || std::exchange(checking_, true)) return;
    loop_->AtEndOfTurn([weak = weak_from_this()] {
      const auto self = weak.lock();
      if (self == nullptr) return;
      if (!self->unchecked_.empty()) {
        Member* member = *self->checked_.insert(self->unchecked_.extract(self->unchecked_.begin())).position;
        member->CheckTrust(self->context_->material());
      }
      self->checking_ = false;
      self->CheckLater();
    });
  }

  process::Loop* const loop_;
  const std::shared_ptr<tls::Context> context_;
  std::set<Member*> checked_;
  std::set<Member*> unchecked_;
  bool checking_ = false;
  bool watching_expiry_ = false;
  std::map<process::Loop*, std::weak_ptr<TlsStreamGroup>> siblings_;
  std::shared_ptr<TlsStreamGroup> origin_;  // kept, so that later streams find this sibling
  tls::Subscription subscription_;
};

namespace {

// A stream owns memory only for what the kernel did not take, and for input that did not fit into the reader's buffer.
//
// Write counts the bytes of a record once all of the record has reached the kernel; until then the other side cannot
// read any of them. Nothing else sends such records, so bytes that were not counted never arrive.
class TlsStream final : public ByteStream, private TlsStreamGroup::Member {
 public:
  TlsStream(std::unique_ptr<ByteStream> plain, EstablishedTls established, std::shared_ptr<TlsStreamGroup> group)
      : plain_(std::move(plain)), tls_(std::move(established)), group_(std::move(group)) {
    if (tls_.peer) group_->Add(this, *tls_.material);
  }

  ~TlsStream() override { group_->Remove(this); }

  IoResult Read(absl::Span<char> buffer) override {
    if (read_error_) return {0, read_error_};
    size_t bytes = 0;
    if (HoldsInput()) {
      std::string_view input = std::string_view(tls_.received).substr(received_offset_);
      bytes = Decrypt(&input, buffer);
      received_offset_ = input.empty() ? 0 : tls_.received.size() - input.size();
      if (input.empty()) std::string().swap(tls_.received);
      if (bytes == buffer.size() || read_error_) return ReadResult(bytes);
      buffer.remove_prefix(bytes);
    }
    char* scratch = ThreadScratch().input.data();
    const size_t wanted = std::clamp(buffer.size(), kTlsReadAheadBytes, kTlsBatchBytes);
    return ReadResult(bytes + Absorb(scratch, plain_->Read({scratch, wanted}), buffer));
  }

  IoResult Write(absl::Span<const std::string_view> pieces) override {
    if (write_error_) return {0, write_error_};
    RecordCutter cutter(pieces.subspan(0, kMaxWritePieces));
    const size_t offered = cutter.remaining();
    bool drained = SendUnsent();
    if (drained) cutter.Skip(std::min(uncounted_, offered));
    while (drained && cutter.remaining() > 0) drained = SendBatch(&cutter);
    const size_t bytes = std::min(uncounted_, offered);
    uncounted_ -= bytes;
    return {bytes, bytes > 0 ? std::error_code() : write_error_};
  }

  void WaitReadable(ReadyCallback ready) override {
    if (read_error_ || HoldsInput()) return group_->loop()->Post(std::move(ready));
    plain_->WaitReadable(std::move(ready));
  }

  void WaitWritable(ReadyCallback ready) override {
    if (write_error_) return group_->loop()->Post(std::move(ready));
    plain_->WaitWritable(std::move(ready));
  }

  // The ciphertext passes through the caller's buffer: a copy costs less than the system call of a wait.
  void AsyncRead(absl::Span<char> buffer, ReadCallback done) override {
    constexpr size_t kWorthwhileBytes = 4096;
    if (read_error_ || HoldsInput() || buffer.size() < kWorthwhileBytes)
      return ByteStream::AsyncRead(buffer, std::move(done));
    // A large buffer needs no copy. Decryption writes at most one record more than it has consumed, namely the one that
    // the previous read has begun, so it never overtakes ciphertext that starts one record into the buffer.
    const bool in_place = buffer.size() >= 8 * kTlsRecordBytes;
    const absl::Span<char> target = buffer.subspan(in_place ? kTlsRecordBytes : 0, kTlsBatchBytes);
    plain_->AsyncRead(target, [this, buffer, target, in_place, done = std::move(done)](IoResult raw) mutable {
      if (read_error_) return done({0, read_error_});
      char* ciphertext = in_place ? target.data() : ThreadScratch().input.data();
      if (!in_place) std::memcpy(ciphertext, target.data(), raw.bytes);
      const IoResult result = ReadResult(Absorb(ciphertext, raw, buffer));
      if (result.would_block()) return AsyncRead(buffer, std::move(done));
      done(result);
    });
  }

  void AsyncWriteAll(absl::Span<std::string_view> pieces, WriteCallback done) override {
    IoResult result;
    do {
      result = Write(pieces);
      size_t bytes = result.bytes;
      for (; !pieces.empty() && bytes >= pieces.front().size(); pieces.remove_prefix(1)) bytes -= pieces.front().size();
      if (!pieces.empty()) pieces.front().remove_prefix(bytes);
    } while (result.bytes > 0 && !pieces.empty() && unsent_.empty());
    if (result.error || pieces.empty())
      return group_->loop()->Post([done = std::move(done), error = result.error]() mutable { done(error); });
    WaitWritable([this, pieces, done = std::move(done)]() mutable { AsyncWriteAll(pieces, std::move(done)); });
  }

  void ShutdownWrite() override {
    SayGoodbye();
    plain_->ShutdownWrite();
    if (!write_error_) write_error_ = asio::error::make_error_code(asio::error::broken_pipe);
  }

  void Close() override {
    SayGoodbye();
    CloseWith(asio::error::make_error_code(asio::error::bad_descriptor));
  }

  bool MoveTo(process::Loop* loop) override {
    if (!plain_->MoveTo(loop)) return false;
    group_->Remove(this);
    group_ = group_->On(loop);
    return true;
  }

  void OnMoved() override {
    if (tls_.peer) group_->Add(this, *tls_.material);
  }

  void OnRevoked(absl::AnyInvocable<void(std::error_code)> revoked) override { on_revoked_ = std::move(revoked); }

  asio::ip::tcp::endpoint peer() const override { return plain_->peer(); }

 private:
  bool HoldsInput() const { return !tls_.received.empty() || tls_.connection->has_plaintext(); }

  // An error that follows bytes is reported by the next call.
  IoResult ReadResult(size_t bytes) const { return {bytes, bytes > 0 ? std::error_code() : read_error_}; }

  // Decrypts what a read of the socket has put at `ciphertext`, and keeps what does not fit into `buffer`.
  size_t Absorb(const char* ciphertext, IoResult raw, absl::Span<char> buffer) {
    // The protocols above have their own framing, so a missing close_notify is an ordinary end.
    read_error_ = raw.error;
    if (raw.bytes == 0) return 0;
    std::string_view input(ciphertext, raw.bytes);
    const size_t bytes = Decrypt(&input, buffer);
    tls_.received.append(input);
    return bytes;
  }

  size_t Decrypt(std::string_view* input, absl::Span<char> buffer) {
    const tls::Connection::Decrypted result = tls_.connection->Decrypt(input, buffer, &unsent_);
    if (!unsent_.empty() && unsent_records_.empty() && !write_error_) SendUnsent();
    if (result.closed) read_error_ = asio::error::make_error_code(asio::error::eof);
    if (result.error) read_error_ = write_error_ = result.error;
    if (unsent_.size() > kTlsUnsentBytesMax)
      read_error_ = write_error_ = asio::error::make_error_code(asio::error::no_buffer_space);
    return result.bytes;
  }

  // Writes `ciphertext` from `offset` on, takes the completed ones from `records`, and returns the new offset.
  size_t Send(std::string_view ciphertext, size_t offset, std::vector<TlsRecord>* records) {
    const std::string_view rest = ciphertext.substr(offset);
    const IoResult result = plain_->Write({&rest, 1});
    write_error_ = result.error;
    offset += result.bytes;
    auto record = records->begin();
    for (; record != records->end() && record->end <= offset; ++record) uncounted_ += record->plain_bytes;
    records->erase(records->begin(), record);
    return offset;
  }

  // Both return whether the kernel took everything.
  bool SendUnsent() {
    if (unsent_.empty()) return true;
    unsent_offset_ = Send(unsent_, unsent_offset_, &unsent_records_);
    if (unsent_offset_ < unsent_.size()) return false;
    std::string().swap(unsent_);
    unsent_offset_ = 0;
    return true;
  }

  bool SendBatch(RecordCutter* cutter) {
    TlsScratch& scratch = ThreadScratch();
    scratch.output.clear();
    scratch.records.clear();
    while (cutter->remaining() > 0 && scratch.output.size() < kTlsBatchBytes) {
      const std::string_view record = cutter->Next(&scratch.gathered);
      write_error_ = tls_.connection->Encrypt(record, &scratch.output);
      if (write_error_) return false;
      scratch.records.push_back({scratch.output.size(), record.size()});
    }
    const size_t sent = Send(scratch.output, 0, &scratch.records);
    if (sent == scratch.output.size()) return true;
    unsent_.assign(scratch.output, sent);
    unsent_records_ = scratch.records;
    for (TlsRecord& record : unsent_records_) record.end -= sent;
    return false;
  }

  // Sends close_notify if that is possible without waiting.
  void SayGoodbye() {
    if (write_error_ || !unsent_.empty()) return;
    tls_.connection->CloseNotify(&unsent_);
    SendUnsent();
  }

  void CloseWith(std::error_code error) {
    read_error_ = write_error_ = error;
    group_->Remove(this);
    plain_->Close();
  }

  void CheckTrust(const std::shared_ptr<const tls::Material>& material) override {
    const bool same = material->trust_digest() == tls_.material->trust_digest();
    tls_.material = material;
    if (same && absl::Now() <= peer_expiry()) return;
    const absl::Status trusted = material->Recheck(*tls_.peer);
    if (trusted.ok()) return;
    SLOG_WARN_LIMITED("closing the connection with {}: {}", PeerName(), std::string(trusted.message()));
    CloseWith(tls::TrustWithdrawnError());
    if (on_revoked_ != nullptr) std::exchange(on_revoked_, nullptr)(read_error_);
  }

  absl::Time peer_expiry() const override { return tls_.peer ? tls_.peer->not_after : absl::InfiniteFuture(); }

  const std::unique_ptr<ByteStream> plain_;
  EstablishedTls tls_;
  std::shared_ptr<TlsStreamGroup> group_;
  size_t received_offset_ = 0;  // how much of `tls_.received` is decrypted
  std::string unsent_;          // ciphertext, of which the kernel has the first `unsent_offset_` bytes
  size_t unsent_offset_ = 0;
  std::vector<TlsRecord> unsent_records_;
  size_t uncounted_ = 0;  // the user's bytes that have reached the kernel, but that no Write has returned yet
  std::error_code read_error_;
  std::error_code write_error_;
  absl::AnyInvocable<void(std::error_code)> on_revoked_;
};

}  // namespace

std::shared_ptr<TlsStreamGroup> MakeTlsStreamGroup(process::Loop* loop, std::shared_ptr<tls::Context> context) {
  auto group = std::make_shared<TlsStreamGroup>(loop, std::move(context));
  group->Start();
  return group;
}

std::unique_ptr<ByteStream> MakeTlsStream(std::unique_ptr<ByteStream> plain, EstablishedTls established,
                                          std::shared_ptr<TlsStreamGroup> group) {
  return std::make_unique<TlsStream>(std::move(plain), std::move(established), std::move(group));
}

}  // namespace synod::net
