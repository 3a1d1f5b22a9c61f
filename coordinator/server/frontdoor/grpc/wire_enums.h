// Checks that the server's enums have the numbers of coordination.proto, and enables ToWire and ParseWire for them.
#pragma once

#include "coordinator/base/error_table.h"
#include "coordinator/base/wire_enum.h"
#include "coordinator/server/service/request.h"
#include "synod/v1/coordination.pb.h"

namespace synod {

SYNOD_COMMON_WIRE_ENUMS(service);

template <>
struct WireEnum<service::WatchKind> : EnumMapping<service::WatchKind, v1::WatchKind, v1::WatchKind_MAX> {
  using enum service::WatchKind;
  static_assert(Matches({{kData, v1::DATA},
                         {kExists, v1::EXISTS},
                         {kChildren, v1::CHILDREN},
                         {kPersistent, v1::WATCH_PERSISTENT},
                         {kPersistentRecursive, v1::WATCH_PERSISTENT_RECURSIVE}}));
};

template <>
struct WireEnum<service::NotificationType>
    : EnumMapping<service::NotificationType, v1::WatchEvent::Type, v1::WatchEvent::Type_MAX> {
  using enum service::NotificationType;
  static_assert(Matches({{kCreated, v1::WatchEvent::CREATED},
                         {kDeleted, v1::WatchEvent::DELETED},
                         {kDataChanged, v1::WatchEvent::DATA_CHANGED},
                         {kChildrenChanged, v1::WatchEvent::CHILDREN_CHANGED},
                         {kEventsLost, v1::WatchEvent::EVENTS_LOST}}));
};

template <>
struct WireEnum<service::Effect> : EnumMapping<service::Effect, v1::Effect, v1::Effect_MAX> {
  using enum service::Effect;
  static_assert(Matches({{kNotDone, v1::NOT_DONE}, {kMayHaveBeenDone, v1::MAY_HAVE_BEEN_DONE}}));
};

// Errors are only sent, never parsed. tree::Error is converted with service::ToErrorCode first.
template <>
struct WireEnum<service::ErrorCode> : EnumMapping<service::ErrorCode, v1::ErrorCode, v1::ErrorCode_MAX> {
#define SYNOD_TREE_ROW(name, proto, grpc, zookeeper) {service::ToErrorCode(tree::Error::k##name), v1::proto},
#define SYNOD_ROW(name, proto, grpc, zookeeper) {service::ErrorCode::k##name, v1::proto},
  static_assert(Matches({SYNOD_OPERATION_ERRORS(SYNOD_TREE_ROW) SYNOD_SERVER_ERRORS(SYNOD_ROW)}));
#undef SYNOD_ROW
#undef SYNOD_TREE_ROW
};

// The server must accept exactly the values that the log can store.
static_assert(ToWire(statemachine::MaxValue(service::CreateMode())) == v1::CreateMode_MAX);
static_assert(ToWire(statemachine::MaxValue(service::OnExisting())) == v1::OnExisting_MAX);
static_assert(ToWire(statemachine::MaxValue(service::Compare::Target())) == v1::Compare::Target_MAX);
static_assert(ToWire(statemachine::MaxValue(service::Compare::Relation())) == v1::Compare::Relation_MAX);

}  // namespace synod
