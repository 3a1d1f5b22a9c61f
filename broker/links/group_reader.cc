#include "broker/links/group_reader.h"

#include <algorithm>
#include <utility>

#include "broker/slots/slot_lookup.h"
#include "coordinator/base/check.h"

namespace synod::broker::links {
namespace {

// How long a result waits for the first answer, and then for the others.
constexpr absl::Duration kFirstAnswerPatience = absl::Seconds(10), kOtherAnswersPatience = absl::Seconds(1);
constexpr size_t kReadOffsetBytesMax = 256 << 20;
constexpr size_t kReadEntryBytes = 200;
// Kafka before 3.0 takes one group in a request, so more of them are pipelined.
constexpr int16_t kBatchedOffsetFetch = 8;
constexpr size_t kGroupsInBatch = 100, kBatchesInFlight = 10, kSingleGroupsInFlight = 100;

}  // namespace

bool FollowsOrWill(const LinkContext& context, const std::string& topic) {
  if (context.image->topic(topic) != nullptr) return context.Following(topic) != nullptr;
  return !context.link().ended && !topic.empty() && topic.size() <= UINT8_MAX && context.selection.HasTopic(topic);
}

void GroupReader::Read(GroupSlots slots, absl::AnyInvocable<void(Answers)> done) {
  SYNOD_CHECK(done_ == nullptr);
  done_ = std::move(done);
  ++calls_;
  const auto& brokers = context_.source->brokers();
  std::erase_if(faults_, [&](const auto& entry) { return !brokers.contains(entry.first); });
  for (const auto& [id, address] : brokers) {
    if (readings_.contains(id)) continue;
    readings_[id] = {{context_.clock->WallMillis(), context_.link().version, slots}};
    const auto listed = [this, broker = id](const auto& response, ReceiveBuffer*) {
      response.ok() ? TakeNames(broker, *response) : Fail(&readings_.at(broker), FaultOf(response.status()));
      Continue(broker);
    };
    context_.source->Call(id, protocol::ListGroupsRequest(), scope_.Bind(listed));
  }
  FinishAfter(readings_.empty() ? absl::ZeroDuration() : kFirstAnswerPatience);
}

void GroupReader::TakeNames(BrokerId broker, const protocol::ListGroupsResponse& response) {
  Reading& reading = readings_.at(broker);
  // A broker that is loading some groups lists the others.
  if (response.error_code != 0) Fail(&reading, FaultOf("ListGroups", response.error_code));
  for (const auto& group : response.groups) {
    const std::string& name = group.group_id;
    if (!reading.answer.slots[static_cast<size_t>(slots::SlotOf(name))] || !context_.selection.HasGroup(name)) continue;
    if (!Charge(&reading, kReadEntryBytes + 2 * name.size())) return;
    if (reading.answer.groups.try_emplace(name).second) reading.unasked.push_back(name);
  }
}

// After each response.
void GroupReader::Continue(BrokerId broker) {
  Reading& reading = readings_.at(broker);
  --reading.requests;
  const int16_t version = context_.source->NewestVersion(broker, protocol::ApiKey::kOffsetFetch);
  const bool batched = version >= kBatchedOffsetFetch;
  const size_t in_flight = batched ? kBatchesInFlight : version < 0 ? 1 : kSingleGroupsInFlight;
  while (!reading.unasked.empty() && reading.requests < in_flight) {
    const size_t count = std::min(reading.unasked.size(), batched ? kGroupsInBatch : 1);
    ++reading.requests;
    Fetch(broker, {reading.unasked.end() - static_cast<ptrdiff_t>(count), reading.unasked.end()});
    reading.unasked.resize(reading.unasked.size() - count);
  }
  if (reading.requests > 0) return;
  Answer& answer = answers_[broker];
  bytes_ -= answer.bytes;
  answer = std::move(reading.answer);
  readings_.erase(broker);
  faults_.erase(broker);
  if (!answer.fault.reason.empty()) faults_[broker] = answer.fault;
  if (std::ranges::all_of(readings_, [](const auto& entry) { return entry.second.answer.late; })) {
    FinishAfter(absl::ZeroDuration());
  } else if (answer.whole && !answer.late) {
    FinishAfter(kOtherAnswersPatience);
  }
}

void GroupReader::Fetch(BrokerId broker, std::vector<std::string> names) {
  // Without require_stable, which would hide the last commit of a group that is always in a transaction.
  protocol::OffsetFetchRequest request{.group_id = names.front()};
  for (std::string& name : names) request.groups.push_back({.group_id = std::move(name)});
  const auto fetched = [this, broker, first = request.group_id](const auto& response, ReceiveBuffer*) {
    Reading& reading = readings_.at(broker);
    if (!response.ok()) {
      Fail(&reading, FaultOf(response.status()));
    } else if (response->groups.empty()) {
      TakeOffsets(&reading, first, *response);
    } else {
      for (const auto& group : response->groups) TakeOffsets(&reading, group.group_id, group);
    }
    Continue(broker);
  };
  context_.source->Call(broker, std::move(request), scope_.Bind(fetched));
}

template <typename Entry>
void GroupReader::TakeOffsets(Reading* reading, const std::string& name, const Entry& entry) {
  const auto group = reading->answer.groups.find(name);
  if (group == reading->answer.groups.end()) return;
  // A share group has no such offsets.
  int16_t error = entry.error_code == Code(ErrorCode::kGroupIdNotFound) ? 0 : entry.error_code;
  for (const auto& topic : entry.topics) {
    if (entry.error_code != 0 || !FollowsOrWill(context_, topic.name)) continue;
    for (const auto& partition : topic.partitions) {
      if (partition.error_code != 0) error = partition.error_code;
      if (partition.error_code != 0 || partition.committed_offset < 0 || partition.partition_index < 0) continue;
      group::CommittedOffset offset{partition.committed_offset, partition.committed_leader_epoch,
                                    partition.metadata.value_or("")};
      if (!Charge(reading, kReadEntryBytes + topic.name.size() + offset.metadata.size())) return;
      group->second.offsets[{topic.name, partition.partition_index}] = std::move(offset);
    }
  }
  group->second.refused = error != 0;
  if (error != 0) reading->answer.fault = FaultOf(("OffsetFetch for group " + name).c_str(), error);
}

bool GroupReader::Charge(Reading* reading, size_t bytes) {
  if (bytes_ + bytes > kReadOffsetBytesMax) {
    Fail(reading, {cluster::kLinkBlocked, "the groups have too many offsets; select fewer groups"});
    return false;
  }
  bytes_ += bytes;
  reading->answer.bytes += bytes;
  return true;
}

void GroupReader::Fail(Reading* reading, cluster::LinkFault fault) {
  reading->answer.whole = false;
  reading->answer.fault = std::move(fault);
  reading->unasked.clear();
}

void GroupReader::FinishAfter(absl::Duration delay) {
  context_.executor->PostAfter(delay, scope_.Bind([this, call = calls_] {
    if (call != calls_ || done_ == nullptr) return;
    for (auto& [id, reading] : readings_) reading.answer.late = true;
    for (const auto& [id, answer] : answers_) bytes_ -= answer.bytes;
    std::exchange(done_, nullptr)(std::exchange(answers_, {}));
  }));
}

void GroupReader::CheckInvariants() const {
  size_t bytes = 0;
  for (const auto& [id, answer] : answers_) bytes += answer.bytes;
  for (const auto& [id, reading] : readings_) {
    SYNOD_CHECK(reading.requests > 0 && reading.requests <= kSingleGroupsInFlight) << id.value();
    SYNOD_CHECK(reading.answer.late || done_ != nullptr) << id.value();
    bytes += reading.answer.bytes;
  }
  SYNOD_CHECK_EQ(bytes, bytes_);
  SYNOD_CHECK_LE(bytes_, kReadOffsetBytesMax);
}

}  // namespace synod::broker::links
