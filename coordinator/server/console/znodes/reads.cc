#include "coordinator/server/console/znodes/reads.h"

#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/znode_path.h"
#include "coordinator/server/console/znodes/responses.h"
#include "coordinator/server/service/admin/inspection.h"

namespace synod::console::znodes {
namespace {

service::ReadStrength ConsistencyParameter(Parameters& parameters) {
  return parameters.Choice("consistency", {"linearizable", "local"}) == 0 ? service::ReadStrength::kLinearizable
                                                                          : service::ReadStrength::kLocal;
}

uint32_t LimitParameter(Parameters& parameters) {
  return static_cast<uint32_t>(parameters.Integer("limit", 1, 1000).value_or(100));
}

Json AclJson(const access::Acl& acl) {
  Json entries = Json::array();
  for (const access::AclEntry& entry : acl) {
    std::string letters;
    for (const auto& [permission, letter] : kPermissionLetters) {
      if ((entry.permissions & permission) != 0) letters += letter;
    }
    entries.push_back({{"scheme", entry.scheme}, {"id", entry.id}, {"permissions", letters}});
  }
  return entries;
}

std::string_view ModeName(service::CreateMode mode) {
  switch (mode) {
    case service::CreateMode::kEphemeral:
      return "ephemeral";
    case service::CreateMode::kContainer:
      return "container";
    case service::CreateMode::kPersistentTtl:
      return "ttl";
    default:
      return "persistent";
  }
}

// The znode's name, reduced to characters that are safe in a header and in a file name.
std::string AttachmentName(std::string_view path) {
  std::string name(BaseName(path).substr(0, 100));
  for (char& c : name) {
    if (!absl::ascii_isalnum(static_cast<unsigned char>(c)) && c != '-' && c != '.') c = '_';
  }
  return (name.empty() ? "root" : name) + ".bin";
}

// Runs `start(inspection, done)` on the loop, and gives the result to `respond`.
template <typename Result, typename Start, typename Respond>
http::Response RunScan(const TreeClient& client, Start start, Respond respond) {
  const auto outcome = client.call().loop.CallAsync<std::optional<Result>>(
      [service = client.service(), start = std::move(start)](const auto& done) {
        if (!start(service->inspection(), [done](Result result) { done(std::move(result)); })) done(std::nullopt);
      },
      kServiceTimeout);
  if (!outcome) return LoopNotResponding();
  if (!*outcome)
    return Failure(503, "Overloaded", "this server is running too many scans, or is catching up; retry later");
  return respond(**outcome);
}

}  // namespace

http::Response GetZnode(const TreeClient& client) {
  Parameters parameters(client.request());
  const std::string path = parameters.RequiredText("path");
  const service::ReadStrength strength = ConsistencyParameter(parameters);
  if (auto refusal = Refusal(parameters, path)) return *std::move(refusal);

  const service::Reply reply =
      client.Read(service::MultiRead{{service::GetData{path}, service::GetAcl{path}}, /*large=*/true}, strength);
  if (Failed(reply)) return ReplyFailure({"read", path}, reply);
  for (const service::Reply& part : reply.reads) {
    if (Failed(part)) return ReplyFailure({"read", path}, part);
  }
  const service::Reply& data = reply.reads[0];
  const service::Reply& acl = reply.reads[1];
  Json body;
  body["path"] = path;
  body["stat"] = StatJson(*data.stat);
  body["data"] = data.data ? BytesJson(*data.data) : Json();
  body["acl"] = AclJson(acl.acl);
  body["mode"] = ModeName(acl.mode);
  if (acl.ttl_ms != 0) body["ttl_ms"] = acl.ttl_ms;
  body["age_ms"] = absl::ToInt64Milliseconds(reply.age);
  return http::JsonResponse(200, body);
}

http::Response GetRawData(const TreeClient& client) {
  Parameters parameters(client.request());
  const std::string path = parameters.RequiredText("path");
  const service::ReadStrength strength = ConsistencyParameter(parameters);
  if (auto refusal = Refusal(parameters, path)) return *std::move(refusal);

  service::Reply reply = client.Read(service::GetData{path}, strength);
  if (Failed(reply)) return ReplyFailure({"read", path}, reply);
  // A browser must save the data, never render it.
  http::Response response{200, std::move(reply.data).value_or(""), "application/octet-stream"};
  response.headers["Content-Disposition"] = absl::StrCat("attachment; filename=\"", AttachmentName(path), "\"");
  return response;
}

http::Response ListChildren(const TreeClient& client) {
  Parameters parameters(client.request());
  const std::string path = parameters.RequiredText("path");
  service::List list{.path = path,
                     .after = parameters.Text("after").value_or(""),
                     .prefix = parameters.Text("prefix").value_or(""),
                     .limit = LimitParameter(parameters),
                     .with_stat = true};
  const service::ReadStrength strength = ConsistencyParameter(parameters);
  if (auto refusal = Refusal(parameters, path)) return *std::move(refusal);

  const service::Reply reply = client.Read(std::move(list), strength);
  if (Failed(reply)) return ReplyFailure({"list", path}, reply);
  Json body;
  Json& children = body["children"] = Json::array();
  for (const service::ListEntry& entry : reply.entries) {
    children.push_back({{"name", entry.name}, {"stat", entry.stat ? StatJson(*entry.stat) : Json()}});
  }
  body["total"] = reply.stat->num_children;
  body["next"] = reply.more ? Json(reply.entries.back().name) : Json();
  body["age_ms"] = absl::ToInt64Milliseconds(reply.age);
  return http::JsonResponse(200, body);
}

http::Response CountDescendants(const TreeClient& client) {
  Parameters parameters(client.request());
  const std::string path = parameters.RequiredText("path");
  if (auto refusal = Refusal(parameters, path)) return *std::move(refusal);

  const service::Reply reply = client.Read(service::CountDescendants{path});
  if (Failed(reply)) return ReplyFailure({"count the descendants of", path}, reply);
  return http::JsonResponse(200, {{"descendants", reply.count}});
}

http::Response SearchNames(const TreeClient& client) {
  Parameters parameters(client.request());
  const service::SearchRequest search{.path = parameters.RequiredText("path"),
                                      .text = parameters.RequiredText("name"),
                                      .after = parameters.Text("after").value_or(""),
                                      .limit = LimitParameter(parameters)};
  if (auto refusal = Refusal(parameters, search.path)) return *std::move(refusal);
  if (search.text.empty()) return Failure(400, "BadArguments", "the parameter `name` is empty; give a part of a name");

  // A scan reads the local state unconditionally. This read brings it up to date, and is refused and audited as usual.
  const Attempt attempt{"search", search.path};
  if (const service::Reply reply = client.Read(service::Exists{search.path}); Failed(reply))
    return ReplyFailure(attempt, reply);
  const auto start = [who = client.call().identities, search](service::Inspection& inspection, auto done) {
    return inspection.Search(who, search, std::move(done));
  };
  return RunScan<service::SearchResult>(client, start, [&](const service::SearchResult& found) {
    if (found.error == tree::Error::kBadArguments)
      return ReplyFailure(attempt, FailedReply(found.error, "`after` must be the `next` of a search of this path"));
    if (found.error != tree::Error::kOk) return ReplyFailure(attempt, FailedReply(found.error));
    Json body;
    body["paths"] = found.paths;
    body["scanned"] = found.scanned;
    body["next"] = found.next.empty() ? Json() : Json(found.next);
    return http::JsonResponse(200, body);
  });
}

http::Response ListChanges(const TreeClient& client) {
  Parameters parameters(client.request());
  const std::string path = parameters.RequiredText("path");
  const uint32_t limit = LimitParameter(parameters);
  if (auto refusal = Refusal(parameters, path)) return *std::move(refusal);

  const Attempt attempt{"list the changes of", path};
  if (const service::Reply reply = client.Read(service::Sync{path}); Failed(reply)) return ReplyFailure(attempt, reply);
  const auto start = [who = client.call().identities, path, limit](service::Inspection& inspection, auto done) {
    return inspection.LatestChanges(who, path, limit, std::move(done));
  };
  return RunScan<service::ChangeList>(client, start, [&](const service::ChangeList& list) {
    if (list.error != tree::Error::kOk) return ReplyFailure(attempt, FailedReply(list.error));
    Json body;
    Json& changes = body["changes"] = Json::array();
    for (const service::Change& change : list.changes) {
      changes.push_back(ChangeJson(change.type, change.path, change.zxid));
      if (change.time_ms) changes.back()["time_ms"] = *change.time_ms;
    }
    return http::JsonResponse(200, body);
  });
}

}  // namespace synod::console::znodes
