#include "coordinator/runtime/process/name_resolver.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/runtime/process/loop.h"
#include "tests/support/fake_name_server.h"

namespace synod::process {
namespace {

class NameResolverTest : public ::testing::Test {
 protected:
  // The first endpoint, or the error message.
  std::string Resolve(const std::string& host, absl::Duration timeout = absl::Hours(1)) {
    auto result = std::make_shared<std::string>();
    resolver_->Resolve(host, 7, timeout, [result](const absl::StatusOr<NameResolver::Endpoints>& found) {
      *result = found.ok() ? absl::StrCat(found->front().address().to_string(), ":", found->front().port())
                           : std::string(found.status().message());
    });
    EXPECT_EQ(*result, "") << "answered inside the call";
    while (result->empty() && loop_.RunOneTurn(absl::Seconds(20))) {
    }
    return *result;
  }

  synod::testing::FakeNameServer names_;
  Loop loop_;
  std::unique_ptr<NameResolver> resolver_ = std::make_unique<NameResolver>(&loop_.context(), names_.look_up());
};

TEST_F(NameResolverTest, AnAddressIsNotLookedUp) {
  EXPECT_EQ(Resolve("::1"), "::1:7");
  EXPECT_EQ(names_.asked("::1"), 0);
}

TEST_F(NameResolverTest, ANameThatHangsDelaysNoOtherAndIsLookedUpOnce) {
  names_.Hold("dead");
  for (int i = 0; i < 3; ++i)
    EXPECT_EQ(Resolve("dead", absl::ZeroDuration()), "cannot resolve dead: the name server did not answer in time");
  EXPECT_EQ(Resolve("alive"), "127.0.0.1:7");
  names_.Release("dead");
  EXPECT_EQ(Resolve("dead"), "127.0.0.1:7");
  EXPECT_EQ(names_.asked("dead"), 1);
}

TEST_F(NameResolverTest, ALateAnswerServesTheNextCaller) {
  names_.Hold("slow");
  EXPECT_THAT(Resolve("slow", absl::ZeroDuration()), ::testing::HasSubstr("did not answer"));
  while (loop_.RunOneTurn(absl::ZeroDuration())) {
  }
  names_.Release("slow");
  ASSERT_TRUE(loop_.RunOneTurn(absl::Seconds(20)));  // the answer, for which nobody waits
  names_.Hold("slow");
  EXPECT_EQ(Resolve("slow"), "127.0.0.1:7");
}

TEST_F(NameResolverTest, AnAnswerOutlastsAnOutageButNotTheName) {
  EXPECT_EQ(Resolve("pod"), "127.0.0.1:7");
  names_.SetError("pod", absl::UnavailableError("try again"));
  EXPECT_EQ(Resolve("pod"), "127.0.0.1:7");
  names_.SetError("pod", absl::NotFoundError("no such host"));
  std::string result = Resolve("pod");
  for (int i = 0; i < 100 && result == "127.0.0.1:7"; ++i) result = Resolve("pod");  // served while the look-up runs
  EXPECT_EQ(result, "cannot resolve pod: no such host");
}

TEST_F(NameResolverTest, LookUpsAreBoundedAndDoNotDelayDestruction) {
  for (size_t i = 0; i < NameResolver::kMaxLookUps; ++i) {
    const std::string host = absl::StrCat("host", i);
    names_.Hold(host);
    resolver_->Resolve(host, 7, absl::Hours(1), [](const absl::StatusOr<NameResolver::Endpoints>&) { ADD_FAILURE(); });
  }
  EXPECT_EQ(Resolve("another"), "cannot resolve another: too many look-ups are in progress");
  resolver_.reset();
  names_.Release("host0");
  while (loop_.RunOneTurn(absl::ZeroDuration())) {
  }
}

}  // namespace
}  // namespace synod::process
