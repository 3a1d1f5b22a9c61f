// What a ZooKeeper server sends to the mirror. The first byte says what the rest is: 0 a vote; 1 a leader's packets to
// a new mirror; 2 the same to a mirror that has reached zxid 0x100000001.
#include <string_view>
#include <variant>

#include "coordinator/base/check.h"
#include "coordinator/migration/zkobserver/learner.h"
#include "coordinator/migration/zkobserver/votes.h"
#include "tests/fuzz/targets.h"

namespace synod::fuzz {
namespace {

class ScriptedPeer final : public zkobserver::Stream {
 public:
  explicit ScriptedPeer(std::string_view input) : input_(input) {}
  absl::Status Read(char* buffer, size_t size) override {
    if (size > input_.size()) return absl::AbortedError("closed");
    input_.remove_prefix(input_.copy(buffer, size));
    return absl::OkStatus();
  }
  absl::Status Write(std::string_view) override { return absl::OkStatus(); }

 private:
  std::string_view input_;
};

// Whatever the leader sends, Attached comes first and once, the mirror never goes back, and commits leave no gap.
void FollowScriptedLeader(ScriptedPeer& leader, std::optional<int64_t> position) {
  const zkobserver::ObserverOptions options;
  zkobserver::History history;
  history.zxid = position;
  bool attached = false;
  const auto check = [&](const zkobserver::Event& event, size_t) {
    const auto* const first = std::get_if<zkobserver::Attached>(&event);
    SYNOD_CHECK(attached == (first == nullptr));
    attached = true;
    if (first != nullptr && first->image) {
      SYNOD_CHECK(!position || first->image->zxid() >= *position);
      position = first->image->zxid();
    }
    SYNOD_CHECK(position.has_value());
    if (const auto* const commits = std::get_if<zkobserver::Commits>(&event)) {
      for (const zkdata::Txn& txn : commits->txns) {
        SYNOD_CHECK(zkdata::Follows(*position, txn.zxid));
        position = txn.zxid;
      }
    }
    return absl::OkStatus();
  };
  zkobserver::Learner learner(&options, {-1, "zk1", 2888, 0, "", true}, &leader, &history, check);
  bool ok = learner.Greet().ok() && learner.Synchronize().ok() && learner.RequestSync(1, true).ok();
  SYNOD_CHECK(ok == attached);
  while (ok) ok = learner.Step().ok();
  SYNOD_CHECK(history.zxid == position);
}

}  // namespace

void RunZooKeeperPeer(const Target&, std::string_view input) {
  if (input.empty()) return;
  ScriptedPeer peer(input.substr(1));
  const int form = static_cast<uint8_t>(input[0]) % 3;
  if (form != 0) return FollowScriptedLeader(peer, form == 2 ? std::optional<int64_t>(0x100000001) : std::nullopt);
  using State = zkobserver::Vote::State;
  const zkobserver::Vote vote = zkobserver::AskVote(peer, zkobserver::kDefaultObserverId);
  SYNOD_CHECK(vote.answered() ? vote.state <= State::kObserving && input.size() > 40 : vote.state == State::kClosed);
}

}  // namespace synod::fuzz
