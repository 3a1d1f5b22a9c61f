#include "broker/users/entity_store.h"

#include <optional>
#include <utility>

#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"

namespace synod::broker::users {
namespace {

constexpr int32_t kAlterTimeoutMs = 30'000;
constexpr int kConflictsMax = 100;

// An entity without settings loses its znode. That conflicts if it has children, so later attempts empty it instead.
cluster::Write WriteOf(const std::string& path, const EntityConfig& config, const std::optional<cluster::Value>& old,
                       int conflicts) {
  if (old && config.empty() && conflicts == 0) return cluster::Write::Delete(path, old->version);
  if (old) return cluster::Write::Set(path, cluster::EncodeConfig(config), old->version);
  cluster::Write create = cluster::Write::Create(path, cluster::EncodeConfig(config));
  create.make_parents = true;
  return create;
}

}  // namespace

void EntityStore::Alter(const std::string& entity, Edit edit, handlers::Done done) {
  Attempt(cluster::ClientConfigPath(entity), 0, std::move(edit),
          handlers::Within(loop_, kAlterTimeoutMs, std::move(done)));
}

void EntityStore::Attempt(const std::string& path, int conflicts, Edit edit, handlers::Done done) {
  store_->Read({path}, [this, path, conflicts, edit = std::move(edit),
                        done = std::move(done)](const cluster::Store::Values& values) mutable {
    if (!values) return done({ErrorCode::kRequestTimedOut, "the ensemble did not respond"});
    const std::optional<cluster::Value>& old = values->front();
    const EntityConfig before = old ? cluster::DecodeConfig(old->data).value_or(EntityConfig()) : EntityConfig();
    EntityConfig after = before;
    handlers::EntryResult outcome = edit(&after);
    if (!outcome.ok() || after == before) return done(std::move(outcome));
    store_->Commit({WriteOf(path, after, old, conflicts)},
                   [this, path, conflicts, edit = std::move(edit),
                    done = std::move(done)](const cluster::WriteOutcome& written) mutable {
                     if (written.result == cluster::WriteResult::kConflict && conflicts < kConflictsMax)
                       return Attempt(path, conflicts + 1, std::move(edit), std::move(done));
                     if (written.result != cluster::WriteResult::kDone) return done(handlers::NotWritten(written));
                     const auto is_seen = [this, zxid = written.zxid] { return image_->zxid() >= zxid; };
                     waits_.EndWhen("", is_seen, std::move(done));
                   });
  });
}

}  // namespace synod::broker::users
