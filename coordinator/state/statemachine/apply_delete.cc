#include <algorithm>

#include "coordinator/state/statemachine/applier.h"
#include "coordinator/state/statemachine/limits.h"

namespace synod::statemachine {

// Protocol sheet 11.2.
tree::Error Applier::Apply(const DeleteOp& op, OpResult* result) {
  if (IsTooLarge(op.path)) return tree::Error::kTooLarge;
  tree::Error error = state_->tree->Delete(context_, op.path, op.version);
  if (error == tree::Error::kNoNode && op.missing_ok) return tree::Error::kOk;
  if (error == tree::Error::kOk) result->deleted = 1;
  return error;
}

tree::Error Applier::Apply(const TryRemoveOp& op, OpResult* result) {
  if (IsTooLarge(op.path)) return tree::Error::kTooLarge;
  const tree::Error error = state_->tree->Delete(context_, op.path, op.version);
  if (error == tree::Error::kOk) result->deleted = 1;
  const bool skipped =
      error == tree::Error::kNoNode || error == tree::Error::kBadVersion || error == tree::Error::kNotEmpty;
  return skipped ? tree::Error::kOk : error;
}

// The bound is one of the whole command (L3): the delete-trees of a multi share it.
tree::Error Applier::Apply(const DeleteTreeOp& op, OpResult* result) {
  if (IsTooLarge(op.path) || tree_deletes_left_ == 0 || deleted_path_bytes_left_ == 0) return tree::Error::kTooLarge;
  uint64_t max_nodes = tree_deletes_left_;
  if (op.max_nodes != 0) max_nodes = std::min<uint64_t>(max_nodes, op.max_nodes);
  tree::DataTree::TreeDeleted gone;
  tree::Error error =
      state_->tree->DeleteTree(context_, op.path, op.version, max_nodes, op.partial, &gone, deleted_path_bytes_left_);
  if (error == tree::Error::kOk) RecordTreeDelete(gone, result);
  return error;
}

// After NotEmpty, ClickHouse deletes the subtree piecemeal, so that is also the error for the command's own limits.
tree::Error Applier::Apply(const RemoveRecursiveOp& op, OpResult* result) {
  if (IsTooLarge(op.path)) return tree::Error::kTooLarge;
  const uint64_t max_nodes = deleted_path_bytes_left_ == 0 ? 0 : std::min<uint64_t>(tree_deletes_left_, op.max_nodes);
  tree::DataTree::TreeDeleted gone;
  const tree::Error error =
      state_->tree->RemoveRecursive(context_, op.path, max_nodes, deleted_path_bytes_left_, &gone);
  if (error == tree::Error::kOk) RecordTreeDelete(gone, result);
  if (error == tree::Error::kNoNode) return tree::Error::kOk;
  return error == tree::Error::kTooLarge ? tree::Error::kNotEmpty : error;
}

void Applier::RecordTreeDelete(const tree::DataTree::TreeDeleted& gone, OpResult* result) {
  tree_deletes_left_ -= gone.deleted;
  deleted_path_bytes_left_ -= std::min(deleted_path_bytes_left_, gone.path_bytes);
  result->deleted = gone.deleted;
  result->remaining = gone.remaining;
}

// Protocol sheet 8.5 and 8.6. The leader looked at an earlier state: the tree judges again.
void Applier::ApplyRemoveIdle(const RemoveIdleOp& op) {
  const tree::IdleNode seen{op.path, op.czxid, op.mzxid, /*unused=*/command_.version >= kUnusedContainerVersion};
  outcome_.error = IsTooLarge(op.path) ? tree::Error::kTooLarge : state_->tree->RemoveIdle(context_, seen);
  if (outcome_.error == tree::Error::kOk) {
    outcome_.result.deleted = 1;
  } else {
    outcome_.result.error = outcome_.error;
  }
}

}  // namespace synod::statemachine
