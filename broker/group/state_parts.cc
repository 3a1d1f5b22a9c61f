#include "broker/group/state_parts.h"

#include <algorithm>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "broker/cluster/znode_layout.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/bytes.h"
#include "coordinator/base/crc32c.h"

namespace synod::broker::group {
namespace {

constexpr uint8_t kIndexVersion = 2;
constexpr size_t kPartBytes = cluster::Store::kMaxBytes / 2;
constexpr size_t kMaxParts = kMaxStateBytes / kPartBytes;
static_assert(kMaxParts <= 1000, "part names have three digits, so that they sort in order");
// Sets pile up only while saves fail. This many fit into one transaction; later saves delete the rest.
constexpr size_t kMaxDeletedSets = 32;

std::string EncodePartsIndex(const PartsIndex& index) {
  ByteWriter out;
  out.U8(kIndexVersion);
  out.Varint(index.set);
  out.U32(index.crc);
  return out.Take();
}

cluster::Write PutWithParents(std::string path, std::string data) {
  cluster::Write write = cluster::Write::Put(std::move(path), std::move(data));
  write.make_parents = true;
  return write;
}

}  // namespace

std::string EncodeForStorage(Generation generation) {
  std::string state = EncodeGeneration(generation);
  if (state.size() <= kMaxInlineStateBytes) return state;
  for (MemberFacts& member : generation.members)
    std::erase_if(member.protocols, [&](const Protocol& protocol) { return protocol.name != generation.protocol; });
  return EncodeGeneration(generation);
}

std::optional<PartsIndex> DecodePartsIndex(std::string_view state) {
  ByteReader in(state);
  if (in.U8() != kIndexVersion) return std::nullopt;
  PartsIndex index;
  index.set = in.Varint();
  index.crc = in.U32();
  if (!in.Finish("group state index").ok()) return std::nullopt;
  return index;
}

std::string PartsPath(std::string_view group) { return cluster::GroupPath(group) + "/parts"; }

std::string PartsPath(std::string_view group, uint64_t set) { return absl::StrCat(PartsPath(group), "/", set); }

absl::StatusOr<std::string> JoinParts(const PartsIndex& index, const cluster::Store::Children::value_type& parts) {
  std::string state;
  for (const auto& [name, value] : parts) state.append(value.data);
  if (Crc32c(state) != index.crc)
    return absl::DataLossError(absl::StrCat("the znodes below parts/", index.set, " do not match their checksum"));
  return state;
}

void StateParts::Load(std::string_view child) {
  uint64_t set = 0;
  if (!absl::SimpleAtoi(Sv(child), &set)) return;
  sets_.insert(set);
  last_set_ = std::max(last_set_, set);
}

StateParts::Plan StateParts::Replace(std::string_view group, std::string state) {
  Plan plan;
  for (const uint64_t set : sets_) {
    if (plan.deleted_sets.size() == kMaxDeletedSets) break;
    plan.deleted_sets.push_back(set);
    plan.deleted_nodes += kMaxParts + 1;
    plan.last.push_back(cluster::Write::DeleteTree(PartsPath(group, set)));
  }
  if (state.size() > kMaxInlineStateBytes) {
    const PartsIndex index{++last_set_, Crc32c(state)};
    sets_.insert(index.set);
    for (size_t begin = 0; begin < state.size(); begin += kPartBytes) {
      const absl::Dec number(plan.parts.size(), absl::kZeroPad3);
      plan.parts.push_back(
          PutWithParents(absl::StrCat(PartsPath(group, index.set), "/", number), state.substr(begin, kPartBytes)));
    }
    state = EncodePartsIndex(index);
  }
  plan.last.push_back(PutWithParents(cluster::GroupStatePath(group), std::move(state)));
  return plan;
}

void StateParts::OnDeleted(const std::vector<uint64_t>& sets) {
  for (const uint64_t set : sets) sets_.erase(set);
}

}  // namespace synod::broker::group
