// Counts the znodes of an import that need the same warning.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "coordinator/cli/progress.h"

namespace synod::cli {

struct ZnodeTally {
  uint64_t count = 0;
  std::string first;

  void Add(const std::string& text) {
    if (count++ == 0) first = text;
  }
  void Tell(absl::string_view what, std::vector<std::string>* warnings) const {
    if (count > 0) warnings->push_back(absl::StrCat(Grouped(count), " znodes ", what, "; the first is ", first));
  }
};

}  // namespace synod::cli
