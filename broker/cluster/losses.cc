#include "broker/cluster/losses.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/cluster/cluster_image.h"
#include "broker/cluster/znode_json.h"
#include "broker/cluster/znode_layout.h"
#include "coordinator/base/check.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::cluster {
namespace {

absl::StatusOr<LostRange> ReadLostRange(const Parsed& json) {
  if (!json.is_object()) return Wrong("an element of \"partitions\" is not an object");
  LostRange range;
  SYNOD_RETURN_IF_ERROR(ReadText(json, "topic", &range.partition.topic));
  SYNOD_RETURN_IF_ERROR(ReadNumber(json, "partition", &range.partition.partition));
  SYNOD_RETURN_IF_ERROR(ReadNumber(json, "from_offset", &range.from_offset));
  SYNOD_RETURN_IF_ERROR(ReadNumber(json, "end_offset", &range.end_offset));
  if (Member(json, "topic_id") == nullptr) return range;
  std::string topic_id;
  SYNOD_RETURN_IF_ERROR(ReadText(json, "topic_id", &topic_id));
  if (!TopicId::Parse(topic_id, &range.topic_id)) return Wrong("\"topic_id\" is not a topic id");
  return range;
}

}  // namespace

void Loss::Add(LostRange range) {
  if (ranges.size() < kMaxRanges) return ranges.push_back(std::move(range));
  ++omitted;
}

std::string LossId(std::string_view kind, std::string_view event) {
  // FNV-1a, because the result is stored.
  uint64_t hash = 0xcbf29ce484222325;
  for (const std::string_view part : {kind, std::string_view("/"), event}) {
    for (const char c : part) hash = (hash ^ static_cast<unsigned char>(c)) * 0x100000001b3;
  }
  return absl::StrCat(absl::Hex((hash ^ (hash >> 48)) & 0xffff'ffff'ffff, absl::kZeroPad12));
}

std::string EncodeLoss(const Loss& loss) {
  const size_t listed = std::min(loss.ranges.size(), Loss::kMaxRanges);
  Json ranges = Json::array();
  for (size_t i = 0; i < listed; ++i) {
    const LostRange& range = loss.ranges[i];
    ranges.push_back({{"topic", range.partition.topic},
                      {"partition", range.partition.partition},
                      {"from_offset", range.from_offset},
                      {"end_offset", range.end_offset}});
    if (!range.topic_id.empty()) ranges.back()["topic_id"] = range.topic_id.ToString();
  }
  Json json = {{"version", 1},
               {"kind", loss.kind},
               {"broker", loss.broker.value()},
               {"time_ms", loss.time_ms},
               {"reason", loss.reason.substr(0, Loss::kMaxReasonBytes)},
               {"partitions", std::move(ranges)},
               {"omitted", loss.omitted + static_cast<int64_t>(loss.ranges.size() - listed)},
               {"acknowledged", loss.acknowledged}};
  if (loss.possible) json["possible"] = true;
  return Text(json);
}

absl::StatusOr<Loss> DecodeLoss(std::string_view id, std::string_view data, int32_t version) {
  SYNOD_ASSIGN_OR_RETURN(const Parsed json, ParseObject(data));
  Loss loss{.id = std::string(id), .version = version};
  SYNOD_RETURN_IF_ERROR(ReadText(json, "kind", &loss.kind));
  SYNOD_RETURN_IF_ERROR(ReadBrokerId(json, "broker", &loss.broker));
  SYNOD_RETURN_IF_ERROR(ReadNumber(json, "time_ms", &loss.time_ms));
  SYNOD_RETURN_IF_ERROR(ReadText(json, "reason", &loss.reason));
  SYNOD_RETURN_IF_ERROR(ReadNumber(json, "omitted", &loss.omitted));
  constexpr int64_t kMostOmitted = int64_t{1} << 53;  // sums of them must not overflow
  if (loss.omitted < 0 || loss.omitted > kMostOmitted) return Wrong("\"omitted\" is out of range");
  const Parsed* const acknowledged = Member(json, "acknowledged");
  if (acknowledged == nullptr || !acknowledged->is_boolean()) return Wrong("\"acknowledged\" must be true or false");
  loss.acknowledged = acknowledged->get<bool>();
  const Parsed* const possible = Member(json, "possible");
  loss.possible = possible != nullptr && *possible == true;
  const Parsed* const ranges = Member(json, "partitions");
  if (ranges == nullptr || !ranges->is_array()) return Wrong("\"partitions\" must be an array");
  for (const Parsed& item : *ranges) {
    SYNOD_ASSIGN_OR_RETURN(LostRange range, ReadLostRange(item));
    loss.Add(std::move(range));
  }
  return loss;
}

