#include "broker/log/log_state.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_format.h"
#include "broker/log/invariant.h"
#include "broker/log/placeholder.h"
#include "coordinator/base/bytes.h"
#include "coordinator/base/check.h"
#include "coordinator/base/crc32c.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::log {
namespace {

constexpr std::string_view kCheckpointMagic = "SYNODPLG";
constexpr uint32_t kCheckpointVersion = 1;
// Only for logs that have held a transaction, so that older releases can read the others.
constexpr uint32_t kTransactionsVersion = 2;
constexpr size_t kCrcBytes = 4;

}  // namespace

std::string Segment::LogName() const { return absl::StrFormat("%020d.log", base_offset); }
std::string Segment::IndexName() const { return absl::StrFormat("%020d.index", base_offset); }

void LogState::Add(const BatchHeader& batch, int64_t now_ms, int64_t index_interval_bytes, std::string_view bytes) {
  SYNOD_CHECK(!segments.empty());
  Segment& segment = segments.back();
  index.Add({static_cast<uint32_t>(batch.base_offset - segment.base_offset), static_cast<uint32_t>(segment.bytes),
             segment.largest_timestamp},
            index_interval_bytes);
  if (segment.bytes == 0) {
    segment.created_ms = now_ms;
    if (transactions.used()) segment.first_open_offset = transactions.first_open_offset();
  }
  if (batch.max_timestamp > segment.largest_timestamp) {
    segment.largest_timestamp = batch.max_timestamp;
    segment.largest_timestamp_offset = batch.base_offset;
  }
  segment.bytes += batch.size_bytes();
  if (batch.base_offset > end_offset) {
    gaps = true;
    gap_end = batch.base_offset;
    epochs.CutFrom(end_offset);  // an epoch without records may be higher than that of a copied batch
  }
  epochs.Begin(LeaderEpoch(batch.leader_epoch), batch.base_offset);
  if (IsPlaceholder(batch)) {
    gaps = true;
    LoseOpenTransactions();
    AddDamage({std::max(batch.base_offset, start_offset), batch.next_offset()});
    producers = ProducersAfter(batch, bytes);
  }
  producers.Append(batch, now_ms);
  if (TransactionTable::Concerns(batch)) {
    transactions.Append(batch, bytes, now_ms);
    if (batch.control()) producers.OnMarker(batch.producer_id, gap_end, now_ms);
  }
  producers.Trim(transactions.open_transactions());
  end_offset = batch.next_offset();
}

void LogState::RaiseCleanedOffset(int64_t offset) {
  cleaned_offset = std::clamp(offset, cleaned_offset, end_offset);
  transactions.mutable_aborted()->DropBelow(cleaned_offset);
}

int64_t LogState::CompactedOffset(const RewindState& stored) const {
  // A log that starts anew counts as cleaned up to its start.
  return std::max(stored.compacted_offset, cleaned_offset > start_offset ? cleaned_offset : 0);
}

void LogState::AddDamage(Damage found) {
  if (found.from >= found.to) return;
  const auto first = std::ranges::lower_bound(damage, found.from, {}, &Damage::to);
  auto last = first;
  for (; last != damage.end() && last->from <= found.to; ++last)
    found = {std::min(found.from, last->from), std::max(found.to, last->to)};
  damage.insert(damage.erase(first, last), found);
}

void LogState::RemoveDamage(const OffsetRange& range) {
  for (const Damage& known : std::exchange(damage, {})) {
    AddDamage({known.from, std::min(known.to, range.from)});
    AddDamage({std::max(known.from, range.to), known.to});
  }
}

bool LogState::IsDamaged(const OffsetRange& range) const {
  return std::ranges::any_of(damage,
                             [&](const Damage& known) { return known.from <= range.from && range.to <= known.to; });
}

void LogState::LoseOpenTransactions() {
  AddDamage({std::max(transactions.first_open_offset(), start_offset), end_offset});
  transactions.ForgetOpen();
}

ptrdiff_t LogState::SegmentOf(int64_t offset) const {
  auto behind = std::upper_bound(segments.begin(), segments.end(), offset,
                                 [](int64_t o, const Segment& segment) { return o < segment.base_offset; });
  return behind - segments.begin() - 1;
}

absl::Status LogState::Verify() const {
  SYNOD_VERIFY(0 <= start_offset && start_offset <= end_offset, "offsets ", start_offset, " to ", end_offset);
  const auto within = [this](const char* what, int64_t offset) {
    SYNOD_VERIFY(offset <= end_offset, what, " is ", offset, ", the end offset ", end_offset);
    return absl::OkStatus();
  };
  SYNOD_RETURN_IF_ERROR(within("the cleaned offset", cleaned_offset));
  if (!segments.empty()) SYNOD_RETURN_IF_ERROR(within("the base of the last segment", segments.back().base_offset));
  if (!epochs.entries().empty())
    SYNOD_RETURN_IF_ERROR(within("the start of the last leader epoch", epochs.entries().back().start_offset));
  if (!transactions.open_transactions().empty())
    SYNOD_RETURN_IF_ERROR(within("the start of the oldest open transaction", transactions.first_open_offset()));
  return within("the end of the settled markers", transactions.settled_offset());
}

