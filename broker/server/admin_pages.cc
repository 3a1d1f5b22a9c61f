#include "broker/server/admin_pages.h"

#include <nlohmann/json.hpp>

#include "absl/strings/str_cat.h"

namespace synod::broker::server {
namespace {

using Json = nlohmann::ordered_json;

Json OrNull(BrokerId id) { return id == kNoBroker ? Json() : Json(id.value()); }

Json Brokers(const node::Figures& figures) {
  Json brokers = Json::array();
  for (const node::BrokerLine& line : figures.brokers) {
    brokers.push_back(Json{{"broker", line.id.value()},
                           {"address", line.address},
                           {"rack", line.rack},
                           {"leaving", line.leaving},
                           {"leads", line.leads}});
  }
  return brokers;
}

}  // namespace

std::vector<std::string> WhyNotReady(const node::Readiness& readiness) {
  std::vector<std::string> why;
  if (readiness.leaving) why.emplace_back("the broker is shutting down");
  if (!readiness.image_complete) why.emplace_back("the cluster metadata has not been loaded from the ensemble yet");
  if (!readiness.registered && !readiness.leaving) why.emplace_back("the broker is not registered with the ensemble");
  if (readiness.replicas_open < readiness.replicas_assigned) {
    why.push_back(absl::StrCat(readiness.replicas_open, " of ", readiness.replicas_assigned, " replicas are open"));
  }
  return why;
}

http::Response ReadyPage(const node::Figures& figures) {
  const std::vector<std::string> why = WhyNotReady(figures.readiness);
  if (why.empty()) return http::JsonResponse(200, Json{{"ready", true}, {"broker", OrNull(figures.broker)}});
  return http::JsonResponse(503, Json{{"ready", false}, {"broker", OrNull(figures.broker)}, {"reasons", why}});
}

http::Response StatusPage(const node::Figures& f, const process::ProcessUse& process) {
  const node::PartitionCounts& p = f.partitions;
  return http::JsonResponse(200, Json{{"broker", OrNull(f.broker)},
                                      {"ready", WhyNotReady(f.readiness).empty()},
                                      {"cluster_id", f.cluster_id},
                                      {"broker_epoch", f.broker_epoch},
                                      {"ensemble", f.ensemble},
                                      {"controller", OrNull(f.controller)},
                                      {"controller_epoch", f.controller_epoch},
                                      {"brokers", Brokers(f)},
                                      {"topics", f.topics},
                                      {"partitions",
                                       {{"total", p.total},
                                        {"offline", p.offline},
                                        {"led", p.led},
                                        {"followed", p.followed},
                                        {"under_replicated", p.under_replicated},
                                        {"under_min_isr", p.under_min_isr}}},
                                      {"groups",
                                       {{"slots", f.groups.slots},
                                        {"coordinated", f.groups.coordinated},
                                        {"members", f.groups.members},
                                        {"rebalancing", f.groups.rebalancing}}},
                                      {"connections", f.connections},
                                      {"problems", f.problems},
                                      {"version", process::kVersion},
                                      {"resident_bytes", process.resident_bytes}});
}

}  // namespace synod::broker::server
