#include "coordinator/runtime/net/frame_assembler.h"

#include <gtest/gtest.h>

#include <map>
#include <string>

#include "coordinator/base/random.h"

namespace synod::net {
namespace {

struct AssembledInput final : FrameAssembler::Sink {
  void OnInput(std::string bytes) override { all += bytes; }
  void OnFrame(WholeFrame frame) override {
    frames[all.size()] = frame.size;
    all.append(frame.bytes.get(), frame.size);
  }
  std::string all;
  std::map<size_t, size_t> frames;  // sizes by position
};

TEST(FrameAssembler, PassesEveryByteOnceAndOnlyTrueFramesWhole) {
  constexpr size_t kMax = 40'000;
  size_t assembled = 0;
  for (uint64_t seed = 0; seed < 100; ++seed) {
    Random random(seed);
    std::string input;
    std::map<size_t, size_t> large;
    for (int i = 0; i < 20; ++i) {
      const size_t size = random.Below(random.OneIn(2) ? 3 : 50'000);
      if (size + 4 >= FrameAssembler::kFrameBytesMin && size + 4 <= kMax) large[input.size()] = size + 4;
      for (const int shift : {24, 16, 8, 0}) input += static_cast<char>(size >> shift);
      input.append(size, static_cast<char>(i));
    }
    input += "\xff\xff\xff\xff a negative size";
    AssembledInput sink;
    FrameAssembler assembler(&sink);
    for (std::string_view rest = input; !rest.empty();) {
      if (random.OneIn(20)) assembler.GiveUp();
      const absl::Span<char> room = assembler.room();
      std::string_view piece = rest.substr(0, size_t{1} << random.Below(18));
      if (room.empty()) {
        assembler.Add(piece, kMax);
      } else {
        piece = piece.substr(0, room.size());
        assembler.Filled(piece.copy(room.data(), room.size()));
      }
      rest.remove_prefix(piece.size());
    }
    ASSERT_TRUE(sink.all == input) << "seed " << seed;
    for (const auto& [position, size] : sink.frames) ASSERT_EQ(large[position], size) << "seed " << seed;
    assembled += sink.frames.size();
  }
  EXPECT_GT(assembled, 200U);
}

}  // namespace
}  // namespace synod::net
