#include "broker/links/acl_copier.h"

#include <algorithm>
#include <utility>

#include "broker/access/acl_table.h"
#include "broker/cluster/link_rules.h"
#include "broker/cluster/maps.h"

namespace synod::broker::links {
namespace {

constexpr size_t kCopiedAclsMax = 100'000;
constexpr size_t kCopiedAclBytesMax = 32 << 20;

}  // namespace

void AclCopier::Run() {
  if (!context_.link().acls || context_.link().ended) return;
  context_.source->ReadTopics(std::vector<std::string>(), Then([this](const absl::StatusOr<SourceTopics>& topics) {
                                if (Failed(topics.status())) return;
                                constexpr int8_t kAny = 1;
                                const protocol::DescribeAclsRequest all{kAny,         std::nullopt, kAny, std::nullopt,
                                                                        std::nullopt, kAny,         kAny};
                                context_.source->Call(context_.source->brokers().begin()->first, all, {1, 3},
                                                      Then([this](const auto& response, ReceiveBuffer*) {
                                                        if (!Failed(response.status())) Take(*response);
                                                      }));
                              }));
}

// All or none, because the one that is left out may be a Deny.
void AclCopier::Take(const protocol::DescribeAclsResponse& response) {
  if (response.error_code != 0) return AddFault(FaultOf("DescribeAcls", response.error_code));
  cluster::AclsByResource wanted;
  size_t count = 0, bytes = 0;
  for (const auto& listed : response.resources) {
    const access::ResourcePattern resource{static_cast<access::ResourceType>(listed.resource_type),
                                           static_cast<access::PatternType>(listed.pattern_type), listed.resource_name};
    if (!cluster::IsCopiedAclType(resource.type)) continue;
    for (const auto& acl : listed.acls) {
      access::AclEntry entry{acl.principal, acl.host, static_cast<access::AclOperation>(acl.operation),
                             static_cast<access::Permission>(acl.permission_type)};
      bytes += resource.name.size() + acl.principal.size() + acl.host.size();
      std::optional<std::string> problem = access::ProblemOfAcl(resource, entry);
      if (++count > kCopiedAclsMax || bytes > kCopiedAclBytesMax)
        problem = "there are more than 100,000, or 32 MiB of them";
      if (problem.has_value())
        return AddFault(
            {cluster::kLinkInvalid, absl::StrCat("the source's ACLs: ", *problem, " (", resource.name, ")")});
      wanted[resource].insert(std::move(entry));
    }
  }
  // A fence is recorded before it is set, so a current image knows every one that the response has.
  context_.store->Read(
      {cluster::LinkPath(context_.name)},
      Then([this, wanted = std::move(wanted)](const cluster::Store::Values& values) mutable {
        if (values && values->front() && values->front()->version == context_.link().version && !context_.link().ended)
          Apply(std::move(wanted));
      }));
}

void AclCopier::Apply(cluster::AclsByResource wanted) {
  for (const auto& [id, topic] : context_.image->links().topics()) {
    const cluster::Link* const link = cluster::Find(context_.image->links().all(), topic.link);
    if (topic.fenced && link != nullptr && link->source_cluster == context_.link().source_cluster)
      wanted[{access::ResourceType::kTopic, access::PatternType::kLiteral, topic.name}].erase(cluster::FenceAcl());
  }
  // In this order, nobody gets an access on the way that neither the old nor the new ACLs allow.
  enum Order : size_t { kAddDeny, kAddAllow, kRemoveAllow, kRemoveDeny, kChanges };
  std::vector<handlers::AclChange> changes(kChanges);
  const access::AclTable& table = context_.image->acls();
  for (const access::ResourcePattern& resource : table.Resources()) {
    if (!cluster::IsCopiedAclType(resource.type)) continue;
    for (const access::AclEntry& entry : table.EntriesOf(resource)) {
      if (wanted[resource].erase(entry) > 0) continue;
      changes[entry.permission == access::Permission::kDeny ? kRemoveDeny : kRemoveAllow].removals.push_back(
          {resource.type, resource.pattern, resource.name, entry.principal, entry.host, entry.operation,
           entry.permission});
    }
  }
  for (const auto& [resource, entries] : wanted) {
    for (const access::AclEntry& entry : entries)
      changes[entry.permission == access::Permission::kDeny ? kAddDeny : kAddAllow].additions[resource].insert(entry);
  }
  std::erase_if(changes, [](const auto& change) { return change.additions.empty() && change.removals.empty(); });
  Write(std::move(changes));
}

void AclCopier::Write(std::vector<handlers::AclChange> changes) {
  if (changes.empty()) return;
  const auto change = std::make_shared<handlers::AclChange>(std::move(changes.front()));
  changes.erase(changes.begin());
  writer_->Write(change, Then([this, change, changes = std::move(changes)](handlers::EntryResult result) mutable {
                   if (!change->refused.empty()) result = change->refused.begin()->second;
                   if (!result.ok())
                     return AddFault({cluster::kLinkBlocked, "cannot store the ACLs: " + result.message});
                   context_.events->Add({"link " + context_.name, "copied ACLs",
                                         absl::StrCat("added to ", change->additions.size(), " resources, removed ",
                                                      change->removed.size())});
                   Write(std::move(changes));
                 }));
}

}  // namespace synod::broker::links
