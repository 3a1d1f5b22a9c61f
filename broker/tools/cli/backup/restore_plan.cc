#include "broker/tools/cli/backup/restore_plan.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "broker/cluster/topic_config.h"
#include "broker/cluster/znode_layout.h"
#include "broker/tools/cli/links/queries.h"
#include "broker/tools/cli/long_commands.h"
#include "coordinator/base/bytes.h"
#include "coordinator/base/crc32c.h"
#include "coordinator/cli/format.h"

namespace synod::cli {
namespace {

namespace cluster = broker::cluster;
using topic_backup::Point;
using topic_backup::PointName;

broker::TopicId RestoreIdOf(const PointName& point, const std::string& topic) {
  ByteWriter out;
  out.U64(point.time_ms);
  out.U32(Crc32c(point.writer));
  out.U32(Crc32c(topic));
  broker::TopicId id;
  std::ranges::copy(out.bytes(), id.bytes.begin());
  return id;
}

class RestorePlanner {
 public:
  RestorePlanner(const TopicRestoreOptions& options, stores::ObjectStore* store, const BrokerConnections& brokers,
                 ClusterZnodes* znodes)
      : o_(options), store_(store), metadata_(brokers.metadata()), znodes_(*znodes) {}

  absl::StatusOr<RestorePlan> Run() {
    SYNOD_ASSIGN_OR_RETURN(points_, o_.Points(store_));
    SYNOD_ASSIGN_OR_RETURN(const std::set<std::string> sources, ChooseTopics());
    std::vector<std::string> existing;
    for (const std::string& source : sources) {
      RestoredTopic topic{.source = source, .name = o_.as.empty() ? source : o_.as};
      SYNOD_ASSIGN_OR_RETURN(const std::optional<cluster::LinkedTopic> begun, UnfinishedRestore(topic.name));
      if (!begun.has_value() && metadata_.topics.contains(topic.name)) {
        existing.push_back(topic.name);
        continue;
      }
      SYNOD_RETURN_IF_ERROR(ChoosePoint(begun, &topic));
      SYNOD_RETURN_IF_ERROR(ChooseSettings(&topic));
      plan_.topics.push_back(std::move(topic));
    }
    if (!existing.empty() && !o_.skip_existing)
      return absl::AlreadyExistsError("these topics exist: " + SomeNames(existing) +
                                      "; delete them, or use --as or --skip-existing");
    if (!existing.empty()) plan_.warnings.push_back("these topics exist, and stay as they are: " + SomeNames(existing));
    return std::move(plan_);
  }

 private:
  absl::Status Load(const PointName& name) {
    if (point_.name == name) return absl::OkStatus();
    SYNOD_ASSIGN_OR_RETURN(point_, topic_backup::ReadPoint(store_, name));
    return absl::OkStatus();
  }

  absl::StatusOr<std::set<std::string>> ChooseTopics() {
    std::set<std::string> sources(o_.topics.begin(), o_.topics.end());
    if (!sources.empty()) return sources;
    SYNOD_RETURN_IF_ERROR(Load(points_.back()));
    for (const auto& [name, copy] : point_.topics) sources.insert(name);
    for (const auto& [name, copy] : point_.unfinished) {
      if (!sources.contains(name))
        plan_.warnings.push_back(name + " is left out, because its first copy is not complete");
    }
    return sources;
  }

  absl::StatusOr<std::optional<cluster::LinkedTopic>> UnfinishedRestore(const std::string& name) {
    std::optional<cluster::LinkedTopic> begun;
    if (!metadata_.topics.contains(name)) return begun;
    SYNOD_ASSIGN_OR_RETURN(const auto node,
                           znodes_.Get(cluster::LinkedTopicPath(IdOfTopic(metadata_.topics.at(name)))));
    const auto linked = cluster::DecodeLinkedTopic(node.has_value() ? node->data.value_or("") : "", 0);
    if (linked.ok() && linked->restoring()) begun = *linked;
    return begun;
  }

  // The newest that has the topic, which may have been deleted since. An interrupted restore keeps its point.
  absl::Status ChoosePoint(const std::optional<cluster::LinkedTopic>& begun, RestoredTopic* topic) {
    for (auto point = points_.rbegin(); point != points_.rend(); ++point) {
      topic->restore_id = RestoreIdOf(*point, topic->source);
      topic->resumed = begun.has_value() && begun->source_id == topic->restore_id;
      if (begun.has_value() && !topic->resumed && !o_.to_time_ms.has_value()) continue;
      SYNOD_RETURN_IF_ERROR(Load(*point));
      if (!point_.topics.contains(topic->source)) continue;
      if (begun.has_value() && !topic->resumed) break;
      topic->point_ms = point->time_ms;
      topic->copy = point_.topics.at(topic->source);
      return absl::OkStatus();
    }
    if (!begun.has_value())
      return absl::NotFoundError("no restore point has the topic " + topic->source +
                                 "; see `synod topic backup --list`");
    return absl::FailedPreconditionError("topic " + topic->name + " is an unfinished restore of something else, from " +
                                         WallTime(begun->since_ms) + "; finish that, or delete the topic");
  }

  absl::Status ChooseSettings(RestoredTopic* topic) {
    topic->replicas = o_.replication_factor > 0 ? o_.replication_factor : topic->copy.replicas;
    if (!topic->resumed && topic->replicas > std::ssize(metadata_.brokers))
      return absl::FailedPreconditionError(
          absl::StrCat(topic->source, " needs ", topic->replicas, " replicas, and ", metadata_.brokers.size(),
                       " brokers are running; start more, or use --replication-factor"));
    for (const auto& [key, value] : topic->copy.settings) {
      std::optional<std::string> problem = cluster::ProblemOfTopicConfig({{key, value}});
      if (int32_t needed = 0;
          key == "min.insync.replicas" && absl::SimpleAtoi(value, &needed) && needed > topic->replicas)
        problem = "it exceeds the number of replicas";
      if (problem.has_value()) {
        plan_.warnings.push_back(absl::StrCat(topic->name, " does not get ", key, "=", value, ": ", *problem));
      } else {
        topic->settings[key] = value;
      }
    }
    // Retention goes by the records' timestamps, so it could delete them at once.
    const auto policy = topic->settings.find("cleanup.policy");
    if (!o_.keep_retention && (policy == topic->settings.end() || absl::StrContains(policy->second, "delete"))) {
      for (const char* key : {"retention.ms", "retention.bytes"}) {
        const std::string before = std::exchange(topic->settings[key], "-1");
        if (!before.empty() && before != "-1") topic->lifted[key] = before;
      }
    }
    if (topic->copy.stale)
      plan_.warnings.push_back(topic->source + " was compacted during its first copy, so it may hold deleted keys");
    if (topic->copy.missed > 0)
      plan_.warnings.push_back(absl::StrCat(topic->copy.missed, " offsets of ", topic->source,
                                            " were deleted before the backup had copied them"));
    return absl::OkStatus();
  }

  const TopicRestoreOptions& o_;
  stores::ObjectStore* const store_;
  const kafka::Metadata& metadata_;
  ClusterZnodes& znodes_;
  std::vector<PointName> points_;
  Point point_;  // the last one read
  RestorePlan plan_;
};

}  // namespace

absl::StatusOr<RestorePlan> PlanRestore(const TopicRestoreOptions& options, stores::ObjectStore* store,
                                        const BrokerConnections& brokers, ClusterZnodes& znodes) {
  return RestorePlanner(options, store, brokers, &znodes).Run();
}

}  // namespace synod::cli
