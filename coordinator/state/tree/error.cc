#include "coordinator/state/tree/error.h"

#include "coordinator/base/error_table.h"

namespace synod::tree {

std::string_view ErrorName(Error error) {
  switch (error) {
#define SYNOD_ROW(name, proto, grpc, zookeeper) \
  case Error::k##name:                          \
    return #name;
    SYNOD_OPERATION_ERRORS(SYNOD_ROW)
#undef SYNOD_ROW
  }
  return "Unknown";
}

}  // namespace synod::tree
