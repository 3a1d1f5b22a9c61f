// The ensemble as the broker's own code sees it: znodes in the cluster's chroot, written by conditions and read at full
// strength. Implemented by coordination/ over the client library, by the simulator, and by fakes. What changes arrives
// through the image (cluster_image.h), not here.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"

namespace synod::broker::cluster {

struct Write {
  enum class Kind : uint8_t {
    kCreate,      // fails if it is there, or its parent is not
    kPut,         // create or set
    kSet,         // fails if it is missing
    kDelete,      // fails if it has children
    kDeleteTree,  // it and all below; a missing one is fine
    kCheck        // changes nothing; fails if the version is another, or the node is missing
  };
  Kind kind = Kind::kCheck;
  std::string path;
  std::string data;
  int32_t version = -1;  // expected data version of kSet, kDelete and kCheck; -1: any
  bool ephemeral = false;
  bool make_parents = false;   // kCreate, kPut: missing parents are created in the same transaction
  bool keep_existing = false;  // kPut: a znode that is there stays as it is

  static Write Create(std::string path, std::string data) { return {Kind::kCreate, std::move(path), std::move(data)}; }
  static Write Put(std::string path, std::string data) { return {Kind::kPut, std::move(path), std::move(data)}; }
  static Write Set(std::string path, std::string data, int32_t version) {
    return {Kind::kSet, std::move(path), std::move(data), version};
  }
  static Write Delete(std::string path, int32_t version = -1) { return {Kind::kDelete, std::move(path), {}, version}; }
  static Write DeleteTree(std::string path) { return {Kind::kDeleteTree, std::move(path)}; }
  static Write Check(std::string path, int32_t version) { return {Kind::kCheck, std::move(path), {}, version}; }
};

enum class WriteResult : uint8_t {
  kDone,
  kConflict,   // a condition did not hold: `failed` names the write; nothing was done
  kNotDone,    // the ensemble could not be reached, or refused (too large, no memory): nothing was done
  kMayBeDone,  // the answer was lost, and the session that would know ended
};

struct WriteOutcome {
  WriteResult result = WriteResult::kDone;
  int32_t failed = -1;            // kConflict: index of the first write whose condition did not hold
  std::string message;            // unless kDone, for people
  int64_t zxid = 0;               // kDone
  std::vector<int32_t> versions;  // kDone: data version after each write (0 for deletes)
  bool no_room = false;           // kNotDone: the writes add data, and the ensemble is short of memory or disk space
};

struct Value {
  std::string data;
  int32_t version = 0;
  int64_t czxid = 0;
  int64_t mzxid = 0;
  int64_t mtime_ms = 0;
};

// Loop thread only; so are the callbacks, which never run inside the call. Writes take effect in the order of the
// calls. A callback comes exactly once unless the Store is destroyed.
class Store {
 public:
  virtual ~Store() = default;
  // All or nothing. At most kMaxWrites writes and about kMaxBytes of data in one call; callers split beyond that.
  static constexpr size_t kMaxWrites = 1000;
  static constexpr size_t kMaxBytes = 512 << 10;
  virtual void Commit(std::vector<Write> writes, absl::AnyInvocable<void(WriteOutcome)> done) = 0;
  // Linearizable: shows every write acknowledged to anybody before the call. One value per path; nullopt inside: no
  // such node. The outer nullopt: the ensemble could not answer.
  using Values = std::optional<std::vector<std::optional<Value>>>;
  virtual void Read(std::vector<std::string> paths, absl::AnyInvocable<void(Values)> done) = 0;
  // Names of the children in byte order, with their values if `with_data`; linearizable. A missing node has none.
  using Children = std::optional<std::vector<std::pair<std::string, Value>>>;
  virtual void List(std::string path, bool with_data, absl::AnyInvocable<void(Children)> done) = 0;
};

}  // namespace synod::broker::cluster
