#include "broker/server/config_providers.h"

#include <re2/re2.h>

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::server {
namespace {

constexpr char kProvidersKey[] = "config.providers";

struct ConfigProvider {
  enum class Kind : uint8_t { kFile, kDirectory, kEnvironment, kUnsupported };

  Kind kind = Kind::kUnsupported;
  std::string class_name;
  std::vector<std::string> allowed_paths;         // empty: all
  std::shared_ptr<const re2::RE2> allowed_names;  // null: all
};

constexpr std::pair<const char*, ConfigProvider::Kind> kProviderClasses[] = {
    {"org.apache.kafka.common.config.provider.FileConfigProvider", ConfigProvider::Kind::kFile},
    {"org.apache.kafka.common.config.provider.DirectoryConfigProvider", ConfigProvider::Kind::kDirectory},
    {"org.apache.kafka.common.config.provider.EnvVarConfigProvider", ConfigProvider::Kind::kEnvironment},
    {"io.strimzi.kafka.EnvVarConfigProvider", ConfigProvider::Kind::kEnvironment},
};

bool IsAtOrBelow(const std::string& path, const std::string& directory) {
  const std::filesystem::path relative = std::filesystem::path(path).lexically_normal().lexically_relative(
      std::filesystem::path(directory).lexically_normal());
  return !relative.empty() && *relative.begin() != "..";
}

class ProviderResolver {
 public:
  ProviderResolver(const Surroundings& surroundings, RawConfig* raw) : surroundings_(surroundings), raw_(*raw) {}

  absl::Status Run() {
    if (const Property* names = Use(kProvidersKey)) {
      for (const std::string& name : runtime::SplitList(names->value)) SYNOD_RETURN_IF_ERROR(Declare(*names, name));
    }
    for (auto& [key, property] : raw_.given) {
      if (!key.starts_with(kProvidersKey)) SYNOD_RETURN_IF_ERROR(Resolve(&property));
    }
    return absl::OkStatus();
  }

 private:
  const Property* Use(const std::string& key) {
    raw_.used.insert(key);
    return raw_.Find(key);
  }

  absl::Status Declare(const Property& names, const std::string& name) {
    const std::string prefix = absl::StrCat(kProvidersKey, ".", name, ".");
    const Property* class_name = Use(prefix + "class");
    if (class_name == nullptr) return InvalidProperty(names, absl::StrCat("set ", prefix, "class"));
    ConfigProvider& provider = providers_[name];
    provider.class_name = class_name->value;
    for (const auto& [known, kind] : kProviderClasses) {
      if (class_name->value == known) provider.kind = kind;
    }
    if (provider.kind != ConfigProvider::Kind::kEnvironment) {
      if (const Property* paths = Use(prefix + "param.allowed.paths"))
        provider.allowed_paths = runtime::SplitList(paths->value);
    } else if (const Property* pattern = Use(prefix + "param.allowlist.pattern")) {
      provider.allowed_names = std::make_shared<const re2::RE2>(pattern->value, re2::RE2::Quiet);
      if (!provider.allowed_names->ok())
        return InvalidProperty(*pattern, absl::StrCat(provider.allowed_names->error(), "; use RE2's syntax"));
    }
    return absl::OkStatus();
  }

  absl::Status Resolve(Property* property) {
    std::string resolved;
    std::string_view rest = property->value;
    bool replaced = false;
    for (size_t open = 0, close = 0;
         (open = rest.find("${")) != std::string_view::npos && (close = rest.find('}', open)) != std::string_view::npos;
         rest.remove_prefix(close + 1)) {
      const std::string variable(rest.substr(open + 2, close - open - 2));
      const std::vector<std::string> parts = absl::StrSplit(variable, absl::MaxSplits(':', 2));
      const auto provider = parts.size() < 2 ? providers_.end() : providers_.find(parts[0]);
      if (provider == providers_.end()) {
        // The text is not shown: it may be part of a password.
        if (parts.size() > 1)
          raw_.config.warnings.push_back(absl::StrCat(runtime::RedactedKey(*property),
                                                      ": ${...} is taken literally, because ", kProvidersKey,
                                                      " does not list its provider"));
        resolved += rest.substr(0, close + 1);
        continue;
      }
      const absl::StatusOr<std::string> value =
          ValueOf(provider->second, parts.size() == 3 ? parts[1] : "", parts.back());
      if (!value.ok())
        return InvalidProperty(*property, Printable(absl::StrCat("${", variable, "}: ", value.status().message())));
      resolved.append(rest.substr(0, open)).append(*value);
      replaced = true;
    }
    if (!replaced) return absl::OkStatus();
    resolved += rest;
    property->value = std::string(absl::StripAsciiWhitespace(resolved));
    property->hide_value = true;
    return absl::OkStatus();
  }

  absl::StatusOr<std::string> ValueOf(const ConfigProvider& provider, const std::string& path,
                                      const std::string& key) const {
    if (provider.kind == ConfigProvider::Kind::kUnsupported) {
      return absl::InvalidArgumentError(
          absl::StrCat("Java classes such as ", provider.class_name,
                       " are not loaded; use Kafka's provider for files, directories or the environment"));
    }
    if (provider.kind == ConfigProvider::Kind::kEnvironment) {
      if (!path.empty()) return absl::InvalidArgumentError("this provider takes no path; write ${PROVIDER:NAME}");
      if (provider.allowed_names != nullptr && !re2::RE2::FullMatch(key, *provider.allowed_names))
        return absl::InvalidArgumentError("the provider's allowlist.pattern does not match the name");
      std::optional<std::string> value = surroundings_.variable(key);
      if (!value) return absl::InvalidArgumentError("the environment variable is not set");
      return *std::move(value);
    }
    if (path.empty()) return absl::InvalidArgumentError("this provider needs a path; write ${PROVIDER:PATH:KEY}");
    const std::vector<std::string>& allowed = provider.allowed_paths;
    if (!allowed.empty() &&
        std::none_of(allowed.begin(), allowed.end(), [&](const std::string& one) { return IsAtOrBelow(path, one); }))
      return absl::InvalidArgumentError("the path is not in the provider's allowed.paths");
    if (provider.kind == ConfigProvider::Kind::kFile) return ValueInFile(path, key);
    if (key.find('/') != std::string::npos)
      return absl::InvalidArgumentError("the key must be a file name without a slash");
    return surroundings_.read_file(absl::StrCat(path, "/", key));
  }

  absl::StatusOr<std::string> ValueInFile(const std::string& path, const std::string& key) const {
    SYNOD_ASSIGN_OR_RETURN(const std::string text, surroundings_.read_file(path));
    SYNOD_ASSIGN_OR_RETURN(const std::vector<Property> lines, process::ParseProperties(text));
    const auto last = std::find_if(lines.rbegin(), lines.rend(), [&](const Property& line) { return line.key == key; });
    if (last == lines.rend()) return absl::InvalidArgumentError("the file has no such key");
    return last->value;
  }

  const Surroundings& surroundings_;
  RawConfig& raw_;
  std::map<std::string, ConfigProvider> providers_;  // by name
};

}  // namespace

absl::Status ResolveProviderVariables(const Surroundings& surroundings, RawConfig* raw) {
  return ProviderResolver(surroundings, raw).Run();
}

}  // namespace synod::broker::server
