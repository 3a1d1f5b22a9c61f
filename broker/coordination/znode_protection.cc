#include "broker/coordination/znode_protection.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "broker/coordination/operations.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/base/znode_path.h"
#include "coordinator/client/blocking.h"
#include "coordinator/client/broker_znodes.h"

namespace synod::broker::coordination {
namespace {

constexpr char kShareOneIdentity[] =
    "all brokers must have one identity: the same synod.zookeeper.auth.file or, without that key, the same certificate "
    "subject in zookeeper.ssl.keystore.location or, without both, the same user in the JAAS section Client";

// Without a chroot, whoever may write / could create these first. A top-level znode with a child cannot be deleted.
constexpr const char* kReservedPaths[] = {"/admin/delete_topics", "/config/users", "/kafka-acl/Topic",
                                          "/kafka-acl-extended/prefixed"};

// Paths are relative to the chroot.
class ZnodeClaim {
 public:
  ZnodeClaim(const EnsembleOptions& options, std::string identity, client::BlockingClient* client)
      : options_(options), identity_(std::move(identity)), client_(*client) {}

  absl::StatusOr<std::vector<std::string>> Run(BrokerId self) {
    SYNOD_ASSIGN_OR_RETURN(const client::Acl cluster, AclOf("/cluster"));
    SYNOD_RETURN_IF_ERROR(CheckOwner("/cluster", cluster));
    SYNOD_ASSIGN_OR_RETURN(const client::Acl claimed, AclOf(client::kAclOwnerPath));
    SYNOD_RETURN_IF_ERROR(CheckOwner(client::kAclOwnerPath, claimed));
    const bool open = client::IsWorldWritable(cluster);
    if (open) SYNOD_RETURN_IF_ERROR(CheckRunningBrokers(self));
    // As an interrupted `synod cluster unsecure` leaves it: it names nobody.
    if (client::IsWorldWritable(claimed)) {
      const auto written =
          client_.SetAcl(client::kAclOwnerPath, client::BrokerZnodeAcl(options_.owner, client::kAclOwnerPath));
      if (!written.ok()) return Failure(client::kAclOwnerPath, written.error());
    }
    if (claimed.empty() || client::IsWorldWritable(claimed)) {
      // In a new cluster, an operator or `synod user` may have created a few znodes before the first broker.
      if (!open) SYNOD_RETURN_IF_ERROR(ProtectExisting());
      SYNOD_RETURN_IF_ERROR(Claim());
    }
    return Warnings(open);
  }

 private:
  static constexpr auto kStrength = client::ReadStrength::kLinearizable;

  static absl::Status Failure(const std::string& path, const client::Error& error) {
    return absl::FailedPreconditionError(
        absl::StrCat("zookeeper.set.acl=true, but ", path, " cannot be checked or protected: ", error.ToString()));
  }

  // Empty: the znode does not exist.
  absl::StatusOr<client::Acl> AclOf(const std::string& path) {
    const auto node = client_.GetAcl(path, kStrength);
    if (node.ok()) return node->acl;
    if (node.error().code == client::ErrorCode::kNoNode) return client::Acl();
    return Failure(path, node.error());
  }

  absl::Status CheckOwner(const std::string& path, const client::Acl& acl) const {
    if (acl.empty() || client::IsWorldWritable(acl)) return absl::OkStatus();
    std::vector<std::string> owners;
    for (const client::AclEntry& entry : client::OwnersOf(acl)) {
      const bool digest = entry.scheme == "digest";
      const std::string name =
          absl::StrCat(entry.scheme, ":", digest ? entry.id.substr(0, entry.id.find(':')) : entry.id);
      // A broker with a digest gives its znodes to that alone.
      if (entry.scheme == "sasl" && entry.id == options_.sasl_user && !identity_.starts_with("digest:"))
        return absl::OkStatus();
      if (name == identity_ && (!digest || entry.id == options_.owner.front().id)) return absl::OkStatus();
      owners.push_back(name == identity_ ? name + " with another password" : name);
    }
    return absl::FailedPreconditionError(absl::StrCat("zookeeper.set.acl=true, but ", path, " belongs to ",
                                                      Printable(absl::StrJoin(owners, ", ")), " and this broker is ",
                                                      Printable(identity_), "; ", kShareOneIdentity,
                                                      ". To change the identity, see `synod cluster unsecure`"));
  }

