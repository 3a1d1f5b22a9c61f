// An offloaded stream keeps the contract of ByteStream, and bounds what it holds.
#include "coordinator/runtime/net/io_threads.h"

#include <gtest/gtest.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <asio/error.hpp>
#include <atomic>
#include <functional>
#include <string>

#include "coordinator/base/check.h"
#include "coordinator/base/random.h"
#include "coordinator/runtime/net/file_sender.h"
#include "coordinator/runtime/net/frame_source.h"
#include "coordinator/runtime/net/tcp_stream.h"
#include "coordinator/runtime/net/tls_handshaker.h"
#include "coordinator/tls/connection.h"
#include "coordinator/tls/replace_stores.h"
#include "tests/support/self_signed.h"
#include "tests/unit/coordinator/runtime/net/payload.h"

namespace synod::net {
namespace {

// The parameter says whether the streams use TLS. The server's is offloaded.
class IoThreadsTest : public ::testing::TestWithParam<bool> {
 protected:
  IoThreadsTest() {
    const auto acceptor = *Acceptor::Listen(&loop_, {"test", "127.0.0.1"}, [this](AcceptedSocket socket) {
      server_ = MakeTcpStream(&loop_.context(), std::move(socket));
    });
    ConnectTcp(&loop_.context(), &resolver_, "127.0.0.1", acceptor->port(), absl::Seconds(60),
               [this](auto stream) { client_ = *std::move(stream); });
    RunUntil([this] { return client_ != nullptr && server_ != nullptr; });
    if (GetParam()) Secure();
    server_ = threads_->Offload(std::move(server_));
    SYNOD_CHECK(write(file_, data_.data(), data_.size()) == static_cast<ssize_t>(data_.size()));
  }
  ~IoThreadsTest() override {
    threads_.reset();
    close(file_);
  }

  void Secure() {
    const Secret pem(testing::SelfSignedPem());
    const tls::Settings settings{
        .key_store = {.pem = pem}, .trust_store = {.pem = pem}, .client_auth = tls::ClientAuth::kNeed};
    context_ = *tls::Context::Load(settings, tls::Role::kServer);
    const auto handshaker = TlsHandshaker::Create(&loop_, {.timeout = absl::Seconds(60)});
    handshaker->Accept(std::move(server_), "", context_, [this](auto end) { server_ = std::move(end.value().stream); });
    handshaker->Connect(std::move(client_), "own.example", *tls::Context::Load(settings, tls::Role::kClient),
                        [this](auto end) { client_ = std::move(end.value().stream); });
    RunUntil([this] { return client_ != nullptr && server_ != nullptr; });
  }

  void RunUntil(const std::function<bool()>& condition) {
    while (!condition()) SYNOD_CHECK(loop_.RunOneTurn(absl::Seconds(60)));
  }

  // Until the end of the stream, or until it has `size` bytes.
  std::string Receive(ByteStream* stream, size_t size = SIZE_MAX) {
    std::string all;
    std::optional<IoResult> result = IoResult();
    while (!result->error && all.size() < size) {
      std::string buffer(std::min(size_t{1} << random_.Between(6, 20), size - all.size()), '\0');
      result.reset();
      stream->AsyncRead(absl::MakeSpan(buffer), [&](IoResult read) { result = read; });
      RunUntil([&] { return result.has_value(); });
      all.append(buffer, 0, result->bytes);
    }
    end_ = result->error;
    return all;
  }

  // Writes until nothing moves any more, and returns how much that was.
  size_t Fill(ByteStream* stream) {
    size_t written = 0;
    for (size_t before = 1; written != before && written < data_.size();) {
      before = written;
      while (loop_.RunOneTurn(absl::Milliseconds(20))) {
      }
      const std::string_view rest = std::string_view(data_).substr(written);
      written += stream->Write({&rest, 1}).bytes;
    }
    return written;
  }

