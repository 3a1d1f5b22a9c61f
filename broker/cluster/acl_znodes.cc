#include "broker/cluster/acl_znodes.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "broker/cluster/znode_layout.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/znode_path.h"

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

access::ResourcePattern AclHolder(const access::ResourcePattern& resource) {
  const std::string& name = resource.name;
  if (!absl::StrContains(name, '/') && IsValidPath("/" + name)) return resource;
  const auto is_plain = [](char c) { return c >= ' ' && c <= '~' && c != '/'; };
  std::string prefix(name.begin(), std::find_if_not(name.begin(), name.end(), is_plain));
  if (prefix.empty() || prefix == "." || prefix == "..") return {resource.type, access::PatternType::kLiteral, "*"};
  return {resource.type, access::PatternType::kPrefixed, std::move(prefix)};
}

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

std::string EncodeAcls(const access::AclEntries& entries, const AclsByResource& held) {
  nlohmann::ordered_json list = nlohmann::ordered_json::array();
  const auto add = [&list](const access::AclEntry& entry) {
    nlohmann::ordered_json& out = list.emplace_back();
    out["principal"] = entry.principal;
    out["permissionType"] = std::string(NameOf(entry.permission));
    out["operation"] = std::string(NameOf(entry.operation));
    out["host"] = entry.host;
  };
  for (const access::AclEntry& entry : entries) add(entry);
  for (const auto& [resource, of_resource] : held) {
    for (const access::AclEntry& entry : of_resource) {
      add(entry);
      list.back()[resource.pattern == access::PatternType::kLiteral ? "literal" : "prefixed"] = resource.name;
    }
  }
  return absl::StrCat(R"({"version":)", list.size() == entries.size() ? 1 : 2, R"(,"acls":)",
                      list.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace), "}");
}

absl::StatusOr<AclsByResource> DecodeAcls(const access::ResourcePattern& holder, std::string_view data) {
  const nlohmann::json json = nlohmann::json::parse(data.begin(), data.end(), nullptr, /*allow_exceptions=*/false);
  if (!json.is_object()) return absl::InvalidArgumentError("the data is not a JSON object");
  const auto version = json.find("version");
  if (version == json.end() || (*version != 1 && *version != 2))
    return absl::InvalidArgumentError("\"version\" is missing or not 1 or 2");
  const auto list = json.find("acls");
  if (list == json.end() || !list->is_array()) return absl::InvalidArgumentError("\"acls\" is missing or not an array");
  AclsByResource entries;
  for (const nlohmann::json& item : *list) {
    std::string principal = AclField(item, "principal");
    const auto operation = access::OperationNamed(AclField(item, "operation"));
    const auto permission = access::PermissionNamed(AclField(item, "permissionType"));
    const auto host = item.find("host");
    if (!absl::StrContains(principal, ':') || !operation || !permission || host == item.end() || !host->is_string())
      return absl::InvalidArgumentError("an entry lacks a valid principal, host, operation or permissionType");
    access::ResourcePattern resource = holder;
    if (*version == 2 && item.contains("literal"))
      resource = {holder.type, access::PatternType::kLiteral, AclField(item, "literal")};
    if (*version == 2 && item.contains("prefixed"))
      resource = {holder.type, access::PatternType::kPrefixed, AclField(item, "prefixed")};
    if (resource != holder && AclHolder(resource) != holder)
      return absl::InvalidArgumentError("an entry names a resource that belongs in another znode");
    entries[resource].insert({std::move(principal), AclField(item, "host"), *operation, *permission});
  }
  return entries;
}

}  // namespace synod::broker::cluster
