#include "coordinator/server/frontdoor/commands/escape.h"

#include <gtest/gtest.h>

#include "coordinator/server/frontdoor/commands/json_text.h"

namespace synod::frontdoor::commands {
namespace {

TEST(EscapeControlsTest, OrdinaryTextIsUnchanged) { EXPECT_EQ(EscapeControls("/a b/ü/語\\"), "/a b/ü/語\\"); }

TEST(EscapeControlsTest, ControlsAndInvalidBytesAreReplaced) {
  EXPECT_EQ(EscapeControls("\n\x1b[2J\x7f\xc2\x9b"), "\\u000a\\u001b[2J\\u007f\\u009b");
  EXPECT_EQ(EscapeControls("a\xe2\x80\xa8z\xff"), "a\\u2028z\xef\xbf\xbd");
}

TEST(EscapeControlsTest, JsonKeepsItsValue) {
  const std::string path = "/a\xc2\x9b\n";
  const std::string text = JsonText(nlohmann::ordered_json(path));
  EXPECT_EQ(text, "\"/a\\u009b\\n\"");
  EXPECT_EQ(nlohmann::ordered_json::parse(text), path);
}

}  // namespace
}  // namespace synod::frontdoor::commands
