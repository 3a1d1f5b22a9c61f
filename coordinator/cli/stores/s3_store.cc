#include "coordinator/cli/stores/s3_store.h"

#include <curl/curl.h>
#include <expat.h>
#include <openssl/sha.h>

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/cli/stores/s3_config.h"

namespace synod::stores {
namespace {

constexpr int kS3Attempts = 4;
constexpr long kS3ConnectSeconds = 10;
// A request ends if it moves less than this for so long.
constexpr long kS3SlowBytesPerSecond = 1000, kS3SlowSeconds = 30;

// The texts of a document's elements, by their names.
struct XmlTexts {
  std::map<std::string, std::vector<std::string>> texts;
  std::string pending;
  bool well_formed = false;

  std::string First(const std::string& name) const { return texts.contains(name) ? texts.at(name).front() : ""; }
};

XmlTexts ParseXml(const std::string& document) {
  XmlTexts xml;
  const std::unique_ptr<XML_ParserStruct, decltype(&XML_ParserFree)> parser(XML_ParserCreate(nullptr), &XML_ParserFree);
  if (parser == nullptr) return xml;
  XML_SetUserData(parser.get(), &xml);
  XML_SetElementHandler(
      parser.get(), [](void* to, const char*, const char**) { static_cast<XmlTexts*>(to)->pending.clear(); },
      [](void* to, const char* name) {
        auto* const found = static_cast<XmlTexts*>(to);
        found->texts[name].push_back(std::exchange(found->pending, ""));
      });
  XML_SetCharacterDataHandler(parser.get(), [](void* to, const char* text, int size) {
    static_cast<XmlTexts*>(to)->pending.append(text, size);
  });
  xml.well_formed = XML_Parse(parser.get(), document.data(), static_cast<int>(document.size()), 1) == XML_STATUS_OK;
  return xml;
}

std::string Sha256Hex(std::string_view bytes) {
  unsigned char digest[SHA256_DIGEST_LENGTH];
  SHA256(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(), digest);
  return absl::BytesToHexString({reinterpret_cast<const char*>(digest), sizeof digest});
}

size_t AppendResponse(char* data, size_t /*one*/, size_t size, void* target) {
  auto* const body = static_cast<std::string*>(target);
  if (body->size() + size > kObjectBytesMax) return 0;
  body->append(data, size);
  return size;
}

int AskCancelled(void* cancelled, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
  return (*static_cast<std::function<bool()>*>(cancelled))() ? 1 : 0;
}

absl::Status StatusOfResponse(long http, const std::string& body) {
  if (http >= 200 && http < 300) return absl::OkStatus();
  const XmlTexts xml = ParseXml(body);
  const std::string code = xml.First("Code");
  const std::string text = Printable(absl::StrCat("HTTP ", http, " ", code, " ", xml.First("Message")).substr(0, 300));
  if (http == 404 && code != "NoSuchBucket") return absl::NotFoundError(text);
  if (http == 401 || http == 403)
    return absl::PermissionDeniedError(text +
                                       "; check the keys in --store-config, and the bucket's permissions and quota");
  if (http >= 500 || http == 408 || http == 429 || code == "RequestTimeout") return absl::UnavailableError(text);
  return absl::FailedPreconditionError(text + "; check the bucket, and the endpoint and region in --store-config");
}

class S3Store final : public ObjectStore {
 public:
  using Handle = std::unique_ptr<CURL, decltype(&curl_easy_cleanup)>;

  // `prefix` is empty, or ends in '/'.
  S3Store(Handle curl, std::string bucket, std::string prefix, std::string config_file, S3Config config,
          std::function<bool()> cancelled)
      : curl_(std::move(curl)),
        bucket_(std::move(bucket)),
        prefix_(std::move(prefix)),
        config_file_(std::move(config_file)),
        config_(std::move(config)),
        cancelled_(std::move(cancelled)) {}

