#include "broker/frontdoor/frame_reader.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "broker/protocol/headers.h"

namespace synod::broker::frontdoor {
namespace {

using protocol::kFrameSizeBytes;

// A frame that lacks less is received through scratch: what follows it comes with the same call.
constexpr size_t kDirectMin = 16 << 10;
// A buffer is made for the whole frame that is promised, but for at most so many times what came of it.
constexpr size_t kTrust = 32;

}  // namespace

size_t FrameReader::FrameBytes(std::string_view bytes) {
  if (bytes.size() < kFrameSizeBytes) return 0;
  const int32_t size = protocol::FrameSize(bytes);
  if (size < 0 || static_cast<size_t>(size) > frame_bytes_max_) {
    broken_ = true;
    return 0;
  }
  return kFrameSizeBytes + static_cast<size_t>(size);
}

absl::Span<char> FrameReader::Room(absl::Span<char> scratch) {
  const size_t frame = FrameBytes(held());
  const size_t have = held_bytes();
  if (frame < have + kDirectMin) return scratch;
  if (end_ == capacity_) Grow(1);
  return {buffer_.get() + end_, std::min(frame - have, capacity_ - end_)};
}

void FrameReader::Received(absl::Span<char> room, size_t bytes) {
  if (buffer_ != nullptr && room.data() == buffer_.get() + end_) {
    end_ += bytes;
  } else {
    fresh_ = {room.data(), bytes};
  }
}

void FrameReader::Adopt(std::shared_ptr<char[]> buffer, size_t bytes) {
  buffer_ = std::move(buffer);
  begin_ = 0;
  capacity_ = end_ = bytes;
}

std::optional<std::string_view> FrameReader::Front() {
  if (broken_) return std::nullopt;
  if (held_bytes() > 0) {
    if (held_bytes() < kFrameSizeBytes) Take(kFrameSizeBytes - held_bytes());
    const size_t frame = FrameBytes(held());
    if (frame > held_bytes()) Take(frame - held_bytes());
    if (frame == 0 || frame > held_bytes()) return std::nullopt;
    return held().substr(kFrameSizeBytes, frame - kFrameSizeBytes);
  }
  const size_t frame = FrameBytes(fresh_);
  if (frame == 0 || frame > fresh_.size()) return std::nullopt;
  return fresh_.substr(kFrameSizeBytes, frame - kFrameSizeBytes);
}

std::optional<int32_t> FrameReader::ClaimedSize() const {
  const std::string_view first = held_bytes() > 0 ? held() : fresh_;
  if (first.size() < kFrameSizeBytes) return std::nullopt;
  return protocol::FrameSize(first);
}

OwnedBytes FrameReader::ShareableBuffer() {
  if (held_bytes() == 0 || held_bytes() != FrameBytes(held())) return {};
  return {buffer_, {buffer_.get(), capacity_}};
}

void FrameReader::Pop() {
  if (held_bytes() == 0) return fresh_.remove_prefix(FrameBytes(fresh_));
  begin_ += FrameBytes(held());
  if (begin_ == end_) Release();
}

void FrameReader::Keep() {
  Take(fresh_.size());
  fresh_ = {};
}

void FrameReader::Take(size_t bytes) {
  bytes = std::min(bytes, fresh_.size());
  if (bytes == 0) return;
  if (capacity_ - end_ < bytes) Grow(bytes);
  std::memcpy(buffer_.get() + end_, fresh_.data(), bytes);
  end_ += bytes;
  fresh_.remove_prefix(bytes);
}

void FrameReader::Grow(size_t bytes) {
  const size_t have = held_bytes();
  if (have + bytes > capacity_) {
    const size_t frame = FrameBytes(have > 0 ? held() : fresh_);
    capacity_ = std::max(have + bytes, std::min(frame, (trusted_ ? kTrust : 2) * (have + bytes)));
    std::unique_ptr<char[]> larger(new char[capacity_]);  // not make_unique, which would clear it
    if (have > 0) std::memcpy(larger.get(), buffer_.get() + begin_, have);
    buffer_ = std::move(larger);
  } else {
    std::memmove(buffer_.get(), buffer_.get() + begin_, have);
  }
  begin_ = 0;
  end_ = have;
}

void FrameReader::Release() {
  buffer_.reset();
  capacity_ = begin_ = end_ = 0;
}

}  // namespace synod::broker::frontdoor
