#include "coordinator/cli/migration/zookeeper_counters.h"

#include <algorithm>
#include <charconv>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/base/znode_path.h"
#include "coordinator/cli/migration/import_counters.h"
#include "coordinator/cli/progress.h"
#include "coordinator/client/client_socket.h"
#include "coordinator/client/stream_loop.h"

namespace synod::cli {
namespace {

constexpr uint32_t kZooKeeperStepsMax = 1'000'000;
constexpr size_t kZooKeeperCountersPerRead = 300;
constexpr size_t kZooKeeperCounterWarningsMax = 10;

}  // namespace

std::string AskSrvr(const std::string& address, absl::Duration timeout) {
  const client::WaitLimit limit{client::MonotonicNow() + timeout};
  const auto connection = client::ConnectSocket(address, limit);
  if (!connection.ok() || !client::SendAll(connection->get(), "srvr", limit)) return "";
  std::string text;
  client::ReceiveAll(connection->get(), 4096, &text, limit);  // the server closes the connection before that
  return text;
}

int64_t AskLastZxid(const std::string& address, absl::Duration timeout) {
  const std::string text = AskSrvr(address, timeout);
  constexpr std::string_view kLabel = "\nZxid: 0x";
  const size_t at = text.find(kLabel);
  int64_t zxid = 0;
  if (at != std::string_view::npos)
    std::from_chars(text.data() + at + kLabel.size(), text.data() + text.size(), zxid, 16);
  return zxid;
}

absl::StatusOr<std::vector<std::string>> RaiseZooKeeperSequences(ZooKeeperPeer& peer,
                                                                 const std::map<std::string, uint32_t>& wanted) {
  std::vector<std::string> warnings;
  size_t failed = 0;
  const auto warn = [&](const std::string& path, absl::string_view why) {
    if (++failed > kZooKeeperCounterWarningsMax) return;
    warnings.push_back(absl::StrCat("the sequence counter of ", path, " was not raised to ", wanted.at(path),
                                    ", so sequence numbers may repeat: ", why));
  };
  std::vector<std::pair<uint32_t, std::string>> gaps;
  for (auto next = wanted.begin(); next != wanted.end();) {
    std::vector<std::string> paths;
    for (; next != wanted.end() && paths.size() < kZooKeeperCountersPerRead; ++next) paths.push_back(next->first);
    SYNOD_ASSIGN_OR_RETURN(const auto stats, peer.Stats(paths));
    for (size_t i = 0; i < paths.size(); ++i) {
      if (absl::IsNotFound(stats[i].status())) continue;  // a container or TTL znode that was deleted meanwhile
      if (!stats[i].ok()) {
        warn(paths[i], stats[i].status().message());
      } else if (const uint32_t now = NextSequenceOf(*stats[i]); now < wanted.at(paths[i])) {
        gaps.emplace_back(wanted.at(paths[i]) - now, paths[i]);
      }
    }
  }
  std::sort(gaps.begin(), gaps.end());  // so that one large gap does not use up the steps of many small ones
  uint32_t steps_left = kZooKeeperStepsMax;
  for (const auto& [gap, path] : gaps) {
    if (gap > steps_left) {
      warn(path, absl::StrCat("it is ", Grouped(gap), " lower; `synod export --zookeeper-snapshot` keeps any counter"));
      continue;
    }
    const absl::Status stepped = peer.CreateAndDelete(ChildPath(path, kCounterChild), gap);
    if (absl::IsUnavailable(stepped)) return stepped;
    if (stepped.ok()) {
      steps_left -= gap;
    } else {
      warn(path, stepped.message());
    }
  }
  if (failed > kZooKeeperCounterWarningsMax)
    warnings.push_back(absl::StrCat(failed - kZooKeeperCounterWarningsMax, " more sequence counters were not raised"));
  return warnings;
}

}  // namespace synod::cli