void LogState::CheckInvariants() const {
  const absl::Status verified = Verify();
  SYNOD_CHECK(verified.ok()) << verified;
  for (size_t i = 1; i < segments.size(); ++i) SYNOD_CHECK_LT(segments[i - 1].base_offset, segments[i].base_offset);
  for (size_t i = 1; i < damage.size(); ++i) SYNOD_CHECK_LT(damage[i - 1].to, damage[i].from);
  if (!damage.empty()) SYNOD_CHECK_LE(damage.back().to, end_offset);
  index.CheckInvariants(segments.empty() ? 0 : segments.back().bytes);
  epochs.CheckInvariants();
  producers.CheckInvariants(end_offset);
  transactions.CheckInvariants(end_offset);
}

std::string LogState::Encode() const {
  ByteWriter out;
  out.Append(kCheckpointMagic);
  out.U32(transactions.used() ? kTransactionsVersion : kCheckpointVersion);
  out.Append({reinterpret_cast<const char*>(topic_id.bytes.data()), topic_id.bytes.size()});
  out.SignedVarint(start_offset);
  out.SignedVarint(end_offset);
  out.SignedVarint(cleaned_offset);
  out.U8(gaps ? 1 : 0);
  std::vector<Damage> ranges = damage;
  if (end_in_doubt) ranges.push_back({end_offset, end_offset + 1});
  out.Varint(ranges.size());
  for (const Damage& range : ranges) {
    out.SignedVarint(range.from);
    out.SignedVarint(range.to);
  }
  out.Varint(segments.size());
  for (const Segment& segment : segments) {
    out.SignedVarint(segment.base_offset);
    out.Varint(segment.bytes);
    out.SignedVarint(segment.created_ms);
    out.SignedVarint(segment.largest_timestamp);
    out.SignedVarint(segment.largest_timestamp_offset);
  }
  out.Varint(epochs.entries().size());
  for (const EpochTable::Entry& entry : epochs.entries()) {
    out.SignedVarint(entry.epoch.value());
    out.SignedVarint(entry.start_offset);
  }
  producers.Encode(&out);
  index.EncodeEntries(&out);
  if (transactions.used()) {
    out.SignedVarint(gap_end);
    for (const Segment& segment : segments) out.SignedVarint(segment.first_open_offset);
    transactions.Encode(&out);
  }
  out.U32(Crc32c(out.bytes()));
  return out.Take();
}

absl::StatusOr<LogState> LogState::Decode(std::string_view bytes) {
  if (bytes.size() < kCrcBytes) return absl::DataLossError("checkpoint: too short");
  const std::string_view covered = bytes.substr(0, bytes.size() - kCrcBytes);
  if (ByteReader(bytes.substr(covered.size())).U32() != Crc32c(covered))
    return absl::DataLossError("checkpoint: checksum mismatch");
  ByteReader in(covered);
  const uint32_t version = in.Take(kCheckpointMagic.size()) == kCheckpointMagic ? in.U32() : 0;
  if (version != kCheckpointVersion && version != kTransactionsVersion)
    return absl::DataLossError("checkpoint: unsupported format version");
  LogState state;
  const std::string_view id = in.Take(state.topic_id.bytes.size());
  std::copy(id.begin(), id.end(), state.topic_id.bytes.begin());
  state.start_offset = in.SignedVarint();
  state.end_offset = in.SignedVarint();
  state.cleaned_offset = in.SignedVarint();
  state.gaps = in.U8() != 0;
  for (uint64_t left = in.Varint(); left > 0 && in.ok(); --left) {
    const int64_t from = in.SignedVarint();
    const int64_t to = in.SignedVarint();
    state.AddDamage({from, std::min(to, state.end_offset)});
    state.end_in_doubt |= to > state.end_offset;
  }
  for (uint64_t left = in.Varint(); left > 0 && in.ok(); --left) {
    Segment segment;
    segment.base_offset = in.SignedVarint();
    segment.bytes = in.Varint();
    segment.created_ms = in.SignedVarint();
    segment.largest_timestamp = in.SignedVarint();
    segment.largest_timestamp_offset = in.SignedVarint();
    state.segments.push_back(segment);
  }
  for (uint64_t left = in.Varint(); left > 0 && in.ok(); --left) {
    const LeaderEpoch epoch(static_cast<int32_t>(in.SignedVarint()));
    state.epochs.Begin(epoch, in.SignedVarint());
  }
  state.producers = ProducerTable::Decode(&in);
  state.index = SegmentIndex::DecodeEntries(&in);
  if (version == kTransactionsVersion) {
    state.gap_end = in.SignedVarint();
    for (Segment& segment : state.segments) segment.first_open_offset = in.SignedVarint();
    state.transactions = TransactionTable::Decode(&in);
  }
  SYNOD_RETURN_IF_ERROR(in.Finish("checkpoint"));
  if (!state.Verify().ok()) return absl::DataLossError("checkpoint: its offsets contradict each other");
  return state;
}

}  // namespace synod::broker::log