  absl::Status Put(const std::string& name, std::string_view bytes) override {
    return Send(name, {"PUT", "/" + prefix_ + name, bytes}).status();
  }

  absl::StatusOr<std::string> Get(const std::string& name, size_t tail) override {
    SYNOD_ASSIGN_OR_RETURN(std::string bytes, Send(name, {"GET", "/" + prefix_ + name, "", tail}));
    if (tail > 0 && bytes.size() > tail) bytes.erase(0, bytes.size() - tail);  // the range was ignored
    return bytes;
  }

  absl::Status ListAfter(const std::string& folder, const std::string& after, Visit visit) override {
    for (std::string token;;) {
      // libcurl signs the query as it is, so it must be sorted and encoded.
      const std::string query = absl::StrCat("?", token.empty() ? "" : "continuation-token=" + Encoded(token) + "&",
                                             "list-type=2&prefix=", Encoded(prefix_ + folder));
      SYNOD_ASSIGN_OR_RETURN(const std::string body, Send(folder, {"GET", query}));
      XmlTexts xml = ParseXml(body);
      const bool more = xml.First("IsTruncated") == "true";
      const std::string next = xml.First("NextContinuationToken");
      if (!xml.well_formed || !xml.texts.contains("ListBucketResult") || (more && (next.empty() || next == token)))
        return absl::UnavailableError(Where(folder) + ": the response is no listing; check the endpoint");
      for (const std::string& key : xml.texts["Key"]) {
        if (key.starts_with(prefix_ + folder) && key > prefix_ + after)
          SYNOD_RETURN_IF_ERROR(visit(key.substr(prefix_.size())));
      }
      if (!more) return absl::OkStatus();
      token = next;
    }
  }

  absl::Status Delete(const std::string& name) override {
    absl::Status status = Send(name, {"DELETE", "/" + prefix_ + name}).status();
    return absl::IsNotFound(status) ? absl::OkStatus() : status;
  }

  std::string Where(const std::string& name) const override {
    return absl::StrCat("s3://", bucket_, "/", prefix_, name);
  }

 private:
  struct Request {
    std::string method;
    std::string target;  // what follows the bucket in the URL
    std::string_view body = "";
    size_t tail = 0;
  };

  std::string Encoded(const std::string& text) const {
    const std::unique_ptr<char, decltype(&curl_free)> escaped(
        curl_easy_escape(curl_.get(), text.data(), static_cast<int>(text.size())), &curl_free);
    return escaped == nullptr ? "" : escaped.get();
  }

  absl::StatusOr<std::string> Send(const std::string& name, const Request& request) {
    for (int attempt = 1;; ++attempt) {
      // A file that is being rewritten leaves the keys as they were.
      if (absl::StatusOr<S3Config> config = ReadS3Config(config_file_); config.ok()) config_ = *std::move(config);
      std::string response;
      const absl::Status status = Perform(request, &response);
      if (status.ok()) return response;
      if (!absl::IsUnavailable(status) || attempt == kS3Attempts)
        return absl::Status(status.code(), absl::StrCat(Where(name), ": ", status.message()));
      absl::SleepFor(absl::Milliseconds(100 << attempt));
    }
  }

