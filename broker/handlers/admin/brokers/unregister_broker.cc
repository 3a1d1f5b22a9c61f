#include "broker/handlers/admin/brokers/unregister_broker.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/cluster/znode_layout.h"
#include "broker/handlers/dispatch/entry_result.h"
#include "coordinator/base/log.h"

namespace synod::broker::handlers {
namespace {

// `znodes`: the broker's registration, and its entry among the known brokers.
EntryResult CheckRetirable(const cluster::ClusterImage& image, BrokerId id, const cluster::Store::Values& znodes) {
  if (!znodes) return {ErrorCode::kRequestTimedOut, "the ensemble did not answer; try again"};
  if ((*znodes)[0])
    return {ErrorCode::kInvalidRequest, absl::StrCat("broker ", id.value(), " is running; stop it first")};
  for (const auto& [name, topic] : image.topics()) {
    for (const cluster::PartitionInfo& partition : topic.partitions) {
      if (Contains(partition.replicas, id))
        return {ErrorCode::kInvalidRequest,
                absl::StrCat("broker ", id.value(), " still has replicas; move them to other brokers first")};
    }
  }
  if (!(*znodes)[1])
    return {ErrorCode::kBrokerIdNotRegistered, absl::StrCat("broker ", id.value(), " is not registered")};
  return {};
}

}  // namespace

void UnregisterBroker(const AdminParts& parts, const RequestInfo& /*info*/,
                      const protocol::UnregisterBrokerRequest& request,
                      Respond<protocol::UnregisterBrokerResponse> respond) {
  const BrokerId id(request.broker_id);
  Done done = [respond = std::move(respond)](const EntryResult& result) mutable {
    respond({.error_code = result.code(), .error_message = result.text()});
  };
  auto retire = [parts, id, done = std::move(done)](const cluster::Store::Values& znodes) mutable {
    if (EntryResult refused = CheckRetirable(*parts.image, id, znodes); !refused.ok()) return done(std::move(refused));
    // A broker that starts meanwhile changes the version.
    parts.store->Commit({cluster::Write::Delete(cluster::KnownBrokerPath(id), (*znodes)[1]->version),
                         cluster::Write::DeleteTree(cluster::MaintenancePath(id))},
                        [id, done = std::move(done)](const cluster::WriteOutcome& outcome) mutable {
                          if (outcome.result != cluster::WriteResult::kDone) return done(NotWritten(outcome));
                          SLOG_INFO("unregistered broker {}", id.value());
                          done({});
                        });
  };
  parts.store->Read({cluster::BrokerPath(id), cluster::KnownBrokerPath(id)}, std::move(retire));
}

}  // namespace synod::broker::handlers
