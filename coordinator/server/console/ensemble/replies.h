// The inspector's replies as the schemas of openapi.yaml.
#pragma once

#include "coordinator/server/console/json.h"
#include "synod/v1/inspection.pb.h"

namespace synod::console {

Json ReplyJson(const v1::OverviewReply& reply);
Json ReplyJson(const v1::HistoryReply& reply);
Json ReplyJson(const v1::LoadReply& reply);
Json ReplyJson(const v1::SubtreesReply& reply);
Json ReplyJson(const v1::SlowReply& reply);
Json ReplyJson(const v1::ListLimitsReply& reply);
Json ReplyJson(const v1::ListSessionsReply& reply);
// Its `next` is in URL-safe base64, so that any bytes come back unchanged.
Json ReplyJson(const v1::GetSessionReply& reply);
Json ReplyJson(const v1::WatchersReply& reply);

}  // namespace synod::console
