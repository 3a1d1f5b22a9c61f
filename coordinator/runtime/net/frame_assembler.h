// Finds the large frames in the input of a stream, and gives each a buffer of its own.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/types/span.h"
#include "coordinator/runtime/net/frame_source.h"

namespace synod::net {

// The sink gets every byte once and in order, whatever the sizes claim. One thread.
class FrameAssembler {
 public:
  static constexpr size_t kFrameBytesMin = 16 << 10;

  class Sink {
   public:
    virtual ~Sink() = default;
    virtual void OnInput(std::string bytes) = 0;
    virtual void OnFrame(WholeFrame frame) = 0;
  };

  explicit FrameAssembler(Sink* sink) : sink_(sink) {}

  // What the frame that is being assembled lacks. Empty: there is none.
  absl::Span<char> room() const { return {frame_.bytes.get() + filled_, frame_.size - filled_}; }
  // So many bytes were received into room().
  void Filled(size_t bytes);
  // Other input. Larger frames than `frame_bytes_max` are passed on as they come. REQUIRES: room() is empty.
  void Add(std::string_view bytes, size_t frame_bytes_max);
  // Passes on the part of the frame that it has, and the rest as it comes.
  void GiveUp();
  uint64_t frames_begun() const { return frames_begun_; }

 private:
  Sink* const sink_;
  WholeFrame frame_;
  size_t filled_ = 0;
  size_t to_pass_ = 0;  // of a frame that is not assembled
  uint32_t claimed_ = 0;
  size_t size_bytes_ = 0;  // that claimed_ has so far
  uint64_t frames_begun_ = 0;
};

}  // namespace synod::net
