// InitProducerId: numbers that no other producer has, from blocks that brokers take out of the ensemble (specification,
// section 12.1).
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "broker/cluster/znode_codec.h"
#include "broker/handlers/dispatch/handler.h"
#include "broker/handlers/records/data_parts.h"
#include "broker/protocol/messages.h"

namespace synod::broker::handlers {

// Loop thread only. A block serves 1,000 producers; what is left when the broker ends is lost.
class ProducerIds {
 public:
  static constexpr int64_t kBlock = 1000;

  explicit ProducerIds(const DataParts& parts) : parts_(parts) {}

  // A transactional id is refused: it comes here only while transactions are not offered (unsupported.h).
  void Handle(const RequestInfo& info, const protocol::InitProducerIdRequest& request,
              Respond<protocol::InitProducerIdResponse> respond);

  // So that producers can begin while the ensemble is away (B7): takes a block if less than half of one is left. Once
  // when the broker is registered; from then on it happens by itself.
  void TakeAhead();
  // For a transactional producer: an id whose remainder is its coordinator's slot. nullopt: a block is on its way.
  std::optional<int64_t> TakeForSlot(int32_t slot);

 private:
  void TakeBlock();
  void OnBlock(const cluster::ProducerIdBlock& block);
  void Fail(ErrorCode error);
  // Nobody who waits gets a number now; clients try again.
  void Refuse(ErrorCode error);
  void Give(Respond<protocol::InitProducerIdResponse> respond);

  const DataParts parts_;
  bool logged_transactions_ = false;
  std::deque<cluster::ProducerIdBlock> free_;  // none empty
  bool taking_ = false;
  Deadlines::Id patience_;
  std::vector<Respond<protocol::InitProducerIdResponse>> waiting_;
};

}  // namespace synod::broker::handlers
