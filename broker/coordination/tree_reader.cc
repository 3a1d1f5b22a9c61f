#include "broker/coordination/tree_reader.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/cluster/znode_layout.h"
#include "broker/coordination/many_reads.h"
#include "coordinator/client/broker_znodes.h"

namespace synod::broker::coordination {
namespace {

using client::ErrorCode;
using client::ReadOperation;
using client::ReadStrength;
using Results = client::Result<ManyResults>;

// Level by level from the root: the names below all nodes of a level, then all the nodes of these names. So the number
// of answers to wait for is the depth of the tree, not its size. Lives in the callbacks; the client's thread only.
class TreeReading : public std::enable_shared_from_this<TreeReading> {
 public:
  TreeReading(client::Client* client, absl::AnyInvocable<void(client::Result<TreeContent>)> done)
      : client_(client), done_(std::move(done)) {}

  // The first read sees all that was committed before; the client then takes nothing older from any server.
  void Begin() {
    names_ = {"/"};
    ReadNodes(ReadStrength::kLinearizable);
  }

 private:
  void ReadNodes(ReadStrength strength) {
    std::vector<ReadOperation> operations;
    operations.reserve(names_.size());
    for (const std::string& path : names_) operations.push_back(ReadOperation::Get(path));
    ReadMany(client_, std::move(operations), strength,
             [self = shared_from_this()](Results read) { self->TakeNodes(std::move(read)); });
  }

  void TakeNodes(Results read) {
    if (!read.ok()) return done_(read.error());
    parents_.clear();
    for (size_t i = 0; i < names_.size(); ++i) {
      client::ReadResult& node = read.value().results[i];
      if (node.error == ErrorCode::kNoAuth) NoteForbidden(names_[i]);
      if (node.error != ErrorCode::kOk || !node.stat.has_value()) {
        content_.newest = std::max(content_.newest, read->zxid);  // it went meanwhile
        continue;
      }
      const client::Stat& stat = *node.stat;
      content_.newest = std::max({content_.newest, stat.mzxid, stat.pzxid});
      if (stat.num_children > 0) parents_.push_back(names_[i]);
      content_.nodes.push_back(
          {std::move(names_[i]), std::move(node.data).value_or(""), stat.version, stat.czxid, stat.mzxid});
    }
    if (parents_.empty()) return done_(std::move(content_));
    ReadNames();
  }

  // Other znodes that this broker may not read are left out. That would turn a Deny into an Allow (A14).
  void NoteForbidden(const std::string& path) {
    if (cluster::ParseImagePath(path).kind == cluster::ImagePath::Kind::kAcl)
      content_.nodes.push_back({.path = path, .data = "", .forbidden = true});
  }

  void ReadNames() {
    std::vector<ReadOperation> operations;
    operations.reserve(parents_.size());
    for (const std::string& path : parents_) operations.push_back(ReadOperation::GetChildren(path, /*with_stat=*/true));
    ReadMany(client_, std::move(operations), ReadStrength::kSession,
             [self = shared_from_this()](Results read) { self->TakeNames(std::move(read)); });
  }

  void TakeNames(Results read) {
    if (!read.ok()) return done_(read.error());
    names_.clear();
    for (size_t i = 0; i < parents_.size(); ++i) {
      const client::ReadResult& parent = read->results[i];
      content_.newest = std::max(content_.newest, parent.stat.has_value() ? parent.stat->pzxid : read->zxid);
      // By far the most nodes are those of partitions, which hold nothing but a child of a known name.
      const bool partitions = parents_[i].starts_with(cluster::kTopicsPath) && parents_[i].ends_with("/partitions") &&
                              parents_[i].size() > kPartitionsMin;
      for (const std::string& name : parent.children) {
        std::string path = absl::StrCat(parents_[i] == "/" ? "" : parents_[i], "/", name, partitions ? "/state" : "");
        if (parents_[i] == "/" && std::ranges::count(client::kClusterRoots, path) == 0) continue;
        if (std::ranges::count(cluster::kUnwatchedPaths, path) == 0) names_.push_back(std::move(path));
      }
    }
    if (names_.empty()) return done_(std::move(content_));
    ReadNodes(ReadStrength::kSession);
  }

  // "/brokers/topics/partitions" is a topic of that name.
  static constexpr size_t kPartitionsMin = cluster::kTopicsPath.size() + std::string_view("/partitions").size();

  client::Client* const client_;
  absl::AnyInvocable<void(client::Result<TreeContent>)> done_;
  std::vector<std::string> names_;    // of the nodes being read
  std::vector<std::string> parents_;  // whose children's names are being read
  TreeContent content_;
};

}  // namespace

void ReadTree(client::Client* client, absl::AnyInvocable<void(client::Result<TreeContent>)> done) {
  std::make_shared<TreeReading>(client, std::move(done))->Begin();
}

}  // namespace synod::broker::coordination
