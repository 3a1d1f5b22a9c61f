#include "broker/handlers/admin/topics/topic_change.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "broker/handlers/metadata/topic_name.h"

namespace synod::broker::handlers {
namespace {

constexpr absl::Duration kImageLag = absl::Seconds(1);

// The controller that must begin the next leader epoch may not be running yet (B21).
void NoteUnassigned(const cluster::TopicInfo& before, cluster::TopicInfo* after) {
  for (int32_t i = 0; i < std::ssize(before.partitions); ++i) {
    const cluster::PartitionInfo& partition = before.partitions[i];
    if (partition.state.has_value() && after->partitions[i].Unassigns(partition))
      after->unassigned_epochs[i] = partition.state->leader_epoch;
  }
}

// One ChangeTopic, until it is answered.
struct Change : std::enable_shared_from_this<Change> {
  AdminParts parts;
  std::string name;
  TopicEdit edit;
  Done done;
  // Of the last try: the topic as it was, and as it was to be.
  int32_t version = -1;
  int32_t floor_version = -1;
  std::string sent;
  std::map<int32_t, int32_t> state_versions;  // of the partitions that lose a replica

  void Try() {
    const cluster::TopicInfo* const there = parts.image->topic(name);
    if (there == nullptr || there->deleting) {
      return done({ErrorCode::kUnknownTopicOrPartition, absl::StrCat("topic '", name, "' does not exist")});
    }
    cluster::TopicInfo topic = *there;
    if (EntryResult refused = edit(&topic); !refused.ok()) return done(std::move(refused));
    if (topic == *there) return done({});
    NoteUnassigned(*there, &topic);
    version = there->version;
    floor_version = parts.image->epoch_floor_version();
    sent = cluster::EncodeTopic(topic);
    std::vector<cluster::Write> writes = {cluster::Write::Set(cluster::TopicPath(name), sent, version)};
    // A topic deleted and created again under this name may have the version of the one before. It changes with every
    // deletion.
    if (floor_version != -1) {
      writes.push_back(cluster::Write::Check(std::string(cluster::kEpochFloorPath), floor_version));
    }
    // The edit has relied on their in-sync sets. Where a check does not fit, a race loses no record: a
    // replica that is dropped stays in sync until another has all that it has.
    state_versions.clear();
    for (size_t i = 0; i < there->partitions.size() && writes.size() < cluster::Store::kMaxWrites; ++i) {
      const cluster::PartitionInfo& before = there->partitions[i];
      const auto stays = [&](BrokerId id) { return Contains(topic.partitions[i].replicas, id); };
      if (!before.state.has_value() || std::all_of(before.replicas.begin(), before.replicas.end(), stays)) continue;
      state_versions[static_cast<int32_t>(i)] = before.state->version;
      writes.push_back(
          cluster::Write::Check(cluster::PartitionStatePath({name, static_cast<int32_t>(i)}), before.state->version));
    }
    parts.store->Commit(std::move(writes),
                        [self = shared_from_this()](const cluster::WriteOutcome& written) { self->Finish(written); });
  }

  void Finish(const cluster::WriteOutcome& written) {
    if (written.result == cluster::WriteResult::kNotDone) return done(NotWritten(written));
    // Done, or somebody else was faster: either way the image is about to move on.
    const cluster::WriteResult result = written.result;
    parts.waits->EndWhen(
        "", [self = shared_from_this(), result] { return self->MovedOn(result != cluster::WriteResult::kDone); },
        [self = shared_from_this(), result](EntryResult outcome) {
          const bool is_done =
              result == cluster::WriteResult::kDone || (result == cluster::WriteResult::kMayBeDone && self->IsAsSent());
          outcome.ok() && !is_done ? self->Try() : self->done(std::move(outcome));
        });
  }

  bool MovedOn(bool with_states) const {
    const cluster::TopicInfo* const topic = parts.image->topic(name);
    if (topic == nullptr || topic->version != version || parts.image->epoch_floor_version() != floor_version)
      return true;
    return with_states && std::any_of(state_versions.begin(), state_versions.end(), [&](const auto& entry) {
             const cluster::PartitionInfo* const partition = parts.image->partition({name, entry.first});
             return partition == nullptr || !partition->state.has_value() || partition->state->version != entry.second;
           });
  }
  bool IsAsSent() const {
    const cluster::TopicInfo* const topic = parts.image->topic(name);
    return topic != nullptr && cluster::EncodeTopic(*topic) == sent;
  }
};

}  // namespace

void WhenCurrent(const AdminParts& parts, const std::vector<std::string>& topics, bool doubt_existing,
                 absl::AnyInvocable<void()> then) {
  const auto is_there = [image = parts.image](const std::string& name) { return image->topic(name) != nullptr; };
  std::vector<std::string> doubted;
  std::vector<std::string> paths;
  for (const std::string& name : topics) {
    if (is_there(name) != doubt_existing || ProblemOfTopicName(name)) continue;
    doubted.push_back(name);
    paths.push_back(cluster::TopicPath(name));
  }
  if (doubted.empty()) return then();
  parts.store->Read(std::move(paths), [waits = parts.waits, is_there, doubted, doubt_existing,
                                       then = std::move(then)](const cluster::Store::Values& values) mutable {
    std::vector<std::string> wrong;
    for (size_t i = 0; values && i < doubted.size(); ++i) {
      if ((*values)[i].has_value() != doubt_existing) wrong.push_back(doubted[i]);
    }
    const auto is_current = [is_there, wrong, doubt_existing] {
      return std::all_of(wrong.begin(), wrong.end(),
                         [&](const std::string& name) { return is_there(name) != doubt_existing; });
    };
    waits->Until("", kImageLag, is_current, [then = std::move(then)](bool) mutable { then(); });
  });
}

void ForEachInSlices(const AdminParts& parts, size_t count, absl::AnyInvocable<void(size_t)> step,
                     absl::AnyInvocable<void()> done, size_t first) {
  constexpr size_t kSliceEntries = 100;
  const size_t end = std::min(count, first + kSliceEntries);
  for (size_t i = first; i < end; ++i) step(i);
  if (end == count) return done();
  // Unlike a task of the executor, a wait is cancelled when the handlers are destroyed.
  parts.waits->Until(
      "", absl::Milliseconds(1), [] { return false; },
      [parts, count, end, step = std::move(step), done = std::move(done)](bool) mutable {
        ForEachInSlices(parts, count, std::move(step), std::move(done), end);
      });
}

void ChangeTopic(const AdminParts& parts, const std::string& topic, TopicEdit edit, Done done) {
  auto change = std::make_shared<Change>();
  change->parts = parts;
  change->name = topic;
  change->edit = std::move(edit);
  change->done = std::move(done);
  change->Try();
}

}  // namespace synod::broker::handlers
