#include "broker/tools/console/schema_views.h"

#include <algorithm>
#include <initializer_list>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/tools/schemas/registry.h"
#include "coordinator/base/status_macros.h"

namespace synod::console::topics {
namespace {

absl::StatusOr<Json> AskSchemaRegistry(const std::string& registry, std::initializer_list<std::string> segments,
                                       bool (*is_expected)(const nlohmann::json&)) {
  if (registry.empty()) {
    return absl::FailedPreconditionError(
        "no schema registry is configured; set `admin.console.schemaRegistry` to its URL, and restart this server. See "
        "docs/schema_registry.md#reading-records.");
  }
  SYNOD_ASSIGN_OR_RETURN(const schemas::RegistryConfig config, schemas::ReadRegistryConfig(registry));
  SYNOD_ASSIGN_OR_RETURN(const std::string body, schemas::Registry(config).Subjects(segments));
  const auto answer = nlohmann::json::parse(body, nullptr, /*allow_exceptions=*/false);
  if (!is_expected(answer))
    return absl::UnavailableError(config.urls.front() + " does not answer like a schema registry; check the URL");
  if (answer.is_array()) return Json(answer);
  // A copy of the other members would recurse as deeply as the registry has nested them.
  return Json{{"version", answer.at("version").get<int64_t>()},
              {"id", answer.at("id").get<int64_t>()},
              {"type", answer.value("schemaType", "AVRO")},
              {"schema", BytesJson(answer.at("schema").get<std::string>())}};
}

bool IsListOfSubjects(const nlohmann::json& answer) {
  return answer.is_array() && std::ranges::all_of(answer, &nlohmann::json::is_string);
}

bool IsListOfVersions(const nlohmann::json& answer) {
  return answer.is_array() && std::ranges::all_of(answer, &nlohmann::json::is_number_integer);
}

bool IsSchemaVersion(const nlohmann::json& answer) {
  const auto has_number = [&](const char* name) {
    return answer.contains(name) && answer.at(name).is_number_integer();
  };
  const auto has_text = [&](const char* name) { return answer.contains(name) && answer.at(name).is_string(); };
  return has_number("version") && has_number("id") && has_text("schema") &&
         (has_text("schemaType") || !answer.contains("schemaType"));
}

}  // namespace

absl::StatusOr<Json> SubjectsView(const std::string& registry) {
  SYNOD_ASSIGN_OR_RETURN(Json subjects, AskSchemaRegistry(registry, {}, IsListOfSubjects));
  return Json{{"subjects", std::move(subjects)}};
}

absl::StatusOr<Json> SchemaView(const std::string& registry, const std::string& subject,
                                std::optional<int64_t> version) {
  const std::string wanted = version ? absl::StrCat(*version) : "latest";
  SYNOD_ASSIGN_OR_RETURN(Json view, AskSchemaRegistry(registry, {subject, "versions", wanted}, IsSchemaVersion));
  SYNOD_ASSIGN_OR_RETURN(view["versions"], AskSchemaRegistry(registry, {subject, "versions"}, IsListOfVersions));
  return view;
}

}  // namespace synod::console::topics
