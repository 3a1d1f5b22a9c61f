#include "broker/model/receive_buffer.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace synod::broker {
namespace {

OwnedBytes BufferOf(size_t bytes) { return OwnedBytes(std::string(bytes, 'x')).Keep(); }

TEST(ReceiveBuffer, ARangeKeepsItsBuffer) {
  OwnedBytes range;
  std::weak_ptr<const void> alive;
  {
    const OwnedBytes whole = BufferOf(1 << 20);
    alive = whole.owner;
    ReceiveBuffer buffer(whole);
    range = buffer.Share(whole.bytes.substr(7)).Keep();
    EXPECT_EQ(range.bytes.data(), whole.bytes.data() + 7);
    EXPECT_TRUE(buffer.shared());
  }
  EXPECT_FALSE(alive.expired());
  range = {};
  EXPECT_TRUE(alive.expired());
}

TEST(ReceiveBuffer, OnlyLargeRangesWithinAModerateBufferAreShared) {
  const OwnedBytes all = BufferOf(1 << 20);
  const OwnedBytes whole = all.substr(1, 100'000);
  ReceiveBuffer buffer(whole);
  for (const std::string_view range : {all.bytes.substr(0, 100'000), all.bytes.substr(2, 100'000),
                                       whole.bytes.substr(0, OwnedBytes::kMinKeptBytes - 1)}) {
    EXPECT_EQ(buffer.Share(range).owner, nullptr);
    EXPECT_EQ(buffer.Share(range).bytes.data(), range.data());
  }
  const OwnedBytes huge = BufferOf(ReceiveBuffer::kMaxBufferBytes + 1);
  EXPECT_EQ(ReceiveBuffer(huge).Share(huge.bytes).owner, nullptr);
  EXPECT_FALSE(buffer.shared());
  EXPECT_NE(buffer.Share(whole.bytes).owner, nullptr);
}

TEST(ReceiveBuffer, EachWholeBufferCountsOnceTowardsTheLimit) {
  const OwnedBytes whole = BufferOf(ReceiveBuffer::kMaxBufferBytes);
  const auto share = [&] {
    ReceiveBuffer buffer(whole);
    const OwnedBytes first = buffer.Share(whole.bytes);
    return buffer.Share(whole.bytes.substr(0, OwnedBytes::kMinKeptBytes)).owner;
  };
  std::vector<std::shared_ptr<const void>> held(ReceiveBuffer::kMaxSharedBytes / ReceiveBuffer::kMaxBufferBytes);
  for (auto& owner : held) owner = share();
  EXPECT_NE(held.back(), nullptr);
  EXPECT_EQ(share(), nullptr);
  held.pop_back();
  EXPECT_NE(share(), nullptr);
}

}  // namespace
}  // namespace synod::broker
