#include "broker/tools/schemas/registry.h"

#include <curl/curl.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/client/stream_loop.h"
#include "coordinator/tls/context.h"

namespace synod::schemas {
namespace {

constexpr size_t kMaxSchemaBytes = 4 << 20, kMaxReferences = 200, kMaxCachedBytes = 16 << 20;
// Binary data can look like any ID, and must not flood the registry. Keys, which are often numbers, count apart.
constexpr size_t kMaxFailures = 50;
constexpr absl::Duration kFailureTime = absl::Seconds(10);

size_t AppendResponseBytes(char* data, size_t /*one*/, size_t size, void* target) {
  auto* const body = static_cast<std::string*>(target);
  if (body->size() + size > kMaxSchemaBytes) return 0;
  body->append(data, size);
  return size;
}

void* NewCurlHandle() {
  static const CURLcode kInitialized = curl_global_init(CURL_GLOBAL_DEFAULT);
  return kInitialized == CURLE_OK ? curl_easy_init() : nullptr;
}

void SetPem(CURL* curl, CURLoption option, std::string pem) {
  curl_blob blob{pem.data(), pem.size(), CURL_BLOB_COPY};
  if (!pem.empty()) curl_easy_setopt(curl, option, &blob);
}

std::string PathSegment(const std::string& text) {
  std::string escaped;
  for (const char c : text) {
    const bool plain = absl::ascii_isalnum(c) || c == '-' || c == '_' || (c == '.' && text != "." && text != "..");
    escaped += plain ? std::string(1, c) : absl::StrFormat("%%%02X", static_cast<uint8_t>(c));
  }
  return escaped;
}

std::string StringMember(const nlohmann::json& object, const char* name) {
  return object.contains(name) && object.at(name).is_string() ? object.at(name).get<std::string>() : "";
}

size_t BytesOf(const Schema& schema) {
  size_t bytes = 0;
  for (const auto& [name, text] : schema.texts) bytes += sizeof(Schema) + name.size() + text.size();
  return bytes;
}

absl::StatusOr<std::string> HttpGet(CURL* curl, const RegistryConfig& config, const std::string& url,
                                    const std::string& path, absl::Duration timeout) {
  const auto unavailable = [&url](const std::string& why) {
    return absl::UnavailableError(absl::StrCat("cannot read from the schema registry ", url, ": ", why));
  };
  const std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)> headers(
      curl_slist_append(nullptr, "Accept: application/vnd.schemaregistry.v1+json, application/json"),
      &curl_slist_free_all);
  if (curl == nullptr || headers == nullptr) return unavailable("out of memory");
  if (const std::string& value = config.authorization.Reveal(); !value.empty())
    (void)curl_slist_append(headers.get(), ("Authorization: " + value).c_str());
  std::string body;
  std::array<char, CURL_ERROR_SIZE> error{};
  curl_easy_setopt(curl, CURLOPT_URL, (url + path).c_str());
  curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "http,https");
  curl_easy_setopt(curl, CURLOPT_PROXY, "");
  curl_easy_setopt(curl, CURLOPT_PATH_AS_IS, 1L);
  curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, std::max<long>(absl::ToInt64Milliseconds(timeout), 1));
  curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers.get());
  curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, error.data());
  curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, &AppendResponseBytes);
  curl_easy_setopt(curl, CURLOPT_WRITEDATA, &body);
  curl_easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, config.verify_host_name ? 2L : 0L);
  if (config.tls != nullptr) {
    const std::shared_ptr<const tls::Material> material = config.tls->material();
    if (!material->trusted_pem().empty()) curl_easy_setopt(curl, CURLOPT_CAPATH, static_cast<const char*>(nullptr));
    SetPem(curl, CURLOPT_CAINFO_BLOB, material->trusted_pem());
    SetPem(curl, CURLOPT_SSLCERT_BLOB, material->certificate_chain_pem());
    SetPem(curl, CURLOPT_SSLKEY_BLOB, material->private_key_pem().Reveal());
  }
  const CURLcode code = curl_easy_perform(curl);
  long status = 0;
  curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
  curl_easy_reset(curl);  // it points to local variables
  if (code == CURLE_WRITE_ERROR) return absl::InvalidArgumentError("the schema is larger than 4 MiB");
  if (code != CURLE_OK) return unavailable(error[0] != '\0' ? error.data() : curl_easy_strerror(code));
  if (status == 200) return body;
  if (status == 401) return unavailable("HTTP status 401; check basic.auth.user.info or bearer.auth.token");
  if (status / 100 != 4 || status == 429) return unavailable(absl::StrCat("HTTP status ", status));
  return absl::NotFoundError(absl::StrCat("the schema registry ", url, status == 404 ? " has no " : " refuses ",
                                          path.substr(0, path.find('?')), " (HTTP status ", status, ")"));
}

}  // namespace

