#include "broker/coordination/cluster_identity.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"

namespace synod::broker::coordination {
namespace {

using cluster::Write;
using cluster::WriteResult;

constexpr char kBrokerIdCounter[] = "/brokers/seqid";  // Kafka's: its data version counts

absl::StatusOr<std::string> Compare(const std::string& known, const cluster::Value& value) {
  absl::StatusOr<std::string> id = cluster::DecodeClusterId(value.data);
  if (!id.ok()) return absl::FailedPreconditionError(absl::StrCat("/cluster/id: ", id.status().message()));
  if (known.empty() || known == *id) return id;
  return absl::FailedPreconditionError(
      absl::StrCat("the log directory belongs to cluster ", known,
                   " (cluster.id in its meta.properties), but the ensemble belongs to cluster ", *id,
                   ": check zookeeper.connect, with its chroot, and log.dirs"));
}

}  // namespace

void FindClusterId(cluster::Store* store, std::string known, std::string fresh,
                   absl::AnyInvocable<void(absl::StatusOr<std::string>)> done) {
  const std::string path(cluster::kClusterIdPath);
  store->Read({path}, [=, known = std::move(known), fresh = std::move(fresh),
                       done = std::move(done)](const cluster::Store::Values& values) mutable {
    if (!values.has_value()) return done(absl::UnavailableError("the ensemble did not respond"));
    if (values->front().has_value()) return done(Compare(known, *values->front()));
    if (!known.empty()) {
      return done(absl::FailedPreconditionError(
          absl::StrCat("the log directory belongs to cluster ", known,
                       " (cluster.id in its meta.properties), but the ensemble has no /cluster/id: check "
                       "zookeeper.connect, with its chroot. ",
                       HowToRestoreClusterId(known))));
    }
    Write create = Write::Create(path, cluster::EncodeClusterId(fresh));
    create.make_parents = true;
    store->Commit({std::move(create)},
                  [store, fresh, done = std::move(done)](const cluster::WriteOutcome& outcome) mutable {
                    if (outcome.result == WriteResult::kDone) return done(fresh);
                    // Another one was quicker, or nobody knows.
                    if (outcome.result != WriteResult::kNotDone)
                      return FindClusterId(store, "", fresh, std::move(done));
                    done(absl::UnavailableError(outcome.message));
                  });
  });
}

std::string HowToRestoreClusterId(const std::string& id) {
  return absl::StrCat("If the cluster's znodes were lost, restore them, or follow \"Quarantine\" in docs/runbooks.md ",
                      "to create /cluster/id again with ", cluster::EncodeClusterId(id));
}

void DrawBrokerId(cluster::Store* store, int32_t reserved_max,
                  absl::AnyInvocable<void(absl::StatusOr<BrokerId>)> done) {
  Write count = Write::Put(kBrokerIdCounter, "");
  count.make_parents = true;
  store->Commit({std::move(count)},
                [reserved_max, done = std::move(done)](const cluster::WriteOutcome& outcome) mutable {
                  if (outcome.result != WriteResult::kDone) return done(absl::UnavailableError(outcome.message));
                  if (int64_t{reserved_max} + 1 + outcome.versions[0] > INT32_MAX)
                    return done(absl::FailedPreconditionError("no broker id is left to generate: set broker.id"));
                  done(BrokerId(reserved_max + 1 + outcome.versions[0]));
                });
}

}  // namespace synod::broker::coordination
