#include "broker/handlers/acl_writer.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/access/acl_table.h"
#include "broker/cluster/acl_znodes.h"
#include "broker/cluster/znode_layout.h"

namespace synod::broker::handlers {
namespace {

constexpr size_t kResourcesPerTransaction = 200;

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

}  // namespace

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
    if (job.written == 0) job.resources = ResourcesOf(*job.change, parts_.image->acls());
    if (job.resources.empty()) return End({});
    Read(root->has_value() ? (*root)->version : -1);
  });
}

void AclWriter::Read(int32_t root_version) {
  const Job& job = jobs_.front();
  std::vector<std::string> paths;
  for (size_t i = job.written; i < job.resources.size() && paths.size() < kResourcesPerTransaction; ++i)
    paths.push_back(cluster::AclPath(job.resources[i]));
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
  while (transaction.resources < values.size() &&
         Plan(job.resources[job.written + transaction.resources], values[transaction.resources], &transaction))
    ++transaction.resources;
  parts_.store->Commit(std::move(transaction.writes),
                       [this, count = transaction.resources,
                        removed = std::move(transaction.removed)](const cluster::WriteOutcome& outcome) {
                         if (outcome.result == cluster::WriteResult::kConflict) return Begin();
                         if (outcome.result != cluster::WriteResult::kDone) return End(NotWritten(outcome));
                         Job& current = jobs_.front();
                         current.change->removed.insert(current.change->removed.end(), removed.begin(), removed.end());
                         current.written += count;
                         current.zxid = outcome.zxid;
                         current.written < current.resources.size() ? Begin() : End({});
                       });
}

bool AclWriter::Plan(const access::ResourcePattern& resource, const std::optional<cluster::Value>& value,
                     Transaction* out) {
  AclChange& change = *jobs_.front().change;
  change.refused.erase(resource);  // by an attempt that met a conflict
  const std::string path = cluster::AclPath(resource);
  std::vector<size_t> filters;
  bool removes_all = false;
  for (size_t i = 0; i < change.removals.size(); ++i) {
    if (!change.removals[i].Matches(resource)) continue;
    filters.push_back(i);
    removes_all |= change.removals[i].MatchesEveryEntry();
  }
  absl::StatusOr<access::AclEntries> before = access::AclEntries();
  if (value.has_value()) before = cluster::DecodeAcls(value->data);
  if (!before.ok()) {
    // Writing over it would drop entries that nobody has seen.
    if (removes_all) {
      out->writes.push_back(cluster::Write::Delete(path, value->version));
    } else {
      change.refused[resource] = {ErrorCode::kUnknownServerError,
                                  absl::StrCat("the znode ", path, " is unreadable (", before.status().message(),
                                               "); repair it, or remove all ACLs of this resource")};
    }
    return true;
  }
  access::AclEntries after;
  std::vector<AclChange::Removed> removed;
  for (const access::AclEntry& entry : *before) {
    const auto filter =
        std::find_if(filters.begin(), filters.end(), [&](size_t i) { return change.removals[i].Matches(entry); });
    if (filter == filters.end()) {
      after.insert(entry);
    } else {
      removed.push_back({*filter, resource, entry});
    }
  }
  if (const auto added = change.additions.find(resource); added != change.additions.end())
    after.insert(added->second.begin(), added->second.end());
  if (after == *before) return true;
  std::string data = cluster::EncodeAcls(after);
  if (data.size() > kZnodeBytesMax && after.size() > before->size()) {
    change.refused[resource] = {ErrorCode::kPolicyViolation,
                                absl::StrCat("the ACLs of ", resource.ToString(), " would exceed the limit of ",
                                             kZnodeBytesMax, " bytes for one resource pattern")};
    return true;
  }
  const size_t bytes = path.size() + data.size();
  if (out->bytes > 0 && out->bytes + bytes > cluster::Store::kMaxBytes) return false;
  out->bytes += bytes;
  out->removed.insert(out->removed.end(), removed.begin(), removed.end());
  if (!value.has_value()) {
    out->writes.push_back(cluster::Write::Create(path, std::move(data)));
    out->writes.back().make_parents = true;
  } else if (after.empty()) {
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
