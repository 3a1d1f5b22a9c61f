// A broker's way to a simulated Synod ensemble: the client library's own session and follower, the broker's own
// translation and image feed (coordination/), on streams of the simulated world. What coordination::Ensemble and
// ImageWatcher are over gRPC and threads.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/coordination/image_feed.h"
#include "coordinator/client/follower.h"
#include "tests/sim/brokers/ensemble.h"
#include "tests/sim/ensemble_wire.h"
#include "tests/sim/library_session.h"

namespace synod::sim {

class SynodBelow;

class SynodSession final : public EnsembleSession, public broker::cluster::Store {
 public:
  SynodSession(World* world, SynodBelow* below, Executor* loop);
  ~SynodSession() override;

  broker::cluster::Store* store() override { return this; }
  void Follow(broker::cluster::ClusterImage* image,
              std::function<void(const broker::cluster::ImageDelta&)> moved) override;
  void OnChange(std::function<void(SessionChange)> changed) override { changed_ = std::move(changed); }
  void SetPaused(bool) override {}  // its loop stands still, that is all
  void Disturb(Random* random) override;
  void Cut() override { SetCut(true); }
  void Heal() override { SetCut(false); }
  // This server crashed: the connections to it break.
  void Broken(const std::weak_ptr<void>& server);
  const LibrarySession& library() const { return *session_; }

  void Commit(std::vector<broker::cluster::Write> writes,
              absl::AnyInvocable<void(broker::cluster::WriteOutcome)> done) override;
  void Read(std::vector<std::string> paths, absl::AnyInvocable<void(Values)> done) override;
  void List(std::string path, bool with_data, absl::AnyInvocable<void(Children)> done) override;

 private:
  using Submitted = absl::AnyInvocable<void(const client::Error&, v1::Reply&)>;
  void Submit(v1::Request request, Submitted done);

  void SetCut(bool cut);

  // ---- the session ----
  void NewSession();
  void OnState(client::SessionState state);

  // ---- the image ----
  void BeginFollowing();
  void DriveFollower();
  void OpenWatch(const client::Follower::Connect& connect);
  void OnEvents(std::vector<client::FollowEvent> events, client::Cursor cursor);
  void ReadTree(int64_t from);
  void Moved(const broker::coordination::ImageFeed::Delta& delta);

  World* const world_;
  SynodBelow* const below_;
  Executor* const loop_;
  const SimClock clock_;
  Random random_;
  std::function<void(SessionChange)> changed_;
  bool cut_ = false;  // no server can be reached
  std::unique_ptr<LibrarySession> session_;

  broker::cluster::ClusterImage* image_ = nullptr;
  std::function<void(const broker::cluster::ImageDelta&)> moved_;
  std::unique_ptr<broker::coordination::ImageFeed> feed_;
  std::unique_ptr<client::Follower> follower_;
  std::shared_ptr<WatchWire> watch_wire_;
  uint64_t followings_ = 0;  // counts begun anew
  bool read_begun_ = false;
  Alarm follower_alarm_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace synod::sim