  absl::Status CheckRunningBrokers(BrokerId self) {
    const std::string parent(cluster::kBrokerIdsPath);
    const auto brokers =
        client_.List(parent, {.after = "", .prefix = "", .limit = 10'000, .with_data = true}, kStrength);
    if (!brokers.ok())
      return brokers.error().code == client::ErrorCode::kNoNode ? absl::OkStatus() : Failure(parent, brokers.error());
    for (const client::ListEntry& entry : brokers->entries) {
      const auto other = cluster::DecodeBroker(entry.data.value_or(""), self, 0);
      if (entry.name == absl::StrCat(self.value()) || !other.ok()) continue;
      std::string theirs = other->ensemble_identity;
      if (theirs == identity_) {
        SYNOD_ASSIGN_OR_RETURN(const client::Acl acl, AclOf(ChildPath(parent, entry.name)));
        const auto other_digest = [this](const client::AclEntry& owner) {
          return owner.scheme == "digest" && owner.id != options_.owner.front().id;
        };
        if (std::none_of(acl.begin(), acl.end(), other_digest)) continue;
        theirs += " with another password";
      }
      return absl::FailedPreconditionError(
          absl::StrCat("zookeeper.set.acl=true would lock out broker ", Printable(entry.name), ", which ",
                       theirs.empty() ? "has no identity" : "is " + Printable(theirs), " while this broker is ",
                       Printable(identity_), "; ", kShareOneIdentity,
                       ". Restart all brokers with that identity before you set this key"));
    }
    return absl::OkStatus();
  }

  absl::Status ProtectExisting() {
    if (!options_.chroot.empty()) return Protect("/");
    for (const char* root : client::kClusterRoots) SYNOD_RETURN_IF_ERROR(Protect(root));
    return absl::OkStatus();
  }

  // Children first: an open znode is then the only place where work can be left.
  absl::Status Protect(const std::string& path) {
    SYNOD_ASSIGN_OR_RETURN(const client::Acl acl, AclOf(path));
    if (!client::IsWorldWritable(acl)) return absl::OkStatus();
    const auto children = client_.GetChildren(path);
    if (!children.ok()) return Failure(path, children.error());
    for (const std::string& name : children->names) SYNOD_RETURN_IF_ERROR(Protect(ChildPath(path, name)));
    const auto written = client_.SetAcl(path, client::ProtectedAcl(options_.owner, path, acl));
    return written.ok() ? absl::OkStatus() : Failure(path, written.error());
  }

  // Of brokers that start together, one creates the znode and the others compare.
  absl::Status Claim() {
    std::vector<client::Operation> operations = MakeNode(client::kAclOwnerPath);
    if (options_.chroot.empty()) {
      for (const char* path : kReservedPaths) {
        for (client::Operation& operation : MakeNode(path)) operations.push_back(std::move(operation));
      }
    }
    SetOwner(options_.owner, client::Chroot(), &operations);
    const auto outcome = client_.Multi(std::move(operations));
    SYNOD_ASSIGN_OR_RETURN(const client::Acl claimed, AclOf(client::kAclOwnerPath));
    const client::Error error = outcome.ok() ? outcome->error : outcome.error();
    return claimed.empty() ? Failure(client::kAclOwnerPath, error) : CheckOwner(client::kAclOwnerPath, claimed);
  }

  absl::StatusOr<std::vector<std::string>> Warnings(bool open) {
    SYNOD_ASSIGN_OR_RETURN(const client::Acl users, AclOf("/config/users"));
    SYNOD_ASSIGN_OR_RETURN(const client::Acl brokers, AclOf("/config/brokers"));
    SYNOD_ASSIGN_OR_RETURN(const client::Acl root, AclOf("/"));
    const bool open_root = client::IsWorldWritable(root);
    std::vector<std::string> warnings;
    if (open || users != client::OwnersOf(users) || brokers != client::OwnersOf(brokers) ||
        (open_root && !options_.chroot.empty())) {
      warnings.emplace_back(
          "zookeeper.set.acl=true protects only new znodes, and older ones are still open to every client of the "
          "ensemble; once all brokers have this setting, run `synod cluster secure`");
    } else if (open_root) {
      warnings.emplace_back(
          "zookeeper.connect has no chroot and / is open, so every client of the ensemble can create and delete "
          "top-level znodes such as /controller; restrict it with `synod acl set /`");
    }
    return warnings;
  }

  const EnsembleOptions& options_;
  const std::string identity_;
  client::BlockingClient& client_;
};

absl::StatusOr<std::unique_ptr<client::BlockingClient>> ConnectBlocking(const EnsembleOptions& options,
                                                                        const std::string& chroot,
                                                                        absl::Duration timeout) {
  client::ClientOptions how;
  how.servers = options.servers + chroot;
  how.session_timeout = options.session_timeout;
  how.request_timeout = timeout;
  how.credentials = WithBrokerMark(options.credentials);
  how.tls_context = options.tls;
  return client::BlockingClient::Create(std::move(how));
}

bool IsEnsembleRootOpen(const EnsembleOptions& options, absl::Duration timeout) {
  const auto unrooted = ConnectBlocking(options, "", timeout);
  if (!unrooted.ok()) return false;
  const auto root = (*unrooted)->GetAcl("/", client::ReadStrength::kLinearizable);
  (void)(*unrooted)->Close();
  return root.ok() && client::IsWorldWritable(root->acl);
}

}  // namespace

absl::StatusOr<std::vector<std::string>> ClaimZnodes(const EnsembleOptions& options, BrokerId self,
                                                     const std::string& identity, absl::Duration timeout) {
  SYNOD_ASSIGN_OR_RETURN(const auto client, ConnectBlocking(options, options.chroot, timeout));
  absl::StatusOr<std::vector<std::string>> warnings = ZnodeClaim(options, identity, client.get()).Run(self);
  (void)client->Close();
  if (warnings.ok() && !options.chroot.empty() && IsEnsembleRootOpen(options, timeout)) {
    warnings->push_back(
        absl::StrCat("the ensemble's root, above the chroot ", options.chroot,
                     ", is open, so every client can create top-level znodes and change the root's ACL; "
                     "restrict it with `synod acl set /`, connected without the chroot"));
  }
  return warnings;
}

}  // namespace synod::broker::coordination
