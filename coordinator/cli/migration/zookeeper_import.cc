#include "coordinator/cli/migration/zookeeper_import.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/znode_path.h"
#include "coordinator/cli/interrupts.h"
#include "coordinator/cli/json_output.h"
#include "coordinator/cli/migration/export_record.h"
#include "coordinator/cli/migration/import_counters.h"
#include "coordinator/cli/migration/import_quotas.h"
#include "coordinator/cli/migration/node_writer.h"
#include "coordinator/cli/migration/pruner.h"
#include "coordinator/cli/migration/source_counters.h"
#include "coordinator/cli/migration/znode_tally.h"
#include "coordinator/cli/migration/zookeeper_counters.h"
#include "coordinator/cli/migration/zookeeper_peer.h"
#include "coordinator/cli/progress.h"

namespace synod::cli {
namespace {

constexpr size_t kReadBatch = 300;  // nodes asked for at once; two reads each of the servers' 1,000 to compare
constexpr size_t kDifferencesShown = 10;

// A znode as Synod has it.
struct TargetNode {
  client::ErrorCode error = client::ErrorCode::kOk;
  client::Data data;
  client::Acl acl;
  client::Stat stat;
};

client::Acl WithoutRepeats(const client::Acl& acl) {
  client::Acl out;
  for (const client::AclEntry& entry : acl) {
    if (std::find(out.begin(), out.end(), entry) == out.end()) out.push_back(entry);
  }
  return out;
}

client::Acl AclToCopy(const PeerNode& node) { return node.acl.empty() ? client::OpenAcl() : WithoutRepeats(node.acl); }

bool SameContent(const PeerNode& from, const TargetNode& to) {
  return to.error == client::ErrorCode::kOk && to.data == from.data && to.acl == AclToCopy(from);
}

bool SameVersions(const client::Stat& a, const client::Stat& b) {
  return a.version == b.version && a.aversion == b.aversion;
}

bool SameVersionsAndTimes(const client::Stat& a, const client::Stat& b) {
  return SameVersions(a, b) && a.ctime_ms == b.ctime_ms && a.mtime_ms == b.mtime_ms;
}

std::string WhyStatWasRefused(const client::Stat& stat, uint32_t next_sequence, const client::Error& refusal) {
  if (refusal.code != client::ErrorCode::kNoAuth) return refusal.ToString();
  if (std::max<int64_t>({stat.version, stat.aversion, next_sequence}) <= kImportedSequenceMax)
    return "it needs ADMIN permission on the znode";
  return absl::StrCat("a version or counter above ", Grouped(kImportedSequenceMax), " needs the super user");
}

// Reads the source twice. The first walk writes data and ACLs. The second sets versions, times and counters, which
// creating the children would have moved, and compares.
class ZooKeeperImporter {
 public:
  ZooKeeperImporter(Environment& env, const ZooKeeperImportOptions& o, std::string into, client::BlockingClient& client,
                    ZooKeeperPeer& source, SourceCounters source_counters)
      : env_(env),
        o_(o),
        into_(std::move(into)),
        client_(client),
        source_(source),
        source_counters_(source_counters),
        writer_(&client, o.on_existing),
        counters_(env, client) {
    counters_.LimitStepsPerZnode();
    if (o.mirror) pruner_.emplace(env, env.Chroot(), into_);
    if (o.mirror && ZooKeeperChroot(o.hosts).empty()) pruner_->Spare(Target("/zookeeper"));
  }
  int Run();

