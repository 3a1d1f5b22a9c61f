#include "broker/model/buffer_loan.h"

#include <atomic>
#include <functional>
#include <string>
#include <utility>

namespace synod::broker {
namespace {

thread_local BufferLoan* innermost_loan = nullptr;
std::atomic<size_t> borrowed_bytes = 0;

bool LiesWithin(std::string_view range, std::string_view buffer) {
  const std::less_equal<> not_after;
  return not_after(buffer.data(), range.data()) &&
         not_after(range.data() + range.size(), buffer.data() + buffer.size());
}

}  // namespace

BufferLoan::BufferLoan(OwnedBytes buffer) : buffer_(std::move(buffer)), outer_(std::exchange(innermost_loan, this)) {}

BufferLoan::~BufferLoan() { innermost_loan = outer_; }

OwnedBytes BufferLoan::Borrow(std::string_view range) {
  BufferLoan* const loan = innermost_loan;
  if (loan == nullptr || range.size() < kMinRangeBytes || !LiesWithin(range, loan->buffer_.bytes)) return {};
  if (!loan->taken()) {
    const size_t size = loan->buffer_.bytes.size();
    if (size > kMaxBufferBytes || borrowed_bytes + size > kMaxBorrowedBytes) return {};
    borrowed_bytes += size;
    loan->borrowed_.reset(range.data(),
                          [buffer = loan->buffer_](const void*) { borrowed_bytes -= buffer.bytes.size(); });
  }
  return {loan->borrowed_, range};
}

OwnedBytes BufferLoan::BorrowOrCopy(std::string_view range) {
  if (OwnedBytes borrowed = Borrow(range); borrowed.owner != nullptr) return borrowed;
  const auto copy = std::make_shared<const std::string>(range);
  return {copy, *copy};
}

}  // namespace synod::broker
