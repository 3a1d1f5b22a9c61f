#include "coordinator/runtime/auth/jaas.h"

#include <gtest/gtest.h>

namespace synod::auth {
namespace {

// The value of option x, or the error.
std::string ValueOfX(const std::string& options) {
  auto sections = ParseJaasFile("S { m required " + options + "; };", {{"a.b", "${c}"}});
  return sections.ok() ? sections->at("S")[0].options.at("x").Reveal() : std::string(sections.status().message());
}

TEST(Jaas, ReadsSectionsAndEntries) {  // A9
  auto sections = ParseJaasFile(
      "\xef\xbb\xbf// a comment\r\nServer{a.B REQUIRED /* { */ user_a=\"1\"\r\n \"user_b@c\" = true;\n"
      "c.D optional;};\"Other one\" {};");
  ASSERT_TRUE(sections.ok()) << sections.status();
  const std::vector<JaasEntry>& server = sections->at("Server");
  ASSERT_EQ(server.size(), 2u);
  EXPECT_EQ(server[0].module + " " + server[0].flag, "a.B required");
  EXPECT_EQ(server[0].options.at("user_b@c").Reveal(), "true");
  EXPECT_TRUE(sections->at("Other one").empty());
}

TEST(Jaas, ReadsValuesAsJavaDoes) {
  for (const auto& [options, value] : {std::pair{R"(x="a//b;'}")", "a//b;'}"},
                                       {R"(x='a"b')", "a\"b"},
                                       {R"(x="\"\\\t\q\101\351\477")", "\"\\\tqA\xc3\xa9'7"},
                                       {"x=a x=b-1.*$", "b-1.*$"},
                                       {R"(x="${a.b}${/}${{d}}${e")", "${c}/${{d}}${e"}}) {
    EXPECT_EQ(ValueOfX(options), value);
  }
  EXPECT_EQ(ParseJaasEntries("m required x=\"${a}\";")->at(0).options.at("x").Reveal(), "${a}");
}

TEST(Jaas, ErrorsGiveTheLineAndNoText) {  // A18
  EXPECT_EQ(ValueOfX("\r\n\rx=\"secret\n\""), "line 3: expected a closing quote on the same line");
  EXPECT_EQ(ValueOfX("x=/etc/secret"), "line 1: expected quotes around the value");
  EXPECT_EQ(ValueOfX("x=\"${secret}\""), "line 1: expected the name of a property that is set between ${ and }");
  for (const char* text : {"S {}", "S {}; S {};", "S { m; };", "S { m maybe; };", "# no comment", "S { m required"}) {
    EXPECT_FALSE(ParseJaasFile(text).ok()) << text;
  }
  for (const char* text : {"", "m required", "m required x;"}) EXPECT_FALSE(ParseJaasEntries(text).ok()) << text;
}

TEST(Jaas, FindsSystemPropertiesInJvmFlags) {
  EXPECT_TRUE(JvmProperties(" -Xmx1g -Da=1\n-Db -Da=c=d") == (JaasProperties{{"a", "c=d"}, {"b", ""}}));
}

}  // namespace
}  // namespace synod::auth
