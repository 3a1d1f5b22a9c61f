#include "broker/frontdoor/frame_reader.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "broker/model/receive_buffer.h"
#include "coordinator/base/random.h"

namespace synod::broker::frontdoor {
namespace {

constexpr size_t kMax = 8 << 20;

std::string Frame(std::string_view content) {
  std::string frame;
  for (int shift = 24; shift >= 0; shift -= 8) frame.push_back(static_cast<char>(content.size() >> shift));
  return frame.append(content);
}

// Gives the reader `stream` in pieces of at most `piece` bytes, and returns the frames. `patience`: one in so many is
// not taken at once.
std::vector<std::string> Cut(std::string_view stream, size_t piece, uint64_t patience, size_t* held_max) {
  FrameReader reader(kMax);
  Random random(piece);
  std::vector<char> scratch(64 << 10);
  std::vector<OwnedBytes> kept;  // read only at the end: a shared buffer must not change
  const auto take = [&](bool all) {
    while (const std::optional<std::string_view> frame = reader.Front()) {
      if (!all && patience > 0 && random.OneIn(patience)) return;
      ReceiveBuffer buffer(reader.ShareableBuffer());
      kept.push_back(buffer.Share(*frame).Keep());
      EXPECT_TRUE(buffer.shared() || patience > 0 || frame->size() <= scratch.size());
      reader.Pop();
    }
  };
  while (!stream.empty()) {
    const absl::Span<char> room = reader.Room(absl::MakeSpan(scratch));
    const size_t bytes = std::min({room.size(), piece, stream.size()});
    std::copy_n(stream.begin(), bytes, room.begin());
    stream.remove_prefix(bytes);
    reader.Received(room, bytes);
    take(false);
    reader.Keep();
    std::fill_n(scratch.begin(), std::min(bytes, scratch.size()), '!');  // another connection's bytes
    take(true);
    *held_max = std::max(*held_max, reader.held_bytes());
  }
  EXPECT_EQ(reader.held_bytes(), 0u);
  std::vector<std::string> frames;
  for (const OwnedBytes& frame : kept) frames.emplace_back(frame.bytes);
  return frames;
}

TEST(FrameReader, CutsTheSameFramesWhateverThePieces) {
  std::vector<std::string> frames = {
      "", "a", std::string(70'000, 'b'), std::string(400'000, 'c'), "", std::string(16'000, 'd')};
  for (int i = 0; i < 200; ++i)
    frames.emplace_back(static_cast<size_t>(i * 37 % 1000), static_cast<char>('e' + i % 20));
  std::string stream;
  for (const std::string& frame : frames) stream += Frame(frame);
  for (const size_t piece : {3, 4, 5, 1000, 16'384, 65'536, 1'000'000, 10'000'000}) {
    for (const uint64_t patience : {0, 3}) {
      size_t held = 0;
      ASSERT_EQ(Cut(stream, piece, patience, &held), frames) << piece;
      EXPECT_LE(held, 400'004u + (64 << 10));
    }
  }
}

TEST(FrameReader, LargeFramesAreReceivedWhereTheyAreRead) {
  FrameReader reader(kMax);
  std::vector<char> scratch(64 << 10);
  const std::string stream = Frame(std::string(1 << 20, 'x'));
  absl::Span<char> room = reader.Room(absl::MakeSpan(scratch));
  EXPECT_EQ(room.data(), scratch.data());
  std::copy_n(stream.begin(), room.size(), room.begin());
  reader.Received(room, room.size());
  EXPECT_FALSE(reader.Front().has_value());
  reader.Keep();
  room = reader.Room(absl::MakeSpan(scratch));
  EXPECT_NE(room.data(), scratch.data());
  EXPECT_EQ(room.size(), stream.size() - scratch.size()) << "all that is missing";
}

TEST(FrameReader, SizesOutOfBoundsBreakTheStream) {
  for (const std::string_view size :
       {std::string_view("\xff\xff\xff\xff", 4), std::string_view("\x00\x80\x00\x01", 4)}) {
    FrameReader reader(kMax);
    std::string bytes = Frame("good") + std::string(size) + "rest";
    reader.Received(absl::MakeSpan(bytes), bytes.size());
    EXPECT_EQ(reader.Front(), "good");
    EXPECT_FALSE(reader.broken());
    reader.Pop();
    EXPECT_EQ(reader.Front(), std::nullopt);
    EXPECT_TRUE(reader.broken());
  }
}

}  // namespace
}  // namespace synod::broker::frontdoor
