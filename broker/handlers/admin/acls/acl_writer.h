// Writes changes of ACLs to the ensemble, so that changes made through different brokers at once lose nothing.
#pragma once

#include <cstddef>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "broker/access/acl.h"
#include "broker/handlers/dispatch/entry_result.h"
#include "broker/handlers/metadata/admin_parts.h"

namespace synod::broker::handlers {

// What one request asks for, and what became of it.
struct AclChange {
  std::map<access::ResourcePattern, access::AclEntries> additions;
  std::vector<access::AclFilter> removals;

  struct Removed {
    size_t filter;  // the first that matched
    access::ResourcePattern resource;
    access::AclEntry entry;
  };
  std::vector<Removed> removed;
  std::map<access::ResourcePattern, EntryResult> refused;  // resources that were left as they are
};

// Loop thread only. One change at a time, in transactions of many resources. Each transaction also sets /kafka-acl with
// the version that was read before: the versions of the resources' znodes alone would not show that one was deleted and
// created again, or that a filter has a new match.
class AclWriter {
 public:
  // Of one resource's znode; about 5,000 entries.
  static constexpr size_t kZnodeBytesMax = cluster::Store::kMaxBytes;
  static constexpr size_t kQueuedMax = 1000;
  static constexpr int32_t kTimeoutMs = 25'000;

  explicit AclWriter(const AdminParts& parts) : parts_(parts) {}

  // `done` runs when this broker's image shows the whole change, or with the reason why a part may be missing.
  void Write(std::shared_ptr<AclChange> change, Done done);
  // Runs `then` with the znode /kafka-acl, once the image shows every change that a broker has acknowledged. The outer
  // nullopt: the ensemble did not answer.
  using Root = std::optional<std::optional<cluster::Value>>;
  void WhenImageIsCurrent(absl::AnyInvocable<void(const Root&)> then);

 private:
  // One znode, and the resources in it that a change may affect.
  struct Znode {
    access::ResourcePattern holder;
    std::vector<access::ResourcePattern> resources;
  };
  struct Job {
    std::shared_ptr<AclChange> change;
    Done done;
    std::shared_ptr<bool> answered;
    std::vector<Znode> znodes;
    size_t written = 0;  // of them
    int64_t zxid = 0;    // of the last transaction
  };
  struct Transaction {
    std::vector<cluster::Write> writes;
    std::vector<AclChange::Removed> removed;
    size_t znodes = 0;
    size_t bytes = 0;
  };

  std::vector<Znode> ZnodesOf(const AclChange& change) const;
  // The steps of the first job.
  void Begin();
  void Read(int32_t root_version);
  void Commit(int32_t root_version, const std::vector<std::optional<cluster::Value>>& values);
  void End(EntryResult result);
  // Adds the write for one znode, if it needs one. False: it does not fit into this transaction.
  bool Plan(const Znode& znode, const std::optional<cluster::Value>& value, Transaction* out);

  const AdminParts parts_;
  std::deque<Job> jobs_;
};

}  // namespace synod::broker::handlers
