// Checks that the client's enums have the numbers of coordination.proto, and enables ToWire and FromWire for them.
#pragma once

#include "coordinator/base/error_table.h"
#include "coordinator/base/wire_enum.h"
#include "coordinator/client/types.h"
#include "synod/v1/coordination.pb.h"

namespace synod {

template <>
struct WireEnum<client::CreateMode> : EnumMapping<client::CreateMode, v1::CreateMode, v1::CreateMode_MAX> {
  using enum client::CreateMode;
  static_assert(Matches({{kPersistent, v1::PERSISTENT},
                         {kEphemeral, v1::EPHEMERAL},
                         {kPersistentSequential, v1::PERSISTENT_SEQUENTIAL},
                         {kEphemeralSequential, v1::EPHEMERAL_SEQUENTIAL},
                         {kContainer, v1::CONTAINER},
                         {kPersistentTtl, v1::PERSISTENT_TTL},
                         {kPersistentSequentialTtl, v1::PERSISTENT_SEQUENTIAL_TTL}}));
};

template <>
struct WireEnum<client::OnExisting> : EnumMapping<client::OnExisting, v1::OnExisting, v1::OnExisting_MAX> {
  using enum client::OnExisting;
  static_assert(Matches({{kFail, v1::FAIL}, {kKeep, v1::KEEP}, {kSet, v1::SET}}));
};

template <>
struct WireEnum<client::ReadStrength> : EnumMapping<client::ReadStrength, v1::ReadStrength, v1::ReadStrength_MAX> {
  using enum client::ReadStrength;
  static_assert(Matches({{kSession, v1::SESSION}, {kLinearizable, v1::LINEARIZABLE}, {kLocal, v1::LOCAL}}));
};

template <>
struct WireEnum<client::Compare::Target>
    : EnumMapping<client::Compare::Target, v1::Compare::Target, v1::Compare::Target_MAX> {
  using enum client::Compare::Target;
  static_assert(Matches({{kExists, v1::Compare::NODE_EXISTS_IS},
                         {kVersion, v1::Compare::VERSION},
                         {kCversion, v1::Compare::CVERSION},
                         {kAversion, v1::Compare::AVERSION},
                         {kCzxid, v1::Compare::CZXID},
                         {kMzxid, v1::Compare::MZXID},
                         {kEphemeralOwner, v1::Compare::EPHEMERAL_OWNER},
                         {kValue, v1::Compare::VALUE}}));
};

template <>
struct WireEnum<client::Compare::Relation>
    : EnumMapping<client::Compare::Relation, v1::Compare::Relation, v1::Compare::Relation_MAX> {
  using enum client::Compare::Relation;
  static_assert(Matches({{kEqual, v1::Compare::EQUAL},
                         {kNotEqual, v1::Compare::NOT_EQUAL},
                         {kLess, v1::Compare::LESS},
                         {kLessOrEqual, v1::Compare::LESS_OR_EQUAL},
                         {kGreater, v1::Compare::GREATER},
                         {kGreaterOrEqual, v1::Compare::GREATER_OR_EQUAL}}));
};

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
