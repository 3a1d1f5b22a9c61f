// DescribeUserScramCredentials and AlterUserScramCredentials. No response holds a salt or a key (A11).
#pragma once

#include "broker/handlers/dispatch/handler.h"
#include "broker/protocol/messages.h"
#include "broker/users/entity_store.h"

namespace synod::broker::users {

protocol::DescribeUserScramCredentialsResponse DescribeCredentials(
    const EntityStore& store, const protocol::DescribeUserScramCredentialsRequest& request);
// The changes of one user take effect together or not at all.
void AlterCredentials(EntityStore* store, const protocol::AlterUserScramCredentialsRequest& request,
                      handlers::Respond<protocol::AlterUserScramCredentialsResponse> respond);

}  // namespace synod::broker::users
