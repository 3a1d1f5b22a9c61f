#include <condition_variable>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <ostream>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/migration/export_record.h"
#include "coordinator/cli/migration/import_counters.h"
#include "coordinator/cli/migration/pruner.h"
#include "coordinator/cli/migration/zookeeper_counters.h"
#include "coordinator/cli/migration/zookeeper_peer.h"
#include "coordinator/cli/migration/zookeeper_snapshot.h"
#include "coordinator/cli/progress.h"
#include "coordinator/cli/subtree.h"

namespace synod::cli {
namespace {

// Nodes whose ACLs are read at once.
constexpr size_t kBatch = 500;

// Tells whether the subtree changed between two moments, by following it (W3). What happens to ephemerals is no change:
// they are left out.
class Witness {
 public:
  // Looks from now on. False: nobody answers, or after a message.
  bool Start(Environment& env, const std::string& path) {
    auto options = env.FollowOptions();
    if (!options.has_value()) return false;
    options->path = path;
    options->recursive = true;
    options->with_data = true;  // for the stat: whose node it is
    options->progress = absl::Milliseconds(100);
    client::FollowCallbacks callbacks;
    callbacks.on_events = [this](std::vector<client::FollowEvent> events, client::Cursor cursor) {
      Take(events, cursor);
    };
    callbacks.on_lost = [this](client::Cursor) { End(); };
    callbacks.on_failed = [this](const client::Error&) { End(); };
    auto follow = client::Follow::Start(*std::move(options), std::move(callbacks));
    if (!follow.ok()) return false;
    follow_ = *std::move(follow);
    std::unique_lock lock(mutex_);
    return moved_.wait_for(lock, absl::ToChronoNanoseconds(env.settings.timeout), [this] {
      return cursor_.has_value() || ended_;
    }) && !ended_;
  }
  void KnowEphemeral(const std::string& path) {
    std::lock_guard lock(mutex_);
    ephemerals_.insert(path);
  }
  // Whether nothing had changed up to `zxid`. False also if that cannot be known.
  bool Unchanged(int64_t zxid, absl::Duration timeout) {
    std::unique_lock lock(mutex_);
    const bool seen = moved_.wait_for(lock, absl::ToChronoNanoseconds(timeout),
                                      [&] { return ended_ || (cursor_.has_value() && cursor_->zxid >= zxid); });
    if (!seen || ended_ || changed_.size() >= kMost) return false;
    for (const auto& [path, at] : changed_) {
      if (at <= zxid && ephemerals_.count(path) == 0) return false;
    }
    return true;
  }
  void Stop() { follow_.reset(); }

 private:
  void Take(const std::vector<client::FollowEvent>& events, client::Cursor cursor) {
    std::lock_guard lock(mutex_);
    for (const client::FollowEvent& event : events) {
      if (event.stat.has_value() && event.stat->ephemeral_owner != 0) ephemerals_.insert(event.path);
      if (changed_.size() < kMost) changed_.emplace_back(event.path, event.zxid);
    }
    cursor_ = cursor;
    moved_.notify_all();
  }
  void End() {
    std::lock_guard lock(mutex_);
    ended_ = true;
    moved_.notify_all();
  }

  static constexpr size_t kMost = 100'000;  // beyond: taken for a change
  std::mutex mutex_;                        // guards what follows
  std::condition_variable moved_;
  std::optional<client::Cursor> cursor_;
  std::vector<std::pair<std::string, int64_t>> changed_;
  std::set<std::string> ephemerals_;
  bool ended_ = false;
  std::unique_ptr<client::Follow> follow_;  // last: its thread uses the others
};

struct ExportOptions {
  std::string path;
  std::string zookeeper;  // hosts; "": lines on the standard output
  std::vector<std::string> zookeeper_auth;
  client::OnExisting on_existing = client::OnExisting::kFail;
  bool mirror = false;
  std::string snapshot_dir;
  std::string backup;
};

class Exporter {
 public:
  // `peer`: where the nodes go; null: to the standard output.
  Exporter(Environment& env, client::BlockingClient& client, const ExportOptions& o, ZooKeeperPeer* peer)
      : env_(env), client_(client), o_(o), root_(o.path), peer_(peer) {}
  int Run();

 private:
  // Prints what waits, with ACLs.
  client::Error Flush();
  client::Error Deliver(const std::vector<ExportNode>& nodes);
  WalkStep Take(WalkedNode& node);
  // Says what was copied, deletes what --mirror asks for, and raises the sequence counters.
  int FinishPeer();
  int Finish();

