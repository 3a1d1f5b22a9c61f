#include "coordinator/server/console/znodes/lock.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "coordinator/base/znode_path.h"
#include "coordinator/server/console/znodes/contenders.h"
#include "coordinator/server/console/znodes/responses.h"

namespace synod::console::znodes {
namespace {

constexpr size_t kContendersShownMax = 100;
// Contenders' data usually names a host. More than this is not read, so that the loop copies little.
constexpr int32_t kContenderDataBytesMax = 4096;

bool HasSmallData(const Contender& contender) {
  return contender.child->stat && contender.child->stat->data_length <= kContenderDataBytesMax;
}

Json ContenderJson(const Contender& contender) {
  const std::optional<tree::Stat>& stat = contender.child->stat;
  Json json;
  json["name"] = contender.child->name;
  json["session"] = stat ? SessionJson(stat->ephemeral_owner) : Json();
  json["holds"] = contender.holds;
  json["kind"] = contender.kind == LockKind::kExclusive ? "exclusive"
                 : contender.kind == LockKind::kRead    ? "read"
                                                        : "write";
  json["since_ms"] = stat ? Json(stat->ctime_ms) : Json();
  json["data"] = nullptr;
  if (stat && !HasSmallData(contender)) json["data"] = {{"size", stat->data_length}, {"text", ""}, {"truncated", true}};
  return json;
}

http::Response LockResponse(Json contenders, size_t total, bool complete) {
  Json body;
  body["contenders"] = std::move(contenders);
  body["total"] = total;
  body["complete"] = complete;
  return http::JsonResponse(200, body);
}

}  // namespace

http::Response DescribeLock(const TreeClient& client) {
  Parameters parameters(client.request());
  const std::string path = parameters.RequiredText("path");
  if (auto refusal = Refusal(parameters, path)) return *std::move(refusal);
  const Attempt attempt{"list", path};

  // Any child may have the lowest sequence number, so the holder is known only if one page has them all.
  const service::Reply parent = client.Read(service::Exists{path});
  if (Failed(parent)) return ReplyFailure(attempt, parent);
  if (static_cast<uint32_t>(parent.stat->num_children) > service::kPageMax)
    return LockResponse(Json::array(), 0, /*complete=*/false);
  const service::Reply page = client.Read(service::List{.path = path, .limit = service::kPageMax, .with_stat = true},
                                          service::ReadStrength::kSession);
  if (Failed(page)) return ReplyFailure(attempt, page);
  if (page.more) return LockResponse(Json::array(), 0, /*complete=*/false);

  std::vector<Contender> contenders = FindContenders(page.entries);
  const size_t total = contenders.size();
  contenders.resize(std::min(total, kContendersShownMax));
  service::MultiRead reads;
  for (const Contender& contender : contenders) {
    if (HasSmallData(contender)) reads.ops.emplace_back(service::GetData{ChildPath(path, contender.child->name)});
  }
  const service::Reply data =
      reads.ops.empty() ? service::Reply() : client.Read(std::move(reads), service::ReadStrength::kSession);
  if (Failed(data)) return ReplyFailure(attempt, data);

  Json shown = Json::array();
  auto next_read = data.reads.begin();
  for (const Contender& contender : contenders) {
    shown.push_back(ContenderJson(contender));
    if (!HasSmallData(contender)) continue;
    // A contender that has left since the listing has no data.
    if (const service::Reply& read = *next_read++; read.data)
      shown.back()["data"] = BytesJson(*read.data, kContenderDataBytesMax);
  }
  return LockResponse(std::move(shown), total, /*complete=*/true);
}

}  // namespace synod::console::znodes
