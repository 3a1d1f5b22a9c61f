#include "coordinator/runtime/auth/kerberos_names.h"

#include <gtest/gtest.h>

namespace synod::auth {
namespace {

std::string Mapped(std::string_view rules, std::string_view principal) {
  return AuthToLocal::Parse(rules, "OWN").value().ShortName(principal).value_or("refused");
}

TEST(AuthToLocal, StripsOnlyTheOwnRealmByDefault) {  // A10
  EXPECT_EQ(Mapped("", "admin/host@OWN"), "admin");
  for (const char* name : {"admin@OTHER", "admin@own", "admin@", "@OWN", "a/b/c@OWN", "a@OTHER@OWN"}) {
    EXPECT_EQ(Mapped("DEFAULT", name), "refused") << name;
  }
}

TEST(AuthToLocal, TheFirstRuleThatAppliesDecides) {
  constexpr char kRules[] =
      "RULE:[2:$1;$2](^.*;admin$)s/;admin$//, RULE:[1:$1@$0](.*@AD)s/(.)(.*)@AD/$2\\$$1//L\n"
      "RULE:[2:$2]s/o/0/g/U RULE:[1:$1@$0](.*@KEPT) DEFAULT";
  EXPECT_EQ(Mapped(kRules, "joe/admin@OTHER"), "joe");
  EXPECT_EQ(Mapped(kRules, "Joe@AD"), "oe$j");
  EXPECT_EQ(Mapped(kRules, "joe/foo@OWN"), "F00");
  EXPECT_EQ(Mapped(kRules, "joe@OWN"), "joe");
  EXPECT_EQ(Mapped(kRules, "joe@AD.EVIL"), "refused");
  EXPECT_EQ(Mapped(kRules, "joe@KEPT"), "refused");
}

TEST(AuthToLocal, RefusesRulesThatCannotWork) {
  for (const char* rules : {"default", "RULE:[:$1]", "RULE:[1:$2]", "RULE:[1:$]", "RULE:[1:$1]([)",
                            "RULE:[1:$1]s/a/$1/", "RULE:[1:$1]([a-z&&[^k]])"}) {
    EXPECT_FALSE(AuthToLocal::Parse(rules, "OWN").ok()) << rules;
  }
}

}  // namespace
}  // namespace synod::auth
