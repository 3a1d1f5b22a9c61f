// A server whose files were damaged while it was down: it says so and stays down, or it ends as the others are.
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <map>
#include <regex>
#include <sstream>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "tests/chaos/chaos_fixture.h"

namespace synod::testing {
namespace {

namespace files = std::filesystem;

std::string BytesOf(const files::path& path) {
  std::ostringstream bytes;
  bytes << std::ifstream(path, std::ios::binary).rdbuf();
  return std::move(bytes).str();
}

enum class Harm { kRemoved, kCut, kFlipped };

void Damage(const files::path& path, Harm harm) {
  std::string bytes = BytesOf(path);
  const size_t used = bytes.find_last_not_of('\0') + 1;
  files::remove(path);
  if (harm == Harm::kRemoved) return;
  if (harm == Harm::kCut) bytes.resize(used / 2);
  if (harm == Harm::kFlipped && used > 0) bytes[used / 2] = static_cast<char>(bytes[used / 2] ^ 4);
  std::ofstream(path, std::ios::binary) << bytes;
}

// By what they are for: the numbers in their names change with every start. Of several the last.
std::map<std::string, files::path> FilesIn(const files::path& data) {
  static const std::regex numbers("[0-9a-f]{16}|[0-9]+");
  std::map<std::string, files::path> found;
  for (const auto& entry : files::recursive_directory_iterator(data)) {
    const std::string name = files::relative(entry.path(), data).string();
    if (!entry.is_regular_file() || name == "myid" || name.find(".wiped-") != std::string::npos) continue;
    if (name.ends_with(".trash")) continue;  // only there while it is being deleted
    files::path& last = found[std::regex_replace(name, numbers, "N")];
    last = std::max(last, entry.path());
  }
  return found;
}

TEST_F(Chaos, ServerWithADamagedFileStopsAndNamesItOrEndsAsTheOthersAre) {  // D5, D6, D10
  ASSERT_NO_FATAL_FAILURE(StartCluster(3, {"snapCount=20", "preAllocSize=1024", "diskReserveMb=1"}));
  client::ClientOptions options;
  options.servers = cluster_->grpc_address(1) + "," + cluster_->grpc_address(2);
  // With a session each write is applied exactly once, also when the leader changes or is the server that is killed.
  options.session_timeout = kPatience;
  auto client = client::BlockingClient::Create(std::move(options));
  ASSERT_TRUE(client.ok()) << client.status();
  int written = 0;
  auto write = [&](int nodes) {
    for (int i = 0; i < nodes; ++i) {
      const auto created = (*client)->Create(absl::StrCat("/n", ++written), std::string(500, 'd'));
      ASSERT_TRUE(created.ok()) << created.error().ToString();
    }
  };
  constexpr int kDamaged = 3;
  const files::path data = cluster_->directory() + "/server-3/data";
  // Waits until it serves, and votes, or has ended. True: it serves.
  auto come_back = [&] {
    const absl::Time deadline = absl::Now() + kPatience;
    while (absl::Now() < deadline && cluster_->Running(kDamaged)) {
      const auto status = cluster_->Status(kDamaged, absl::Milliseconds(300));
      if (status.ok() && status->ready() && status->role() != "learner") return true;
      absl::SleepFor(absl::Milliseconds(10));
    }
    EXPECT_FALSE(cluster_->Running(kDamaged)) << "it neither serves nor ends";
    return false;
  };
  ASSERT_NO_FATAL_FAILURE(write(60));

  int stopped = 0, served = 0;
  for (const auto& [kind, first] : FilesIn(data)) {
    for (Harm harm : {Harm::kRemoved, Harm::kCut, Harm::kFlipped}) {
      SCOPED_TRACE(absl::StrCat(kind, harm == Harm::kRemoved ? " removed" : harm == Harm::kCut ? " cut" : " flipped"));
      cluster_->Kill(kDamaged);
      const auto present = FilesIn(data);
      const auto file = present.find(kind);
      if (file == present.end()) continue;
      Damage(file->second, harm);
      const size_t logged = BytesOf(cluster_->log_file(kDamaged)).size();
      ASSERT_NO_FATAL_FAILURE(write(3));
      ASSERT_TRUE(cluster_->StartServer(kDamaged).ok());
      ASSERT_NO_FATAL_FAILURE(write(3));
      if (!come_back()) {
        ++stopped;
        const std::string said = BytesOf(cluster_->log_file(kDamaged)).substr(logged);
        EXPECT_NE(said.find(file->second.filename()), std::string::npos) << said;
        cluster_->WipeData(kDamaged);
        ASSERT_TRUE(cluster_->StartServer(kDamaged).ok());
        ASSERT_TRUE(come_back());
      } else {
        ++served;
      }
      const auto digest = cluster_->WaitEqualDigests(cluster_->ids(), kPatience);
      ASSERT_TRUE(digest.ok()) << digest.status();
    }
  }
  EXPECT_GE(stopped, 1);
  EXPECT_GE(served, 20);

  cluster_->Kill(kDamaged);
  cluster_->WipeData(kDamaged);
  ASSERT_TRUE(cluster_->StartServer(kDamaged).ok());
  ASSERT_TRUE(come_back());
  const auto digest = cluster_->WaitEqualDigests(cluster_->ids(), kPatience);
  EXPECT_TRUE(digest.ok()) << digest.status();
}

}  // namespace
}  // namespace synod::testing
