// A file that lasts as long as a test.
#pragma once

#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <string>

#include "coordinator/base/check.h"

namespace synod::testing {

class TemporaryFile {
 public:
  explicit TemporaryFile(const std::string& text) {
    SYNOD_CHECK_EQ(close(mkstemp(path_.data())), 0);
    Replace(text);
  }
  ~TemporaryFile() { std::remove(path_.c_str()); }
  TemporaryFile(const TemporaryFile&) = delete;

  const std::string& path() const { return path_; }

  // A reader sees either all of the old text or all of the new.
  void Replace(const std::string& text) const {
    const std::string next = path_ + ".new";
    std::ofstream(next) << text;
    SYNOD_CHECK_EQ(std::rename(next.c_str(), path_.c_str()), 0);
  }

 private:
  std::string path_ = ::testing::TempDir() + "synod_XXXXXX";
};

}  // namespace synod::testing
