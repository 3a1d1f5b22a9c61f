#include "coordinator/server/frontdoor/zookeeper/protocol.h"

#include "coordinator/base/error_table.h"

namespace synod::frontdoor::zookeeper {

std::string_view ShortName(OpCode op) {
  switch (op) {
    case OpCode::kCreateSession:
      return "SESS";
    case OpCode::kPing:
      return "PING";
    case OpCode::kCreate:
    case OpCode::kCreate2:
    case OpCode::kCreateContainer:
    case OpCode::kCreateTtl:
    case OpCode::kCreateIfNotExists:
      return "CREA";
    case OpCode::kDelete:
    case OpCode::kDeleteContainer:
    case OpCode::kRemoveRecursive:
    case OpCode::kTryRemove:
      return "DELE";
    case OpCode::kExists:
      return "EXIS";
    case OpCode::kGetData:
      return "GETD";
    case OpCode::kSetData:
      return "SETD";
    case OpCode::kGetAcl:
      return "GETA";
    case OpCode::kSetAcl:
      return "SETA";
    case OpCode::kGetChildren:
    case OpCode::kGetChildren2:
    case OpCode::kFilteredList:
    case OpCode::kListWithStatsAndData:
      return "GETC";
    case OpCode::kGetAllChildrenNumber:
      return "GETACN";
    case OpCode::kSync:
      return "SYNC";
    case OpCode::kMulti:
      return "MULT";
    case OpCode::kMultiRead:
      return "MLTR";
    case OpCode::kCloseSession:
      return "CLOS";
    case OpCode::kSetWatches:
      return "SETW";
    case OpCode::kSetWatches2:
      return "STW2";
    case OpCode::kAddWatch:
      return "ADDW";
    case OpCode::kCheckWatches:
      return "CHKW";
    case OpCode::kRemoveWatches:
      return "REMW";
    case OpCode::kGetEphemerals:
      return "GETE";
    case OpCode::kWhoAmI:
      return "HOMI";
    case OpCode::kReconfig:
      return "RECO";
    case OpCode::kCheck:
    case OpCode::kCheckNotExists:
    case OpCode::kCheckStat:
      return "CHEC";
    case OpCode::kAuth:
    case OpCode::kSasl:
    case OpCode::kError:
      break;
  }
  return "NA";
}

ErrorNumber ToNumber(tree::Error error) {
  switch (error) {
#define SYNOD_ROW(name, proto, grpc, zookeeper) \
  case tree::Error::k##name:                    \
    return ErrorNumber::zookeeper;
    SYNOD_OPERATION_ERRORS(SYNOD_ROW)
#undef SYNOD_ROW
  }
  return ErrorNumber::kSystemError;
}

ErrorNumber ToNumber(service::ErrorCode error) {
  switch (error) {
#define SYNOD_ROW(name, proto, grpc, zookeeper) \
  case service::ErrorCode::k##name:             \
    return ErrorNumber::zookeeper;
    SYNOD_SERVER_ERRORS(SYNOD_ROW)
#undef SYNOD_ROW
    case service::ErrorCode::kNotReadOnly:
      return ErrorNumber::kNotReadOnly;
    case service::ErrorCode::kOk:
      break;
  }
  return ToNumber(service::ToTreeError(error));
}

}  // namespace synod::frontdoor::zookeeper
