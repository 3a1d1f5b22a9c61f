// Reads the progress of share groups from the ensemble, and compares it with the leaders' logs.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"
#include "broker/cluster/share_znodes.h"
#include "broker/handlers/records/data_parts.h"
#include "broker/model/share_position.h"
#include "broker/protocol/peer_client.h"

namespace synod::broker::share {

// The topics of each group, as its coordinator has them.
using TopicsOfGroups = std::map<std::string, std::map<TopicId, cluster::ShareTopic>>;

// `done` gets every partition of those topics that exists, sorted by group, topic and partition. It runs once,
// perhaps inside this call. The ensemble gets `timeout` to answer, and then the leaders get a second.
void ReadPositions(const handlers::DataParts& parts, protocol::PeerClient* peers, const TopicsOfGroups& groups,
                   absl::Duration timeout, absl::AnyInvocable<void(std::vector<SharePosition>)> done);

}  // namespace synod::broker::share
