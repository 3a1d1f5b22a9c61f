// TLS streams keep the contract of ByteStream, and handshakes are bounded (A12).
#include <gtest/gtest.h>

#include <asio/error.hpp>
#include <string>
#include <vector>

#include "coordinator/base/check.h"
#include "coordinator/base/random.h"
#include "coordinator/runtime/net/tcp_stream.h"
#include "coordinator/runtime/net/tls_handshaker.h"
#include "tests/support/self_signed.h"
#include "tests/unit/coordinator/runtime/net/payload.h"

namespace synod::net {
namespace {

std::shared_ptr<tls::Context> SelfSignedContext() {
  const Secret pem(testing::SelfSignedPem());
  return *tls::Context::Load({.key_store = {.pem = pem}, .trust_store = {.pem = pem}}, tls::Role::kServer);
}

class TlsStreamTest : public ::testing::Test {
 protected:
  TlsStreamTest() {
    acceptor_ = *Acceptor::Listen(&loop_, {"test", "127.0.0.1"}, [this](AcceptedSocket socket) {
      handshaker_->Accept(MakeTcpStream(&loop_.context(), std::move(socket)), "", context_, [this](auto secured) {
        accepted_.push_back(secured.status());
        if (secured.ok()) server_ = std::move(secured->stream);
      });
    });
  }

  void RunUntil(const std::function<bool()>& condition) {
    while (!condition()) SYNOD_CHECK(loop_.RunOneTurn(absl::Seconds(60)));
  }

  std::unique_ptr<ByteStream> ConnectPlain() {
    std::unique_ptr<ByteStream> plain;
    ConnectTcp(&loop_.context(), &resolver_, "127.0.0.1", acceptor_->port(), absl::Seconds(60),
               [&](auto stream) { plain = *std::move(stream); });
    RunUntil([&] { return plain != nullptr; });
    return plain;
  }

  void Connect() {
    handshaker_->Connect(ConnectPlain(), "own.example", context_,
                         [this](auto secured) { client_ = std::move(secured.value().stream); });
    RunUntil([this] { return client_ != nullptr && server_ != nullptr; });
  }

  // Offers the next bytes, from new memory and cut in new places.
  IoResult WriteSome() {
    const std::string copy = data_.substr(written_, random_.Between(1, 600'000));
    std::vector<std::string_view> pieces;
    for (size_t at = 0; at < copy.size(); at += pieces.back().size())
      pieces.push_back(std::string_view(copy).substr(at, random_.Below(random_.Below(2) == 0 ? 20 : 40'000)));
    const IoResult result = client_->Write(pieces);
    written_ += result.bytes;
    return result;
  }

  // With buffers from one byte to many records.
  std::error_code ReadSome() {
    std::string buffer(size_t{1} << random_.Below(20), '\0');
    std::optional<IoResult> result;
    if (random_.Below(2) == 0) {
      server_->AsyncRead(absl::MakeSpan(buffer), [&](IoResult read) { result = read; });
    } else {
      server_->WaitReadable([&] { result = server_->Read(absl::MakeSpan(buffer)); });
    }
    RunUntil([&] { return result.has_value(); });
    received_.append(buffer, 0, result->bytes);
    return result->error;
  }

  process::Loop loop_;
  process::NameResolver resolver_{&loop_.context()};
  const std::shared_ptr<tls::Context> context_ = SelfSignedContext();
  std::unique_ptr<TlsHandshaker> handshaker_ = TlsHandshaker::Create(&loop_, {.timeout = absl::Seconds(60)});
  std::unique_ptr<Acceptor> acceptor_;
  std::vector<absl::Status> accepted_;
  std::unique_ptr<ByteStream> client_, server_;
  Random random_{1};
  const std::string data_ = Payload().substr(0, 12 << 20);
  size_t written_ = 0;
  std::string received_;
};

TEST_F(TlsStreamTest, ExactlyTheCountedBytesArrive) {
  Connect();
  for (int round = 0; round < 3; ++round) {
    while (received_.size() < written_ / 8) ASSERT_FALSE(ReadSome());
    while (written_ < data_.size() && WriteSome().bytes > 0) {
    }
  }
  client_->Close();
  EXPECT_TRUE(WriteSome().error || written_ == data_.size());
  std::error_code end;
  while (!end) end = ReadSome();
  EXPECT_EQ(end, asio::error::eof);
  EXPECT_EQ(received_.size(), written_);
  EXPECT_TRUE(data_.starts_with(received_));
}

TEST_F(TlsStreamTest, WritesEverythingAndReadsAfterShutdown) {
  Connect();
  std::vector<std::string_view> pieces;
  for (size_t at = 0; at < data_.size(); at += pieces.back().size())
    pieces.push_back(std::string_view(data_).substr(at, pieces.size() < 200 ? pieces.size() % 3 : 50'000));
  client_->AsyncWriteAll(absl::MakeSpan(pieces), [this](std::error_code error) {
    EXPECT_FALSE(error);
    client_->ShutdownWrite();
  });
  while (!ReadSome()) {
  }
  EXPECT_TRUE(received_ == data_);
  std::swap(client_, server_);
  received_.clear();
  ASSERT_GT(WriteSome().bytes, 0u);
  while (received_.size() < written_) ASSERT_FALSE(ReadSome());
  EXPECT_TRUE(data_.starts_with(received_));
}

TEST_F(TlsStreamTest, CloseCompletesAPendingRead) {
  Connect();
  loop_.Post([this] { server_->Close(); });
  EXPECT_TRUE(ReadSome());
}

// CVE-2026-73500
TEST_F(TlsStreamTest, SilentClientsAreLimitedAndTimedOut) {
  handshaker_ = TlsHandshaker::Create(&loop_, {.timeout = absl::Hours(1), .pending_per_address_max = 1});
  const auto first = ConnectPlain(), second = ConnectPlain();
  RunUntil([this] { return accepted_.size() == 1; });
  EXPECT_TRUE(absl::IsResourceExhausted(accepted_[0]));
  handshaker_ = TlsHandshaker::Create(&loop_, {.timeout = absl::Milliseconds(1)});
  const auto third = ConnectPlain();
  RunUntil([this] { return accepted_.size() == 2; });
  EXPECT_TRUE(absl::IsDeadlineExceeded(accepted_[1]));
  EXPECT_EQ(handshaker_->pending(), 0u);
}

}  // namespace
}  // namespace synod::net
