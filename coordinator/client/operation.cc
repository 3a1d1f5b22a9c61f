// client::Operation: its factory functions, and its conversion to the messages of coordination.proto.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "coordinator/client/requests.h"
#include "coordinator/client/wire_enums.h"

namespace synod::client {
namespace {

void FillAcl(Acl acl, v1::Acl* out) {
  for (AclEntry& entry : acl) {
    v1::AclEntry* added = out->add_entries();
    added->set_permissions(entry.permissions);
    added->set_scheme(std::move(entry.scheme));
    added->set_id(std::move(entry.id));
  }
}

void Fill(Operation& op, v1::Create* out) {
  out->set_path(std::move(op.path));
  if (op.data.has_value()) out->mutable_data()->set_value(*std::move(op.data));
  out->set_mode(ToWire(op.mode));
  if (op.acl.has_value()) FillAcl(*std::move(op.acl), out->mutable_acl());
  // Rounded up, so that a TTL below a millisecond does not mean "no TTL".
  const absl::Duration ttl = std::max(op.ttl, absl::ZeroDuration());
  out->set_ttl_ms(static_cast<uint64_t>(absl::ToInt64Milliseconds(absl::Ceil(ttl, absl::Milliseconds(1)))));
  out->set_on_existing(ToWire(op.on_existing));
}
void Fill(Operation& op, v1::Delete* out) {
  out->set_path(std::move(op.path));
  out->set_version(op.version);
  out->set_missing_ok(op.missing_ok);
}
void Fill(Operation& op, v1::SetData* out) {
  out->set_path(std::move(op.path));
  if (op.data.has_value()) out->mutable_data()->set_value(*std::move(op.data));
  out->set_version(op.version);
}
void Fill(Operation& op, v1::Check* out) {
  out->set_path(std::move(op.path));
  out->set_version(op.version);
}
void Fill(Operation& op, v1::SetAcl* out) {
  out->set_path(std::move(op.path));
  if (op.acl.has_value()) FillAcl(*std::move(op.acl), out->mutable_acl());
  out->set_version(op.version);
}
void Fill(Operation& op, v1::DeleteTree* out) {
  out->set_path(std::move(op.path));
  out->set_version(op.version);
  out->set_max_nodes(op.max_nodes);
  out->set_partial(op.partial);
}

// `Message` is v1::Request or v1::MultiOperation. Moves the strings out of `op`.
template <typename Message>
void FillOneOf(Operation& op, Message* out) {
  switch (op.kind) {
    case Operation::Kind::kCreate:
      return Fill(op, out->mutable_create());
    case Operation::Kind::kDelete:
      return Fill(op, out->mutable_delete_());
    case Operation::Kind::kSet:
      return Fill(op, out->mutable_set_data());
    case Operation::Kind::kCheck:
      return Fill(op, out->mutable_check());
    case Operation::Kind::kSetAcl:
      return Fill(op, out->mutable_set_acl());
    case Operation::Kind::kDeleteTree:
      return Fill(op, out->mutable_delete_tree());
  }
}

}  // namespace

Operation Operation::Create(std::string path, Data data, CreateMode mode) {
  Operation operation;
  operation.kind = Kind::kCreate;
  operation.path = std::move(path);
  operation.data = std::move(data);
  operation.mode = mode;
  return operation;
}
Operation Operation::Create(std::string path, Data data, CreateOptions options) {
  Operation operation = Create(std::move(path), std::move(data), options.mode);
  operation.acl = std::move(options.acl);
  operation.ttl = options.ttl;
  operation.on_existing = options.on_existing;
  return operation;
}
Operation Operation::Put(std::string path, Data data) {
  Operation operation = Create(std::move(path), std::move(data));
  operation.on_existing = OnExisting::kSet;
  return operation;
}
Operation Operation::Delete(std::string path, int32_t version, bool missing_ok) {
  Operation operation;
  operation.kind = Kind::kDelete;
  operation.path = std::move(path);
  operation.version = version;
  operation.missing_ok = missing_ok;
  return operation;
}
Operation Operation::Set(std::string path, Data data, int32_t version) {
  Operation operation;
  operation.kind = Kind::kSet;
  operation.path = std::move(path);
  operation.data = std::move(data);
  operation.version = version;
  return operation;
}
Operation Operation::Check(std::string path, int32_t version) {
  Operation operation;
  operation.path = std::move(path);
  operation.version = version;
  return operation;
}
Operation Operation::SetAcl(std::string path, Acl acl, int32_t version) {
  Operation operation;
  operation.kind = Kind::kSetAcl;
  operation.path = std::move(path);
  operation.acl = std::move(acl);
  operation.version = version;
  return operation;
}
Operation Operation::DeleteTree(std::string path, DeleteTreeOptions options) {
  Operation operation;
  operation.kind = Kind::kDeleteTree;
  operation.path = std::move(path);
  operation.version = options.version;
  operation.max_nodes = options.max_nodes;
  operation.partial = options.partial;
  return operation;
}

v1::Request WriteRequest(Operation operation) {
  v1::Request request;
  FillOneOf(operation, &request);
  return request;
}

void FillOperations(std::vector<Operation> operations, google::protobuf::RepeatedPtrField<v1::MultiOperation>* out) {
  out->Reserve(static_cast<int>(operations.size()));
  for (Operation& operation : operations) FillOneOf(operation, out->Add());
}

}  // namespace synod::client
