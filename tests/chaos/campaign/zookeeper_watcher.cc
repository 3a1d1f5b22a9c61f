#include "tests/chaos/campaign/zookeeper_watcher.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "tests/chaos/campaign/zookeeper_client.h"

namespace synod::testing {
namespace {

constexpr absl::Duration kBetweenAnswers = absl::Milliseconds(10);

}  // namespace

void ZooKeeperWatcher::Stop() {
  stopping_ = true;
  if (thread_.joinable()) thread_.join();
}

void ZooKeeperWatcher::Run() {
  ZooKeeperClient client(options_, 0);
  for (; !stopping_; absl::SleepFor(kBetweenAnswers)) {
    if (client.Watch(path_) != ZooKeeperResult::kOk) continue;
    client.TakeEvents();
    Span& span = spans_.emplace_back();
    span.from = span.to = client.last_zxid();
    // An event comes before any answer that shows its change (W2).
    for (ZooKeeperClient::Node node; !stopping_ && client.Get("/", &node) == ZooKeeperResult::kOk;) {
      for (const client::WatchEvent& event : client.TakeEvents()) span.seen.Add(event);
      span.to = client.last_zxid();
      absl::SleepFor(kBetweenAnswers);
    }
  }
}

std::string ZooKeeperWatcher::Compare(const std::vector<ChangeWorkload::Change>& truth) const {
  std::string wrong;
  size_t told = 0;
  for (const Span& span : spans_) {
    std::vector<ChangeWorkload::Change> changes;
    std::copy_if(truth.begin(), truth.end(), std::back_inserter(changes),
                 [&](const auto& change) { return change.zxid > span.from && change.zxid <= span.to; });
    told += changes.size();
    const std::string difference = span.seen.Compare(changes);
    if (!difference.empty()) absl::StrAppend(&wrong, "between ", span.from, " and ", span.to, ": ", difference, "\n");
  }
  return told > 0 ? wrong : "no change fell into the time of a connection\n";
}

}  // namespace synod::testing
