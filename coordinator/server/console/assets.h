// The files that are compiled into the server. scripts/cmake/console.cmake generates the table.
#pragma once

#include <span>
#include <string_view>

namespace synod::console {

inline constexpr std::string_view kIndexAsset = "/ui/index.html";
inline constexpr std::string_view kOpenApiAsset = "/api/v1/openapi.yaml";

struct Asset {
  std::string_view path;  // of its URL: one of the above, or "/ui/assets/NAME"
  std::string_view content_type;
  std::string_view bytes;
};

std::span<const Asset> Assets();

}  // namespace synod::console
