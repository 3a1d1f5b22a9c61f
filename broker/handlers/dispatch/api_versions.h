// What a client is told that it may ask: derived from the table of handlers, so that nothing is announced that is not
// served.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "broker/protocol/messages.h"

namespace synod::broker::handlers {

// Both ends included.
struct VersionRange {
  int16_t min = 0;
  int16_t max = 0;
  bool Contains(int16_t version) const { return version >= min && version <= max; }
};

// [a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?
bool IsSoftwareName(std::string_view name);

// "name version" of the client's software, from the frame of an ApiVersions request. Empty: it names none.
std::string SoftwareOf(std::string_view frame);

// The answer to a request of a version that is served. INVALID_REQUEST: from version 3 on a client names its software,
// and this one does not do it well.
protocol::ApiVersionsResponse AnswerApiVersions(const protocol::ApiVersionsRequest& request, int16_t version,
                                                const std::vector<protocol::ApiVersionsResponse::ApiKeys>& announced);
// The answer to a version that is not served, to be encoded as version 0: the client tries again with one that the row
// for this API allows.
protocol::ApiVersionsResponse RefuseApiVersions(VersionRange served);

}  // namespace synod::broker::handlers
