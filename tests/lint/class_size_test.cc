#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/lint/lint.h"

namespace synod::lint {
namespace {

std::vector<SourceFile> SpreadClass(const std::string& second_folder) {
  return {{"broker/log/a.h", "namespace a {\nclass Big {\n  // one\n  struct Impl;\n};\n}  // namespace a\n"},
          {"broker/log/a.cc", "struct Big::Impl {\n  int x = '}';\n};\n\nBig::Result Free(int x) {\n  Big::F();\n}\n"},
          {second_folder + "/b.cc",
           "absl::StatusOr<Other::Result>\nBig::Impl::Run(int x) {\n  return {};\n}\nBig::~Big() = default;\n"}};
}

TEST(ClassSize, AddsUpTheDefinitionItsImplAndMembersInAllFiles) {
  EXPECT_THAT(CheckClassSizes(SpreadClass("broker/log"), 12), ::testing::IsEmpty());
  EXPECT_THAT(ToString(CheckClassSizes(SpreadClass("broker/log"), 11)),
              ::testing::HasSubstr("broker/log/Big:0: the class has 12 lines"));
}

TEST(ClassSize, ClassesOfTheSameNameInTwoFoldersAreCountedApart) {
  EXPECT_THAT(CheckClassSizes(SpreadClass("broker/group"), 7), ::testing::IsEmpty());
}

}  // namespace
}  // namespace synod::lint
