// CreateTopics, DeleteTopics and CreatePartitions. Any broker serves them: it writes what is wanted, the controller
// does it, and the answer goes out when the image shows it done (specification section 8.2).
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "broker/handlers/dispatch/entry_result.h"
#include "broker/handlers/dispatch/gathering.h"
#include "broker/handlers/dispatch/handler.h"
#include "broker/handlers/metadata/admin_parts.h"
#include "broker/handlers/metadata/topic_plan.h"
#include "broker/protocol/messages.h"

namespace synod::broker::handlers {

// Loop thread only. The entries of a request are independent of each other; its answer waits for the last of them.
class Topics {
 public:
  explicit Topics(const AdminParts& parts) : parts_(parts) {}

  void Create(const RequestInfo& info, const protocol::CreateTopicsRequest& request,
              Respond<protocol::CreateTopicsResponse> respond);
  void Delete(const RequestInfo& info, const protocol::DeleteTopicsRequest& request,
              Respond<protocol::DeleteTopicsResponse> respond);
  void AddPartitions(const RequestInfo& info, const protocol::CreatePartitionsRequest& request,
                     Respond<protocol::CreatePartitionsResponse> respond);

 private:
  void CreateAll(const RequestInfo& info, const protocol::CreateTopicsRequest& request,
                 Respond<protocol::CreateTopicsResponse> respond);
  void CreateOne(const TopicPlan& plan, Done done);
  void DeleteAll(const RequestInfo& info, const std::shared_ptr<Gathering<protocol::DeleteTopicsResponse>>& answer,
                 int32_t timeout_ms);
  // By its name, or if that is not given by its id.
  void DeleteOne(const std::optional<std::string>& name, const TopicId& id, Done done);
  void AwaitEnd(const std::string& name, const TopicId& id, Done done);
  void AddTo(const RequestInfo& info, const protocol::CreatePartitionsRequest::Topics& wish, bool validate_only,
             Done done);

  const AdminParts parts_;
};

}  // namespace synod::broker::handlers
