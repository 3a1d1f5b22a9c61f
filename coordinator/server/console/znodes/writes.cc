#include "coordinator/server/console/znodes/writes.h"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "coordinator/access/digest_hash.h"
#include "coordinator/base/znode_path.h"
#include "coordinator/server/console/znodes/responses.h"

namespace synod::console::znodes {
namespace {

using service::Compare;

// The most znodes that the state machine deletes in one command.
constexpr uint64_t kAtomicDeleteMax = 5000;
// Of a larger subtree. Small, because every server's loop applies a batch without interruption.
constexpr uint64_t kDeleteBatch = 1000;
// Bounds how long one request keeps its thread.
constexpr uint64_t kDeletedDescendantsMax = 1'000'000;

Compare Equals(const std::string& path, Compare::Target target, int64_t number) {
  return {path, target, Compare::Relation::kEqual, number, std::nullopt};
}

// Applies `op` if all conditions hold, which are about one znode. Otherwise the error is kNoNode if that znode does not
// exist, or kBadVersion with the message `conflict`.
template <typename Op>
service::Reply WriteIf(const TreeClient& client, std::vector<Compare> conditions, Op op, std::string_view conflict) {
  if (conditions.empty()) return client.Write(std::move(op));
  service::TxnOp txn;
  txn.then_ops.emplace_back(std::move(op));
  txn.else_ops.emplace_back(service::CheckOp{conditions.front().path});
  txn.compares = std::move(conditions);
  service::Reply reply = client.Write(std::move(txn));
  if (Failed(reply)) return reply;
  if (!reply.succeeded) return FailedReply(tree::Error::kBadVersion, conflict);
  reply.result = std::move(reply.results.front());
  return reply;
}

// The znode that a set or delete is meant for.
struct WriteTarget {
  explicit WriteTarget(Parameters& parameters)
      : path(parameters.RequiredText("path")),
        version(static_cast<int32_t>(
            parameters.Integer("version", std::numeric_limits<int32_t>::min(), std::numeric_limits<int32_t>::max())
                .value_or(-1))),
        czxid(parameters.Hex("czxid")) {}

  template <typename Op>
  service::Reply Apply(const TreeClient& client, Op op) const {
    std::vector<Compare> conditions;
    if (czxid) conditions.push_back(Equals(path, Compare::Target::kCzxid, static_cast<int64_t>(*czxid)));
    return WriteIf(client, std::move(conditions), std::move(op),
                   "it was deleted and created again since it was read; read it again");
  }