  Environment& env_;
  client::BlockingClient& client_;
  const ExportOptions& o_;
  const std::string root_;
  ZooKeeperPeer* const peer_;
  const bool local_ = env_.settings.strength == client::ReadStrength::kLocal;
  // A page must not be older than what the witness saw before it. A local export has no witness.
  const client::ReadStrength strength_ = local_ ? client::ReadStrength::kLocal : client::ReadStrength::kLinearizable;
  int64_t first_zxid_ = 0;
  std::optional<client::Stat> childless_;  // see AskChildlessStat
  absl::Status peer_failed_;
  int refusal_ = kExitOk;  // the exit code of pruner_, after its message
  ZooKeeperPeer::Written written_;
  std::map<std::string, uint32_t> sequences_;  // for the peer: the counters that are not 0
  std::optional<Pruner> pruner_;               // with --mirror
  Witness witness_;
  std::vector<WalkedNode> batch_;
  client::Error failed_;  // with the path
  std::string failed_path_;
  ExportEnd end_;
  bool reread_ = false;  // a node was another one when its ACL was read
  std::unique_ptr<Progress> progress_;
};

client::Error Exporter::Flush() {
  if (batch_.empty()) return {};
  std::vector<client::ReadOperation> reads;
  for (const WalkedNode& node : batch_) reads.push_back(client::ReadOperation::GetAcl(node.path));
  auto found = client_.MultiRead(std::move(reads), strength_);
  if (!found.ok()) return found.error();
  std::vector<ExportNode> nodes;
  for (size_t i = 0; i < batch_.size() && i < found->results.size(); ++i) {
    const client::ReadResult& result = found->results[i];
    if (result.error == client::ErrorCode::kNoNode) {  // gone meanwhile
      reread_ = true;
      continue;
    }
    failed_path_ = batch_[i].path;
    if (result.error != client::ErrorCode::kOk) return {result.error, client::Effect::kNotDone, ""};
    reread_ = reread_ || !result.stat.has_value() || result.stat->aversion != batch_[i].stat.aversion ||
              result.stat->czxid != batch_[i].stat.czxid;
    ExportNode node;
    node.path = std::move(batch_[i].path);
    node.data = std::move(batch_[i].data);
    node.acl = result.acl;
    node.mode = result.mode;
    node.ttl = result.ttl;
    const client::Stat& stat = batch_[i].stat;
    if (!childless_ || stat.num_children != 0 || stat.cversion != childless_->cversion ||
        stat.pzxid != childless_->pzxid)
      node.next_sequence = NextSequenceOf(stat);
    if (IsMasked(node.acl)) ++end_.masked;
    nodes.push_back(std::move(node));
  }
  batch_.clear();
  if (client::Error error = Deliver(nodes); !error.ok()) return error;
  end_.nodes += nodes.size();
  progress_->Set(end_.nodes);
  return {};
}

client::Error Exporter::Deliver(const std::vector<ExportNode>& nodes) {
  if (peer_ == nullptr) {
    for (const ExportNode& node : nodes) env_.io.out << ExportText(node) << "\n";
    return {};
  }
  for (const ExportNode& node : nodes) {
    if (node.next_sequence != 0) sequences_[node.path] = node.next_sequence;
    if (pruner_.has_value()) pruner_->Keep(node.path, node.next_sequence);
    if (!IsMasked(node.acl)) continue;
    peer_failed_ = absl::PermissionDeniedError(absl::StrCat(
        node.path,
        ": the digest hashes in its ACL are masked; use --auth with an identity that has ADMIN permission on it"));
  }
  if (pruner_.has_value()) refusal_ = pruner_->CheckSource(*peer_);
  if (peer_failed_.ok() && refusal_ == kExitOk) {
    auto written = peer_->Write(nodes, o_.on_existing);
    if (written.ok()) {
      written_.created += written->created;
      written_.kept += written->kept;
      written_.set += written->set;
      return {};
    }
    peer_failed_ = written.status();
  }
  return {client::ErrorCode::kInternal, client::Effect::kNotDone, ""};  // said by peer_failed_ or refusal_
}

WalkStep Exporter::Take(WalkedNode& node) {
  failed_path_ = node.path;
  // The ensemble's own: it is there already wherever this is imported, and the usage of quotas is not data.
  if (root_ == "/" && node.path == "/zookeeper") return WalkStep::kSkipChildren;
  if (node.denied) {
    failed_ = {client::ErrorCode::kNoAuth, client::Effect::kNotDone, ""};
    return WalkStep::kStop;
  }
  if (node.stat.ephemeral_owner != 0) {
    ++end_.ephemerals;
    witness_.KnowEphemeral(node.path);
    return WalkStep::kSkipChildren;  // it has none
  }
  batch_.push_back(std::move(node));
  node.path = batch_.back().path;  // the walk goes on below it
  if (batch_.size() < kBatch) return WalkStep::kGoOn;
  failed_ = Flush();
  return failed_.ok() ? WalkStep::kGoOn : WalkStep::kStop;
}

int Exporter::FinishPeer() {
  env_.io.out << "Copied " << env_.Shown(root_) << " into " << o_.zookeeper << ": " << Grouped(written_.created)
              << " created, " << Grouped(written_.kept) << " kept, " << Grouped(written_.set) << " set" << std::endl;
  if (pruner_.has_value()) {
    if (const absl::Status synced = peer_->Sync(); !synced.ok()) return env_.Fail(synced);
    if (const int code = pruner_->Prune(*peer_); code != kExitOk) return code;
    pruner_->Print();
  }
  const auto warnings = RaiseZooKeeperSequences(*peer_, sequences_);
  if (!warnings.ok()) return env_.Fail(warnings.status());
  for (const std::string& warning : *warnings) env_.Notice("warning: " + warning);
  return kExitOk;
}

int Exporter::Finish() {
  if (local_) {
    auto now = client_.CountDescendants(root_, strength_);
    if (!now.ok()) return env_.Fail(now.error(), root_);
    end_.consistent = !reread_ && now->zxid == first_zxid_;
  } else {
    auto now = client_.Sync(root_);
    if (!now.ok()) return env_.Fail(now.error(), root_);
    end_.consistent = !reread_ && witness_.Unchanged(*now, env_.settings.timeout);
  }
  witness_.Stop();
  progress_->Wipe();
  if (peer_ == nullptr) {
    env_.io.out << ExportText(end_) << std::endl;
  } else if (const int code = FinishPeer(); code != kExitOk) {
    return code;
  }
  if (end_.ephemerals > 0) env_.Notice(absl::StrCat(end_.ephemerals, " ephemeral znodes were skipped"));
  if (local_) env_.Notice("the export was read without a quorum, so acknowledged writes may be missing");
  if (!end_.consistent) {
    env_.Notice(absl::StrCat(local_ ? "the coordinator applied writes" : "the subtree changed",
                             " during the export, so the export is not a point-in-time copy; znodes that did not "
                             "change are exact"));
  }
  if (end_.masked == 0) return pruner_.has_value() ? pruner_->Verdict() : kExitOk;
  return env_.Refuse(absl::StrCat("the ACLs of ", end_.masked,
                                  " znodes have masked digest hashes and cannot be imported; export again with --auth "
                                  "and an identity that has ADMIN permission on them"));
}

int Exporter::Run() {
  if (o_.mirror) {
    const std::string chroot = ZooKeeperChroot(o_.zookeeper);
    if (peer_ == nullptr) return env_.UsageError("--mirror needs the servers of --to-zookeeper");
    if (IsInSystemSubtree(chroot, root_)) return env_.UsageError(kMirrorInSystemSubtree);
    if (local_) return env_.UsageError("--mirror cannot be used with --strength local, which may miss znodes");
    pruner_.emplace(env_, chroot, root_);
    if (root_ == "/") pruner_->Spare("/zookeeper");
  }
  auto below = client_.CountDescendants(root_, strength_);
  if (!below.ok()) return env_.Fail(below.error(), root_);
  first_zxid_ = below->zxid;
  if (!local_ && !witness_.Start(env_, root_)) {
    return env_.Fail({client::ErrorCode::kUnavailable, client::Effect::kNotDone,
                      "cannot watch the subtree for changes on any coordinator"},
                     root_);
  }
  progress_ = std::make_unique<Progress>(env_.ProgressStream(), "export " + root_, below->count + 1);
  const EnsembleHistory history = AskEnsembleHistory(env_);
  if (history.floor != 0) childless_ = AskChildlessStat(env_, strength_);
  if (peer_ == nullptr)
    env_.io.out << ExportText(ExportHead{root_, history.ensemble_id, history.floor, local_}) << "\n";
  failed_path_ = root_;
  client::Error error = Walk(client_, root_, {strength_, true}, [this](WalkedNode& node) { return Take(node); });
  if (error.ok()) error = failed_;
  if (error.ok()) error = Flush();
  if (error.ok()) return Finish();
  if (refusal_ != kExitOk) return refusal_;
  progress_->Wipe();
  const int code = peer_failed_.ok() ? env_.Fail(error, failed_path_) : env_.Fail(peer_failed_);
  env_.Notice(peer_ == nullptr ? "the export is incomplete: it has no end line"
                               : "the copy is incomplete; to resume, run the same command with --on-existing keep");
  return code;
}

}  // namespace

void AddExport(CLI::App& app, Environment& env, Run& run) {
  auto o = std::make_shared<ExportOptions>();
  CLI::App* verb = app.add_subcommand("export", "Export a subtree as JSON lines, or copy it to a ZooKeeper ensemble");
  verb->add_option("PATH", o->path, "Root of the subtree; an export of / skips /zookeeper")->required();
  auto* zookeeper =
      verb->add_option("--to-zookeeper", o->zookeeper,
                       "Copy the znodes to this running ZooKeeper ensemble (host:port,...) instead of printing them");
  verb->add_option("--zookeeper-auth", o->zookeeper_auth,
                   "Authenticate to ZooKeeper with SCHEME:CREDENTIAL; repeatable")
      ->needs(zookeeper);
  auto* on_existing = verb->add_option("--on-existing", o->on_existing,
                                       "What to do if a znode exists: fail (default), keep it, or set its data and ACL")
                          ->needs(zookeeper)
                          ->transform(OneOf<client::OnExisting>({{"fail", client::OnExisting::kFail},
                                                                 {"keep", client::OnExisting::kKeep},
                                                                 {"set", client::OnExisting::kSet}}));
  verb->add_flag("--mirror", o->mirror,
                 "Also delete the persistent znodes below PATH in ZooKeeper that Synod does not have; makes set the "
                 "default of --on-existing")
      ->needs(zookeeper);
  auto* snapshot = verb->add_option("--zookeeper-snapshot", o->snapshot_dir,
                                    "Write the whole tree, with all Stat fields and sessions, as a ZooKeeper data "
                                    "directory; needs an administrator")
                       ->type_name("DIR")
                       ->excludes(zookeeper);
  verb->add_option("--from-backup", o->backup, "With --zookeeper-snapshot: read this backup instead of the ensemble")
      ->type_name("FILE")
      ->needs(snapshot);
  verb->footer(
      "The output is a header line, one line per znode (path, data, ACL, mode) with parents first, and an end line "
      "that says\n"
      "whether the export is a point-in-time copy. Ephemeral znodes are counted and skipped.\n"
      "Exporting requires READ permission on every znode, and ADMIN permission to see the digest hashes in ACLs.\n"
      "With --strength local it works without a quorum, and may miss acknowledged writes.\n"
      "--to-zookeeper also raises sequence counters, by up to 1,000,000 in all. It does not keep versions or times.\n"
      "Examples:\n"
      "  synod export /app > app.jsonl\n"
      "  synod export / | gzip > tree.jsonl.gz\n"
      "  synod export / --to-zookeeper zk1:2181,zk2:2181,zk3:2181\n"
      "  synod export / --zookeeper-snapshot back --auth-file /var/lib/synod/synod-admin.token");
  verb->callback([o, on_existing, snapshot, &env, &run] {
    if (snapshot->count() > 0) {
      run = [o, &env] { return ExportZooKeeperSnapshot(env, o->path, o->snapshot_dir, o->backup); };
      return;
    }
    if (o->mirror && on_existing->count() == 0) o->on_existing = client::OnExisting::kSet;
    run = [o, &env] {
      std::unique_ptr<ZooKeeperPeer> peer;
      if (!o->zookeeper.empty()) {
        auto connected = ZooKeeperPeer::Connect(o->zookeeper, o->zookeeper_auth, env.settings.timeout);
        if (!connected.ok()) return env.Fail(connected.status());
        peer = *std::move(connected);
      }
      client::BlockingClient* client = env.Reader();
      return client == nullptr ? kExitUsage : Exporter(env, *client, *o, peer.get()).Run();
    };
  });
}

}  // namespace synod::cli
