#include "broker/controller/seat.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "coordinator/base/check.h"
#include "coordinator/base/log.h"

namespace synod::broker::controller {

using cluster::Store;
using cluster::Write;
using cluster::WriteOutcome;
using cluster::WriteResult;

constexpr char kClaimLost[] = "/controller was deleted or belongs to another broker";

Seat::Seat(Store* store, const cluster::ClusterImage* image, const Clock* clock, Executor* executor, Random random,
           BrokerId self, Events events)
    : store_(store),
      image_(image),
      clock_(clock),
      executor_(executor),
      random_(random),
      self_(self),
      events_(std::move(events)) {}

void Seat::LogOtherController() {
  const cluster::ControllerInfo& controller = image_->controller();
  if (std::exchange(logged_czxid_, controller.czxid) == controller.czxid || controller.broker == self_) return;
  if (controller.broker == kNoBroker) {
    SLOG_INFO("the controller of epoch {} is gone; electing a new one", controller.epoch);
  } else {
    SLOG_INFO("broker {} is the controller, controller epoch {}", controller.broker.value(), controller.epoch);
  }
}

void Seat::OnImage() {
  LogOtherController();
  const cluster::ControllerInfo& controller = image_->controller();
  switch (stage_) {
    case Stage::kWaiting: {
      const cluster::BrokerInfo* self = image_->broker(self_);
      const bool candidate = self != nullptr && !self->leaving;
      // This broker's own: from a session that was believed lost, or from before a restart. Nobody else would remove it
      // in time.
      const bool vacant = controller.broker == kNoBroker || controller.broker == self_;
      if (session_good_ && !pausing_ && candidate && vacant) Run();
      break;
    }
    case Stage::kRunning:
    case Stage::kAsking:
      break;
    case Stage::kAppointed:
      if (image_->zxid() < appointment_.zxid) break;
      if (controller.czxid != appointment_.zxid) return Leave(kClaimLost);
      stage_ = Stage::kActing;
      SLOG_INFO("elected controller, controller epoch {}: {} brokers, {} topics", appointment_.epoch,
                image_->brokers().size(), image_->topics().size());
      events_.taken(appointment_);
      break;
    case Stage::kActing:
      if (controller.czxid != appointment_.zxid) Leave(kClaimLost);
      break;
  }
}

void Seat::OnSessionLost() {
  session_good_ = false;
  Leave("the session with the ensemble was lost");
}

void Seat::OnSessionBack() {
  session_good_ = true;
  OnImage();
}

void Seat::OnFenced() { Leave("a write found a newer controller epoch"); }

void Seat::Run() {
  const cluster::ControllerInfo& controller = image_->controller();
  stage_ = Stage::kRunning;
  appointment_ = {std::max(controller.epoch + 1, image_->history().CounterFloor())};
  claim_ = cluster::EncodeController(self_, clock_->WallMillis());
  const std::string epoch_path(cluster::kControllerEpochPath);
  const std::string epoch = cluster::EncodeNumber(appointment_.epoch);
  std::vector<Write> writes;
  if (controller.broker == self_) writes.push_back(Write::Delete(std::string(cluster::kControllerPath)));
  writes.push_back(Write::Create(std::string(cluster::kControllerPath), claim_));
  writes.back().ephemeral = true;
  writes.push_back(controller.epoch_version < 0 ? Write::Create(epoch_path, epoch)
                                                : Write::Set(epoch_path, epoch, controller.epoch_version));
  store_->Commit(std::move(writes), scope_.Bind([this, attempt = ++attempt_](const WriteOutcome& outcome) {
    if (attempt == attempt_) OnOutcome(outcome);
  }));
}

void Seat::OnOutcome(const WriteOutcome& outcome) {
  switch (outcome.result) {
    case WriteResult::kDone:
      return Appoint(outcome.versions.back(), outcome.zxid);
    case WriteResult::kConflict:  // somebody was faster: the image will show it, or shows it
    case WriteResult::kNotDone:
      return TryLater();
    case WriteResult::kMayBeDone:
      return AskWhoWon();
  }
}

// The epoch that this attempt would have written, beside a claim with its words, is this attempt's
// (specification 22.3).
void Seat::AskWhoWon() {
  stage_ = Stage::kAsking;
  const auto done = scope_.Bind([this, attempt = attempt_](const Store::Values& values) {
    if (attempt != attempt_) return;
    if (!values.has_value()) return TryLater();
    const std::optional<cluster::Value>& seat = (*values)[0];
    const std::optional<cluster::Value>& epoch = (*values)[1];
    const bool won = seat.has_value() && seat->data == claim_ && epoch.has_value() && epoch->mzxid == seat->czxid;
    if (!won) return TryLater();
    Appoint(epoch->version, seat->czxid);
  });
  store_->Read({std::string(cluster::kControllerPath), std::string(cluster::kControllerEpochPath)}, done);
}

void Seat::Appoint(int32_t epoch_version, int64_t zxid) {
  appointment_.epoch_version = epoch_version;
  appointment_.zxid = zxid;
  stage_ = Stage::kAppointed;
  OnImage();
}

void Seat::Leave(const char* reason) {
  ++attempt_;
  const bool acted = std::exchange(stage_, Stage::kWaiting) == Stage::kActing;
  if (acted) {
    SLOG_INFO("resigned as controller of epoch {}: {}", appointment_.epoch, reason);
    events_.given_up();
  }
  TryLater();
}

// Not at once: with all brokers in the race, and a seat that this one may just have lost, the next image usually tells
// more.
void Seat::TryLater() {
  stage_ = Stage::kWaiting;
  if (std::exchange(pausing_, true)) return;
  executor_->PostAfter(absl::Milliseconds(random_.Between(20, 60)), scope_.Bind([this] {
    pausing_ = false;
    OnImage();
  }));
}

void Seat::CheckInvariants(bool acting) const {
  SYNOD_CHECK_EQ(acting, stage_ == Stage::kActing);
  if (acting) SYNOD_CHECK(session_good_ && image_->controller().czxid == appointment_.zxid) << "(B3, B7)";
}

}  // namespace synod::broker::controller
