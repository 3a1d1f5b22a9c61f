// Connections and their set, over a stream that is not TCP.
#include "coordinator/runtime/net/buffered_connection.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "coordinator/runtime/net/connection_set.h"
#include "tests/support/fake_stream.h"

namespace synod::net {
namespace {

using synod::testing::FakeStream;

// Echoes each line. Stops reading while it has too much output, and closes after the line "quit".
class LineEcho final : public BufferedConnection {
 public:
  static constexpr size_t kMaxOutputBytes = 32;

  using BufferedConnection::BufferedConnection;

  void Send(std::string_view bytes) {
    output_ += bytes;
    peak_output_bytes = std::max(peak_output_bytes, output_.size());
    ScheduleFlush();
  }

  size_t peak_output_bytes = 0;
  int deadlines = 0;
  std::optional<std::error_code> closed_with;

 private:
  bool WantsInput() const override { return !quit_ && output_.size() < kMaxOutputBytes; }
  absl::Span<char> InputBuffer(absl::Span<char> shared) override { return shared; }
  void OnInput(absl::Span<char> buffer, size_t bytes) override {
    for (const char c : buffer.first(bytes)) {
      line_ += c;
      if (c != '\n' || quit_) continue;
      quit_ = line_ == "quit\n";
      Send(std::exchange(line_, {}));
    }
  }
  void BeforeWrite(absl::Duration) override {}
  size_t PendingOutput(absl::Span<std::string_view> pieces) override {
    size_t count = 0;
    for (; 2 * count < output_.size() && count < pieces.size(); ++count) {
      pieces[count] = std::string_view(output_).substr(2 * count, 2);
    }
    return count;
  }
  void OnWritten(size_t bytes) override { output_.erase(0, bytes); }
  void AfterWrite() override {
    if (quit_ && output_.empty()) CloseGracefully();
  }
  void OnDeadline(absl::Duration) override { ++deadlines; }
  void OnClosed(std::error_code error) override {
    EXPECT_FALSE(closed_with.has_value());
    closed_with = error;
  }

  std::string line_;
  std::string output_;
  bool quit_ = false;
};

class SteppedClock final : public Clock {
 public:
  absl::Duration Monotonic() const override { return now; }
  int64_t WallMillis() const override { return 0; }
  absl::Duration now;
};

class BufferedConnectionTest : public ::testing::Test {
 protected:
  BufferedConnectionTest() {
    auto stream = std::make_unique<FakeStream>(&loop_);
    stream_ = stream.get();
    echo_ = std::make_shared<LineEcho>(std::move(stream));
    connections_.Add(echo_, absl::InfiniteDuration());
  }
  void Settle() { synod::testing::RunUntilIdle(&loop_); }

  process::Loop loop_;
  SteppedClock clock_;
  ConnectionSet<LineEcho> connections_{&loop_, &clock_, absl::ZeroDuration()};
  FakeStream* stream_;
  std::shared_ptr<LineEcho> echo_;
};

TEST_F(BufferedConnectionTest, PartialReadsAndWritesLoseNothingAndASlowReaderPausesInput) {
  std::string lines;
  for (int i = 0; i < 200; ++i) lines += "line " + std::to_string(i) + "\n";
  stream_->Deliver(lines);
  Settle();
  EXPECT_EQ(stream_->output(), lines);
  EXPECT_GE(echo_->peak_output_bytes, LineEcho::kMaxOutputBytes);
  EXPECT_LT(echo_->peak_output_bytes, LineEcho::kMaxOutputBytes + 10);
}

TEST_F(BufferedConnectionTest, AReadThatNeedsWritabilityResumesWithoutNewInput) {
  stream_->SetOutputRoom(0);
  stream_->Deliver("ping\n");
  Settle();
  EXPECT_EQ(stream_->unread_bytes(), 5u);
  stream_->SetOutputRoom(100);
  Settle();
  EXPECT_EQ(stream_->output(), "ping\n");
}

TEST_F(BufferedConnectionTest, TheOutputOfOneIterationIsOfferedInOneWrite) {
  loop_.Post([this] { echo_->Send("first "); });
  loop_.Post([this] { echo_->Send("second"); });
  Settle();
  EXPECT_EQ(stream_->first_offer(), "first second");
  EXPECT_EQ(stream_->output(), "first second");
}

TEST_F(BufferedConnectionTest, AGracefulCloseWaitsForTheLastOutput) {
  stream_->SetOutputRoom(2);
  stream_->Deliver("quit\n");
  Settle();
  EXPECT_FALSE(stream_->shut_down());
  stream_->SetOutputRoom(100);
  Settle();
  EXPECT_EQ(stream_->output(), "quit\n");
  EXPECT_TRUE(stream_->shut_down() && stream_->closed());
  EXPECT_EQ(echo_->closed_with, std::error_code());
}

TEST_F(BufferedConnectionTest, TheEndOfInputClosesAndReleasesTheConnection) {
  stream_->EndInput();
  Settle();
  EXPECT_EQ(echo_->closed_with, std::error_code(asio::error::eof));
  EXPECT_EQ(connections_.size(), 0u);
  EXPECT_EQ(echo_.use_count(), 1);
}

TEST_F(BufferedConnectionTest, TheEarliestDeadlineFiresOnce) {
  for (const int seconds : {20, 10, 30}) echo_->SetDeadline(absl::Seconds(seconds));
  clock_.now = absl::Seconds(9);
  ASSERT_TRUE(loop_.RunOneTurn(absl::Seconds(30)));
  EXPECT_EQ(echo_->deadlines, 0);
  clock_.now = absl::Seconds(10);
  ASSERT_TRUE(loop_.RunOneTurn(absl::Seconds(30)));
  EXPECT_EQ(echo_->deadlines, 1);
  clock_.now = absl::Seconds(60);
  Settle();
  EXPECT_EQ(echo_->deadlines, 1);
}

TEST_F(BufferedConnectionTest, StopWritesWhatFitsAndIgnoresLaterOutput) {
  echo_->Send("a");
  connections_.Stop();
  echo_->Send("b");
  Settle();
  EXPECT_EQ(stream_->output(), "a");
  EXPECT_TRUE(stream_->closed());
  EXPECT_EQ(echo_.use_count(), 1);
}

}  // namespace
}  // namespace synod::net