  std::string path;
  int32_t version;
  std::optional<uint64_t> czxid;
};

http::Response WrittenResponse(int status, std::string_view path, const tree::Stat& stat) {
  return http::JsonResponse(status, {{"path", path}, {"stat", StatJson(stat)}});
}

http::Response DeletedResponse(uint64_t count) { return http::JsonResponse(200, {{"deleted", count}}); }

// A copy of a masked digest would match no password, and lock that user out.
bool HasMaskedDigest(const access::Acl& acl) {
  return std::any_of(acl.begin(), acl.end(), [](const access::AclEntry& entry) {
    return entry.scheme == "digest" && entry.id.ends_with(":x");
  });
}

std::optional<access::Acl> AclOfJson(const Json& list) {
  if (!list.is_array()) return std::nullopt;
  access::Acl acl;
  for (const Json& entry : list) {
    const auto scheme = TextMember(entry, "scheme"), id = TextMember(entry, "id");
    auto letters = TextMember(entry, "permissions");
    if (!scheme || !id || !letters || entry.size() != 3) return std::nullopt;
    acl.push_back({0, *scheme, *id});
    for (const auto& [permission, letter] : kPermissionLetters) {
      if (std::erase(*letters, letter) > 0) acl.back().permissions |= permission;
    }
    if (!letters->empty()) return std::nullopt;
  }
  return acl;
}

service::Reply CreateWithParentAcl(const TreeClient& client, service::CreateOp create) {
  const std::string parent(ParentPath(create.path));
  service::Reply read = client.Read(service::GetAcl{parent});
  if (Failed(read)) return read;
  if (HasMaskedDigest(read.acl)) {
    return FailedReply(tree::Error::kNoAuth,
                       "copying the digests in its parent's ACL needs ADMIN permission on the parent; sign in as a "
                       "user who has it, or choose the ACL `creator` or `open`");
  }
  create.acl = std::move(read.acl);
  return WriteIf(client,
                 {Equals(parent, Compare::Target::kCzxid, read.stat->czxid.value()),
                  Equals(parent, Compare::Target::kAversion, read.stat->aversion)},
                 std::move(create), "its parent's ACL has just changed; try again");
}

service::Reply TooManyDescendants(uint64_t allowed) {
  return FailedReply(tree::Error::kNotEmpty,
                     absl::StrCat("it has more than ", allowed, " descendants; count them again"));
}

http::Response DeleteAtOnce(const TreeClient& client, const WriteTarget& target, uint64_t descendants,
                            const Attempt& attempt) {
  const auto max_nodes = static_cast<uint32_t>(std::min(descendants + 1, kAtomicDeleteMax));
  service::Reply reply = target.Apply(client, service::DeleteTreeOp{target.path, target.version, max_nodes});
  if (!Failed(reply)) return DeletedResponse(reply.result.deleted);
  if (!FailedWith(reply, tree::Error::kTooLarge)) return ReplyFailure(attempt, reply);
  const service::Reply counted = client.Read(service::CountDescendants{target.path});
  if (Failed(counted) || counted.count > descendants) return ReplyFailure(attempt, TooManyDescendants(descendants));
  reply.message = "the subtree has just changed, or its paths exceed 4 MiB together; try again, or delete it in parts";
  return ReplyFailure(attempt, reply);
}

// Deepest znodes first. Each batch checks the target again, and together they delete at most `descendants` + 1 znodes.
http::Response DeleteInBatches(const TreeClient& client, const WriteTarget& target, uint64_t descendants,
                               Attempt attempt) {
  for (;;) {
    const auto batch = static_cast<uint32_t>(std::min(descendants + 1 - attempt.deleted, kDeleteBatch));
    const service::Reply reply =
        target.Apply(client, service::DeleteTreeOp{target.path, target.version, batch, /*partial=*/true});
    if (Failed(reply)) return ReplyFailure(attempt, reply);
    attempt.deleted += reply.result.deleted;
    if (reply.result.remaining == 0) return DeletedResponse(attempt.deleted);
    if (attempt.deleted + reply.result.remaining > descendants + 1) {
      return ReplyFailure(attempt,
                          FailedReply(tree::Error::kNotEmpty,
                                      "znodes were created in it while it was being deleted; count them again"));
    }
  }
}

http::Response DeleteSubtree(const TreeClient& client, WriteTarget target, uint64_t descendants) {
  const Attempt attempt{"delete", target.path,
                        "DELETE permission on the parent of each znode of the subtree, and READ permission on it"};
  if (descendants < kAtomicDeleteMax) return DeleteAtOnce(client, target, descendants, attempt);

  const service::Reply found = client.Read(service::Exists{target.path});
  if (Failed(found)) return ReplyFailure(attempt, found);
  if (!target.czxid) target.czxid = static_cast<uint64_t>(found.stat->czxid.value());
  const service::Reply counted = client.Read(service::CountDescendants{target.path});
  if (Failed(counted)) return ReplyFailure(attempt, counted);
  if (counted.count > descendants) return ReplyFailure(attempt, TooManyDescendants(descendants));
  if (counted.count < kAtomicDeleteMax) return DeleteAtOnce(client, target, descendants, attempt);
  if (counted.count > kDeletedDescendantsMax) {
    return ReplyFailure(attempt, FailedReply(tree::Error::kTooLarge,
                                             absl::StrCat("it has ", counted.count, " descendants, and the limit is ",
                                                          kDeletedDescendantsMax, "; use `synod deleteall`")));
  }
  return DeleteInBatches(client, target, std::min(descendants, kDeletedDescendantsMax), attempt);
}

}  // namespace

http::Response CreateZnode(const TreeClient& client) {
  using service::CreateMode;
  constexpr CreateMode kModes[] = {CreateMode::kPersistent, CreateMode::kPersistentSequential, CreateMode::kContainer};
  enum class AclSource : uint8_t { kParent, kOpen, kCreator };

  Parameters parameters(client.request());
  const std::string path = parameters.RequiredText("path");
  const CreateMode mode = kModes[parameters.Choice("mode", {"persistent", "sequential", "container"})];
  const auto source = static_cast<AclSource>(parameters.Choice("acl", {"parent", "open", "creator"}));
  if (auto refusal = Refusal(parameters, path, mode == CreateMode::kPersistentSequential)) return *std::move(refusal);

  service::CreateOp create{path, client.request().body, mode, std::nullopt};
  if (source == AclSource::kCreator) create.acl = access::Acl{{access::kAllPermissions, "auth", ""}};
  const bool inherit = source == AclSource::kParent;
  service::Reply reply = inherit ? CreateWithParentAcl(client, std::move(create)) : client.Write(std::move(create));
  if (!Failed(reply)) return WrittenResponse(201, reply.result.path, reply.result.stat);
  if (FailedWith(reply, tree::Error::kNoNode)) reply.message = "its parent does not exist; create that first";
  if (FailedWith(reply, tree::Error::kInvalidAcl) && source == AclSource::kCreator)
    reply.message = "the ACL `creator` needs a user or a client certificate; sign in first";
  return ReplyFailure(
      {"create", path, inherit ? "CREATE and READ permission on its parent" : "CREATE permission on its parent"},
      reply);
}

http::Response SetZnode(const TreeClient& client) {
  Parameters parameters(client.request());
  const WriteTarget target(parameters);
  if (auto refusal = Refusal(parameters, target.path)) return *std::move(refusal);

  const service::Reply reply =
      target.Apply(client, service::SetDataOp{target.path, client.request().body, target.version});
  if (!Failed(reply)) return WrittenResponse(200, target.path, reply.result.stat);
  return ReplyFailure({"set", target.path, target.czxid ? "WRITE and READ permission on it" : "WRITE permission on it"},
                      reply);
}

http::Response SetZnodeAcl(const TreeClient& client) {
  Parameters parameters(client.request());
  const WriteTarget target(parameters);
  if (auto refusal = Refusal(parameters, target.path)) return *std::move(refusal);
  std::optional<access::Acl> acl = AclOfJson(BodyJson(client.request()));
  if (!acl) return Failure(400, "BadArguments", "the body must be a JSON list of {scheme, id, permissions}");
  if (!HasMaskedDigest(*acl) && std::any_of(acl->begin(), acl->end(), access::HasMalformedHash)) {
    return Failure(400, "BadArguments",
                   "in digest:USER:HASH, HASH must be a SHA-1 hash in base64, not a password; sign in as that user and "
                   "give the identity `auth:`, or use `synod acl set` with digest-password:USER:PASSWORD:PERMS");
  }

  const service::Reply reply =
      HasMaskedDigest(*acl)
          ? FailedReply(tree::Error::kInvalidAcl, "a digest is masked as `x`; read the ACL with ADMIN permission")
          : target.Apply(client, service::SetAclOp{target.path, std::move(acl), target.version});
  if (!Failed(reply)) return WrittenResponse(200, target.path, reply.result.stat);
  return ReplyFailure(
      {"set the ACL of", target.path, target.czxid ? "ADMIN and READ permission on it" : "ADMIN permission on it"},
      reply);
}

http::Response DeleteZnode(const TreeClient& client) {
  Parameters parameters(client.request());
  const WriteTarget target(parameters);
  const std::optional<int64_t> descendants = parameters.Integer("descendants", 0, std::numeric_limits<int64_t>::max());
  if (auto refusal = Refusal(parameters, target.path)) return *std::move(refusal);

  const Attempt attempt{
      "delete", target.path,
      target.czxid ? "DELETE permission on its parent and READ permission on it" : "DELETE permission on its parent"};
  if (IsSystemPath(target.path))
    return ReplyFailure(attempt, FailedReply(tree::Error::kBadArguments, "it is a system znode"));
  if (descendants) return DeleteSubtree(client, target, static_cast<uint64_t>(*descendants));
  const service::Reply reply = target.Apply(client, service::DeleteOp{target.path, target.version});
  return Failed(reply) ? ReplyFailure(attempt, reply) : DeletedResponse(reply.result.deleted);
}

}  // namespace synod::console::znodes
