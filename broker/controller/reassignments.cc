#include "broker/controller/reassignments.h"

#include <optional>
#include <utility>
#include <vector>

#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "broker/controller/election.h"
#include "broker/controller/handover.h"
#include "broker/controller/state_change.h"

namespace synod::broker::controller {

using cluster::PartitionInfo;
using cluster::Write;
using cluster::WriteOutcome;
using cluster::WriteResult;

namespace {

constexpr size_t kMaxPartitions = 400;  // of one transaction

bool Moves(const PartitionInfo& partition) { return !partition.adding.empty() || !partition.removing.empty(); }

}  // namespace

Reassignments::Reassignments(Mandate* mandate, const cluster::ClusterImage* image, const BrokerOptions* options,
                             EventLog* events)
    : mandate_(mandate), image_(image), events_(events), config_(options, image) {
  for (const auto& [name, topic] : image_->topics()) {
    for (const PartitionInfo& partition : topic.partitions) {
      if (!Moves(partition)) continue;
      Look(name);
      break;
    }
  }
}

void Reassignments::OnImage(const cluster::ImageDelta& delta) {
  for (const TopicPartition& name : delta.partitions) {
    const PartitionInfo* partition = image_->partition(name);
    if (partition != nullptr && Moves(*partition)) Look(name.topic);
  }
  const bool affects_all = delta.broker_configs || !delta.brokers.empty();
  for (const auto& [topic, partitions] : obstacles_) {
    if (affects_all || delta.topics.contains(topic) || delta.topic_configs.contains(topic)) Look(topic);
  }
}

void Reassignments::Look(const std::string& topic) {
  topics_.insert(topic);
  if (std::exchange(due_, true)) return;
  mandate_->After(kRetryDelay, [this] {
    due_ = false;
    FinishAll();
  });
}

void Reassignments::FinishAll() {
  for (const std::string& topic : std::exchange(topics_, {})) Finish(topic);
}

void Reassignments::NoteObstacles(const std::string& name, const cluster::TopicInfo& topic,
                                  const TopicSettings& settings) {
  std::map<int32_t, std::string>& current = obstacles_[name];
  std::map<int32_t, std::string> logged = std::exchange(current, {});
  for (int32_t index = 0; index < std::ssize(topic.partitions); ++index) {
    const PartitionInfo& partition = topic.partitions[static_cast<size_t>(index)];
    if (!Moves(partition)) continue;
    std::optional<std::string> obstacle = ReassignmentObstacle(partition, image_->brokers(), settings);
    if (!obstacle.has_value()) continue;
    if (!obstacle->empty() && *obstacle != logged[index])
      events_->Add({TopicPartition{name, index}.ToString(), "reassignment is waiting", *obstacle, /*warning=*/true});
    current[index] = *std::move(obstacle);
  }
  if (current.empty()) obstacles_.erase(name);
}

void Reassignments::Finish(const std::string& name) {
  const cluster::TopicInfo* now = image_->topic(name);
  if (now == nullptr || now->deleting) return void(obstacles_.erase(name));
  const TopicSettings settings = config_.Settings(name);
  NoteObstacles(name, *now, settings);
  cluster::TopicInfo after = *now;
  std::vector<Write> writes;
  std::vector<LogEvent> events;
  size_t finished = 0;
  for (size_t i = 0; i < after.partitions.size() && finished < kMaxPartitions; ++i) {
    PartitionInfo& partition = after.partitions[i];
    std::optional<PartitionInfo> done = FinishReassignment(partition, image_->brokers(), settings);
    const TopicPartition moved{name, static_cast<int32_t>(i)};
    if (!done.has_value() || !image_->trusted(moved)) continue;
    // PartitionStates begins the handover.
    if (AwaitsHandover(partition, *done->state, image_->brokers())) continue;
    ++finished;
    events.push_back({moved.ToString(), "reassignment completed", "replicas " + ToString(done->replicas)});
    if (done->state != partition.state) {
      partition.replicas = done->replicas;
      for (LogEvent& event : DescribeStateChange(moved, partition, *done->state, image_->brokers()))
        events.push_back(std::move(event));
      done->state->controller_epoch = mandate_->epoch();
      done->state->history = image_->history_of(name);
      writes.push_back(Write::Set(cluster::PartitionStatePath(moved), cluster::EncodePartitionState(*done->state),
                                  partition.state->version));
    }
    partition = *std::move(done);
  }
  if (finished == 0) return;
  writes.push_back(Write::Set(cluster::TopicPath(name), cluster::EncodeTopic(after), now->version));
  mandate_->Commit(std::move(writes), [this, name, finished, events = std::move(events)](const WriteOutcome& outcome) {
    if (outcome.result == WriteResult::kDone) {
      for (const LogEvent& event : events) events_->Add(event);
    }
    // What is left, or could not be written: a leader may have changed its in-sync set at the same time.
    if (outcome.result != WriteResult::kDone || finished == kMaxPartitions) Look(name);
  });
}

}  // namespace synod::broker::controller
