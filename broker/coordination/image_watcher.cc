#include "broker/coordination/image_watcher.h"

#include <algorithm>
#include <utility>

#include "broker/cluster/znode_layout.h"
#include "broker/coordination/operations.h"
#include "broker/coordination/tree_reader.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::coordination {
namespace {

constexpr absl::Duration kAgain = absl::Milliseconds(200);

std::vector<ZnodeEvent> ZnodeEvents(std::vector<client::FollowEvent> events) {
  std::vector<ZnodeEvent> out;
  out.reserve(events.size());
  for (client::FollowEvent& event : events) {
    ZnodeEvent& znode = out.emplace_back();
    znode.zxid = event.zxid;
    znode.deleted = event.type == client::WatchEvent::Type::kDeleted;
    if (event.stat.has_value()) {
      znode.node = cluster::ZnodeChange{event.path, std::move(event.data).value_or(""), event.stat->version,
                                        event.stat->czxid, event.stat->mzxid};
    }
    znode.path = std::move(event.path);
  }
  return out;
}

}  // namespace

absl::StatusOr<std::unique_ptr<ImageWatcher>> ImageWatcher::Start(ImageWatcherOptions options,
                                                                  cluster::ClusterImage* image, Executor* loop,
                                                                  Changed changed) {
  std::unique_ptr<ImageWatcher> watcher(new ImageWatcher(std::move(options), image, loop, std::move(changed)));
  SYNOD_RETURN_IF_ERROR(watcher->Begin());
  return watcher;
}

ImageWatcher::ImageWatcher(ImageWatcherOptions options, cluster::ClusterImage* image, Executor* loop, Changed changed)
    : options_(std::move(options)), image_(image), loop_(loop), changed_(std::move(changed)), feed_(image) {}

ImageWatcher::~ImageWatcher() { watch_.reset(); }

auto ImageWatcher::Poster() {
  return [loop = loop_, watch = watch_->token()](Task task) {
    loop->Post([watch, task = std::move(task)]() mutable {
      if (!watch.cancelled()) task();
    });
  };
}

// ---- watching ----

absl::Status ImageWatcher::Begin() {
  watch_.emplace();
  feed_.Restart();
  reading_ = connected_ = false;
  batches_ = 0;
  client::ClientOptions reader;
  reader.servers = options_.servers + options_.chroot;
  reader.session = false;
  reader.seed = options_.seed;
  reader.credentials = WithBrokerMark(options_.credentials);
  reader.tls_context = options_.tls;
  SYNOD_ASSIGN_OR_RETURN(reader_, client::Client::Create(std::move(reader)));
  client::FollowOptions follow;
  follow.servers = options_.servers + options_.chroot;
  follow.path = "/";
  follow.recursive = true;
  follow.with_data = true;
  follow.except.assign(cluster::kUnwatchedPaths.begin(), cluster::kUnwatchedPaths.end());
  follow.progress = options_.progress;
  follow.seed = options_.seed;
  follow.credentials = WithBrokerMark(options_.credentials);
  follow.tls_context = options_.tls;
  SYNOD_ASSIGN_OR_RETURN(follow_, client::Follow::Start(std::move(follow), Callbacks()));
  return absl::OkStatus();
}

client::FollowCallbacks ImageWatcher::Callbacks() {
  client::FollowCallbacks callbacks;
  callbacks.on_events = [this, post = Poster()](std::vector<client::FollowEvent> events, client::Cursor cursor) {
    // Of a zxid that is cut the rest is still to come.
    const bool whole = cursor.ordinal == client::Cursor::kAll;
    // A sign of life in the middle of catching up; an empty batch for the feed means that there is nothing new.
    if (events.empty() && !whole) return;
    const int64_t zxid = whole ? cursor.zxid : cursor.zxid - 1;
    post([this, events = ZnodeEvents(std::move(events)), zxid]() mutable { OnEvents(std::move(events), zxid); });
  };
  callbacks.on_state = [this, post = Poster()](client::FollowState state, const std::string& why) {
    post([this, connected = state == client::FollowState::kFollowing, why] {
      connected_ = connected;
      if (connected) return;
      batches_ = 0;
      LogProblem("cluster metadata updates are interrupted", why);
    });
  };
  callbacks.on_lost = [this, post = Poster()](client::Cursor) {
    post([this] {
      LogProblem("cluster metadata updates were missed", "reloading all metadata");
      BeginAgain(absl::ZeroDuration());
    });
  };
  callbacks.on_failed = [this, post = Poster()](const client::Error& error) {
    post([this, error = error.ToString()] {
      LogProblem("the ensemble refuses to send cluster metadata updates", error);
      BeginAgain(absl::Seconds(1));
    });
  };
  return callbacks;
}

void ImageWatcher::BeginAgain(absl::Duration delay) {
  connected_ = false;
  watch_->Cancel();
  loop_->PostAfter(delay, scope_.Bind([this] {
    follow_.reset();
    reader_.reset();
    const absl::Status status = Begin();
    if (!status.ok()) SLOG_ERROR("cannot watch the cluster metadata: {}", std::string(status.message()));
  }));
}

void ImageWatcher::LogProblem(const std::string& problem, const std::string& cause) {
  if (logged_problems_.insert(problem).second) {
    SLOG_WARN("{}: {}", problem, cause);
  } else {
    SLOG_DEBUG("{}: {}", problem, cause);
  }
}

void ImageWatcher::LogRecovery() {
  // A server without a quorum accepts the stream, sends one batch and closes it.
  if (logged_problems_.empty() || !following() || batches_ < 2) return;
  logged_problems_.clear();
  SLOG_INFO("cluster metadata updates have resumed");
}

// ---- the image ----

void ImageWatcher::OnEvents(std::vector<ZnodeEvent> events, int64_t zxid) {
  ++batches_;
  // The stream's first word: from here on nothing is missed, so what is read now and what follows make the whole.
  if (!std::exchange(reading_, true)) Read();
  Moved(feed_.OnEvents(std::move(events), zxid));
}

void ImageWatcher::Read() {
  ReadTree(reader_.get(), [this, post = Poster()](client::Result<TreeContent> read) {
    post([this, read = std::move(read)]() mutable {
      if (read.ok()) return Moved(feed_.OnTree(std::move(read.value().nodes), read->newest));
      LogProblem("cannot read the cluster metadata", read.error().ToString());
      loop_->PostAfter(kAgain, watch_->Bind([this] { Read(); }));
    });
  });
}

void ImageWatcher::Moved(const ImageFeed::Delta& delta) {
  LogRecovery();
  if (delta.has_value()) changed_(*delta);
}

}  // namespace synod::broker::coordination
