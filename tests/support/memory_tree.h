// Znodes in memory with versions and conditional transactions: the tree behind MemoryEnsemble.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "broker/cluster/cluster_image.h"
#include "broker/cluster/store.h"

namespace synod::sim {

class MemoryTree {
 public:
  using Changes = std::vector<broker::cluster::ZnodeChange>;

  // All or nothing; conditions are looked at in the order of the writes, each seeing those before it. Ephemerals belong
  // to `session`. `changes` gets every node touched, as it is afterwards. More than `max_tree_delete` nodes in all
  // delete-trees together are refused, as by the coordinator.
  broker::cluster::WriteOutcome Commit(const std::vector<broker::cluster::Write>& writes, int64_t session,
                                       int64_t now_ms, Changes* changes);
  // Removes the ephemerals of a session, in one transaction. False: there were none.
  bool EndSession(int64_t session, Changes* changes);

  // What a restore does (K5 to K7): ephemerals are deleted, and every other node counts as written at `floor`.
  // The node `except` stays as it is.
  void Jump(int64_t floor, int32_t version_gap, const std::string& except = "");

  std::optional<broker::cluster::Value> Get(const std::string& path) const;
  std::vector<std::pair<std::string, broker::cluster::Value>> Children(const std::string& path) const;
  // Every node, in the order of the paths.
  Changes All() const;
  int64_t zxid() const { return zxid_; }

  uint64_t max_tree_delete = 5000;

 private:
  struct Node {
    broker::cluster::Value value;
    int64_t owner = 0;  // session of an ephemeral
  };
  using Nodes = absl::btree_map<std::string, Node>;
  struct Undo {
    std::string path;
    std::optional<Node> before;
  };

  // nullptr: done. Otherwise why not: a condition, or (`refused`) a limit.
  const char* Apply(const broker::cluster::Write& write, int64_t session, int64_t now_ms, bool* refused);
  const char* Create(const broker::cluster::Write& write, int64_t session, int64_t now_ms);
  const char* DeleteTree(const std::string& path, bool* refused);
  void Store(const std::string& path, std::string data, int64_t session, int64_t now_ms);
  void Erase(Nodes::iterator node);
  bool HasChildren(const std::string& path) const;
  Changes Touched() const;

  Nodes nodes_;
  int64_t zxid_ = 0;
  std::vector<Undo> undo_;     // of the running transaction
  uint64_t tree_deletes_ = 0;  // of the running transaction
};

}  // namespace synod::sim
