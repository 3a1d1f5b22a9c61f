#include "broker/group/stored_group.h"

#include <cstddef>
#include <utility>

#include "absl/strings/numbers.h"
#include "broker/cluster/znode_layout.h"
#include "broker/model/ids.h"
#include "coordinator/base/log.h"

namespace synod::broker::group {
namespace {

struct Reading {
  cluster::Store* store;
  std::string group;
  absl::AnyInvocable<void(std::unique_ptr<StoredGroup>)> done;
  std::unique_ptr<StoredGroup> stored;
  size_t open = 0;  // reads without an answer
  bool failed = false;
};
using ReadingPtr = std::shared_ptr<Reading>;

void Answered(const ReadingPtr& reading, bool ok) {
  reading->failed |= !ok;
  if (--reading->open == 0) reading->done(reading->failed ? nullptr : std::move(reading->stored));
}

void TakeGeneration(const ReadingPtr& reading, absl::StatusOr<Generation> generation) {
  if (generation.ok()) {
    reading->stored->generation = *std::move(generation);
  } else {
    // Its members are told that they are unknown, and join again.
    SLOG_WARN_LIMITED("group {}: cannot read its stored members, so they must rejoin: {}", reading->group,
                      generation.status().ToString());
  }
}

void TakeState(const ReadingPtr& reading, const std::string& state) {
  if (const absl::StatusOr<ConsumerState> consumer = DecodeConsumerState(state); consumer.ok()) {
    reading->stored->consumer = *consumer;
    return;
  }
  const std::optional<PartsIndex> index = DecodePartsIndex(state);
  if (!index) return TakeGeneration(reading, DecodeGeneration(state));
  ++reading->open;
  reading->store->List(PartsPath(reading->group, index->set), true,
                       [reading, index = *index](const cluster::Store::Children& parts) {
                         if (parts) {
                           const absl::StatusOr<std::string> joined = JoinParts(index, *parts);
                           TakeGeneration(reading, joined.ok() ? DecodeGeneration(*joined) : joined.status());
                         }
                         Answered(reading, parts.has_value());
                       });
}

void TakeMember(const ReadingPtr& reading, const std::string& name, const std::string& data, StoredMembers* members) {
  uint64_t number = 0;
  if (!absl::SimpleAtoi(name, &number)) return;
  absl::StatusOr<MemberRecord> member = DecodeMember(data);
  if (!member.ok())
    SLOG_WARN_LIMITED("group {}: the znode of member {} is malformed, so it must rejoin", reading->group, name);
  (*members)[number] = member.ok() ? std::optional(*std::move(member)) : std::nullopt;
}

void ReadTopic(const ReadingPtr& reading, const std::string& topic, const std::string& id_text) {
  ++reading->open;
  reading->store->List(cluster::GroupOffsetsPath(reading->group, topic), true,
                       [reading, topic, id_text](const cluster::Store::Children& partitions) {
                         if (partitions) {
                           TopicId id;
                           TopicId::Parse(id_text, &id);  // none: of a cluster without topic ids
                           reading->stored->offsets.Load(topic, id, *partitions);
                         }
                         Answered(reading, partitions.has_value());
                       });
}

void ReadShareGroup(const ReadingPtr& reading, const std::string& data) {
  const absl::StatusOr<cluster::ShareGroupState> state = cluster::DecodeShareGroupState(data);
  if (!state.ok()) SLOG_WARN_LIMITED("group {}: its znode is malformed, so its members must rejoin", reading->group);
  StoredShareGroup* const share =
      &reading->stored->share.emplace(StoredShareGroup{state.value_or(cluster::ShareGroupState())});
  reading->stored->creator = share->state.creator;
  reading->open += 2;
  reading->store->List(cluster::ShareMembersPath(reading->group), true,
                       [reading, share](const cluster::Store::Children& members) {
                         if (members) {
                           for (const auto& [name, value] : *members)
                             TakeMember(reading, name, value.data, &share->members);
                         }
                         Answered(reading, members.has_value());
                       });
  reading->store->List(cluster::ShareTopicsPath(reading->group), true,
                       [reading, share](const cluster::Store::Children& topics) {
                         for (const auto& [name, value] : topics.value_or(cluster::Store::Children::value_type())) {
                           if (TopicId id; TopicId::Parse(name, &id))
                             share->topics[id] = cluster::DecodeShareTopic(value.data).value_or(cluster::ShareTopic());
                         }
                         Answered(reading, topics.has_value());
                       });
}

}  // namespace

void ReadGroup(cluster::Store* store, const std::string& group,
               absl::AnyInvocable<void(std::unique_ptr<StoredGroup>)> done) {
  auto reading = std::make_shared<Reading>();
  reading->store = store;
  reading->group = group;
  reading->done = std::move(done);
  reading->stored.reset(new StoredGroup{std::nullopt, Offsets(group)});
  reading->open = 5;
  store->List(MembersPath(group), true, [reading](const cluster::Store::Children& members) {
    if (members) {
      for (const auto& [name, value] : *members) TakeMember(reading, name, value.data, &reading->stored->members);
    }
    Answered(reading, members.has_value());
  });
  store->List(reading->stored->offsets.pending().path(), true, [reading](const cluster::Store::Children& pending) {
    if (pending) {
      for (const auto& [name, value] : *pending) {
        if (!reading->stored->offsets.pending().Load(value.data))
          SLOG_WARN_LIMITED("group {}: ignoring the malformed pending offset {}", reading->group, name);
      }
    }
    Answered(reading, pending.has_value());
  });
  store->Read({cluster::GroupStatePath(group), cluster::ShareGroupPath(group), cluster::GroupPath(group)},
              [reading](const cluster::Store::Values& values) {
                if (values && values->back()) reading->stored->creator = values->back()->data;
                if (values && values->front()) TakeState(reading, values->front()->data);
                // Both exist only if a release without share groups has given the name to a consumer group.
                if (values && (*values)[1] && !values->back()) ReadShareGroup(reading, (*values)[1]->data);
                Answered(reading, values.has_value());
              });
  store->List(PartsPath(group), false, [reading](const cluster::Store::Children& sets) {
    if (sets) {
      for (const auto& [name, value] : *sets) reading->stored->parts.Load(name);
    }
    Answered(reading, sets.has_value());
  });
  store->List(cluster::GroupOffsetsPath(group), true, [reading](const cluster::Store::Children& topics) {
    if (topics) {
      for (const auto& [topic, value] : *topics) ReadTopic(reading, topic, value.data);
    }
    Answered(reading, topics.has_value());
  });
}

}  // namespace synod::broker::group
