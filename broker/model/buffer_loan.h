// Lets the queues on the write path keep a receive buffer instead of copying records out of it. The layers between
// them pass plain views, and behave the same with and without a loan.
#pragma once

#include <cstddef>
#include <memory>
#include <string_view>

namespace synod::broker {

// Bytes that stay valid and unchanged while `owner` is held. Any thread.
struct OwnedBytes {
  std::shared_ptr<const void> owner;
  std::string_view bytes;
};

// Offers a buffer to the calls that its thread makes during its lifetime. A local variable; the innermost one counts.
class BufferLoan {
 public:
  static constexpr size_t kMinRangeBytes = 32 << 10;  // a smaller range is cheaper to copy
  static constexpr size_t kMaxBufferBytes = 4 << 20;  // a larger buffer is cheaper to reuse than to allocate again
  // Of the process. A range keeps its whole buffer, which the queues' own limits do not count.
  static constexpr size_t kMaxBorrowedBytes = 64 << 20;

  explicit BufferLoan(OwnedBytes buffer);
  ~BufferLoan();
  BufferLoan(const BufferLoan&) = delete;
  BufferLoan& operator=(const BufferLoan&) = delete;

  // If so, the lender must never write to the buffer again.
  bool taken() const { return borrowed_ != nullptr; }

  // Empty if `range` is not on offer, or is outside the limits.
  static OwnedBytes Borrow(std::string_view range);
  static OwnedBytes BorrowOrCopy(std::string_view range);

 private:
  const OwnedBytes buffer_;
  BufferLoan* const outer_;
  mutable std::shared_ptr<const void> borrowed_;
};

}  // namespace synod::broker
