#include "coordinator/runtime/net/frame_assembler.h"

#include <algorithm>
#include <utility>

namespace synod::net {

void FrameAssembler::Filled(size_t bytes) {
  filled_ += bytes;
  if (filled_ < frame_.size) return;
  filled_ = 0;
  sink_->OnFrame(std::exchange(frame_, {}));
}

void FrameAssembler::Add(std::string_view bytes, size_t frame_bytes_max) {
  constexpr size_t kSizeBytes = sizeof claimed_;
  for (size_t at = 0; at < bytes.size();) {
    if (const size_t passed = std::min(to_pass_, bytes.size() - at); passed > 0) {
      to_pass_ -= passed;
      at += passed;
      continue;
    }
    claimed_ = claimed_ << 8 | static_cast<uint8_t>(bytes[at++]);
    if (++size_bytes_ < kSizeBytes) continue;
    size_bytes_ = 0;
    const size_t size = kSizeBytes + claimed_;
    // In the first case, a part of the size has been passed on.
    if (at < kSizeBytes || size < kFrameBytesMin || size > frame_bytes_max) {
      to_pass_ = claimed_;
      continue;
    }
    if (at > kSizeBytes) sink_->OnInput(std::string(bytes.substr(0, at - kSizeBytes)));
    bytes.remove_prefix(std::exchange(at, 0) - kSizeBytes);
    frame_ = {std::unique_ptr<char[]>(new char[size]), size};  // make_unique would clear it
    ++frames_begun_;
    const size_t copied = bytes.copy(frame_.bytes.get(), size);
    bytes.remove_prefix(copied);
    Filled(copied);
  }
  if (!bytes.empty()) sink_->OnInput(std::string(bytes));
}

void FrameAssembler::GiveUp() {
  if (room().empty()) return;
  to_pass_ = room().size();
  sink_->OnInput(std::string(frame_.bytes.get(), std::exchange(filled_, 0)));
  frame_ = {};
}

}  // namespace synod::net
