// The signing keys are read on the cache's thread while others ask for them.
#include "coordinator/runtime/auth/oauth_key_cache.h"

#include <gtest/gtest.h>

#include "tests/support/eventually.h"
#include "tests/support/on_threads.h"
#include "tests/support/temporary_file.h"

namespace synod::auth {
namespace {

// The public key of RFC 7517, A.1.
constexpr char kOneKey[] = R"({"keys": [{"kty": "EC", "crv": "P-256", "kid": "1",
    "x": "MKBCTNIcKUSDii11ySs3526iDZ8AiTo7Tu6KPAqv7D4", "y": "4Etl6SRW2YiLUrN5vfvVHuhp7x8PxltmWWlbbM4IFyM"}]})";

TEST(SigningKeyCache, ThreadsThatAskForARefreshGetTheNewKeys) {
  const testing::TemporaryFile file(kOneKey);
  SigningKeyCache cache({.endpoint = {.url = "file://" + file.path()}, .backoff_max = absl::ZeroDuration()});
  ASSERT_TRUE(testing::Eventually([&] { return cache.keys() != nullptr; }));
  const auto first = cache.keys();
  file.Replace(R"({"keys": []})");
  testing::OnThreads(4, [&](int) { EXPECT_TRUE(testing::Eventually([&] { return cache.Refreshed()->size() == 0; })); });
  EXPECT_EQ(first->size(), 1u);
}

}  // namespace
}  // namespace synod::auth
