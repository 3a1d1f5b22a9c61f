#include "broker/transaction/record.h"

#include <algorithm>
#include <array>

#include "absl/strings/str_cat.h"
#include "broker/cluster/cluster_image.h"
#include "broker/cluster/znode_layout.h"
#include "broker/slots/slot_lookup.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/bytes.h"
#include "coordinator/base/crc32c.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::transaction {
namespace {

constexpr uint8_t kRecordVersion = 1;
constexpr int64_t kTimeMax = INT64_MAX / 2;

template <typename Number>
void ReadInRange(ByteReader* in, int64_t lowest, int64_t highest, Number* out) {
  const int64_t value = in->SignedVarint();
  if (value < lowest || value > highest) return in->Fail();
  *out = static_cast<Number>(value);
}

// The user is stored as a topic without partitions, which release 0.3 skips.
TopicId UserAsTopic(uint32_t user) {
  TopicId topic;
  for (size_t i = 0; i < sizeof(user); ++i) topic.bytes[i] = static_cast<uint8_t>(user >> (8 * i));
  return topic;
}

uint32_t TopicAsUser(const TopicId& topic) {
  uint32_t user = 0;
  for (size_t i = 0; i < sizeof(user); ++i) user |= uint32_t{topic.bytes[i]} << (8 * i);
  return user;
}

}  // namespace

uint32_t UserOf(std::string_view principal) { return Crc32c(principal); }

std::string_view StateName(State state) {
  constexpr std::array<std::string_view, 6> kNames = {"Empty",        "Ongoing",        "PrepareCommit",
                                                      "PrepareAbort", "CompleteCommit", "CompleteAbort"};
  return kNames[static_cast<size_t>(state)];
}

bool Participants::Includes(const Participants& other) const {
  for (const auto& [topic, indexes] : other.partitions) {
    const auto own = partitions.find(topic);
    if (own == partitions.end()) return false;
    if (!std::ranges::all_of(indexes, [&own](int32_t index) { return own->second.contains(index); })) return false;
  }
  return std::ranges::includes(groups, other.groups);
}

std::string EncodeRecord(const Record& record) {
  ByteWriter out;
  out.U8(kRecordVersion);
  for (const int64_t number : std::initializer_list<int64_t>{
           record.history, record.producer.id, record.producer.epoch, record.previous.id, record.previous.epoch,
           static_cast<int64_t>(record.bump), static_cast<int64_t>(record.state), record.number, record.timeout_ms,
           record.start_ms, record.updated_ms})
    out.SignedVarint(number);
  // The second copy reserves 24 bytes. A decision adds at most 23 to the producers and the timeout.
  const size_t user_copies = record.state == State::kOngoing ? 2 : 1;
  out.Varint(user_copies + record.participants.partitions.size());
  for (size_t i = 0; i < user_copies; ++i) {
    out.Blob(UserAsTopic(record.user).ToString());
    out.Varint(0);
  }
  for (const auto& [topic, indexes] : record.participants.partitions) {
    out.Blob(topic.ToString());
    out.Varint(indexes.size());
    for (const int32_t index : indexes) out.SignedVarint(index);
  }
  out.Varint(record.participants.groups.size());
  for (const std::string& group : record.participants.groups) out.Blob(group);
  return out.Take();
}

absl::StatusOr<Record> DecodeRecord(std::string_view data) {
  ByteReader in(data);
  if (const uint8_t version = in.U8(); version != kRecordVersion)
    return absl::DataLossError(absl::StrCat("transaction: unsupported format version ", version));
  Record record;
  record.history = in.SignedVarint();
  ReadInRange(&in, 0, INT64_MAX, &record.producer.id);
  ReadInRange(&in, 0, INT16_MAX - 1, &record.producer.epoch);
  record.previous.id = in.SignedVarint();
  ReadInRange(&in, INT16_MIN, INT16_MAX, &record.previous.epoch);
  ReadInRange(&in, 0, static_cast<int64_t>(Bump::kForced), &record.bump);
  ReadInRange(&in, 0, static_cast<int64_t>(State::kCompleteAbort), &record.state);
  ReadInRange(&in, 0, INT32_MAX, &record.number);
  ReadInRange(&in, 0, INT32_MAX, &record.timeout_ms);
  ReadInRange(&in, -kTimeMax, kTimeMax, &record.start_ms);
  ReadInRange(&in, -kTimeMax, kTimeMax, &record.updated_ms);
  for (uint64_t topics = in.Varint(); topics > 0 && in.ok(); --topics) {
    TopicId topic;
    if (!TopicId::Parse(in.Blob(), &topic)) in.Fail();
    const uint64_t partitions = in.Varint();
    if (partitions == 0) record.user = TopicAsUser(topic);
    for (uint64_t left = partitions; left > 0 && in.ok(); --left) {
      int32_t index = 0;
      ReadInRange(&in, 0, INT32_MAX, &index);
      record.participants.partitions[topic].insert(index);
    }
  }
  for (uint64_t left = in.Varint(); left > 0 && in.ok(); --left) record.participants.groups.emplace(in.Blob());
  SYNOD_RETURN_IF_ERROR(in.Finish("transaction"));
  return record;
}

std::string SlotPath(int32_t slot) { return absl::StrCat(Sv(cluster::kTransactionsPath), "/", slot); }

std::string TransactionPath(std::string_view transactional_id) {
  return absl::StrCat(SlotPath(slots::SlotOf(transactional_id)), "/", cluster::EscapeName(transactional_id));
}

int32_t SlotOfProducer(int64_t producer_id) {
  return static_cast<int32_t>(static_cast<uint64_t>(producer_id) % cluster::kGroupSlots);
}

}  // namespace synod::broker::transaction