  absl::Status Perform(const Request& request, std::string* response) {
    if (cancelled_()) return absl::CancelledError("interrupted");
    std::vector<std::string> lines = {"x-amz-content-sha256: " + Sha256Hex(request.body)};
    if (!config_.session_token.empty()) lines.push_back("x-amz-security-token: " + config_.session_token.Reveal());
    if (request.method == "PUT") lines.emplace_back("Content-Type: application/octet-stream");
    std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)> headers(nullptr, &curl_slist_free_all);
    for (const std::string& line : lines) headers.reset(curl_slist_append(headers.release(), line.c_str()));
    char error[CURL_ERROR_SIZE] = "";
    CURL* const curl = curl_.get();
    curl_easy_reset(curl);  // keeps the connection
    curl_easy_setopt(curl, CURLOPT_URL, absl::StrCat(config_.endpoint, "/", bucket_, request.target).c_str());
    curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, request.method.c_str());
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers.get());
    curl_easy_setopt(curl, CURLOPT_AWS_SIGV4, absl::StrCat("aws:amz:", config_.region, ":s3").c_str());
    curl_easy_setopt(curl, CURLOPT_USERNAME, config_.access_key_id.c_str());
    curl_easy_setopt(curl, CURLOPT_PASSWORD, config_.secret_access_key.Reveal().c_str());
    curl_easy_setopt(curl, CURLOPT_PROXY, "");
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_SSLVERSION, static_cast<long>(CURL_SSLVERSION_TLSv1_2));
    curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT, kS3ConnectSeconds);
    curl_easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT, kS3SlowBytesPerSecond);
    curl_easy_setopt(curl, CURLOPT_LOW_SPEED_TIME, kS3SlowSeconds);
    curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, error);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, &AppendResponse);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, response);
    curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
    curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, &AskCancelled);
    curl_easy_setopt(curl, CURLOPT_XFERINFODATA, &cancelled_);
    if (request.tail > 0) curl_easy_setopt(curl, CURLOPT_RANGE, absl::StrCat("-", request.tail).c_str());
    if (request.method == "PUT") {
      curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(request.body.size()));
      curl_easy_setopt(curl, CURLOPT_POSTFIELDS, request.body.data());
    }
    if (!config_.ca_file.empty()) {
      curl_easy_setopt(curl, CURLOPT_CAINFO, config_.ca_file.c_str());
      curl_easy_setopt(curl, CURLOPT_CAPATH, static_cast<const char*>(nullptr));
    }
    const CURLcode code = curl_easy_perform(curl);
    const std::string why = Printable(error[0] != '\0' ? error : curl_easy_strerror(code));
    curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, static_cast<char*>(nullptr));
    if (code == CURLE_ABORTED_BY_CALLBACK) return absl::CancelledError("interrupted");
    if (code == CURLE_WRITE_ERROR) return absl::DataLossError("it is larger than any object of a backup");
    if (code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE)
      return absl::FailedPreconditionError(why + "; check endpoint and ca.file in --store-config");
    if (code != CURLE_OK) return absl::UnavailableError(why);
    long http = 0;
    curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &http);
    if (http != 416 || request.tail == 0) return StatusOfResponse(http, *response);
    // Some services refuse a range that is longer than the object.
    response->clear();
    return Perform({request.method, request.target}, response);
  }

  const Handle curl_;
  const std::string bucket_, prefix_, config_file_;
  S3Config config_;
  std::function<bool()> cancelled_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<ObjectStore>> OpenS3Store(const std::string& url, const std::string& config_file,
                                                         std::function<bool()> cancelled) {
  std::string path = url.substr(url.find("://") + 3);
  if (!path.ends_with('/')) path += '/';
  const auto plain = [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '-' || c == '_' || c == '.' || c == '/';
  };
  const std::string rooted = "/" + path;
  if (!std::ranges::all_of(path, plain) || rooted.find("//") != std::string::npos ||
      rooted.find("/.") != std::string::npos)
    return absl::InvalidArgumentError("'" + url + "' is not s3://BUCKET/PREFIX, of letters, digits, '-', '_' and '.'");
  if (config_file.empty())
    return absl::InvalidArgumentError(url + " needs --store-config FILE, with the endpoint and the keys");
  SYNOD_ASSIGN_OR_RETURN(S3Config config, ReadS3Config(config_file));
  S3Store::Handle curl(curl_easy_init(), &curl_easy_cleanup);
  if (curl == nullptr) return absl::InternalError("libcurl cannot start");
  const size_t slash = path.find('/');
  return std::make_unique<S3Store>(std::move(curl), path.substr(0, slash), path.substr(slash + 1), config_file,
                                   std::move(config), std::move(cancelled));
}

}  // namespace synod::stores
