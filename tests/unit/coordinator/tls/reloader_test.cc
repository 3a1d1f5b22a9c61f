// A6: stores are replaced on the reloader's thread while other threads use them.
#include "coordinator/tls/reloader.h"

#include <gtest/gtest.h>

#include <atomic>
#include <memory>

#include "tests/support/eventually.h"
#include "tests/support/on_threads.h"
#include "tests/support/self_signed.h"
#include "tests/support/temporary_file.h"

namespace synod::tls {
namespace {

class ReloaderTest : public ::testing::Test {
 protected:
  // Only ReloadSoon reloads it.
  std::shared_ptr<Context> Load() {
    Settings settings = {.key_store = {.path = store_.path()}, .trust_store = {.path = store_.path()}};
    settings.watch_files = false;
    return reloader_.Load(settings, Role::kServer).value();
  }

  const testing::TemporaryFile store_{testing::SelfSignedPem()};
  Reloader reloader_;
};

TEST_F(ReloaderTest, ThreadsThatUseAContextGetTheNewCertificate) {
  const std::shared_ptr<Context> context = Load();
  const std::shared_ptr<const Material> first = context->material();
  std::atomic<int> changes = 0;
  const Subscription subscription = context->Subscribe([&changes] { ++changes; });
  store_.Replace(testing::SelfSignedPem());
  testing::OnThreads(4, [&](int) {
    reloader_.ReloadSoon();
    EXPECT_TRUE(testing::Eventually([&] {
      const Subscription passing = context->Subscribe([] {});
      return context->material()->certificate_chain_pem() != first->certificate_chain_pem();
    }));
  });
  ASSERT_TRUE(testing::Eventually([&] { return context->counters().reloads == 1; }));
  EXPECT_EQ(changes, 1);
  EXPECT_EQ(context->material()->generation(), 2u);
}

TEST_F(ReloaderTest, ContextsThatWereLoadedAtOnceKeepTheirStoresWhenTheFileIsDamaged) {
  testing::OnThreads(4, [this](int) { Load(); });
  ASSERT_EQ(reloader_.contexts().size(), 4u);
  store_.Replace("not a store");
  reloader_.ReloadSoon();
  for (const std::shared_ptr<Context>& context : reloader_.contexts()) {
    EXPECT_TRUE(testing::Eventually([&] { return context->counters().failed_reloads > 0; }));
    EXPECT_EQ(context->material()->generation(), 1u);
  }
}

}  // namespace
}  // namespace synod::tls
