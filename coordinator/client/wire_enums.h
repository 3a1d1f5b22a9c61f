// Checks that the client's enums have the numbers of coordination.proto, and enables ToWire and FromWire for them.
#pragma once

#include "coordinator/base/error_table.h"
#include "coordinator/base/wire_enum.h"
#include "coordinator/client/types.h"
#include "synod/v1/coordination.pb.h"

namespace synod {

SYNOD_COMMON_WIRE_ENUMS(client);

template <>
struct WireEnum<client::WatchKind> : EnumMapping<client::WatchKind, v1::WatchKind, v1::WatchKind_MAX> {
  using enum client::WatchKind;
  static_assert(Matches({{kData, v1::DATA},
                         {kChildren, v1::CHILDREN},
                         {kPersistent, v1::WATCH_PERSISTENT},
                         {kPersistentRecursive, v1::WATCH_PERSISTENT_RECURSIVE}}));
};

template <>
struct WireEnum<client::PersistentWatchKind>
    : EnumMapping<client::PersistentWatchKind, v1::WatchKind, v1::WatchKind_MAX> {
  using enum client::PersistentWatchKind;
  static_assert(Matches({{kPersistent, v1::WATCH_PERSISTENT}, {kPersistentRecursive, v1::WATCH_PERSISTENT_RECURSIVE}}));
};

template <>
struct WireEnum<client::WatchEvent::Type>
    : EnumMapping<client::WatchEvent::Type, v1::WatchEvent::Type, v1::WatchEvent::Type_MAX> {
  using enum client::WatchEvent::Type;
  static_assert(Matches({{kUnknown, v1::WatchEvent::UNKNOWN},
                         {kCreated, v1::WatchEvent::CREATED},
                         {kDeleted, v1::WatchEvent::DELETED},
                         {kDataChanged, v1::WatchEvent::DATA_CHANGED},
                         {kChildrenChanged, v1::WatchEvent::CHILDREN_CHANGED},
                         {kEventsLost, v1::WatchEvent::EVENTS_LOST}}));
};

template <>
struct WireEnum<client::ErrorCode> : EnumMapping<client::ErrorCode, v1::ErrorCode, v1::ErrorCode_MAX> {
#define SYNOD_ROW(name, proto, grpc, zookeeper) {client::ErrorCode::k##name, v1::proto},
  static_assert(Matches({SYNOD_OPERATION_ERRORS(SYNOD_ROW) SYNOD_SERVER_ERRORS(SYNOD_ROW)}));
#undef SYNOD_ROW
};

}  // namespace synod
