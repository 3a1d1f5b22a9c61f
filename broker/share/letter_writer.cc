#include "broker/share/letter_writer.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/cluster/group_settings.h"
#include "broker/handlers/records/load_missing.h"
#include "broker/share/letter_batch.h"
#include "coordinator/base/log.h"

namespace synod::broker::share {
namespace {

// Elections and restarts are over sooner.
constexpr absl::Duration kStuckAfter = absl::Seconds(10);
constexpr absl::Duration kShortestPause = absl::Milliseconds(100), kLongestPause = absl::Seconds(2);

}  // namespace

LetterWriter::LetterWriter(const handlers::DataParts& parts, const LetterRoutes& routes, const std::string& group,
                           const replication::Partition& source, std::vector<LetterRange> ranges, Callbacks callbacks)
    : parts_(parts),
      routes_(routes),
      group_(group),
      source_(source),
      ranges_(std::move(ranges)),
      callbacks_(std::move(callbacks)),
      began_(parts.clock->Monotonic()) {
  parts_.loop->Post(scope_.Bind([this] { Attempt(); }));
}

std::string LetterWriter::ObstacleOf(const std::string& topic) const {
  const std::string& prefix = parts_.options->share_groups.dead_letter_prefix;
  if (!topic.starts_with(prefix))
    return absl::StrCat("its name must begin with '", prefix, "' (errors.deadletterqueue.topic.name.prefix)");
  if (topic == source_.name().topic) return "the group reads that topic itself";
  if (parts_.image->topic(topic) == nullptr) return "it does not exist";
  if (!parts_.config->Settings(topic).takes_dead_letters)
    return absl::StrCat("it lacks ", kTakesDeadLettersSetting, "=true");
  return "";
}

void LetterWriter::Attempt() {
  const cluster::ShareSettings settings = cluster::SettingsOfShareGroup(*parts_.options, *parts_.image, group_);
  if (!settings.dead_letters) {
    SLOG_WARN("share group {}, {}: has no dead-letter topic any more, so offsets {} get no letter", group_,
              source_.name().ToString(), OffsetsText(ranges_));
    return std::function(callbacks_.finished)(std::vector(ranges_));
  }
  const std::string topic = cluster::DeadLetterTopicOf(*parts_.image, group_);
  const auto fail = [this, topic](const std::string& why) { Fail(absl::StrCat(topic, ": ", why)); };
  // In a task of its own, because a route may answer inside the call.
  const auto later = [this](auto then) {
    return [loop = parts_.loop, then = scope_.Bind(std::move(then))](handlers::EntryResult result) {
      loop->Post([then, result = std::move(result)]() mutable { then(result); });
    };
  };
  const cluster::TopicInfo* const info = parts_.image->topic(topic);
  if (info == nullptr && parts_.options->share_groups.create_dead_letter_topics &&
      topic.starts_with(parts_.options->share_groups.dead_letter_prefix)) {
    return routes_.create_topic(topic, later([fail](const handlers::EntryResult& result) {
                                  fail(result.ok() ? "it is being created" : "it cannot be created: " + result.message);
                                }));
  }
  if (const std::string obstacle = ObstacleOf(topic); !obstacle.empty()) return fail(obstacle);
  const TopicPartition target{topic, source_.name().partition % static_cast<int32_t>(info->partitions.size())};
  const std::optional<cluster::PartitionState>& state = info->partitions[target.partition].state;
  if (!state.has_value() || state->leader == kNoBroker)
    return fail(absl::StrCat("its partition ", target.partition, " has no leader"));

  const TopicSettings limits = parts_.config->Settings(topic);
  const LetterStyle style{group_, settings.letters_copy_records,
                          static_cast<size_t>(std::min<int64_t>(limits.max_message_bytes, limits.segment_bytes)),
                          parts_.clock->WallMillis()};
  const absl::StatusOr<LetterBatch> letters = MakeLetters(source_, ranges_, style);
  if (absl::IsUnavailable(letters.status()))
    return handlers::LoadMissing(parts_, source_, 0, scope_.Bind([this] { Attempt(); }));
  if (!letters.ok()) return fail(absl::StrCat("the record cannot be read: ", letters.status().message()));
  routes_.produce(state->leader, target, letters->bytes,
                  later([this, fail, ranges = letters->ranges](const handlers::EntryResult& result) {
                    if (result.ok()) return std::function(callbacks_.finished)(ranges);
                    fail(result.message.empty() ? std::string(ErrorCodeName(result.error)) : result.message);
                  }));
}

void LetterWriter::Fail(const std::string& problem) {
  const absl::Duration failing = parts_.clock->Monotonic() - began_;
  parts_.loop->PostAfter(std::clamp(failing / 2, kShortestPause, kLongestPause), scope_.Bind([this] { Attempt(); }));
  if (failing < kStuckAfter) return;
  const auto stuck = callbacks_.stuck;  // it may destroy the writer
  stuck(problem);
}

}  // namespace synod::broker::share
