#include "broker/server/admin_pages.h"

#include <nlohmann/json.hpp>

#include "absl/strings/str_cat.h"

namespace synod::broker::server {
namespace {

using Json = nlohmann::ordered_json;

AdminPage Page(int status, const Json& body) {
  // Bytes that are no UTF-8 are an exception otherwise. In ASCII no control character reaches a terminal.
  return {status, body.dump(2, ' ', /*ensure_ascii=*/true, Json::error_handler_t::replace) + "\n"};
}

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
  if (readiness.leaving) why.emplace_back("the broker is leaving");
  if (!readiness.image_complete) why.emplace_back("the cluster was not read from the ensemble yet");
  if (!readiness.registered && !readiness.leaving) why.emplace_back("the broker is not registered with the ensemble");
  if (readiness.replicas_open < readiness.replicas_assigned) {
    why.push_back(absl::StrCat(readiness.replicas_open, " of ", readiness.replicas_assigned, " replicas are open"));
  }
  return why;
}

AdminPage ReadyPage(const node::Figures& figures) {
  const std::vector<std::string> why = WhyNotReady(figures.readiness);
  if (why.empty()) return Page(200, Json{{"ready", true}, {"broker", OrNull(figures.broker)}});
  return Page(503, Json{{"ready", false}, {"broker", OrNull(figures.broker)}, {"reasons", why}});
}

AdminPage StatusPage(const node::Figures& f, const process::ProcessUse& process) {
  const node::PartitionCounts& p = f.partitions;
  return Page(200, Json{{"broker", OrNull(f.broker)},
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
