#include "broker/handlers/admin/acls/acl_writer.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/access/acl_table.h"
#include "broker/cluster/acl_znodes.h"
#include "broker/cluster/znode_layout.h"

namespace synod::broker::handlers {
namespace {

constexpr size_t kAclZnodesPerTransaction = 200;

EntryResult EnsembleSilent() { return {ErrorCode::kRequestTimedOut, "the ensemble did not respond"}; }

std::vector<access::ResourcePattern> ResourcesOf(const AclChange& change, const access::AclTable& table) {
  std::vector<access::ResourcePattern> resources;
  if (!change.removals.empty()) resources = table.Resources();
  std::erase_if(resources, [&](const access::ResourcePattern& resource) {
    return std::none_of(change.removals.begin(), change.removals.end(),
                        [&](const access::AclFilter& filter) { return filter.Matches(resource); });
  });
  for (const auto& [resource, entries] : change.additions) resources.push_back(resource);
  return resources;
}

void ChangeAclEntries(const AclChange& change, const access::ResourcePattern& resource, access::AclEntries* entries,
                      std::vector<AclChange::Removed>* removed) {
  for (size_t i = 0; i < change.removals.size(); ++i) {
    if (!change.removals[i].Matches(resource)) continue;
    std::erase_if(*entries, [&](const access::AclEntry& entry) {
      if (!change.removals[i].Matches(entry)) return false;
      removed->push_back({i, resource, entry});
      return true;
    });
  }
  if (const auto added = change.additions.find(resource); added != change.additions.end())
    entries->insert(added->second.begin(), added->second.end());
}

}  // namespace

std::vector<AclWriter::Znode> AclWriter::ZnodesOf(const AclChange& change) const {
  std::map<access::ResourcePattern, std::vector<access::ResourcePattern>> by_holder;
  for (const auto& resource : ResourcesOf(change, parts_.image->acls()))
    by_holder[cluster::AclHolder(resource)].push_back(resource);
  std::vector<Znode> znodes;
  znodes.reserve(by_holder.size());
  for (auto& [holder, resources] : by_holder) znodes.push_back({holder, std::move(resources)});
  return znodes;
}

void AclWriter::Write(std::shared_ptr<AclChange> change, Done done) {
  if (jobs_.size() >= kQueuedMax)
    return done({ErrorCode::kRequestTimedOut, "too many ACL changes are waiting for the ensemble; retry"});
  auto answered = std::make_shared<bool>(false);
  Done limited = Within(parts_.executor, kTimeoutMs, [answered, done = std::move(done)](EntryResult result) mutable {
    *answered = true;
    done(std::move(result));
  });
  jobs_.push_back({std::move(change), std::move(limited), answered});
  if (jobs_.size() == 1) Begin();
}

void AclWriter::WhenImageIsCurrent(absl::AnyInvocable<void(const Root&)> then) {
  parts_.store->Read({std::string(cluster::kLiteralAclsPath)},
                     [this, then = std::move(then)](cluster::Store::Values values) mutable {
                       if (!values.has_value()) return then(std::nullopt);
                       const Root root(std::in_place, std::move(values->front()));
                       const int64_t zxid = root->has_value() ? (*root)->mzxid : 0;
                       parts_.waits->Until(
                           "", absl::Milliseconds(kTimeoutMs), [this, zxid] { return parts_.image->zxid() >= zxid; },
                           [root, then = std::move(then)](bool reached) mutable { then(reached ? root : Root()); });
                     });
}

void AclWriter::Begin() {
  WhenImageIsCurrent([this](const Root& root) {
    Job& job = jobs_.front();
    if (!root.has_value() || *job.answered) return End(EnsembleSilent());
    if (parts_.image->cluster_id_lost())
      return End({ErrorCode::kRequestTimedOut, "ACLs cannot change while /cluster/id is missing or wrong"});
    if (job.written == 0) job.znodes = ZnodesOf(*job.change);
    if (job.znodes.empty()) return End({});
    Read(root->has_value() ? (*root)->version : -1);
  });
}

void AclWriter::Read(int32_t root_version) {
  const Job& job = jobs_.front();
  std::vector<std::string> paths;
  for (size_t i = job.written; i < job.znodes.size() && paths.size() < kAclZnodesPerTransaction; ++i)
    paths.push_back(cluster::AclPath(job.znodes[i].holder));
  parts_.store->Read(std::move(paths), [this, root_version](const cluster::Store::Values& values) {
    if (!values.has_value() || *jobs_.front().answered) return End(EnsembleSilent());
    Commit(root_version, *values);
  });
}

void AclWriter::Commit(int32_t root_version, const std::vector<std::optional<cluster::Value>>& values) {
  const Job& job = jobs_.front();
  const std::string root(cluster::kLiteralAclsPath);
  Transaction transaction;
  transaction.writes = {root_version < 0 ? cluster::Write::Create(root, "")
                                         : cluster::Write::Set(root, "", root_version)};
  while (transaction.znodes < values.size() &&
         Plan(job.znodes[job.written + transaction.znodes], values[transaction.znodes], &transaction))
    ++transaction.znodes;
  parts_.store->Commit(std::move(transaction.writes),
                       [this, count = transaction.znodes,
                        removed = std::move(transaction.removed)](const cluster::WriteOutcome& outcome) {
                         if (outcome.result == cluster::WriteResult::kConflict) return Begin();
                         if (outcome.result != cluster::WriteResult::kDone) return End(NotWritten(outcome));
                         Job& current = jobs_.front();
                         current.change->removed.insert(current.change->removed.end(), removed.begin(), removed.end());
                         current.written += count;
                         current.zxid = outcome.zxid;
                         current.written < current.znodes.size() ? Begin() : End({});
                       });
}

bool AclWriter::Plan(const Znode& znode, const std::optional<cluster::Value>& value, Transaction* out) {
  AclChange& change = *jobs_.front().change;
  for (const auto& resource : znode.resources) change.refused.erase(resource);  // by an attempt that met a conflict
  const auto refuse = [&](const EntryResult& why) {
    for (const auto& resource : znode.resources) change.refused[resource] = why;
    return true;
  };
  const std::string path = cluster::AclPath(znode.holder);
  absl::StatusOr<cluster::AclsByResource> before = cluster::AclsByResource();
  if (value.has_value()) before = cluster::DecodeAcls(znode.holder, value->data);
  if (!before.ok()) {
    // Writing over it would drop entries that nobody has seen.
    const auto removes_all = [&](const access::AclFilter& filter) {
      return filter.Matches(znode.holder) && filter.MatchesEveryEntry();
    };
    if (std::none_of(change.removals.begin(), change.removals.end(), removes_all)) {
      return refuse({ErrorCode::kUnknownServerError,
                     absl::StrCat("the znode ", path, " is unreadable (", before.status().message(),
                                  "); repair it, or remove all ACLs of this resource")});
    }
    out->writes.push_back(cluster::Write::Delete(path, value->version));
    return true;
  }
  cluster::AclsByResource after = *before;
  std::vector<AclChange::Removed> removed;
  for (const auto& resource : znode.resources) {
    ChangeAclEntries(change, resource, &after[resource], &removed);
    if (after[resource].empty()) after.erase(resource);
  }
  if (after == *before) return true;
  const bool emptied = after.empty();
  const access::AclEntries own = std::move(after[znode.holder]);
  after.erase(znode.holder);
  std::string data = cluster::EncodeAcls(own, after);
  if (data.size() > kZnodeBytesMax && removed.empty()) {
    return refuse({ErrorCode::kPolicyViolation,
                   absl::StrCat("the ACLs of ", znode.holder.ToString(), " would exceed the limit of ", kZnodeBytesMax,
                                " bytes for one resource pattern")});
  }
  const size_t bytes = path.size() + data.size();
  if (out->bytes > 0 && out->bytes + bytes > cluster::Store::kMaxBytes) return false;
  out->bytes += bytes;
  out->removed.insert(out->removed.end(), removed.begin(), removed.end());
  if (!value.has_value()) {
    out->writes.push_back(cluster::Write::Create(path, std::move(data)));
    out->writes.back().make_parents = true;
  } else if (emptied) {
    out->writes.push_back(cluster::Write::Delete(path, value->version));
  } else {
    out->writes.push_back(cluster::Write::Set(path, std::move(data), value->version));
  }
  return true;
}

void AclWriter::End(EntryResult result) {
  Job job = std::move(jobs_.front());
  jobs_.pop_front();
  if (!jobs_.empty()) Begin();
  if (!result.ok()) return job.done(std::move(result));
  parts_.waits->EndWhen(
      "", [this, zxid = job.zxid] { return parts_.image->zxid() >= zxid; }, std::move(job.done));
}

}  // namespace synod::broker::handlers
