#include "broker/group/consumer/records.h"

#include <algorithm>
#include <iterator>

#include "broker/cluster/znode_layout.h"
#include "coordinator/base/bytes.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::group {
namespace {

constexpr uint8_t kMemberVersion = 1;
constexpr uint8_t kConsumerStateVersion = 3;

int32_t ReadCounter(ByteReader* in) {
  const uint64_t value = in->Varint();
  if (value > INT32_MAX) in->Fail();
  return static_cast<int32_t>(value & INT32_MAX);
}

void WriteGrants(const Grants& grants, ByteWriter* out) {
  for (auto it = grants.begin(); it != grants.end();) {
    const auto end = grants.upper_bound({it->first.topic, INT32_MAX});
    out->Varint(static_cast<uint64_t>(std::distance(it, end)));
    for (const uint8_t byte : it->first.topic.bytes) out->U8(byte);
    for (; it != end; ++it) {
      out->Varint(static_cast<uint32_t>(it->first.partition));
      out->Varint(static_cast<uint32_t>(it->second));
    }
  }
  out->Varint(0);
}

Grants ReadGrants(ByteReader* in) {
  Grants grants;
  for (uint64_t count = in->Varint(); count > 0 && in->ok(); count = in->Varint()) {
    TopicId topic;
    for (uint8_t& byte : topic.bytes) byte = in->U8();
    for (; count > 0 && in->ok(); --count) {
      const int32_t partition = ReadCounter(in);
      grants[{topic, partition}] = ReadCounter(in);
    }
  }
  return grants;
}

}  // namespace

Partitions PartitionsOf(const Grants& grants) {
  Partitions partitions;
  for (const auto& [partition, epoch] : grants) partitions.insert(partitions.end(), partition);
  return partitions;
}

std::string EncodeMember(const MemberRecord& member) {
  ByteWriter out;
  out.U8(kMemberVersion);
  out.Varint(member.set);
  WriteFacts(member.facts, &out);
  out.Blob(member.principal);
  out.Blob(member.rack);
  out.Varint(member.subscription.topics.size());
  for (const std::string& topic : member.subscription.topics) out.Blob(topic);
  out.Blob(member.subscription.regex);
  out.Blob(member.subscription.assignor);
  out.Varint(static_cast<uint32_t>(member.epoch));
  out.Varint(static_cast<uint32_t>(member.previous_epoch));
  out.Bool(member.away);
  WriteGrants(member.assigned, &out);
  WriteGrants(member.revoking, &out);
  return out.Take();
}

absl::StatusOr<MemberRecord> DecodeMember(std::string_view data) {
  ByteReader in(data);
  if (in.U8() != kMemberVersion) in.Fail();
  MemberRecord member;
  member.set = in.Varint();
  member.facts = ReadFacts(&in);
  member.principal = in.Blob();
  member.rack = in.Blob();
  for (uint64_t count = in.Varint(); count > 0 && in.ok(); --count) member.subscription.topics.emplace(in.Blob());
  member.subscription.regex = in.Blob();
  member.subscription.assignor = in.Blob();
  member.epoch = ReadCounter(&in);
  member.previous_epoch = ReadCounter(&in);
  member.away = in.Bool();
  member.assigned = ReadGrants(&in);
  member.revoking = ReadGrants(&in);
  SYNOD_RETURN_IF_ERROR(in.Finish("group member"));
  return member;
}

std::string MembersPath(std::string_view group) { return cluster::GroupPath(group) + "/members"; }

std::string EncodeConsumerState(const ConsumerState& state) {
  ByteWriter out;
  out.U8(kConsumerStateVersion);
  out.Varint(static_cast<uint32_t>(state.epoch));
  out.Varint(state.set);
  out.SignedVarint(state.empty_since_ms);
  out.SignedVarint(state.history);
  return out.Take();
}

absl::StatusOr<ConsumerState> DecodeConsumerState(std::string_view data) {
  ByteReader in(data);
  if (in.U8() != kConsumerStateVersion) in.Fail();
  const ConsumerState state{ReadCounter(&in), in.Varint(), in.SignedVarint(), in.SignedVarint()};
  SYNOD_RETURN_IF_ERROR(in.Finish("consumer group state"));
  return state;
}

}  // namespace synod::broker::group
