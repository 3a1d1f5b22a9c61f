#include "coordinator/migration/convert/convert.h"

#include <algorithm>
#include <map>
#include <memory>
#include <set>

#include "coordinator/base/status_macros.h"
#include "coordinator/state/statemachine/exact_import.h"

namespace synod::migration {
namespace {

using LifetimeKind = zkdata::Lifetime::Kind;

zkdata::Lifetime LifetimeOfFields(const tree::ExactFields& fields) {
  if (fields.ephemeral_owner != SessionId(0))
    return {.kind = LifetimeKind::kEphemeral, .session = fields.ephemeral_owner.value()};
  if (fields.ttl_ms != 0) return {.kind = LifetimeKind::kTtl, .ttl_ms = fields.ttl_ms};
  return {.kind = fields.container ? LifetimeKind::kContainer : LifetimeKind::kPersistent};
}

zkdata::Node NodeOfView(const tree::ZnodeView& view, std::shared_ptr<const access::Acl> acl) {
  const tree::ExactFields& fields = view.fields;
  zkdata::Node node;
  if (view.data) node.data.emplace(*view.data);
  node.acl = std::move(acl);
  node.czxid = fields.czxid.value();
  node.mzxid = fields.mzxid.value();
  node.pzxid = fields.pzxid.value();
  node.ctime_ms = fields.ctime_ms;
  node.mtime_ms = fields.mtime_ms;
  node.stored_owner = zkdata::StoredOwner(LifetimeOfFields(fields));
  node.version = fields.version;
  node.aversion = fields.aversion;
  node.stored_cversion = static_cast<int32_t>(fields.children_created);
  return node;
}

// After a restore, every older znode shows a sequence counter above 0. ZooKeeper would conclude that a container has
// had children, and delete it. The empty containers that really had some are those that Synod deletes in the end.
void ResetUnusedContainers(const tree::DataTree& tree, zkdata::Image* image) {
  std::set<std::string> used;
  for (tree::IdleNode& node : tree.FindIdle({.emptied = Zxid(INT64_MAX)}, SIZE_MAX)) used.insert(std::move(node.path));
  const int64_t container = zkdata::StoredOwner({.kind = LifetimeKind::kContainer});
  std::map<std::string, zkdata::Node> unused;
  for (const auto& [path, node] : image->nodes()) {
    if (node.stored_owner != container || used.contains(path)) continue;
    const auto child = image->nodes().lower_bound(path + "/");
    if (child == image->nodes().end() || !child->first.starts_with(path + "/")) unused.emplace(path, node);
  }
  for (auto& [path, node] : unused) {
    node.stored_cversion = 0;
    image->Put(path, std::move(node));
  }
}

absl::Status PutImage(const zkdata::Image& image, statemachine::StateBuilder* builder) {
  for (const auto& [id, timeout_ms] : image.sessions()) {
    SYNOD_RETURN_IF_ERROR(builder->PutSession(
        {SessionId(id), static_cast<uint32_t>(std::max(timeout_ms, 1)), zkdata::SessionPassword(id)}));
  }
  for (const auto& [path, node] : image.nodes()) {
    if (IsMigrated(path))
      SYNOD_RETURN_IF_ERROR(builder->PutZnode(path, node.data, *node.acl, ExactFieldsOf(image, node)));
  }
  return absl::OkStatus();
}

}  // namespace

bool IsMigrated(std::string_view path) {
  return path != "/zookeeper/config" && !path.starts_with("/zookeeper/config/");
}

tree::ExactFields ExactFieldsOf(const zkdata::Image& image, const zkdata::Node& node) {
  const zkdata::Lifetime lifetime = image.LifetimeOf(node).value();
  tree::ExactFields fields;
  fields.czxid = Zxid(node.czxid);
  fields.mzxid = Zxid(node.mzxid);
  fields.pzxid = Zxid(node.pzxid);
  fields.ctime_ms = node.ctime_ms;
  fields.mtime_ms = node.mtime_ms;
  fields.version = node.version;
  fields.aversion = node.aversion;
  fields.children_created = static_cast<uint32_t>(node.stored_cversion);
  fields.ephemeral_owner = SessionId(lifetime.session);
  fields.container = lifetime.kind == LifetimeKind::kContainer;
  fields.ttl_ms = lifetime.ttl_ms;
  return fields;
}

absl::Status Snapshot::Deliver(interfaces::RecordSink* sink) const {
  for (const auto& [key, value] : records) SYNOD_RETURN_IF_ERROR(sink->Add(key, value));
  return absl::OkStatus();
}

absl::StatusOr<Snapshot> ToSnapshot(zkdata::Image image, int64_t zxid, int64_t now_ms) {
  statemachine::StateBuilder builder(now_ms);
  SYNOD_RETURN_IF_ERROR(PutImage(image, &builder));
  image = zkdata::Image();
  Snapshot snapshot;
  const auto keep = [&](std::string key, std::string value) {
    snapshot.records.emplace_back(std::move(key), std::move(value));
  };
  SYNOD_ASSIGN_OR_RETURN(snapshot.meta, builder.Finish(Zxid(zxid), keep));
  std::sort(snapshot.records.begin(), snapshot.records.end(),
            [](const auto& a, const auto& b) { return a.first < b.first; });
  return snapshot;
}

zkdata::Image ToImage(const statemachine::StateMachine& machine) {
  zkdata::Image image;
  image.set_zxid(machine.last_zxid().value());
  // A closing session still owns znodes. Whoever takes the image over expires it.
  machine.sessions().ForEach([&](const sessions::Session& session) {
    image.PutSession(session.id().value(), static_cast<int32_t>(std::min<uint32_t>(session.timeout_ms(), INT32_MAX)));
  });
  std::map<AclId, std::shared_ptr<const access::Acl>> acls;
  machine.tree().ForEachZnode([&](const tree::ZnodeView& view) {
    std::shared_ptr<const access::Acl>& acl = acls[view.acl];
    if (acl == nullptr) acl = image.Intern(machine.acls().Get(view.acl));
    image.Put(std::string(view.path), NodeOfView(view, acl));
  });
  if (machine.settings().restore_zxid != 0) ResetUnusedContainers(machine.tree(), &image);
  return image;
}

}  // namespace synod::migration
