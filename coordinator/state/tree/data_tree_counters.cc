// Moves counters forward, past the numbers that another history may have used (K7, K8).
#include <algorithm>
#include <cstdint>

#include "coordinator/state/tree/data_tree.h"
#include "coordinator/state/tree/data_tree_impl.h"

namespace synod::tree {
namespace {

// A number that has already left the positive 32-bit range sets no limit: a gap cannot make it worse.
uint32_t RoomAbove(int64_t number) {
  return number < 0 || number > INT32_MAX ? INT32_MAX : static_cast<uint32_t>(INT32_MAX - number);
}

}  // namespace

Error DataTree::RaiseSequence(const ChangeContext& context, std::string_view path, uint64_t next, Stat* stat) {
  Handle handle;
  const Error error = impl_->table.LookupAllowed(context.caller, path, access::kAdmin, &handle);
  if (error != Error::kOk) return error;
  const NodeStore& store = impl_->table.store();
  if (store.at(handle).kind == NodeKind::kEphemeral) return Error::kNoChildrenForEphemerals;
  if (next > store.NextSequence(handle)) impl_->writer.SetSequence(handle, next);
  if (stat != nullptr) *stat = impl_->quotas.ShownStat(handle);
  return Error::kOk;
}

DataTree::CounterRoom DataTree::FindCounterRoom() const {
  const NodeStore& store = impl_->table.store();
  uint32_t least = UINT32_MAX;
  Handle fullest = kNoHandle;
  for (Handle h = 1; h < store.end_handle(); ++h) {
    const Znode& node = store.at(h);
    if (!node.alive() || node.kind == NodeKind::kEphemeral) continue;
    const uint32_t room = std::min({RoomAbove(node.version), RoomAbove(NodeStore::Fields(node).aversion),
                                    RoomAbove(static_cast<int64_t>(store.NextSequence(h)))});
    if (room >= least) continue;
    least = room;
    fullest = h;
  }
  return {least, store.Path(fullest)};
}

void DataTree::AdvanceAll(const ChangeContext& context, uint32_t gap) {
  const NodeStore& store = impl_->table.store();
  for (Handle h = 1; h < store.end_handle(); ++h) {
    if (store.at(h).alive()) impl_->writer.AdvanceNode(context, h, gap);
  }
}

void DataTree::SetRestorePoint(Zxid zxid, uint64_t first_sequence) {
  impl_->table.store().SetRestorePoint(zxid.value(), first_sequence);
}

}  // namespace synod::tree
