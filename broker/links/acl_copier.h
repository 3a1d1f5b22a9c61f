// The controller's duty for a link with --acls: makes the ACLs of topics, groups and transactional ids the source's.
#pragma once

#include <memory>
#include <vector>

#include "broker/cluster/acl_znodes.h"
#include "broker/handlers/admin/acls/acl_writer.h"
#include "broker/links/duty.h"

namespace synod::broker::links {

class AclCopier final : public Duty {
 public:
  // Both outlive it.
  AclCopier(const LinkContext* context, handlers::AclWriter* writer) : Duty(context), writer_(writer) {}

 private:
  void Run() override;
  void Take(const protocol::DescribeAclsResponse& response);
  void Apply(cluster::AclsByResource wanted);
  // One after the other, until one fails.
  void Write(std::vector<handlers::AclChange> changes);

  handlers::AclWriter* const writer_;
};

}  // namespace synod::broker::links
