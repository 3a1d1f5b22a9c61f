// DescribeClientQuotas and AlterClientQuotas.
#pragma once

#include "broker/handlers/dispatch/handler.h"
#include "broker/protocol/messages.h"
#include "broker/users/entity_store.h"

namespace synod::broker::users {

// Shows only the quotas that are enforced.
protocol::DescribeClientQuotasResponse DescribeQuotas(const EntityStore& store,
                                                      const protocol::DescribeClientQuotasRequest& request);
// Refuses to store a quota that is not enforced.
void AlterQuotas(EntityStore* store, const protocol::AlterClientQuotasRequest& request,
                 handlers::Respond<protocol::AlterClientQuotasResponse> respond);

}  // namespace synod::broker::users
