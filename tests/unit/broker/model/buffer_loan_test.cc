#include "broker/model/buffer_loan.h"

#include <gtest/gtest.h>

#include <future>
#include <string>
#include <vector>

namespace synod::broker {
namespace {

OwnedBytes BufferOf(size_t bytes) { return BufferLoan::BorrowOrCopy(std::string(bytes, 'x')); }

TEST(BufferLoan, ARangeKeepsItsBufferAfterTheLoan) {
  OwnedBytes range;
  std::weak_ptr<const void> alive;
  {
    const OwnedBytes buffer = BufferOf(1 << 20);
    alive = buffer.owner;
    const BufferLoan loan(buffer);
    range = BufferLoan::BorrowOrCopy(buffer.bytes.substr(7));
    EXPECT_EQ(range.bytes.data(), buffer.bytes.data() + 7);
    EXPECT_TRUE(loan.taken());
  }
  EXPECT_FALSE(alive.expired());
  EXPECT_EQ(BufferLoan::Borrow(range.bytes).owner, nullptr);
  range = {};
  EXPECT_TRUE(alive.expired());
}

TEST(BufferLoan, OnlyLargeRangesOfTheInnermostLoanOfThisThreadAreBorrowed) {
  const OwnedBytes all = BufferOf(1 << 20);
  const std::string_view offered = all.bytes.substr(1, 100'000);
  const BufferLoan loan({all.owner, offered});
  for (const std::string_view range :
       {all.bytes.substr(0, 100'000), all.bytes.substr(2, 100'000), offered.substr(0, BufferLoan::kMinRangeBytes - 1)})
    EXPECT_EQ(BufferLoan::Borrow(range).owner, nullptr);
  EXPECT_EQ(std::async(std::launch::async, BufferLoan::Borrow, offered).get().owner, nullptr);
  {
    const OwnedBytes huge = BufferOf(BufferLoan::kMaxBufferBytes + 1);
    const BufferLoan inner(huge);
    EXPECT_EQ(BufferLoan::Borrow(offered).owner, nullptr);
    EXPECT_EQ(BufferLoan::Borrow(huge.bytes).owner, nullptr);
  }
  EXPECT_FALSE(loan.taken());
  EXPECT_NE(BufferLoan::Borrow(offered).owner, nullptr);
}

TEST(BufferLoan, WholeBuffersCountTowardsTheLimit) {
  const OwnedBytes buffer = BufferOf(BufferLoan::kMaxBufferBytes);
  const auto borrow = [&] {
    const BufferLoan loan(buffer);
    return BufferLoan::Borrow(buffer.bytes.substr(0, BufferLoan::kMinRangeBytes)).owner;
  };
  std::vector<std::shared_ptr<const void>> held(BufferLoan::kMaxBorrowedBytes / BufferLoan::kMaxBufferBytes);
  for (auto& owner : held) owner = borrow();
  EXPECT_NE(held.back(), nullptr);
  EXPECT_EQ(borrow(), nullptr);
  held.pop_back();
  EXPECT_NE(borrow(), nullptr);
}

}  // namespace
}  // namespace synod::broker
