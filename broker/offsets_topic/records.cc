#include "broker/offsets_topic/records.h"

#include <algorithm>
#include <optional>

#include "broker/protocol/wire.h"

namespace synod::broker::offsets_topic {
namespace {

constexpr int16_t kOffsetKeyType = 1;
constexpr int16_t kGroupKeyType = 2;
constexpr int16_t kValueVersion = 3;

template <typename Fields>
std::string Encode(int16_t version, const Fields& fields) {
  std::string bytes;
  {
    protocol::Writer out(&bytes, /*flexible=*/false);
    out.I16(version);
    fields(out);
  }
  return bytes;
}

std::optional<std::string_view> NullIfEmpty(std::string_view text) {
  return text.empty() ? std::nullopt : std::optional(text);
}

void WriteMember(const group::MemberFacts& member, const std::string& assignor, protocol::Writer& out) {
  out.String(member.identity.member_id);
  out.NullableString(member.identity.instance_id);
  out.String(member.client_id);
  out.String("/" + member.client_host);
  out.I32(static_cast<int32_t>(absl::ToInt64Milliseconds(member.rebalance_timeout)));
  out.I32(static_cast<int32_t>(absl::ToInt64Milliseconds(member.session_timeout)));
  const auto chosen = std::ranges::find(member.protocols, assignor, &group::Protocol::name);
  out.Bytes(chosen == member.protocols.end() ? std::string_view() : chosen->metadata);
  out.Bytes(member.assignment);
}

}  // namespace

std::string OffsetKey(std::string_view group, const TopicPartition& partition) {
  return Encode(kOffsetKeyType, [&](protocol::Writer& out) {
    out.String(group);
    out.String(partition.topic);
    out.I32(partition.partition);
  });
}

std::string OffsetKeyPrefix(std::string_view group) {
  return Encode(kOffsetKeyType, [&](protocol::Writer& out) { out.String(group); });
}

std::string OffsetValue(const group::CommittedOffset& committed) {
  return Encode(kValueVersion, [&](protocol::Writer& out) {
    out.I64(committed.offset);
    out.I32(committed.leader_epoch);
    out.String(committed.metadata);
    out.I64(committed.commit_ms);
  });
}

std::string GroupKey(std::string_view group) {
  return Encode(kGroupKeyType, [&](protocol::Writer& out) { out.String(group); });
}

std::string GroupValue(const group::Generation& generation, int64_t now_ms) {
  return Encode(kValueVersion, [&](protocol::Writer& out) {
    out.String(generation.protocol_type);
    out.I32(generation.number);
    out.NullableString(NullIfEmpty(generation.protocol));
    out.NullableString(NullIfEmpty(generation.leader));
    out.I64(generation.empty_since_ms > 0 ? generation.empty_since_ms : now_ms);
    out.Count(generation.members.size());
    for (const group::MemberFacts& member : generation.members) WriteMember(member, generation.protocol, out);
  });
}

}  // namespace synod::broker::offsets_topic
