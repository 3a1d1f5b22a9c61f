#include "broker/coordination/registrar.h"

#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "broker/coordination/cluster_identity.h"
#include "coordinator/base/log.h"

namespace synod::broker::coordination {
namespace {

using cluster::Write;
using cluster::WriteResult;

constexpr absl::Duration kStrangerInterval = absl::Milliseconds(250);
constexpr absl::Duration kRetry = absl::Milliseconds(100);

}  // namespace

Registrar::Registrar(RegistrarOptions options, cluster::Store* store, const Clock* clock, Executor* loop,
                     RegistrarCallbacks callbacks)
    : options_(std::move(options)),
      store_(store),
      clock_(clock),
      loop_(loop),
      callbacks_(std::move(callbacks)),
      path_(cluster::BrokerPath(options_.broker.id)) {}

Registrar::~Registrar() = default;

template <typename Argument, typename Step>
auto Registrar::IfCurrent(Step step) {
  return scope_.Bind([this, attempt = attempt_, step = std::move(step)](Argument argument) {
    if (attempt == attempt_) step(std::move(argument));
  });
}

void Registrar::After(absl::Duration delay, void (Registrar::*step)()) {
  loop_->PostAfter(delay, scope_.Bind([this, attempt = attempt_, step] {
    if (attempt == attempt_) (this->*step)();
  }));
}

std::string Registrar::Content() const { return cluster::EncodeBroker(options_.broker, clock_->WallMillis()); }

Write Registrar::KnownBrokerWrite() const {
  const cluster::KnownBroker known{options_.broker.rack, options_.broker.features, options_.expiry_history};
  Write write = Write::Put(cluster::KnownBrokerPath(options_.broker.id), cluster::EncodeKnownBroker(known));
  write.make_parents = true;
  return write;
}

// ---- registering ----

void Registrar::Start() { Begin(); }

void Registrar::OnSessionEnded() { Begin(); }

void Registrar::Begin() {
  ++attempt_;
  registration_.reset();
  rewriting_ = false;
  Look();
}

void Registrar::Look() {
  store_->Read({path_}, IfCurrent<cluster::Store::Values>([this](const cluster::Store::Values& values) {
                 if (!values.has_value()) return After(kRetry, &Registrar::Look);
                 Found(values->front());
               }));
}

void Registrar::Found(const std::optional<cluster::Value>& node) {
  if (!node.has_value()) return Create(std::nullopt);
  absl::StatusOr<cluster::BrokerInfo> other = cluster::DecodeBroker(node->data, options_.broker.id, node->czxid);
  // One that cannot be understood is somebody's all the same.
  if (!other.ok()) other = cluster::BrokerInfo{options_.broker.id, {node->czxid, ""}, {}, "", false};
  // Of the same log directory and address, which one process has at a time: it is what an earlier life of this broker
  // left. With another address it may be the original of a copied directory.
  if (other->registration.log_dir_id == options_.broker.registration.log_dir_id &&
      other->endpoints == options_.broker.endpoints)
    return Create(node->version);
  FoundStranger(*other, *node);
}

// Its session ends some time after its broker did; if it does not, it lives.
void Registrar::FoundStranger(const cluster::BrokerInfo& other, const cluster::Value& node) {
  const absl::Duration now = clock_->Monotonic();
  if (!stranger_.has_value() || stranger_->czxid != node.czxid) stranger_ = Stranger{node.czxid, now};
  if (!stranger_->told && now - stranger_->since >= options_.stranger_wait) {
    stranger_->told = true;
    const std::string where =
        other.endpoints.empty() ? "" : absl::StrCat(" at ", other.endpoints[0].host, ":", other.endpoints[0].port);
    if (callbacks_.id_taken != nullptr) {
      callbacks_.id_taken(absl::StrCat("broker.id ", options_.broker.id.value(), " is taken: another broker", where,
                                       " is running with this id",
                                       other.registration.log_dir_id == options_.broker.registration.log_dir_id
                                           ? ", with a copy of this log directory"
                                           : "",
                                       ". Change the broker.id of one of them"));
    }
  }
  After(kStrangerInterval, &Registrar::Look);
}

// With its own stale node it is one transaction: nobody sees the broker gone, everybody sees it born anew.
void Registrar::Create(std::optional<int32_t> stale_version) {
  if (suspended_) return After(kStrangerInterval, &Registrar::Look);
  written_ = options_.broker;
  std::vector<Write> writes;
  if (stale_version.has_value()) writes.push_back(Write::Delete(path_, *stale_version));
  Write create = Write::Create(path_, Content());
  create.ephemeral = true;
  create.make_parents = true;
  writes.push_back(std::move(create));
  written_history_ = options_.expiry_history;
  writes.push_back(KnownBrokerWrite());
  store_->Commit(std::move(writes),
                 IfCurrent<cluster::WriteOutcome>([this](const cluster::WriteOutcome& outcome) { Created(outcome); }));
}

void Registrar::Created(const cluster::WriteOutcome& outcome) {
  if (outcome.result != WriteResult::kDone) {
    // Somebody was quicker, or nobody knows: what is there now tells.
    SLOG_WARN_LIMITED("cannot register as broker {} yet: {}", options_.broker.id.value(), outcome.message);
    return After(kRetry, &Registrar::Look);
  }
  stranger_.reset();
  version_ = 0;
  registration_ = Registration{outcome.zxid, options_.broker.registration.log_dir_id};
  SLOG_INFO("registered as broker {}, epoch {}", options_.broker.id.value(), outcome.zxid);
  Rewrite();  // it may have changed meanwhile
  if (callbacks_.registered != nullptr) callbacks_.registered(*registration_);
}

void Registrar::OnImage(const cluster::ClusterImage& image) {
  if (std::exchange(suspended_, image.cluster_id_lost()) != image.cluster_id_lost()) {
    if (suspended_) {
      SLOG_ERROR(
          "/cluster/id was deleted or changed: this broker keeps its records and writes nothing to the ensemble. {}",
          HowToRestoreClusterId(image.expected_cluster_id()));
    } else {
      SLOG_INFO("/cluster/id was restored: this broker writes to the ensemble again");
    }
  }
  if (!registration_.has_value() || image.zxid() < registration_->czxid) return;
  const cluster::BrokerInfo* seen = image.broker(options_.broker.id);
  if (seen != nullptr && seen->registration == *registration_) return;
  SLOG_WARN("the registration of broker {} was deleted from the ensemble: registering again",
            options_.broker.id.value());
  Begin();
}

// ---- changing the registration ----

void Registrar::Leave() {
  options_.broker.leaving = true;
  Rewrite();
}

void Registrar::SetDisks(const cluster::DiskReport& report) {
  options_.broker.disks = report;
  Rewrite();
}

void Registrar::SetExpiry(const cluster::ExpiryReport& report, const cluster::ExpiryHistory& history) {
  options_.broker.expiry = report;
  options_.expiry_history = history;
  Rewrite();
}

void Registrar::Rewrite() {
  const bool new_history = written_history_ != options_.expiry_history;
  if (!registration_.has_value() || rewriting_ || (written_ == options_.broker && !new_history)) return;
  if (suspended_) return After(kRetry, &Registrar::Rewrite);
  rewriting_ = true;
  std::vector<Write> writes = {Write::Set(path_, Content(), version_)};
  if (new_history) writes.push_back(KnownBrokerWrite());
  store_->Commit(std::move(writes),
                 IfCurrent<cluster::WriteOutcome>([this, sent = options_.broker, history = options_.expiry_history](
                                                      const cluster::WriteOutcome& outcome) {
                   rewriting_ = false;
                   switch (outcome.result) {
                     case WriteResult::kDone:
                       version_ = outcome.versions[0];
                       written_ = sent;
                       written_history_ = history;
                       return Rewrite();
                     case WriteResult::kNotDone:
                       return After(kRetry, &Registrar::Rewrite);
                     case WriteResult::kConflict:
                     case WriteResult::kMayBeDone:
                       return Begin();  // the node is not what we made, or we do not know
                   }
                 }));
}

}  // namespace synod::broker::coordination
