#include "coordinator/cli/stores/s3_config.h"

#include <algorithm>
#include <map>
#include <memory>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/runtime/files/posix_file.h"
#include "coordinator/runtime/process/properties.h"

namespace synod::stores {
namespace {

absl::StatusOr<std::vector<process::Property>> ReadStoreProperties(const std::string& path) {
  storage::PosixFileSystem fs;
  SYNOD_ASSIGN_OR_RETURN(const std::unique_ptr<storage::File> file, fs.Open(path, storage::OpenMode::kRead));
  SYNOD_ASSIGN_OR_RETURN(const std::string text, storage::ReadWhole(file.get()));
  return process::ParseProperties(text);
}

// It becomes a part of a URL or a header.
bool IsPlainWord(const std::string& value) {
  return std::ranges::all_of(value, [](unsigned char c) { return absl::ascii_isgraph(c) && c != '"' && c != '\''; });
}

bool IsEndpoint(std::string_view url) {
  if (!url.starts_with("https://") && !url.starts_with("http://")) return false;
  url.remove_prefix(url.find("://") + 3);
  return !url.empty() && url.find_first_of("/?#@") == std::string_view::npos;
}

}  // namespace

absl::StatusOr<S3Config> ReadS3Config(const std::string& path) {
  const auto wrong = [&path](const auto&... why) {
    return absl::InvalidArgumentError(absl::StrCat("--store-config ", path, ": ", why...));
  };
  const auto properties = ReadStoreProperties(path);
  if (!properties.ok()) return wrong(properties.status().message());
  std::map<std::string, std::string> values = {{"endpoint", ""},          {"region", ""},        {"access.key.id", ""},
                                               {"secret.access.key", ""}, {"session.token", ""}, {"ca.file", ""}};
  for (const process::Property& property : *properties) {
    if (!values.contains(property.key))
      return wrong("line ", property.line,
                   " has none of the keys endpoint, region, access.key.id, secret.access.key, session.token, ca.file");
    if (property.key != "ca.file" && !IsPlainWord(property.value))
      return wrong("line ", property.line, ": write ", property.key, " in ASCII, without quotes, blanks or a comment");
    values[property.key] = property.value;
  }
  for (const char* key : {"endpoint", "region", "access.key.id", "secret.access.key"}) {
    if (values[key].empty()) return wrong(key, " is missing");
  }
  if (values["endpoint"].ends_with('/')) values["endpoint"].pop_back();
  if (!IsEndpoint(values["endpoint"])) return wrong("endpoint must be https://HOST[:PORT] or http://HOST[:PORT]");
  return S3Config{values["endpoint"],
                  values["region"],
                  values["access.key.id"],
                  Secret(values["secret.access.key"]),
                  Secret(values["session.token"]),
                  values["ca.file"]};
}

}  // namespace synod::stores