  // Sends the next part of the file whenever the server has room.
  void SendFile(size_t position, size_t end) {
    while (position < end) {
      const auto revoked = [held = held_] { return false; };
      const size_t size = std::min<size_t>(random_.Between(1, 700'000), end - position);
      const IoResult result = dynamic_cast<FileSender&>(*server_).SendFile({file_, position, size, revoked});
      if (result.error) return;
      if (result.bytes == 0) return server_->WaitWritable([this, position, end] { SendFile(position, end); });
      position += result.bytes;
    }
  }

  process::Loop loop_;
  process::NameResolver resolver_{&loop_.context()};
  ptrdiff_t backlog_ = 0;
  std::unique_ptr<IoThreads> threads_ = std::make_unique<IoThreads>(
      &loop_,
      IoThreads::Options{
          .count = 2, .on_backlog = [this](ptrdiff_t bytes) { backlog_ += bytes; }, .frame_bytes_max = 1 << 20});
  std::shared_ptr<tls::Context> context_;  // the server's
  std::unique_ptr<ByteStream> client_, server_;
  Random random_{1};
  const std::string& data_ = Payload();
  std::error_code end_;
  const int file_ = memfd_create("file", 0);
  const std::shared_ptr<char> held_ = std::make_shared<char>();  // by every range of the file
};

TEST_P(IoThreadsTest, HandsOverAWholeFrameAndThePartsOfAnUnfinishedOne) {
  const std::string frame = std::string("\0\0\x3f\xfc", 4) + data_.substr(0, 0x3ffc);  // one read, also with TLS
  const std::string sent = frame + frame.substr(0, 100);
  std::string_view rest = sent;
  client_->AsyncWriteAll({&rest, 1}, [](std::error_code) {});
  bool readable = false;
  server_->WaitReadable([&] { readable = true; });
  RunUntil([&] { return readable; });
  const WholeFrame whole = dynamic_cast<FrameSource&>(*server_).TakeFrame();
  EXPECT_TRUE(std::string_view(whole.bytes.get(), whole.size) == frame);
  EXPECT_EQ(Receive(server_.get(), 100), frame.substr(0, 100));
}

TEST_P(IoThreadsTest, CarriesBothDirectionsAtOnce) {
  std::string_view up = data_, down = data_;
  int done = 0;
  client_->AsyncWriteAll({&up, 1}, [&](std::error_code error) { done += error ? 0 : 1; });
  server_->AsyncWriteAll({&down, 1}, [&](std::error_code error) { done += error ? 0 : 1; });
  EXPECT_TRUE(Receive(server_.get(), data_.size()) == data_);
  EXPECT_TRUE(Receive(client_.get(), data_.size()) == data_);
  RunUntil([&] { return done == 2; });
}

TEST_P(IoThreadsTest, ALoopThatDoesNotReadHoldsTheClientBackAndSeesTheEndLast) {
  const size_t written = Fill(client_.get());
  EXPECT_LT(written, data_.size());
  client_->ShutdownWrite();
  EXPECT_TRUE(Receive(server_.get()) == data_.substr(0, written));
  EXPECT_EQ(end_, asio::error::eof);
}

TEST_P(IoThreadsTest, SmallBuffersCarryEverythingAndCanBeEnlargedWhileAWriteWaits) {
  server_->SetSmallBuffers(true);
  std::string_view rest = data_;
  EXPECT_EQ(server_->Write({&rest, 1}).bytes, 16U << 10);
  rest.remove_prefix(16 << 10);
  server_->AsyncWriteAll({&rest, 1}, [](std::error_code error) { EXPECT_FALSE(error); });
  std::string received = Receive(client_.get(), 1 << 20);
  server_->SetSmallBuffers(false);
  received += Receive(client_.get(), data_.size() - received.size());
  EXPECT_TRUE(received == data_);
}

TEST_P(IoThreadsTest, AGracefulCloseDeliversEveryCountedByteToASlowClient) {
  const size_t written = Fill(server_.get());
  EXPECT_LT(written, data_.size());
  server_->ShutdownWrite();
  server_.reset();
  EXPECT_TRUE(Receive(client_.get()) == data_.substr(0, written));
  EXPECT_EQ(end_, asio::error::eof);
}

TEST_P(IoThreadsTest, CloseCompletesThePendingWaits) {
  Fill(server_.get());
  int done = 0;
  server_->WaitReadable([&] { ++done; });
  server_->WaitWritable([&] { ++done; });
  server_->Close();
  EXPECT_EQ(done, 0);
  RunUntil([&] { return done == 2; });
  char byte = 0;
  const std::string_view piece = "x";
  EXPECT_TRUE(server_->Read({&byte, 1}).error);
  EXPECT_TRUE(server_->Write({&piece, 1}).error);
}

TEST_P(IoThreadsTest, AClientThatLeavesFailsAWriteThatWaits) {
  std::string_view all = data_;
  std::optional<std::error_code> result;
  server_->AsyncWriteAll({&all, 1}, [&](std::error_code error) { result = error; });
  Receive(client_.get(), 1);
  client_->Close();
  RunUntil([&] { return result.has_value(); });
  EXPECT_TRUE(*result);
}

TEST_P(IoThreadsTest, SendsFilesInOrderAndReleasesThemOnTheLoop) {
  const std::string_view head = "head";
  ASSERT_EQ(server_->Write({&head, 1}).bytes, 4U);
  SendFile(0, data_.size());
  EXPECT_TRUE(Receive(client_.get(), 4 + data_.size()) == "head" + data_);
  RunUntil([&] { return held_.use_count() == 1; });
}

TEST_P(IoThreadsTest, AFileIsReleasedAlthoughItsClientDoesNotRead) {
  SendFile(0, data_.size());
  RunUntil([&] { return held_.use_count() == 1; });
  EXPECT_TRUE(Receive(client_.get(), data_.size()) == data_);
}

TEST_P(IoThreadsTest, WhatAThreadHoldsForASlowClientIsReportedUntilItIsSentOrDropped) {
  const auto send_all = [this] {
    ASSERT_EQ(dynamic_cast<FileSender&>(*server_).SendFile({file_, 0, data_.size(), [] { return false; }}).bytes,
              data_.size());
    RunUntil([this] { return backlog_ > 1 << 20; });
  };
  send_all();
  EXPECT_TRUE(Receive(client_.get(), data_.size()) == data_);
  RunUntil([this] { return backlog_ == 0; });
  send_all();
  server_->Close();
  RunUntil([this] { return backlog_ == 0; });
}

TEST_P(IoThreadsTest, ARangeThatIsRevokedBeforeItIsSentNeverArrivesWhole) {
  // It stays valid until the thread has looked once.
  const auto looks = std::make_shared<std::atomic<int>>(GetParam() ? 1 : 0);
  ASSERT_EQ(dynamic_cast<FileSender&>(*server_).SendFile({file_, 0, 1000, [looks] { return ++*looks > 1; }}).bytes,
            1000U);
  Receive(server_.get());
  EXPECT_EQ(end_, std::errc::io_error);
  server_->Close();
  EXPECT_LT(Receive(client_.get()).size(), 1000U);
}

TEST_P(IoThreadsTest, TheThreadsWriteTheLastResponseAndMayEndBeforeTheStream) {
  const std::string_view last = "last";
  ASSERT_EQ(server_->Write({&last, 1}).bytes, 4U);
  threads_.reset();
  EXPECT_EQ(Receive(client_.get()), "last");
  server_.reset();
}

TEST_P(IoThreadsTest, AThreadTakesItsFirstStreamWithoutAFreeDescriptor) {
  rlimit usual{};
  ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &usual), 0);
  const rlimit none{0, usual.rlim_max};
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &none), 0);
  EXPECT_NO_THROW(client_ = threads_->Offload(std::move(client_)));
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &usual), 0);
  ASSERT_NE(client_, nullptr);
  const std::string_view request = "request";
  ASSERT_EQ(client_->Write({&request, 1}).bytes, request.size());
  EXPECT_EQ(Receive(server_.get(), request.size()), request);
}

INSTANTIATE_TEST_SUITE_P(Streams, IoThreadsTest, ::testing::Bool());

using TlsIoThreadsTest = IoThreadsTest;

TEST_P(TlsIoThreadsTest, A6WhatWasReadAheadIsDroppedWhenThePeerIsNoLongerTrusted) {
  const std::string_view request = "request";
  ASSERT_EQ(client_->Write({&request, 1}).bytes, request.size());
  ASSERT_EQ(Receive(server_.get(), 1), "r");
  tls::Settings settings = context_->settings();
  settings.trust_store.pem = Secret(testing::SelfSignedPem());
  ASSERT_TRUE(tls::ReplaceStores(context_.get(), settings).ok());
  RunUntil([this] { return static_cast<bool>(server_->Write({}).error); });
  EXPECT_EQ(Receive(server_.get()), "");
  EXPECT_EQ(end_, tls::TrustWithdrawnError());
}

INSTANTIATE_TEST_SUITE_P(Streams, TlsIoThreadsTest, ::testing::Values(true));

}  // namespace
}  // namespace synod::net
