// The parameter type of a function that may keep bytes after it returns.
#pragma once

#include <concepts>
#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace synod {

// `bytes` stay valid and unchanged while `owner` is held, on any thread. Without an owner they are valid only during
// the call, and whoever needs them longer copies them.
struct OwnedBytes {
  static constexpr size_t kMinKeptBytes = 32 << 10;  // fewer are cheaper to copy than to keep

  OwnedBytes() = default;
  OwnedBytes(std::shared_ptr<const void> holder, std::string_view view) : owner(std::move(holder)), bytes(view) {}
  template <std::convertible_to<std::string_view> Text>
  OwnedBytes(const Text& view) : bytes(view) {}  // NOLINT(google-explicit-constructor): as for std::string_view

  OwnedBytes substr(size_t from, size_t size = std::string_view::npos) const {
    return {owner, bytes.substr(from, size)};
  }
  // The same bytes with an owner: a copy if they have none.
  OwnedBytes Keep() const {
    if (owner != nullptr) return *this;
    const auto copy = std::make_shared<const std::string>(bytes);
    return {copy, *copy};
  }

  std::shared_ptr<const void> owner;
  std::string_view bytes;
};

}  // namespace synod
