#include "broker/controller/feature_gate.h"

#include <string>
#include <utility>

#include "absl/strings/str_join.h"
#include "broker/cluster/features.h"
#include "broker/cluster/znode_layout.h"
#include "coordinator/base/log.h"

namespace synod::broker::controller {

void FeatureGate::OnImage(const cluster::ImageDelta& delta) {
  if (delta.features || !delta.brokers.empty() || !delta.topics.empty()) Enable();
}

void FeatureGate::Enable() {
  if (busy_) return;
  cluster::Features features = cluster::FeaturesToEnable(*image_);
  if (features.empty()) return;
  const std::string names = absl::StrJoin(features, ", ");
  const cluster::EnabledFeatures& now = image_->features();
  features.insert(now.enabled.begin(), now.enabled.end());
  const std::string path(cluster::kFeaturesPath);
  const std::string data = cluster::EncodeFeatures(features);
  busy_ = true;
  mandate_->Commit(
      {now.version < 0 ? cluster::Write::Create(path, data) : cluster::Write::Set(path, data, now.version)},
      [this, names](const cluster::WriteOutcome& outcome) {
        if (outcome.result == cluster::WriteResult::kDone)
          SLOG_INFO("enabled cluster features that all brokers now support: {}", names);
        mandate_->After(kRetryDelay, [this] {
          busy_ = false;
          Enable();
        });
      });
}

}  // namespace synod::broker::controller
