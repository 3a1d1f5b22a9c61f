// The records of single operations, which stand in a multi as well (specs: ZooKeeper protocol, 5.2). For decode.cc and
// decode_multi.cc.
//
// Each reads one record and fills `out`. kOk: it is to be asked of the service, which judges paths, ACLs, TTLs and the
// state. Other numbers: what has no representation below the door.
#pragma once

#include "coordinator/server/frontdoor/zookeeper/decode.h"
#include "coordinator/server/frontdoor/zookeeper/jute.h"
#include "coordinator/server/frontdoor/zookeeper/protocol.h"
#include "coordinator/server/service/request.h"

namespace synod::frontdoor::zookeeper {

// kMarshallingError if the record did not end well; in most records a null path is as bad (section 9).
inline ErrorNumber Judge(const JuteReader& in, bool null_path = false) {
  return in.ok() && !null_path ? ErrorNumber::kOk : ErrorNumber::kMarshallingError;
}

// `op`: create, create2, createContainer or createTTL. A combination of operation and flags that no create has (8.2)
// becomes a create that the state machine answers with kBadArguments, or kUnimplemented while TTLs are off, at its
// place in the order of checks. kBadArguments: an unknown flag; in a multi that, and a create with a TTL's flag but
// no TTL, is kMarshallingError (8.1, 12.1).
ErrorNumber ReadCreate(OpCode op, bool in_multi, JuteReader* in, service::CreateOp* out);
ErrorNumber ReadDelete(JuteReader* in, service::DeleteOp* out);
ErrorNumber ReadSetData(JuteReader* in, service::SetDataOp* out);
ErrorNumber ReadSetAcl(JuteReader* in, service::SetAclOp* out);
ErrorNumber ReadCheck(JuteReader* in, service::CheckOp* out);
// Keeper's writes (501 to 505), and check. kUnimplemented: `op` is none of them.
ErrorNumber ReadKeeperWrite(OpCode op, bool in_multi, JuteReader* in, service::TreeOp* out);
// `op`: getChildren, getChildren2, or one of Keeper's two lists. kBadArguments: an unknown filter.
ErrorNumber ReadGetChildren(OpCode op, JuteReader* in, service::GetChildren* out);
// getData, getChildren, exists and their like.
ErrorNumber ReadPathAndWatch(JuteReader* in, std::string* path, bool* watch);
ErrorNumber ReadPath(JuteReader* in, std::string* path);

// decode_multi.cc: sections 12.1 and 12.5. kMarshallingError: a list of mixed or unknown operations, or one that does
// not decode. kBadArguments: a multi with more than kMaxLargeMultiOps operations.
ErrorNumber ReadMulti(Dialect dialect, JuteReader* in, DecodedRequest* out);
ErrorNumber ReadMultiRead(Dialect dialect, JuteReader* in, DecodedRequest* out);

}  // namespace synod::frontdoor::zookeeper
