// What the lint tests read from the checkout.
#pragma once

#include <string>
#include <vector>

#include "tests/lint/lint.h"
#include "tests/support/places.h"

namespace synod::lint {

inline const DependencyTable& Dependencies() {
  static const auto* const kTable = [] {
    std::vector<SourceFile> files = LoadTree(SourceDirectory(), "coordinator", {"CMakeLists.txt"});
    for (SourceFile& file : LoadTree(SourceDirectory(), "broker", {"CMakeLists.txt"})) files.push_back(std::move(file));
    return new DependencyTable(ReadDependencyTable(files));
  }();
  return *kTable;
}

}  // namespace synod::lint
