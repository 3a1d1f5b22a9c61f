// What a broker's configuration can refer to outside its file.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "absl/status/statusor.h"

namespace synod::broker::server {

// By default there are no variables and no files.
struct Surroundings {
  std::function<std::optional<std::string>(const std::string& name)> variable = [](const std::string&) {
    return std::optional<std::string>();
  };
  // The error names the path.
  std::function<absl::StatusOr<std::string>(const std::string& path)> read_file = [](const std::string& path) {
    return absl::StatusOr<std::string>(absl::NotFoundError(path + ": cannot be read"));
  };
};

}  // namespace synod::broker::server
