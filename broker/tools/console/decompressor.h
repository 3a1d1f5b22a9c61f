// Decompresses a record batch piece by piece. A few kilobytes can expand to hundreds of megabytes, which a coordinator
// must not hold.
#pragma once

#include <memory>
#include <string_view>

namespace synod::console::topics {

class Decompressor {
 public:
  // `codec` is the number in the batch's attributes. Null if it is unknown. `input` must outlive the object.
  static std::unique_ptr<Decompressor> Create(int codec, std::string_view input);

  Decompressor() = default;
  Decompressor(const Decompressor&) = delete;
  virtual ~Decompressor() = default;

  // Valid until the next call. Empty at the end of the input and after an error.
  virtual std::string_view Next() = 0;
};

}  // namespace synod::console::topics