 private:
  // All nodes of the source that are to be copied, parents before children, a batch at a time. `visit` and this return
  // an exit code; kExitOk goes on.
  int Walk(const std::function<int(std::vector<PeerNode>&)>& visit);
  // Whether a path of the source is left out, because it is the servers' own on either side.
  bool LeavesOut(const std::string& path);
  // Puts Synod's zxid above the highest that the source has shown.
  int PassZxid();
  // Appends what Synod has for nodes[begin, end).
  int ReadTargets(const std::vector<PeerNode>& nodes, size_t begin, size_t end, std::vector<TargetNode>* out);
  int Copy(std::vector<PeerNode>& nodes);
  int Flush();
  int Verify(std::vector<PeerNode>& nodes);
  // Whether the znode is to get the source's versions and times.
  bool TakesStat(const PeerNode& from, const TargetNode& to) const;
  // What has to be sent to give the znode its Stat, if anything.
  std::optional<ImportedStat> StatToSet(const PeerNode& from, const TargetNode& to) const;
  // `refusal`: why the Stat could not be set.
  void Compare(const PeerNode& from, const TargetNode& to, bool takes_stat, const client::Error& refusal);
  void Differs(const std::string& path, absl::string_view how);
  // Nodes below the target that ZooKeeper does not have.
  int CountBeside();
  int RaiseCounters();
  int Fail(const client::Error& error, const std::string& path) {
    progress_->Wipe();
    return env_.Fail(error, path);
  }
  int Interrupted();
  std::vector<std::string> Warnings() const;
  int Report();
  std::string Target(const std::string& path) const {
    if (into_ == "/") return path;
    return path == "/" ? into_ : into_ + path;
  }
  bool sets() const { return o_.on_existing == client::OnExisting::kSet; }

  Environment& env_;
  const ZooKeeperImportOptions& o_;
  const std::string into_;
  client::BlockingClient& client_;
  ZooKeeperPeer& source_;
  const SourceCounters source_counters_;
  Interrupts interrupts_;
  std::unique_ptr<Progress> progress_;
  NodeWriter writer_;
  ImportCounters counters_;
  std::optional<Pruner> pruner_;  // with --mirror
  ImportedQuotas quotas_;

