// A Store's writes as operations of the client library, and their outcome back.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "broker/cluster/store.h"
#include "coordinator/client/server_list.h"
#include "coordinator/client/types.h"

namespace synod::broker::coordination {

struct Operations {
  std::vector<client::Operation> operations;  // with the chroot
  std::vector<size_t> write_of;               // for each: the index of the write that it is part of
};

// Some writes are several operations: missing parents are created by create-if-absent, in the same transaction.
Operations OperationsOf(std::vector<cluster::Write> writes, const client::Chroot& chroot);

// Creates the node and all above it, as far as they are missing.
std::vector<client::Operation> MakeNode(const std::string& path);

// Gives the znodes that `operations` create at or below the chroot the ACL of `owner` (A16). Empty: they are open.
void SetOwner(const client::Acl& owner, const client::Chroot& chroot, std::vector<client::Operation>* operations);

// Adds the mark by which the ensemble exempts a broker from the limits for tenants (L16).
std::vector<client::Credential> WithBrokerMark(std::vector<client::Credential> credentials);

// For a broker that has a digest but does not protect its znodes yet. Its registration stays open, except that only
// the digest has ADMIN: another broker sees the hash in the ACL only if it has the same password.
void AddDigestToRegistration(const std::vector<client::Credential>& credentials, const client::Chroot& chroot,
                             std::vector<client::Operation>* operations);

// `write_of` as OperationsOf gave it, for `writes` writes.
cluster::WriteOutcome OutcomeOf(const client::Result<client::MultiOutcome>& result, const std::vector<size_t>& write_of,
                                size_t writes);

}  // namespace synod::broker::coordination
