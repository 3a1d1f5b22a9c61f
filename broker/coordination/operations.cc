#include "broker/coordination/operations.h"

#include <set>
#include <utility>

#include "broker/cluster/znode_layout.h"
#include "coordinator/base/log.h"
#include "coordinator/client/broker_znodes.h"

namespace synod::broker::coordination {
namespace {

using client::CreateMode;
using client::ErrorCode;
using client::OnExisting;
using client::Operation;
using cluster::Write;
using cluster::WriteResult;

Operation MakeIfMissing(std::string path) {
  client::CreateOptions options;
  options.on_existing = OnExisting::kKeep;
  return Operation::Create(std::move(path), "", std::move(options));
}

// "/a/b/c": "/a", "/a/b".
std::vector<std::string> ParentsOf(const std::string& path) {
  std::vector<std::string> parents;
  for (size_t slash = path.find('/', 1); slash != std::string::npos; slash = path.find('/', slash + 1))
    parents.push_back(path.substr(0, slash));
  return parents;
}

class Planner {
 public:
  explicit Planner(const client::Chroot& chroot) : chroot_(chroot) {}

  void Add(size_t index, Write write) {
    index_ = index;
    const bool creates = write.kind == Write::Kind::kCreate || write.kind == Write::Kind::kPut;
    if (creates && write.make_parents) AddParents(write.path);
    std::string path = chroot_.Add(write.path);
    client::CreateOptions options;
    options.mode = write.ephemeral ? CreateMode::kEphemeral : CreateMode::kPersistent;
    switch (write.kind) {
      case Write::Kind::kCreate:
        return Add(Operation::Create(std::move(path), std::move(write.data), std::move(options)));
      case Write::Kind::kPut:
        options.on_existing = write.keep_existing ? OnExisting::kKeep : OnExisting::kSet;
        return Add(Operation::Create(std::move(path), std::move(write.data), std::move(options)));
      case Write::Kind::kSet:
        return Add(Operation::Set(std::move(path), std::move(write.data), write.version));
      case Write::Kind::kDelete:
        return Add(Operation::Delete(std::move(path), write.version));
      case Write::Kind::kDeleteTree:
        // The ensemble deletes no tree that is missing: then it is one node, made just before.
        AddParents(write.path);
        Add(MakeIfMissing(path));
        std::erase_if(made_, [&](const std::string& made) { return (made + "/").starts_with(write.path + "/"); });
        return Add(Operation::DeleteTree(std::move(path)));
      case Write::Kind::kCheck:
        return Add(Operation::Check(std::move(path), write.version));
    }
  }

  Operations Take() { return std::move(out_); }

 private:
  void Add(Operation operation) {
    out_.operations.push_back(std::move(operation));
    out_.write_of.push_back(index_);
  }
  void AddParents(const std::string& path) {
    for (std::string& parent : ParentsOf(path)) {
      if (made_.insert(parent).second) Add(MakeIfMissing(chroot_.Add(parent)));
    }
  }

  const client::Chroot& chroot_;
  Operations out_;
  size_t index_ = 0;
  std::set<std::string> made_;  // by an earlier write of the same transaction
};

// Whether a condition of the write did not hold, rather than the ensemble refusing it.
bool IsConflict(ErrorCode code) {
  return code == ErrorCode::kNoNode || code == ErrorCode::kNodeExists || code == ErrorCode::kBadVersion ||
         code == ErrorCode::kNotEmpty || code == ErrorCode::kNoChildrenForEphemerals;
}

cluster::WriteOutcome Failed(WriteResult result, const client::Error& error) {
  cluster::WriteOutcome outcome;
  outcome.result = result;
  outcome.message = error.ToString();
  outcome.no_room = error.code == ErrorCode::kRefusedMemory || error.code == ErrorCode::kRefusedDisk;
  if (outcome.no_room) {
    outcome.message += "; delete znodes, raise memoryLimitMb or free space on the coordinators' disks";
    SLOG_WARN_LIMITED("the ensemble refused a write that adds data: {}", outcome.message);
  }
  return outcome;
}

}  // namespace

Operations OperationsOf(std::vector<Write> writes, const client::Chroot& chroot) {
  Planner planner(chroot);
  for (size_t i = 0; i < writes.size(); ++i) planner.Add(i, std::move(writes[i]));
  return planner.Take();
}

std::vector<Operation> MakeNode(const std::string& path) {
  std::vector<Operation> operations;
  for (std::string& parent : ParentsOf(path)) operations.push_back(MakeIfMissing(std::move(parent)));
  operations.push_back(MakeIfMissing(path));
  return operations;
}

void SetOwner(const client::Acl& owner, const client::Chroot& chroot, std::vector<Operation>* operations) {
  if (owner.empty()) return;
  for (Operation& operation : *operations) {
    // The chroot's ancestors may be shared with other applications.
    if (operation.kind == Operation::Kind::kCreate && operation.path.size() >= chroot.root().size())
      operation.acl = client::BrokerZnodeAcl(owner, chroot.Strip(operation.path));
  }
}

std::vector<client::Credential> WithBrokerMark(std::vector<client::Credential> credentials) {
  credentials.push_back(client::BrokerMark());
  return credentials;
}

void AddDigestToRegistration(const std::vector<client::Credential>& credentials, const client::Chroot& chroot,
                             std::vector<Operation>* operations) {
  if (credentials.empty() || credentials.front().scheme != "digest") return;
  for (Operation& operation : *operations) {
    if (operation.kind != Operation::Kind::kCreate ||
        cluster::ParseImagePath(chroot.Strip(operation.path)).kind != cluster::ImagePath::Kind::kBroker)
      continue;
    operation.acl = {{client::kAllPermissions, "digest", client::DigestId(credentials.front().credential)},
                     {client::kAllPermissions & ~uint32_t{client::kAdmin}, "world", "anyone"}};
  }
}

cluster::WriteOutcome OutcomeOf(const client::Result<client::MultiOutcome>& result, const std::vector<size_t>& write_of,
                                size_t writes) {
  if (!result.ok()) {
    const bool unknown = result.error().effect == client::Effect::kMayHaveBeenDone;
    return Failed(unknown ? WriteResult::kMayBeDone : WriteResult::kNotDone, result.error());
  }
  if (!result->error.ok()) {
    cluster::WriteOutcome outcome =
        Failed(IsConflict(result->error.code) ? WriteResult::kConflict : WriteResult::kNotDone, result->error);
    for (size_t i = 0; i < result->results.size() && outcome.failed < 0; ++i) {
      const ErrorCode code = result->results[i].error;
      if (code != ErrorCode::kOk && code != ErrorCode::kRuntimeInconsistency)
        outcome.failed = static_cast<int32_t>(write_of[i]);
    }
    return outcome;
  }
  cluster::WriteOutcome outcome;
  outcome.zxid = result->zxid;
  outcome.versions.resize(writes);
  // The last operation of a write is the write itself.
  for (size_t i = 0; i < result->results.size(); ++i) outcome.versions[write_of[i]] = result->results[i].stat.version;
  return outcome;
}

}  // namespace synod::broker::coordination
