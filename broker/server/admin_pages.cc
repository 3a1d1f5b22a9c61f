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

Json LogDirsJson(const node::Figures& figures) {
  Json directories = Json::array();
  for (const node::LogDirFigures& directory : figures.log_dirs) {
    directories.push_back(Json{{"path", directory.path},
                               {"state", directory.state},
                               {"problem", directory.problem},
                               {"full", directory.full},
                               {"free_bytes", directory.free_bytes},
                               {"total_bytes", directory.total_bytes},
                               {"replicas", directory.replicas},
                               {"moving_in", directory.moving_in}});
  }
  return directories;
}

http::Response ProbePage(const char* name, BrokerId broker, const std::vector<std::string>& why) {
  if (why.empty()) return http::JsonResponse(200, Json{{name, true}, {"broker", OrNull(broker)}});
  return http::JsonResponse(503, Json{{name, false}, {"broker", OrNull(broker)}, {"reasons", why}});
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
  return ProbePage("ready", figures.broker, WhyNotReady(figures.readiness));
}

std::vector<std::string> WhyNotCaughtUp(const node::Readiness& readiness) {
  std::vector<std::string> why = WhyNotReady(readiness);
  const auto add = [&why](int32_t count, const char* state) {
    if (count > 0) why.push_back(absl::StrCat(count, count == 1 ? " replica is " : " replicas are ", state));
  };
  add(readiness.replicas_behind, "not in sync");
  add(readiness.replicas_offline, "in an offline log directory");
  return why;
}

http::Response CaughtUpPage(const node::Figures& figures) {
  return ProbePage("caught_up", figures.broker, WhyNotCaughtUp(figures.readiness));
}

http::Response StatusPage(const node::Figures& f, const process::ProcessUse& process) {
  const node::PartitionCounts& p = f.partitions;
  return http::JsonResponse(200, Json{{"broker", OrNull(f.broker)},
                                      {"ready", WhyNotReady(f.readiness).empty()},
                                      {"caught_up", WhyNotCaughtUp(f.readiness).empty()},
                                      {"maintenance", f.readiness.maintenance},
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
                                      {"replicas_behind", f.readiness.replicas_behind},
                                      {"replicas_offline", f.readiness.replicas_offline},
                                      {"log_dirs", LogDirsJson(f)},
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
