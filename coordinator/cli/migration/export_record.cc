#include "coordinator/cli/migration/export_record.h"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/utf8.h"
#include "coordinator/cli/acl_text.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/json_output.h"

namespace synod::cli {
namespace {

// Only accessors that do not throw are used: a member's type is looked at before its value.
using Json = nlohmann::json;
using client::CreateMode;

constexpr std::pair<CreateMode, const char*> kModes[] = {{CreateMode::kPersistent, "persistent"},
                                                         {CreateMode::kContainer, "container"},
                                                         {CreateMode::kPersistentTtl, "ttl"}};

std::string NodeText(const ExportNode& node) {
  JsonValue json = {{"path", node.path}};
  if (node.data.has_value() && !IsUtf8(*node.data)) {
    json["base64"] = absl::Base64Escape(*node.data);
  } else {
    json["data"] = DataJson(node.data);
  }
  json["acl"] = JsonValue::array();
  for (const client::AclEntry& entry : node.acl) json["acl"].push_back(AclEntryText(entry));
  for (const auto& [mode, name] : kModes) {
    if (mode == node.mode) json["mode"] = name;
  }
  if (node.mode == CreateMode::kPersistentTtl) json["ttl_ms"] = absl::ToInt64Milliseconds(node.ttl);
  if (node.next_sequence != 0) json["next_sequence"] = node.next_sequence;
  return JsonText(json);
}

std::string HeadText(const ExportHead& head) {
  JsonValue json = {{"synod_export", kExportVersion}, {"root", head.root}};
  if (!head.ensemble_id.empty()) json["ensemble_id"] = head.ensemble_id;
  if (head.history_floor != 0) json["history_floor"] = head.history_floor;
  if (head.local) json["strength"] = "local";
  return JsonText(json);
}

template <typename T>
const T* Member(const Json& json, const char* name) {
  auto member = json.find(name);
  return member == json.end() ? nullptr : member->get_ptr<const T*>();
}

absl::Status FillData(const Json& json, client::Data* out) {
  if (const std::string* base64 = Member<std::string>(json, "base64")) {
    std::string bytes;
    if (!absl::Base64Unescape(*base64, &bytes)) return absl::InvalidArgumentError("\"base64\" is not valid base64");
    *out = std::move(bytes);
    return absl::OkStatus();
  }
  auto data = json.find("data");
  if (data == json.end()) return absl::InvalidArgumentError("the znode has neither \"data\" nor \"base64\"");
  if (data->is_null()) return absl::OkStatus();
  const std::string* text = data->get_ptr<const std::string*>();
  if (text == nullptr) return absl::InvalidArgumentError("\"data\" must be a string or null");
  *out = *text;
  return absl::OkStatus();
}

absl::Status FillMode(const Json& json, ExportNode* out) {
  const std::string* wanted = Member<std::string>(json, "mode");
  bool found = false;
  for (const auto& [mode, name] : kModes) {
    if (wanted == nullptr || *wanted != name) continue;
    out->mode = mode;
    found = true;
  }
  if (!found) return absl::InvalidArgumentError("\"mode\" must be one of persistent, container, ttl");
  if (out->mode != CreateMode::kPersistentTtl) return absl::OkStatus();
  const auto* ttl = Member<Json::number_unsigned_t>(json, "ttl_ms");
  if (ttl == nullptr || *ttl == 0 || *ttl >= (uint64_t{1} << 40))
    return absl::InvalidArgumentError("\"ttl_ms\" must be an integer between 1 and 2^40 - 1");
  out->ttl = absl::Milliseconds(static_cast<int64_t>(*ttl));
  return absl::OkStatus();
}

absl::StatusOr<ExportLine> ParseNode(const Json& json) {
  ExportNode out;
  const std::string* path = Member<std::string>(json, "path");
  if (path == nullptr) return absl::InvalidArgumentError("\"path\" is missing or is not a string");
  out.path = *path;
  if (const std::string problem = PathUsageProblem(out.path); !problem.empty())
    return absl::InvalidArgumentError(out.path + ": " + problem);
  absl::Status ok = FillData(json, &out.data);
  if (ok.ok()) ok = FillMode(json, &out);
  if (!ok.ok()) return ok;
  if (json.contains("next_sequence")) {
    const auto* next = Member<Json::number_unsigned_t>(json, "next_sequence");
    if (next == nullptr || *next > INT32_MAX)
      return absl::InvalidArgumentError("\"next_sequence\" must be an integer between 0 and 2^31 - 1");
    out.next_sequence = static_cast<uint32_t>(*next);
  }
  const auto* acl = Member<Json::array_t>(json, "acl");
  if (acl == nullptr || acl->empty())
    return absl::InvalidArgumentError("\"acl\" must be a non-empty array of ACL entries");
  for (const Json& element : *acl) {
    const std::string* text = element.get_ptr<const std::string*>();
    auto entry = ParseAclEntry(text == nullptr ? "" : *text);
    if (!entry.ok()) return entry.status();
    out.acl.push_back(*std::move(entry));
  }
  if (IsMasked(out.acl))
    return absl::InvalidArgumentError(out.path +
                                      ": the digest hashes in its ACL were masked in the export; export again with an "
                                      "identity that has ADMIN permission on the znode");
  return ExportLine(std::move(out));
}

}  // namespace

bool IsMasked(const client::Acl& acl) {
  return std::any_of(acl.begin(), acl.end(), [](const client::AclEntry& entry) {
    return entry.scheme == "digest" && absl::EndsWith(entry.id, ":x");
  });
}

std::string ExportText(const ExportLine& line) {
  if (const auto* node = std::get_if<ExportNode>(&line)) return NodeText(*node);
  if (const auto* head = std::get_if<ExportHead>(&line)) return HeadText(*head);
  const auto& end = std::get<ExportEnd>(line);
  return JsonText({{"end", true},
                   {"nodes", end.nodes},
                   {"ephemerals_left_out", end.ephemerals},
                   {"masked_acls", end.masked},
                   {"consistent", end.consistent}});
}

absl::StatusOr<ExportLine> ParseExport(std::string_view text) {
  const Json json = Json::parse(text.begin(), text.end(), nullptr, /*allow_exceptions=*/false);
  if (!json.is_object()) return absl::InvalidArgumentError("the line is not a JSON object");
  if (json.contains("synod_export")) {
    const auto* version = Member<Json::number_unsigned_t>(json, "synod_export");
    if (version == nullptr || *version != kExportVersion)
      return absl::InvalidArgumentError("the export has a format version that this synod does not support");
    const std::string* root = Member<std::string>(json, "root");
    if (root == nullptr || !PathUsageProblem(*root).empty())
      return absl::InvalidArgumentError("the header line has no valid \"root\"");
    ExportHead head;
    head.root = *root;
    if (const std::string* id = Member<std::string>(json, "ensemble_id")) head.ensemble_id = *id;
    if (const auto* floor = Member<Json::number_unsigned_t>(json, "history_floor"))
      head.history_floor = static_cast<int64_t>(*floor);
    const std::string* strength = Member<std::string>(json, "strength");
    head.local = strength != nullptr && *strength == "local";
    return ExportLine(std::move(head));
  }
  if (!json.contains("end")) return ParseNode(json);
  const auto* nodes = Member<Json::number_unsigned_t>(json, "nodes");
  if (nodes == nullptr) return absl::InvalidArgumentError("the end line has no valid \"nodes\" count");
  ExportEnd end;
  end.nodes = *nodes;
  if (const auto* left = Member<Json::number_unsigned_t>(json, "ephemerals_left_out")) end.ephemerals = *left;
  if (const auto* masked = Member<Json::number_unsigned_t>(json, "masked_acls")) end.masked = *masked;
  if (const bool* consistent = Member<bool>(json, "consistent")) end.consistent = *consistent;
  return ExportLine(end);
}

}  // namespace synod::cli
