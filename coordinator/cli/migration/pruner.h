// `--mirror` of import and export: deletes the znodes of the target that the source does not have.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "coordinator/cli/environment.h"
#include "coordinator/cli/migration/zookeeper_peer.h"

namespace synod::cli {

inline constexpr char kMirrorInSystemSubtree[] = "--mirror cannot be used on /zookeeper, which belongs to the servers";

// Whether `path` is `root` or lies below it.
bool IsInSubtree(std::string_view path, std::string_view root);
// Whether `path`, as a client with this chroot ("" for none) names it, is /zookeeper or lies below it.
bool IsInSystemSubtree(const std::string& chroot, const std::string& path);

// Told every znode of the source, it deletes the others below one root of the target. It never deletes the root, an
// ephemeral znode, or anything in /zookeeper. Paths are the target's, without its chroot. One thread.
class Pruner {
 public:
  // `chroot`: the target's, "" for none.
  Pruner(Environment& env, std::string chroot, std::string root);

  // The source has this persistent znode, whose next sequential child gets the number `next_sequence`.
  void Keep(const std::string& path, uint32_t next_sequence);
  // The source was not asked about this subtree, so it stays.
  void Spare(std::string path) { spared_ = std::move(path); }

  // A source whose root never had a child is a new server or a wrong path. Refuses it, unless there is nothing to
  // delete. Call it after Keep and before the first write, which would replace the root's data and ACL.
  template <typename Target>
  int CheckSource(Target& target) {
    return source_used_ ? kExitOk : Prune(target);
  }
  // Call only after the whole source was read. Each returns an exit code after a message; kExitOk goes on. What has to
  // stay is no error here: see Verdict.
  int Prune(client::BlockingClient& target);
  int Prune(ZooKeeperPeer& target);

  // For a second reading of the source: it still has this znode.
  void Confirm(const std::string& path) { source_.erase(path); }
  // Those of Keep without a Confirm, sorted.
  std::vector<std::string> Unconfirmed() const;

  uint64_t deleted() const;
  // The deleted znodes whose parents stay.
  std::vector<std::string> DeletedSubtrees() const;
  // Prints DeletedSubtrees() and the total on the output stream.
  void Print() const;
  // Says what should have been deleted and was not, and returns the exit code for that.
  int Verdict() const;

 private:
  struct Extra {
    std::string path;
    client::Stat stat;
    bool deleted = false;
  };

  // Judges a znode of the target; parents come first. Returns whether to visit its children.
  bool Visit(const std::string& path, const client::Stat& stat);
  // Refuses if the walk suggests a wrong source or a wrong target.
  int RefuseMistake() const;
  // Deletes extra_[begin, end), last first.
  client::Error DeleteRange(client::BlockingClient& target, size_t begin, size_t end);
  // Tells what was deleted before a failure, and returns `code`.
  int Abort(int code) const;

  Environment& env_;
  const std::string chroot_;
  const std::string root_;
  std::string spared_;
  absl::flat_hash_set<std::string> source_;
  bool source_used_ = false;           // its root has had a child
  std::string in_use_;                 // an ephemeral child of one of extra_
  std::vector<Extra> extra_;           // parents first
  std::vector<std::string> problems_;  // "PATH: why it stays"
};

}  // namespace synod::cli