Registry::Registry(RegistryConfig config) : config_(std::move(config)), curl_(NewCurlHandle(), &curl_easy_cleanup) {}

absl::StatusOr<const Schema*> Registry::Find(const Framed& framed) {
  const std::string& id = framed.schema_id;
  if (const auto cached = schemas_.find(id); cached != schemas_.end()) return &cached->second;
  if (client::MonotonicNow() >= forget_failures_at_) {
    failures_.clear();
    failed_keys_ = 0;
    outage_ = absl::OkStatus();
  }
  if (const auto failed = failures_.find(id); failed != failures_.end()) return failed->second;
  SYNOD_RETURN_IF_ERROR(outage_);
  if ((framed.is_key ? failed_keys_ : failures_.size() - failed_keys_) >= kMaxFailures)
    return absl::ResourceExhaustedError("it was not looked up, because many records name unknown schemas");
  deadline_ = client::MonotonicNow() + kRegistryTimeout;
  Schema schema;
  std::set<std::string> names;
  const absl::Status status = Load((framed.has_guid() ? "/schemas/guids/" : "/schemas/ids/") + id, "", &names, &schema);
  if (!status.ok()) {
    if (failures_.empty() || absl::IsUnavailable(status)) forget_failures_at_ = client::MonotonicNow() + kFailureTime;
    failures_[id] = status;
    failed_keys_ += framed.is_key ? 1 : 0;
    if (absl::IsUnavailable(status)) outage_ = status;
    return status;
  }
  cached_bytes_ += BytesOf(schema);
  if (cached_bytes_ > kMaxCachedBytes) {
    schemas_.clear();
    cached_bytes_ = BytesOf(schema);
  }
  return &(schemas_[id] = std::move(schema));
}

absl::Status Registry::Load(const std::string& path, const std::string& name, std::set<std::string>* names,
                            Schema* schema) {
  SYNOD_ASSIGN_OR_RETURN(const std::string body, Get(path));
  const auto json = nlohmann::json::parse(body, nullptr, /*allow_exceptions=*/false);
  std::string text = StringMember(json, "schema");
  if (text.empty())
    return absl::UnavailableError(config_.urls.front() + " does not answer like a schema registry; check the URL");
  if (name.empty()) schema->type = json.contains("schemaType") ? StringMember(json, "schemaType") : "AVRO";
  if (name.empty() && json.contains("ruleSet") && json.at("ruleSet").contains("encodingRules"))
    schema->has_encoding_rules = !json.at("ruleSet").at("encodingRules").empty();
  // JSON is readable without its schema.
  if (schema->type != "JSON" && json.contains("references")) {
    for (const nlohmann::json& reference : json.at("references")) {
      const std::string other = StringMember(reference, "name"), subject = StringMember(reference, "subject");
      if (other.empty() || !reference.contains("version") || !reference.at("version").is_number_integer())
        return absl::InvalidArgumentError("the schema has a malformed reference");
      if (!names->insert(other).second) continue;
      if (names->size() > kMaxReferences) return absl::InvalidArgumentError("the schema has more than 200 references");
      const int64_t version = reference.at("version").get<int64_t>();
      const std::string versions = absl::StrCat("/subjects/", PathSegment(subject), "/versions/");
      // A schema stays readable after the subject that it refers to was soft-deleted.
      SYNOD_RETURN_IF_ERROR(Load(absl::StrCat(versions, version, "?deleted=true"), other, names, schema));
    }
  }
  schema->texts.push_back({name.empty() ? "(schema)" : name, std::move(text)});
  if (BytesOf(*schema) > kMaxSchemaBytes) return absl::InvalidArgumentError("the schema is larger than 4 MiB");
  return absl::OkStatus();
}

absl::StatusOr<std::string> Registry::Get(const std::string& path) {
  for (int64_t left = std::ssize(config_.urls);; --left) {
    absl::StatusOr<std::string> body =
        HttpGet(curl_.get(), config_, config_.urls.front(), path, (deadline_ - client::MonotonicNow()) / left);
    if (!absl::IsUnavailable(body.status()) || left == 1) return body;
    std::ranges::rotate(config_.urls, config_.urls.begin() + 1);
  }
}

absl::StatusOr<std::string> Registry::Subjects(std::initializer_list<std::string> segments) {
  std::string path = "/subjects";
  for (const std::string& segment : segments) absl::StrAppend(&path, "/", PathSegment(segment));
  deadline_ = client::MonotonicNow() + kRegistryTimeout;
  absl::StatusOr<std::string> body = Get(path);
  if (absl::IsInvalidArgument(body.status()))
    return absl::UnavailableError(absl::StrCat("the schema registry's answer for ", path, " is larger than 4 MiB"));
  return body;
}

}  // namespace synod::schemas
