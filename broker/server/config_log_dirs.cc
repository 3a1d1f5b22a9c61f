#include "broker/server/config_log_dirs.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "broker/model/ids.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/runtime/program/config_file.h"

namespace synod::broker::server {
namespace {

// For comparisons: "/a//./b" becomes "/a/b/". Where ".." leads depends on symbolic links, so it stays.
std::string ComparablePath(const std::string& path) {
  std::string result = path.starts_with('/') ? "/" : "./";
  for (const absl::string_view name : absl::StrSplit(path, '/', absl::SkipEmpty())) {
    if (name != ".") absl::StrAppend(&result, name, "/");
  }
  return result;
}

bool LiesInside(const std::string& inner, const std::string& outer) {
  const std::string path = ComparablePath(inner), prefix = ComparablePath(outer);
  return path.starts_with(prefix) && !path.starts_with(prefix + "../");
}

absl::Status TakeLogDirs(const Property& property, std::vector<std::string>* paths) {
  for (std::string path : runtime::SplitList(property.value)) {
    while (path.size() > 1 && path.ends_with('/')) path.pop_back();
    for (const std::string& other : *paths) {
      if (ComparablePath(path) == ComparablePath(other))
        return InvalidProperty(property, absl::StrCat("lists ", other, " twice: remove one"));
      if (LiesInside(path, other) || LiesInside(other, path))
        return InvalidProperty(property, absl::StrCat(other, " and ", path, " are nested: use separate directories"));
    }
    paths->push_back(std::move(path));
  }
  return paths->empty() ? InvalidProperty(property, "must list at least one directory") : absl::OkStatus();
}

absl::Status TakeCordoned(const Property& property, BrokerOptions* options) {
  for (const std::string& path : property.value == "*" ? options->log_dirs : runtime::SplitList(property.value)) {
    const auto listed = std::ranges::find(options->log_dirs, ComparablePath(path), ComparablePath);
    if (listed == options->log_dirs.end())
      return InvalidProperty(property, absl::StrCat(path, " is not in log.dirs: correct or remove it"));
    options->cordoned_log_dirs.push_back(*listed);
  }
  return absl::OkStatus();
}

absl::Status TakeRemoved(const Property& property, std::vector<std::string>* ids) {
  *ids = runtime::SplitList(property.value);
  for (const std::string& id : *ids) {
    if (TopicId parsed; TopicId::Parse(id, &parsed)) continue;
    return InvalidProperty(property,
                           absl::StrCat(id,
                                        " is not a directory id: use the 22 characters of directory.id in its "
                                        "meta.properties, which the broker also logs when it is missing"));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status CompleteLogDirs(RawConfig* raw) {
  const Property* listed = raw->Find("log.dirs");
  if (listed == nullptr) listed = raw->Find("log.dir");
  if (listed == nullptr) {
    return absl::InvalidArgumentError(
        "log.dirs is missing: set it to the directory for partition data, as in log.dirs=/var/lib/synod-broker "
        "(Kafka's default, /tmp/kafka-logs, is not used because a reboot may erase it)");
  }
  BrokerOptions* const options = &raw->config.options;
  SYNOD_RETURN_IF_ERROR(TakeLogDirs(*listed, &options->log_dirs));
  if (const Property* cordoned = raw->Find("cordoned.log.dirs"))
    SYNOD_RETURN_IF_ERROR(TakeCordoned(*cordoned, options));
  const Property* removed = raw->Find("synod.log.dirs.removed");
  return removed == nullptr ? absl::OkStatus() : TakeRemoved(*removed, &raw->config.removed_log_dirs);
}

}  // namespace synod::broker::server
