#include "broker/server/meta_properties.h"

#include <memory>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "broker/log/downgrade_guard.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/runtime/process/properties.h"
#include "coordinator/runtime/program/config_file.h"

namespace synod::broker::server {
namespace {

constexpr char kStorageIdKey[] = "synod.storage.id";
constexpr char kGenerationKey[] = "synod.generation";
constexpr char kMemberPrefix[] = "synod.member.";
constexpr char kFormerMembersKey[] = "synod.removed";
constexpr uint64_t kMetaBytesMax = 1 << 20;

// The last two replacements hide a path from the downgrade guard, which searches the text.
std::string EscapeMemberPath(const std::string& path) {
  return absl::StrReplaceAll(
      path, {{"\\", "\\\\"}, {"\n", "\\n"}, {"\r", "\\r"}, {" ", "\\ "}, {"broker.id", "broker\\.id"}});
}

absl::StatusOr<int32_t> NonNegativeValue(const process::Property& property) {
  int32_t value = -1;
  if (absl::SimpleAtoi(property.value, &value) && value >= 0) return value;
  return runtime::InvalidProperty(property, "must be a non-negative integer");
}

absl::Status TakeMetaProperty(const process::Property& property, MetaProperties* meta) {
  absl::string_view key = property.key;
  if (key == "broker.id" && property.value == log::kDowngradeNotice) {
    meta->guarded = true;
  } else if (key == "broker.id" || key == log::kGuardedBrokerIdKey) {
    SYNOD_ASSIGN_OR_RETURN(const int32_t id, NonNegativeValue(property));
    meta->identity.broker = BrokerId(id);
  } else if (key == "cluster.id") {
    meta->identity.cluster_id = property.value;
  } else if (key == "directory.id") {
    meta->directory_id = property.value;
  } else if (key == kStorageIdKey) {
    meta->identity.storage_id = property.value;
  } else if (key == kGenerationKey) {
    SYNOD_ASSIGN_OR_RETURN(meta->membership.generation, NonNegativeValue(property));
  } else if (key == kFormerMembersKey) {
    for (const std::string& id : runtime::SplitList(property.value)) meta->membership.removed.insert(id);
  } else if (absl::ConsumePrefix(&key, kMemberPrefix)) {
    meta->membership.members[std::string(key)] = property.value;
  }
  return absl::OkStatus();
}

}  // namespace

std::string EncodeMetaProperties(const MetaProperties& meta) {
  std::string text =
      absl::StrCat("version=0\nbroker.id=", meta.identity.broker.value(), "\ncluster.id=", meta.identity.cluster_id,
                   "\ndirectory.id=", meta.directory_id, "\n");
  const DirectoryMembership& set = meta.membership;
  if (set.generation != DirectoryMembership::kSingle) {
    absl::StrAppend(&text, kStorageIdKey, "=", meta.identity.storage_id, "\n", kGenerationKey, "=", set.generation,
                    "\n");
    for (const auto& [id, path] : set.members)
      absl::StrAppend(&text, kMemberPrefix, id, "=", EscapeMemberPath(path), "\n");
    if (!set.removed.empty()) absl::StrAppend(&text, kFormerMembersKey, "=", absl::StrJoin(set.removed, ","), "\n");
  }
  return log::WithReplayGuard(meta.guarded ? log::WithDowngradeGuard(text) : text, meta.needs_replay);
}

absl::StatusOr<MetaProperties> ParseMetaProperties(std::string_view text) {
  SYNOD_ASSIGN_OR_RETURN(const std::vector<process::Property> properties,
                         process::ParseProperties(log::WithReplayGuard(text, false)));
  MetaProperties meta{.needs_replay = text.find(log::kReplayNotice) != std::string_view::npos};
  for (const process::Property& property : properties) SYNOD_RETURN_IF_ERROR(TakeMetaProperty(property, &meta));
  StorageIdentity& identity = meta.identity;
  DirectoryMembership& set = meta.membership;
  const bool lists_nothing = set == DirectoryMembership();
  if (identity.storage_id.empty() && lists_nothing) {
    identity.storage_id = meta.directory_id;
    if (!meta.directory_id.empty()) set = {DirectoryMembership::kSingle, {{meta.directory_id, ""}}, {}};
    return meta;
  }
  const bool lists_itself = set.generation > DirectoryMembership::kSingle && set.members.contains(meta.directory_id);
  if (identity.broker == kNoBroker || identity.storage_id.empty() || meta.directory_id.empty() ||
      !(lists_nothing || lists_itself)) {
    return absl::InvalidArgumentError(
        "the file is incomplete; restore it as docs/internals/formats/log_directory.md describes");
  }
  return meta;
}

absl::StatusOr<MetaProperties> ReadMetaProperties(storage::FileSystem* files, const std::string& directory) {
  const std::string path = directory + log::kMetaProperties;
  const absl::StatusOr<std::unique_ptr<storage::File>> file = files->Open(path, storage::OpenMode::kRead);
  if (absl::IsNotFound(file.status())) return MetaProperties();
  SYNOD_RETURN_IF_ERROR(file.status());
  SYNOD_ASSIGN_OR_RETURN(const uint64_t size, (*file)->Size());
  if (size > kMetaBytesMax) return absl::DataLossError(absl::StrCat(path, " is damaged: it has ", size, " bytes"));
  // ReadWhole would turn an unreadable block into zeros, and so the directory into a new one.
  std::string text(size, '\0');
  SYNOD_ASSIGN_OR_RETURN(const size_t read, (*file)->Read(0, text.size(), text.data()));
  text.resize(read);
  absl::StatusOr<MetaProperties> meta = ParseMetaProperties(text);
  if (!meta.ok()) return absl::DataLossError(absl::StrCat(path, ": ", meta.status().message()));
  return meta;
}

}  // namespace synod::broker::server
