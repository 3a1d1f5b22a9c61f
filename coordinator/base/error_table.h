// Every error code of the coordination API, with its representation in each protocol.
//
// The enums tree::Error, service::ErrorCode and client::ErrorCode expand these rows into the cases of switches that
// have no default. An enumerator without a row, or a row without an enumerator, therefore does not compile.
//
// A row is ROW(name, proto, grpc, zookeeper):
//   name       the enumerator without its "k"; also the name in messages and metrics
//   proto      the value of synod.v1.ErrorCode, which must have the same number as the enumerator
//   grpc       the grpc::StatusCode of a failed unary call
//   zookeeper  the zookeeper::ErrorNumber. Never invent one: ZooKeeper clients throw on a number they do not know
#pragma once

// clang-format off

// The outcomes of an operation (tree::Error). Their numbers are stored in the log and in snapshots; the last row has
// the highest.
#define SYNOD_OPERATION_ERRORS(ROW) \
  ROW(Ok,                      OK,                         OK,                  kOk) \
  ROW(NoNode,                  NO_NODE,                    NOT_FOUND,           kNoNode) \
  ROW(NodeExists,              NODE_EXISTS,                ALREADY_EXISTS,      kNodeExists) \
  ROW(BadVersion,              BAD_VERSION,                FAILED_PRECONDITION, kBadVersion) \
  ROW(NotEmpty,                NOT_EMPTY,                  FAILED_PRECONDITION, kNotEmpty) \
  ROW(NoChildrenForEphemerals, NO_CHILDREN_FOR_EPHEMERALS, FAILED_PRECONDITION, kNoChildrenForEphemerals) \
  ROW(BadArguments,            BAD_ARGUMENTS,              INVALID_ARGUMENT,    kBadArguments) \
  ROW(InvalidAcl,              INVALID_ACL,                INVALID_ARGUMENT,    kInvalidAcl) \
  ROW(NoAuth,                  NO_AUTH,                    PERMISSION_DENIED,   kNoAuth) \
  ROW(SessionExpired,          SESSION_EXPIRED,            UNAUTHENTICATED,     kSessionExpired) \
  ROW(SessionMoved,            SESSION_MOVED,              ABORTED,             kSessionExpired) \
  ROW(QuotaExceeded,           QUOTA_EXCEEDED,             RESOURCE_EXHAUSTED,  kQuotaExceeded) \
  ROW(Unimplemented,           UNIMPLEMENTED,              UNIMPLEMENTED,       kUnimplemented) \
  ROW(RuntimeInconsistency,    RUNTIME_INCONSISTENCY,      FAILED_PRECONDITION, kRuntimeInconsistency) \
  ROW(TooLarge,                TOO_LARGE,                  INVALID_ARGUMENT,    kBadArguments) \
  ROW(RefusedMemory,           REFUSED_MEMORY,             RESOURCE_EXHAUSTED,  kSystemError) \
  ROW(RefusedDisk,             REFUSED_DISK,               RESOURCE_EXHAUSTED,  kSystemError) \
  ROW(NoWatcher,               NO_WATCHER,                 NOT_FOUND,           kNoWatcher) \
  ROW(AuthFailed,              AUTH_FAILED,                UNAUTHENTICATED,     kAuthFailed) \
  ROW(ReplyLost,               REPLY_LOST,                 FAILED_PRECONDITION, kSystemError) \
  ROW(LimitExceeded,           LIMIT_EXCEEDED,             RESOURCE_EXHAUSTED,  kSystemError)

// Failures of the server before an operation has an outcome (service::ErrorCode).
#define SYNOD_SERVER_ERRORS(ROW) \
  ROW(NoQuorum,                NO_QUORUM,                  UNAVAILABLE,         kSystemError) \
  ROW(Overloaded,              OVERLOADED,                 RESOURCE_EXHAUSTED,  kSystemError) \
  ROW(Malformed,               MALFORMED,                  INVALID_ARGUMENT,    kMarshallingError) \
  ROW(Internal,                INTERNAL,                   INTERNAL,            kSystemError)

// clang-format on