Loss DecodeLossOrUnreadable(std::string_view id, std::string_view data, int32_t version) {
  absl::StatusOr<Loss> loss = DecodeLoss(id, data, version);
  if (loss.ok()) return *std::move(loss);
  return {.id = std::string(id),
          .kind = kUnreadableLoss,
          .reason = absl::StrCat("the entry cannot be read: ", loss.status().message()),
          .version = version};
}

Write RecordLoss(const Loss& loss) {
  SYNOD_CHECK(!loss.id.empty());
  Write write = Write::Put(LossPath(loss.id), EncodeLoss(loss));
  write.make_parents = true;
  write.keep_existing = true;
  return write;
}

Write AcknowledgeLoss(Loss loss) {
  loss.acknowledged = true;
  return Write::Set(LossPath(loss.id), EncodeLoss(loss), loss.version);
}

std::string DescribeRanges(const Loss& loss) {
  std::string text;
  for (const LostRange& range : loss.ranges) {
    absl::StrAppend(&text, text.empty() ? "" : ", ", range.partition.ToString());
    if (range.from_offset < 0) continue;
    if (range.end_offset > range.from_offset) {
      absl::StrAppend(&text, " offsets ", range.from_offset, " to ", range.end_offset - 1);
    } else {
      absl::StrAppend(&text, " from offset ", range.from_offset);
    }
  }
  if (!text.empty() && loss.omitted > 0)
    absl::StrAppend(&text, ", and ", loss.omitted, loss.omitted == 1 ? " more partition" : " more partitions");
  return text;
}

void LossList::Take(std::string_view id, const ZnodeChange& change, ImageDelta* delta) {
  delta->losses = true;
  if (change.data.has_value()) {
    entries_[std::string(id)] = DecodeLossOrUnreadable(id, *change.data, change.version);
  } else {
    entries_.erase(std::string(id));
  }
}

size_t LossList::unacknowledged() const {
  return std::ranges::count_if(entries_, [](const auto& entry) { return !entry.second.acknowledged; });
}

std::vector<Write> LossList::Trim() const {
  if (entries_.size() <= kMaxEntries) return {};
  const auto stored = entries_.find(kOverflowLoss);
  std::vector<const Loss*> order;
  for (const auto& [id, loss] : entries_) {
    if (id != kOverflowLoss) order.push_back(&loss);
  }
  // The first losses explain the later ones, so they stay.
  std::ranges::sort(order, [](const Loss* a, const Loss* b) {
    if (a->acknowledged != b->acknowledged) return a->acknowledged;
    if (!a->acknowledged) std::swap(a, b);
    return std::tie(a->time_ms, a->id) < std::tie(b->time_ms, b->id);
  });
  size_t excess = std::min(entries_.size() - kMaxEntries, Store::kMaxWrites / 2);
  if (stored == entries_.end() && !order[excess - 1]->acknowledged) ++excess;  // room for the overflow entry

  Loss overflow{.id = kOverflowLoss,
                .kind = kOverflowLoss,
                .reason = "the list was full, so further losses were only counted; the brokers' logs describe them"};
  std::vector<Write> writes;
  for (size_t i = 0; i < excess; ++i) {
    // With the version: an entry that somebody has just changed is judged again.
    writes.push_back(Write::Delete(LossPath(order[i]->id), order[i]->version));
    if (order[i]->acknowledged) continue;
    ++overflow.omitted;
    overflow.time_ms = std::max(overflow.time_ms, order[i]->time_ms);
  }
  if (overflow.omitted == 0) return writes;
  if (stored == entries_.end()) {
    writes.push_back(Write::Create(LossPath(overflow.id), EncodeLoss(overflow)));
    return writes;
  }
  if (!stored->second.acknowledged) overflow.omitted += stored->second.omitted;
  writes.push_back(Write::Set(LossPath(overflow.id), EncodeLoss(overflow), stored->second.version));
  return writes;
}

}  // namespace synod::broker::cluster
