// Fills the cluster image and keeps it up to date (B4): one recursive Watch stream over all of the cluster's znodes but
// /consumers, on top of one reading of the tree.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "broker/cluster/cluster_image.h"
#include "broker/coordination/image_feed.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"
#include "coordinator/client/client.h"
#include "coordinator/client/follow.h"

namespace synod::broker::coordination {

struct ImageWatcherOptions {
  std::string servers;  // as EnsembleOptions
  std::string chroot;   // need not exist yet
  // While nothing happens in the image's part of the tree, this long may pass until its zxid moves on. A server that is
  // silent for three times as long is left for another one.
  absl::Duration progress = absl::Milliseconds(500);
  uint64_t seed = 0;                            // 0: drawn from the system
  std::vector<client::Credential> credentials;  // as EnsembleOptions
  client::TlsContext tls;                       // as EnsembleOptions
};

// Loop only. The image is changed on the loop alone, and holds at least all that its zxid says. It needs no session,
// and stands still while no server answers.
class ImageWatcher {
 public:
  using Changed = absl::AnyInvocable<void(const cluster::ImageDelta&)>;

  // `changed` runs after each step, with an empty delta too if only the zxid moved. When events were lost, after a long
  // time without a server, the next step brings all that is different. `image` and `loop` outlive it. InvalidArgument:
  // the options make no sense.
  static absl::StatusOr<std::unique_ptr<ImageWatcher>> Start(ImageWatcherOptions options, cluster::ClusterImage* image,
                                                             Executor* loop, Changed changed);
  // No callback runs any more.
  ~ImageWatcher();
  ImageWatcher(const ImageWatcher&) = delete;

  // Whether a server is being followed: false while the image stands still.
  bool following() const { return feed_.following() && connected_; }

 private:
  ImageWatcher(ImageWatcherOptions options, cluster::ClusterImage* image, Executor* loop, Changed changed);
  // From now on, and the tree anew. The watch and the reader before are gone.
  absl::Status Begin();
  client::FollowCallbacks Callbacks();
  void BeginAgain(absl::Duration delay);
  // Logs each kind of problem once, until the image is followed again.
  void LogProblem(const std::string& problem, const std::string& cause);
  void LogRecovery();
  void Read();
  void OnEvents(std::vector<ZnodeEvent> events, int64_t zxid);
  void Moved(const ImageFeed::Delta& delta);
  // A function for any thread: runs a task on the loop, unless this object or the present watch is gone by then.
  auto Poster();

  const ImageWatcherOptions options_;
  cluster::ClusterImage* const image_;
  Executor* const loop_;
  Changed changed_;
  ImageFeed feed_;
  bool reading_ = false;  // the tree, or it was read
  bool connected_ = false;
  uint64_t batches_ = 0;  // received on the current stream
  std::set<std::string> logged_problems_;
  TaskScope scope_;
  std::optional<TaskScope> watch_;  // goes with the present watch
  std::unique_ptr<client::Client> reader_;
  std::unique_ptr<client::Follow> follow_;
};

}  // namespace synod::broker::coordination
