// The ACLs of a broker cluster's znodes (A16), for the brokers and for the commands that write there. Pure.
#pragma once

#include <array>
#include <string_view>

#include "coordinator/client/types.h"

namespace synod::client {

// Created by the first broker that runs with zookeeper.set.acl=true. Its ACL names the identity of all brokers.
inline constexpr char kAclOwnerPath[] = "/synod/acl_owner";

// Without a chroot the root is shared with other applications, and only these belong to the cluster. Some exist only in
// a tree that was imported from Kafka.
inline constexpr std::array kClusterRoots = {"/admin",
                                             "/brokers",
                                             "/cluster",
                                             "/config",
                                             "/consumers",
                                             "/controller",
                                             "/controller_epoch",
                                             "/delegation_token",
                                             "/feature",
                                             "/isr_change_notification",
                                             "/kafka-acl",
                                             "/kafka-acl-changes",
                                             "/kafka-acl-extended",
                                             "/kafka-acl-extended-changes",
                                             "/latest_producer_id_block",
                                             "/log_dir_event_notification",
                                             "/migration",
                                             "/synod"};

// The ACL for `path`, which is relative to the cluster's chroot: `owners`, and READ for everybody unless the znode
// holds credentials, brokers' settings or consumer groups. Without owners it is open.
Acl BrokerZnodeAcl(const Acl& owners, std::string_view path);

// The same for an existing znode whose ACL is `present`: if it is private, it stays so.
Acl ProtectedAcl(const Acl& owners, std::string_view path, const Acl& present);

// The entries that are not for world:anyone.
Acl OwnersOf(const Acl& acl);

// The credential by which a broker tells the ensemble that it is one (access::kBrokerMark).
Credential BrokerMark();

// Whether everybody may do more than read.
bool IsWorldWritable(const Acl& acl);

}  // namespace synod::client
