// Escaping for terminals and logs, and the encodings of text files.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "coordinator/base/printable.h"
#include "coordinator/base/text_file.h"

namespace synod {
namespace {

TEST(PrintableTest, KeepsOrdinaryText) {
  for (const char* text : {"", "a b", "C:\\dir", "größe 日本 𝄞 שלום", "\xc2\xa0"}) EXPECT_EQ(Printable(text), text);
}

TEST(PrintableTest, EscapesWhatATerminalWouldActOn) {
  EXPECT_EQ(Printable(std::string("a\n\r\t\x1b[H\x7f\0z", 10)), R"(a\n\r\t\x1b[H\x7f\x00z)");
  EXPECT_EQ(Printable("\xc2\x9b \xe2\x80\xa8 \xef\xbb\xbf"), "\\u009b \\u2028 \\ufeff");
  EXPECT_EQ(Printable("\xe2\x80\xae.\xe2\x80\xac \xe2\x81\xa6.\xe2\x81\xa9"), "\\u202e.\\u202c \\u2066.\\u2069");
  EXPECT_EQ(Printable("\x9b \xc0\x8a \xe2\x80"), R"(\x9b \xc0\x8a \xe2\x80)");
  EXPECT_EQ(Printable("a\n\tb\r", "\n\t"), "a\n\tb\\r");
}

TEST(TextFileTest, SkipsOneLeadingByteOrderMark) {
  EXPECT_EQ(*SkipByteOrderMark("\xef\xbb\xbfx=\xef\xbb\xbf"), "x=\xef\xbb\xbf");
  for (const char* text : {"", "x", "x=1", "\xef\xbb", "\xff"}) EXPECT_EQ(*SkipByteOrderMark(text), text);
  EXPECT_TRUE(SkipByteOrderMark(std::string_view("\0\1\0\2", 4)).ok());
}

TEST(TextFileTest, NamesWideEncodings) {
  using namespace std::string_view_literals;
  const auto error = [](std::string_view text) { return SkipByteOrderMark(text).status().ToString(); };
  for (const std::string_view text : {"\xff\xfex\0"sv, "\xfe\xff\0x"sv, "x\0=\0"sv, "\0x\0="sv, "7\0"sv})
    EXPECT_THAT(error(text), ::testing::HasSubstr("encoded as UTF-16; save it as UTF-8"));
  for (const std::string_view text : {"\xff\xfe\0\0x\0\0\0"sv, "\0\0\xfe\xff\0\0\0x"sv})
    EXPECT_THAT(error(text), ::testing::HasSubstr("UTF-32"));
}

}  // namespace
}  // namespace synod
