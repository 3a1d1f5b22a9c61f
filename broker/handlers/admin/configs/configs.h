// ListConfigResources, DescribeConfigs, AlterConfigs and IncrementalAlterConfigs (specification section 8.2).
#pragma once

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "broker/handlers/admin/configs/config_resource.h"
#include "broker/handlers/admin/configs/process_settings.h"
#include "broker/handlers/dispatch/entry_result.h"
#include "broker/handlers/dispatch/handler.h"
#include "broker/handlers/metadata/admin_parts.h"
#include "broker/protocol/messages.h"

namespace synod::broker::handlers {

// Loop thread only. A change is answered when this broker's image has it; the others follow in a moment.
class Configs {
 public:
  explicit Configs(const AdminParts& parts) : parts_(parts) {}

  // It outlives this object. Without one, connection limits and TLS stores cannot be changed.
  void SetProcess(ProcessSettings* process) { process_ = process; }

  void List(const RequestInfo& info, const protocol::ListConfigResourcesRequest& request,
            Respond<protocol::ListConfigResourcesResponse> respond);
  void Describe(const RequestInfo& info, const protocol::DescribeConfigsRequest& request,
                Respond<protocol::DescribeConfigsResponse> respond);
  // The request names all that the resource is to have; what it does not name is at its default again.
  void Replace(const RequestInfo& info, const protocol::AlterConfigsRequest& request,
               Respond<protocol::AlterConfigsResponse> respond);
  void Change(const RequestInfo& info, const protocol::IncrementalAlterConfigsRequest& request,
              Respond<protocol::IncrementalAlterConfigsResponse> respond);

 private:
  // Changes what a resource has, or refuses. Called again if somebody else changed it meanwhile.
  using Edit = std::function<EntryResult(cluster::ConfigText*)>;

  template <typename Request, typename MakeEdit>
  void AlterAll(const Request& request, Respond<typename Request::Response> respond, MakeEdit make_edit);
  void Alter(const ConfigResource& resource, bool validate_only, Edit edit, Done done);
  // Lets the process check and encrypt its part of a change.
  void Prepare(const ConfigResource& resource, const cluster::ConfigText& before, const cluster::ConfigText& after,
               ProcessSettings::Prepared done);
  void Write(const ConfigResource& resource, const cluster::ConfigText& config, int32_t version, Edit edit, Done done);

  const AdminParts parts_;
  ProcessSettings* process_ = nullptr;
};

}  // namespace synod::broker::handlers
