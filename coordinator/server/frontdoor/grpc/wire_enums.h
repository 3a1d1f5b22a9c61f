// Checks that the server's enums have the numbers of coordination.proto, and enables ToWire and ParseWire for them.
#pragma once

#include "coordinator/base/error_table.h"
#include "coordinator/base/wire_enum.h"
#include "coordinator/server/service/request.h"
#include "synod/v1/coordination.pb.h"

namespace synod {

template <>
struct WireEnum<service::CreateMode> : EnumMapping<service::CreateMode, v1::CreateMode, v1::CreateMode_MAX> {
  using enum service::CreateMode;
  static_assert(Matches({{kPersistent, v1::PERSISTENT},
                         {kEphemeral, v1::EPHEMERAL},
                         {kPersistentSequential, v1::PERSISTENT_SEQUENTIAL},
                         {kEphemeralSequential, v1::EPHEMERAL_SEQUENTIAL},
                         {kContainer, v1::CONTAINER},
                         {kPersistentTtl, v1::PERSISTENT_TTL},
                         {kPersistentSequentialTtl, v1::PERSISTENT_SEQUENTIAL_TTL}}));
};

template <>
struct WireEnum<service::OnExisting> : EnumMapping<service::OnExisting, v1::OnExisting, v1::OnExisting_MAX> {
  using enum service::OnExisting;
  static_assert(Matches({{kFail, v1::FAIL}, {kKeep, v1::KEEP}, {kSet, v1::SET}}));
};

template <>
struct WireEnum<service::ReadStrength> : EnumMapping<service::ReadStrength, v1::ReadStrength, v1::ReadStrength_MAX> {
  using enum service::ReadStrength;
  static_assert(Matches({{kSession, v1::SESSION}, {kLinearizable, v1::LINEARIZABLE}, {kLocal, v1::LOCAL}}));
};

template <>
struct WireEnum<service::Compare::Target>
    : EnumMapping<service::Compare::Target, v1::Compare::Target, v1::Compare::Target_MAX> {
  using enum service::Compare::Target;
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
struct WireEnum<service::Compare::Relation>
    : EnumMapping<service::Compare::Relation, v1::Compare::Relation, v1::Compare::Relation_MAX> {
  using enum service::Compare::Relation;
  static_assert(Matches({{kEqual, v1::Compare::EQUAL},
                         {kNotEqual, v1::Compare::NOT_EQUAL},
                         {kLess, v1::Compare::LESS},
                         {kLessOrEqual, v1::Compare::LESS_OR_EQUAL},
                         {kGreater, v1::Compare::GREATER},
                         {kGreaterOrEqual, v1::Compare::GREATER_OR_EQUAL}}));
};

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