  int64_t start_zxid_ = 0;                             // Synod's, before the first write
  int64_t source_zxid_ = 0;                            // the highest seen
  uint64_t seen_ = 0, ephemerals_ = 0, vanished_ = 0;  // of the present walk
  uint64_t unchanged_ = 0;                             // needed no write; they count as set
  uint64_t verified_ = 0, missing_ = 0, different_ = 0, beside_ = 0;
  std::vector<std::string> differences_;
  uint64_t counters_set_ = 0;
  ZnodeTally stat_refused_, kept_versions_, went_back_;
  bool system_name_left_out_ = false, keeper_left_out_ = false;
};

int ZooKeeperImporter::Interrupted() {
  progress_->Wipe();
  env_.Notice(absl::StrCat(Grouped(writer_.done()),
                           " znodes were copied; to resume, run the same command with --on-existing keep (or set, to "
                           "update the copied znodes too)"));
  return 128 + interrupts_.signal();
}

int ZooKeeperImporter::Walk(const std::function<int(std::vector<PeerNode>&)>& visit) {
  seen_ = ephemerals_ = vanished_ = 0;
  if (const absl::Status synced = source_.Sync(); !synced.ok()) return env_.Fail(synced);
  if (!o_.keep_version) source_zxid_ = std::max(source_zxid_, AskLastZxid(source_.Server(), env_.settings.timeout));
  std::vector<std::string> stack = {"/"};
  while (!stack.empty()) {
    if (interrupts_.interrupted()) return Interrupted();
    const size_t count = std::min(stack.size(), kReadBatch);
    std::vector<std::string> paths(std::make_move_iterator(stack.end() - static_cast<ptrdiff_t>(count)),
                                   std::make_move_iterator(stack.end()));
    stack.resize(stack.size() - count);
    std::reverse(paths.begin(), paths.end());
    auto nodes = source_.Read(paths);
    if (!nodes.ok()) {
      progress_->Wipe();
      return env_.Fail(nodes.status());
    }
    if (seen_ == 0 && nodes->front().missing) {
      progress_->Wipe();
      return env_.Refuse(o_.hosts + ": the chroot does not exist in ZooKeeper");
    }
    if (ZooKeeperChroot(o_.hosts).empty() && std::erase_if(*nodes, IsKeepersOwn) > 0) keeper_left_out_ = true;
    std::vector<PeerNode> wanted;
    for (PeerNode& node : *nodes) {
      source_zxid_ = std::max({source_zxid_, node.stat.mzxid, node.stat.pzxid});
      ++(node.missing ? vanished_ : node.stat.ephemeral_owner != 0 ? ephemerals_ : seen_);
      if (!node.missing && node.stat.ephemeral_owner == 0) wanted.push_back(std::move(node));
    }
    for (auto node = wanted.rbegin(); node != wanted.rend(); ++node) {
      for (auto name = node->children.rbegin(); name != node->children.rend(); ++name) {
        std::string path = ChildPath(node->path, *name);
        if (!LeavesOut(path)) stack.push_back(std::move(path));
      }
    }
    if (const int code = visit(wanted); code != kExitOk) return code;
    progress_->Set(seen_);
  }
  return kExitOk;
}

bool ZooKeeperImporter::LeavesOut(const std::string& path) {
  if (path != "/zookeeper") return false;
  if (ZooKeeperChroot(o_.hosts).empty()) return true;
  // Below a chroot it is an application's znode.
  if (into_ == "/" && env_.Chroot().empty()) system_name_left_out_ = true;
  return system_name_left_out_;
}

int ZooKeeperImporter::PassZxid() {
  if (o_.keep_version) return kExitOk;
  const client::Error error = counters_.PassZxid(source_zxid_);
  return error.ok() ? kExitOk : Fail(error, "/");
}

int ZooKeeperImporter::ReadTargets(const std::vector<PeerNode>& nodes, size_t begin, size_t end,
                                   std::vector<TargetNode>* out) {
  if (begin == end) return kExitOk;
  std::vector<client::ReadOperation> reads;
  for (size_t i = begin; i < end; ++i) {
    reads.push_back(client::ReadOperation::Get(Target(nodes[i].path)));
    reads.push_back(client::ReadOperation::GetAcl(Target(nodes[i].path)));
  }
  auto found = client_.MultiRead(std::move(reads), client::ReadStrength::kLinearizable);
  if (!found.ok()) {
    if (found.error().code != client::ErrorCode::kTooLarge || end - begin == 1)
      return Fail(found.error(), Target(nodes[begin].path));
    const size_t middle = begin + (end - begin) / 2;
    if (const int code = ReadTargets(nodes, begin, middle, out); code != kExitOk) return code;
    return ReadTargets(nodes, middle, end, out);
  }
  for (size_t i = 0; i < end - begin; ++i) {
    client::ReadResult& data = (*found).results[2 * i];
    client::ReadResult& acl = (*found).results[2 * i + 1];
    out->push_back({data.error != client::ErrorCode::kOk ? data.error : acl.error, std::move(data.data),
                    std::move(acl.acl), data.stat.value_or(client::Stat())});
  }
  return kExitOk;
}

int ZooKeeperImporter::Copy(std::vector<PeerNode>& nodes) {
  for (const PeerNode& node : nodes) {
    if (!IsMasked(node.acl)) continue;
    progress_->Wipe();
    return env_.Refuse(absl::StrCat(node.path,
                                    ": ZooKeeper masks the digest hashes in its ACL; use --zookeeper-auth with ",
                                    "the super user or an identity that has ADMIN permission on it"));
  }
  if (pruner_.has_value()) {
    for (const PeerNode& node : nodes) pruner_->Keep(Target(node.path), source_counters_.NextOf(node.stat));
    if (const int code = pruner_->CheckSource(client_); code != kExitOk) return code;
  }
  if (const int code = PassZxid(); code != kExitOk) return code;
  std::vector<TargetNode> existing;
  if (const int code = ReadTargets(nodes, 0, sets() ? nodes.size() : 0, &existing); code != kExitOk) return code;
  for (size_t i = 0; i < nodes.size(); ++i) {
    PeerNode& node = nodes[i];
    const std::string path = Target(node.path);
    if (sets() && existing[i].error == client::ErrorCode::kOk) {
      const client::Stat& stat = existing[i].stat;
      if (stat.ephemeral_owner != 0) continue;  // a live session's; Compare reports it
      if (!o_.keep_version && stat.ctime_ms == node.stat.ctime_ms &&
          (stat.version > node.stat.version || stat.mtime_ms > node.stat.mtime_ms))
        went_back_.Add(path);
      // A needless write would move the versions, which not every target can set back.
      if (SameContent(node, existing[i])) {
        ++unchanged_;
        continue;
      }
    }
    NewNode added;
    added.path = path;
    added.acl = AclToCopy(node);
    added.data = std::move(node.data);
    if (writer_.Full(added)) {
      if (const int code = Flush(); code != kExitOk) return code;
    }
    writer_.Add(std::move(added));
  }
  return Flush();
}

int ZooKeeperImporter::Flush() {
  if (std::optional<NodeWriter::Failure> failure = writer_.Flush()) {
    progress_->Wipe();
    if (failure->error.code == client::ErrorCode::kInvalidAcl)
      failure->error.message = "its ACL is invalid here; for the schemes x509 and sasl, configure TLS or SASL first";
    const int code = env_.Fail(failure->error, failure->path);
    env_.Notice(absl::StrCat(Grouped(writer_.done()), " znodes were copied before the error"));
    return code;
  }
  return kExitOk;
}

bool ZooKeeperImporter::TakesStat(const PeerNode& from, const TargetNode& to) const {
  // The versions belong to the data that was read with them.
  if (o_.keep_version || !SameContent(from, to) || to.stat.ephemeral_owner != 0) return false;
  if (sets() || to.stat.czxid > start_zxid_) return true;
  // What an interrupted import leaves: a younger copy that nobody has written to. The root of an ensemble has no ctime.
  return SameVersions(to.stat, client::Stat()) && from.stat.ctime_ms != 0 && from.stat.ctime_ms < to.stat.ctime_ms;
}

std::optional<ImportedStat> ZooKeeperImporter::StatToSet(const PeerNode& from, const TargetNode& to) const {
  const uint32_t theirs = source_counters_.NextOf(from.stat), ours = NextSequenceOf(to.stat);
  if (!TakesStat(from, to)) {
    // RaiseCounters moves the counter, unless it is too high for that.
    if (o_.keep_version || to.error != client::ErrorCode::kOk || theirs <= std::max(ours, kImportedSequenceMax))
      return std::nullopt;
    return ImportedStat{Target(from.path), to.stat, theirs, false, to.stat.mzxid};
  }
  // A counter goes down only for a znode that the source has created anew, and only if no old child is left.
  const bool restarts =
      o_.mirror && from.stat.ctime_ms != to.stat.ctime_ms && to.stat.num_children == from.stat.num_children;
  const uint32_t next = restarts ? theirs : std::max(theirs, ours);
  if (next == ours && SameVersionsAndTimes(from.stat, to.stat)) return std::nullopt;
  return ImportedStat{Target(from.path), from.stat, next, restarts, to.stat.mzxid};
}

int ZooKeeperImporter::Verify(std::vector<PeerNode>& nodes) {
  std::vector<TargetNode> before, after;
  if (const int code = ReadTargets(nodes, 0, nodes.size(), &before); code != kExitOk) return code;
  std::vector<ImportedStat> stats;
  std::vector<size_t> owners;  // the index in `nodes` of each of `stats`
  for (size_t i = 0; i < nodes.size(); ++i) {
    std::optional<ImportedStat> stat = StatToSet(nodes[i], before[i]);
    if (!stat.has_value()) continue;
    stats.push_back(*std::move(stat));
    owners.push_back(i);
  }
  if (const client::Error error = counters_.SetStats(&stats); !error.ok()) return Fail(error, stats.front().path);
  std::vector<client::Error> refusals(nodes.size());
  for (size_t i = 0; i < stats.size(); ++i) {
    refusals[owners[i]] = stats[i].error;
    if (stats[i].error.ok() && stats[i].next_sequence > NextSequenceOf(before[owners[i]].stat)) ++counters_set_;
  }
  if (const int code = ReadTargets(nodes, 0, stats.empty() ? 0 : nodes.size(), &after); code != kExitOk) return code;
  for (size_t i = 0; i < nodes.size(); ++i)
    Compare(nodes[i], stats.empty() ? before[i] : after[i], TakesStat(nodes[i], before[i]), refusals[i]);
  return kExitOk;
}

void ZooKeeperImporter::Differs(const std::string& path, absl::string_view how) {
  ++different_;
  if (differences_.size() < kDifferencesShown) differences_.push_back(absl::StrCat(path, ": ", how));
}

void ZooKeeperImporter::Compare(const PeerNode& from, const TargetNode& to, bool takes_stat,
                                const client::Error& refusal) {
  ++verified_;
  const std::string target = Target(from.path);
  if (pruner_.has_value()) pruner_->Confirm(target);
  if (to.error == client::ErrorCode::kNoNode) {
    ++missing_;
    return Differs(target, "missing in Synod");
  }
  if (to.error != client::ErrorCode::kOk)
    return Differs(target, "not readable in Synod; use --auth with an identity that has READ permission");
  if (to.stat.ephemeral_owner != 0) return Differs(target, "it is ephemeral in Synod");
  // Not the cversion: that also counts the ephemeral children, which are left out, as deleted.
  const uint32_t next = source_counters_.NextOf(from.stat);
  if (next > NextSequenceOf(to.stat)) counters_.Add(target, next, /*is_root=*/true);
  // The root's own data and ACL stay as they are here, unless they were asked for.
  if (from.path == "/" && !sets() && !takes_stat) return;
  if (to.data != from.data) return Differs(target, "its data differs");
  if (to.acl != AclToCopy(from)) return Differs(target, "its ACL differs");
  if (o_.keep_version || SameVersionsAndTimes(from.stat, to.stat)) return;
  if (!takes_stat) {
    if (!SameVersions(from.stat, to.stat)) kept_versions_.Add(target);
  } else if (!refusal.ok() && refusal.code != client::ErrorCode::kBadVersion) {
    stat_refused_.Add(absl::StrCat(target, ": ", WhyStatWasRefused(from.stat, next, refusal)));
  } else {
    Differs(target, "its versions or times differ");
  }
}

int ZooKeeperImporter::CountBeside() {
  auto here = client_.CountDescendants(Target("/"), client::ReadStrength::kLinearizable);
  if (!here.ok()) return Fail(here.error(), Target("/"));
  uint64_t own = 0;  // the ensemble's
  if (into_ == "/" && env_.Chroot().empty()) {
    auto count = client_.CountDescendants("/zookeeper", client::ReadStrength::kLinearizable);
    if (count.ok()) own = count->count + 1;
  }
  const uint64_t found = verified_ - missing_;  // the target itself among them
  beside_ = here->count + 1 - std::min(here->count + 1, own + found);
  return kExitOk;
}

// Those that are still too low after Verify.
int ZooKeeperImporter::RaiseCounters() {
  const client::Error error = counters_.RaiseSequences(o_.keep_version);
  if (interrupts_.interrupted()) return Interrupted();
  return error.ok() ? kExitOk : Fail(error, "the sequence counters");
}

std::vector<std::string> ZooKeeperImporter::Warnings() const {
  std::vector<std::string> warnings = counters_.warnings();
  if (o_.keep_version)
    warnings.emplace_back("with --no-zxid-jump, versions and times are not kept and zxids may repeat");
  stat_refused_.Tell("did not get ZooKeeper's versions and times", &warnings);
  kept_versions_.Tell("were kept with other versions than ZooKeeper's, which --on-existing set would copy", &warnings);
  went_back_.Tell("had been written in Synod since an earlier copy, and those writes are lost", &warnings);
  if (system_name_left_out_)
    warnings.push_back(ZooKeeperChroot(o_.hosts) +
                       "/zookeeper was not copied, because /zookeeper belongs to the servers");
  warnings.insert(warnings.end(), quotas_.warnings.begin(), quotas_.warnings.end());
  return warnings;
}

int ZooKeeperImporter::Report() {
  progress_->Wipe();
  const std::vector<std::string> warnings = Warnings();
  const uint64_t set = writer_.set() + unchanged_;
  if (env_.settings.json) {
    JsonValue json = {{"path", Target("/")},
                      {"created", writer_.created()},
                      {"kept", writer_.kept()},
                      {"set", set},
                      {"ephemerals", ephemerals_},
                      {"verified", verified_},
                      {"different", different_},
                      {"beside", beside_},
                      {"counters_raised", counters_set_ + counters_.sequences_raised()},
                      {"quotas", quotas_.copied}};
    if (pruner_.has_value()) {
      json["deleted"] = pruner_->deleted();
      json["deleted_subtrees"] = pruner_->DeletedSubtrees();
    }
    if (!warnings.empty()) json["warnings"] = warnings;
    env_.io.out << JsonText(json) << std::endl;
  } else {
    env_.io.out << "Copied " << o_.hosts << " into " << env_.Shown(Target("/")) << ": " << Grouped(writer_.created())
                << " created, " << Grouped(writer_.kept()) << " kept, " << Grouped(set) << " set; "
                << Grouped(ephemerals_) << " ephemeral nodes left out"
                << (quotas_.copied == 0 ? "" : "; " + Grouped(quotas_.copied) + " quotas set") << "\nVerified "
                << Grouped(verified_) << " nodes against ZooKeeper: "
                << (different_ == 0 ? std::string("all equal") : Grouped(different_) + " differ");
    if (different_ == 0 && (o_.keep_version || stat_refused_.count + kept_versions_.count > 0))
      env_.io.out << " in data and ACL";
    if (beside_ > 0) env_.io.out << "; " << Grouped(beside_) << " nodes here that ZooKeeper does not have";
    env_.io.out << std::endl;
  }
  if (writer_.created() > 0)
    env_.Notice("container and TTL znodes, which ZooKeeper does not reveal, became persistent");
  if (keeper_left_out_) env_.Notice("/keeper was not copied, because it describes ClickHouse Keeper itself");
  if (!source_counters_.exact())
    env_.Notice("ClickHouse Keeper does not reveal its sequence counters, so each continues from a safe upper bound");
  for (const std::string& warning : warnings) env_.Notice("warning: " + warning);
  for (const std::string& line : differences_) env_.Notice(line);
  int code = pruner_.has_value() ? pruner_->Verdict() : kExitOk;
  if (counters_.sequence_denied())
    code = env_.Refuse("a sequence counter is too low; use --auth with an identity that has ADMIN permission on it");
  // Applications start on a mirror. Without --mirror these stay warnings, because earlier releases never kept them.
  if (o_.mirror && (stat_refused_.count + kept_versions_.count > 0 || !counters_.warnings().empty()))
    code = env_.Refuse(
        "the mirror lacks versions, counters or the order of zxids, which applications such as Kafka depend on; "
        "remove the cause of the warnings and run the command again");
  if (different_ == 0) return code;
  return env_.Refuse(
      "the trees differ; if ZooKeeper was modified during the copy, run the command again with --on-existing set");
}

int ZooKeeperImporter::Run() {
  progress_ = std::make_unique<Progress>(env_.ProgressStream(), "copy", 0);
  const auto start = client_.Sync("/");
  if (!start.ok()) return Fail(start.error(), "/");
  start_zxid_ = *start;
  if (const int code = Walk([this](auto& nodes) { return Copy(nodes); }); code != kExitOk) return code;
  const uint64_t total = seen_;
  progress_->Wipe();
  if (pruner_.has_value()) {
    if (const int code = pruner_->Prune(client_); code != kExitOk) return code;
    if (!env_.settings.json) pruner_->Print();
  }
  progress_ = std::make_unique<Progress>(env_.ProgressStream(), "verify", total);
  if (const int code = Walk([this](auto& nodes) { return Verify(nodes); }); code != kExitOk) return code;
  if (pruner_.has_value()) {
    for (const std::string& path : pruner_->Unconfirmed()) Differs(path, "deleted in ZooKeeper during the copy");
  }
  if (const int code = PassZxid(); code != kExitOk) return code;
  if (const int code = CountBeside(); code != kExitOk) return code;
  if (const int code = RaiseCounters(); code != kExitOk) return code;
  progress_->Wipe();
  // Last, because a hard limit could refuse the copy.
  if (const int code = ImportQuotas(env_, o_, into_, &quotas_); code != kExitOk) return code;
  return Report();
}

}  // namespace

int ImportFromZooKeeper(Environment& env, const ZooKeeperImportOptions& o) {
  std::string into = o.into.empty() ? ZooKeeperChroot(o.hosts) : o.into;
  if (into.empty()) into = "/";
  if (o.mirror && IsInSystemSubtree(env.Chroot(), into)) return env.UsageError(kMirrorInSystemSubtree);
  auto source = ZooKeeperPeer::Connect(o.hosts, o.auth, env.settings.timeout);
  if (!source.ok()) return env.Fail(source.status());
  const auto counters = SourceCounters::Detect(o.hosts, o.auth, env.settings.timeout);
  if (!counters.ok()) return env.Fail(counters.status());
  client::BlockingClient* client = env.Session();
  if (client == nullptr) return kExitUsage;
  return ZooKeeperImporter(env, o, std::move(into), *client, **source, *counters).Run();
}

}  // namespace synod::cli
