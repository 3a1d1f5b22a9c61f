#include "coordinator/client/host_names.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace synod::client {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::UnorderedElementsAre;

TEST(ServerAddressTest, GrpcIsGivenOnlyIpAddresses) {
  EXPECT_EQ(ServerAddress::Parse("10.0.0.1:7").GrpcTarget(), "ipv4:10.0.0.1:7");
  EXPECT_EQ(ServerAddress::Parse("[fe80::1%lo]:7").GrpcTarget(), "ipv6:[fe80::1%25lo]:7");
  const ServerAddress both = ServerAddress::Parse("zk@[::1]@10.0.0.1:7");
  EXPECT_EQ(both.GrpcTarget(), "ipv6:[::1]:7,[::ffff:10.0.0.1]:7");
  EXPECT_EQ(both.HostAndPort(), "zk:7");
  for (const char* text : {"10.0.0.1:7", "[::1]:7", "zk:7", "zk@[::1]@10.0.0.1:7"})
    EXPECT_EQ(ServerAddress::Parse(text).ToString(), text);
  for (const char* name : {"zk:7", "zk@other:7", "@:7", ""})
    EXPECT_THAT(ServerAddress::Parse(name).ips, IsEmpty()) << name;
}

// The test is the loop and the name server.
class HostLookupsTest : public ::testing::Test {
 protected:
  using Ips = std::vector<std::string>;

  template <typename Value>
  struct Handover {
    void Put(Value given) {
      const std::lock_guard lock(mutex);
      value = std::move(given);
      filled.notify_one();
    }
    Value Take() {
      std::unique_lock lock(mutex);
      filled.wait(lock, [this] { return value.has_value(); });
      return *std::exchange(value, std::nullopt);
    }
    std::mutex mutex;
    std::condition_variable filled;
    std::optional<Value> value;
  };

  void Make(uint64_t seed) {
    lookups_ = std::make_unique<HostLookups>([this](HostLookups::Task task) { posted_.Put(std::move(task)); }, seed,
                                             [this](const std::string&) { return answer_.Take(); });
  }
  void Ask() {
    lookups_->Resolve("zk:7", absl::Seconds(1), now_, [this](const absl::StatusOr<ServerAddress>& found) {
      results_.push_back(found.ok() ? found->ToString() : std::string(found.status().message()));
    });
  }
  // Ends the look-up in progress.
  void Answer(absl::StatusOr<Ips> ips) {
    answer_.Put(std::move(ips));
    posted_.Take()();
  }

  Handover<absl::StatusOr<Ips>> answer_;
  Handover<HostLookups::Task> posted_;
  std::unique_ptr<HostLookups> lookups_;
  absl::Duration now_;
  std::vector<std::string> results_;
};

TEST_F(HostLookupsTest, EachConnectionBeginsWithTheNextAddressHoweverTheNameServerOrdersThem) {
  Make(1);
  Ips ips = {"10.0.0.1", "10.0.0.2", "10.0.0.3"};
  for (int i = 0; i < 3; ++i) {
    Ask();
    Answer(ips);
    ips = {ips[2], ips[0], ips[1]};
  }
  EXPECT_THAT(results_, UnorderedElementsAre("zk@10.0.0.1@10.0.0.2@10.0.0.3:7", "zk@10.0.0.2@10.0.0.3@10.0.0.1:7",
                                             "zk@10.0.0.3@10.0.0.1@10.0.0.2:7"));
  EXPECT_EQ(lookups_->most_addresses(), 3u);
}

TEST_F(HostLookupsTest, ClientsSpreadOverThePreferredFamily) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    Make(seed);
    Ask();
    Answer(Ips{"fd00::2", "10.0.0.1", "fd00::1"});
  }
  EXPECT_THAT(std::set(results_.begin(), results_.end()),
              ElementsAre("zk@[fd00::1]@[fd00::2]@10.0.0.1:7", "zk@[fd00::2]@10.0.0.1@[fd00::1]:7"));
}

TEST_F(HostLookupsTest, TheLastAnswerIsUsedUntilTheNameIsGone) {
  Make(1);
  Ask();
  lookups_->AnswerOverdue(now_ += absl::Seconds(1));
  Answer(Ips{"10.0.0.1"});
  Ask();
  EXPECT_EQ(lookups_->NextDeadline(), now_ + HostLookups::kFreshAnswerWait);
  lookups_->AnswerOverdue(now_ += HostLookups::kFreshAnswerWait);
  Ask();
  EXPECT_EQ(lookups_->NextDeadline(), now_) << "the name server is known to be slow";
  Answer(absl::UnavailableError("no answer"));
  Ask();
  Answer(Ips{"10.0.0.2"});
  Ask();
  Answer(absl::NotFoundError("no such name"));
  EXPECT_THAT(results_, ElementsAre("cannot resolve zk: the name server did not answer in time", "zk@10.0.0.1:7",
                                    "zk@10.0.0.1:7", "zk@10.0.0.2:7", "cannot resolve zk: no such name"));
}

}  // namespace
}  // namespace synod::client
