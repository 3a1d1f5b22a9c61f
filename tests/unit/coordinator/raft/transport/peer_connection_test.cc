// A peer connection over a stream that is not TCP.
#include "coordinator/raft/transport/peer_connection.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "tests/support/fake_stream.h"

namespace synod::transport {
namespace {

struct FrameRecorder : PeerConnection::Owner {
  void OnFrame(PeerConnection*, const Frame& frame) override { payloads.emplace_back(frame.payload); }
  void OnClosed(PeerConnection*, const absl::Status& why) override { closed_with = why; }
  std::vector<std::string> payloads;
  absl::Status closed_with;
};

TEST(PeerConnectionTest, FramesSurvivePartialReadsAndWrites) {
  process::Loop loop;
  FrameRecorder recorder;
  auto owned = std::make_unique<synod::testing::FakeStream>(&loop);
  synod::testing::FakeStream* stream = owned.get();
  const ConnectionLimits limits{.handshake_timeout = absl::Hours(1)};
  auto connection = std::make_shared<PeerConnection>(&loop.context(), std::move(owned), limits, &recorder);
  connection->Start();
  const std::vector<std::string> payloads = {"urgent", std::string(150, 'x')};
  EncodeRefused(payloads[1], connection->lane(Lane::kSnapshot));
  EncodeRefused(payloads[0], connection->lane(Lane::kUrgent));
  connection->Flush();
  synod::testing::RunUntilIdle(&loop);
  EXPECT_EQ(connection->queued_bytes(), 0u);

  stream->Deliver(stream->output());
  stream->EndInput();
  synod::testing::RunUntilIdle(&loop);
  EXPECT_EQ(recorder.payloads, payloads);
  EXPECT_EQ(recorder.closed_with, absl::UnavailableError("the peer closed the connection"));
}

}  // namespace
}  // namespace synod::transport
