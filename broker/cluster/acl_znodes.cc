#include "broker/cluster/acl_znodes.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "broker/cluster/znode_layout.h"
#include "coordinator/base/absl_view.h"

namespace synod::broker::cluster {
namespace {

constexpr std::string_view kPrefixedAclsPath = "/kafka-acl-extended/prefixed";

// Empty unless the member is a string.
std::string AclField(const nlohmann::json& entry, const char* name) {
  const auto member = entry.find(name);
  const std::string* text = member == entry.end() ? nullptr : member->get_ptr<const std::string*>();
  return text == nullptr ? "" : *text;
}

}  // namespace

std::string AclPath(const access::ResourcePattern& resource) {
  const bool literal = resource.pattern == access::PatternType::kLiteral;
  return absl::StrCat(Sv(literal ? kLiteralAclsPath : kPrefixedAclsPath), "/", Sv(NameOf(resource.type)), "/",
                      resource.name);
}

std::optional<access::ResourcePattern> ParseAclPath(std::string_view path) {
  const size_t name_slash = path.rfind('/');
  if (name_slash == std::string_view::npos || name_slash + 1 == path.size()) return std::nullopt;
  const std::string_view directory = path.substr(0, name_slash);
  const size_t type_slash = directory.rfind('/');
  const std::string_view root = directory.substr(0, type_slash);
  if (root != kLiteralAclsPath && root != kPrefixedAclsPath) return std::nullopt;
  const std::optional<access::ResourceType> type = access::ResourceTypeNamed(directory.substr(type_slash + 1));
  if (!type.has_value()) return std::nullopt;
  const auto pattern = root == kLiteralAclsPath ? access::PatternType::kLiteral : access::PatternType::kPrefixed;
  return access::ResourcePattern{*type, pattern, std::string(path.substr(name_slash + 1))};
}

bool IsAclDirectory(std::string_view path) {
  return path == kLiteralAclsPath || path == kExtendedAclsPath || path == kPrefixedAclsPath ||
         ParseAclPath(absl::StrCat(Sv(path), "/*")).has_value();
}

std::string EncodeAcls(const access::AclEntries& entries) {
  nlohmann::ordered_json list = nlohmann::ordered_json::array();
  for (const access::AclEntry& entry : entries) {
    nlohmann::ordered_json& out = list.emplace_back();
    out["principal"] = entry.principal;
    out["permissionType"] = std::string(NameOf(entry.permission));
    out["operation"] = std::string(NameOf(entry.operation));
    out["host"] = entry.host;
  }
  return absl::StrCat(R"({"version":1,"acls":)",
                      list.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace), "}");
}

absl::StatusOr<access::AclEntries> DecodeAcls(std::string_view data) {
  const nlohmann::json json = nlohmann::json::parse(data.begin(), data.end(), nullptr, /*allow_exceptions=*/false);
  if (!json.is_object()) return absl::InvalidArgumentError("the data is not a JSON object");
  const auto version = json.find("version");
  if (version == json.end() || *version != 1) return absl::InvalidArgumentError("\"version\" is missing or not 1");
  const auto list = json.find("acls");
  if (list == json.end() || !list->is_array()) return absl::InvalidArgumentError("\"acls\" is missing or not an array");
  access::AclEntries entries;
  for (const nlohmann::json& item : *list) {
    std::string principal = AclField(item, "principal");
    const auto operation = access::OperationNamed(AclField(item, "operation"));
    const auto permission = access::PermissionNamed(AclField(item, "permissionType"));
    const auto host = item.find("host");
    if (!absl::StrContains(principal, ':') || !operation || !permission || host == item.end() || !host->is_string())
      return absl::InvalidArgumentError("an entry lacks a valid principal, host, operation or permissionType");
    entries.insert({std::move(principal), AclField(item, "host"), *operation, *permission});
  }
  return entries;
}

}  // namespace synod::broker::cluster
