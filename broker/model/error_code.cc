#include "broker/model/error_code.h"

namespace synod::broker {

std::string_view ErrorCodeName(ErrorCode code) {
  switch (code) {
#define SYNOD_ROW(enumerator, number, name) \
  case ErrorCode::enumerator:               \
    return name;
    SYNOD_KAFKA_ERRORS(SYNOD_ROW)
#undef SYNOD_ROW
  }
  return "UNKNOWN";
}

}  // namespace synod::broker
