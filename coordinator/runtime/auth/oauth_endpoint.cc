#include "coordinator/runtime/auth/oauth_endpoint.h"

#include <curl/curl.h>

#include <memory>

#include "absl/strings/str_cat.h"
#include "coordinator/base/printable.h"
#include "coordinator/tls/system_trust.h"

namespace synod::auth {
namespace {

constexpr size_t kEndpointBytesMax = 1 << 20;

size_t AppendEndpointBytes(char* data, size_t /*one*/, size_t size, void* target) {
  auto* body = static_cast<std::string*>(target);
  if (body->size() + size > kEndpointBytesMax) return 0;
  body->append(data, size);
  return size;
}

int StopEndpointRead(void* stop, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
  return stop != nullptr && static_cast<const std::atomic<bool>*>(stop)->load() ? 1 : 0;
}

}  // namespace

std::string OAuthEndpoint::Shown() const { return Printable(url.substr(0, url.find('?'))); }

absl::StatusOr<std::string> ReadOAuthEndpoint(const OAuthEndpoint& endpoint, const OAuthPost* post,
                                              const std::atomic<bool>* stop) {
  const auto failure = [&](const std::string& why) {
    return absl::UnavailableError(absl::StrCat("cannot read ", endpoint.Shown(), ": ", why));
  };
  static const CURLcode kInitialized = curl_global_init(CURL_GLOBAL_DEFAULT);
  if (kInitialized != CURLE_OK) return failure(curl_easy_strerror(kInitialized));
  std::string body;
  char error[CURL_ERROR_SIZE] = "";
  const std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)> headers(
      curl_slist_append(nullptr, "Accept: application/json"), &curl_slist_free_all);
  const std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> handle(curl_easy_init(), &curl_easy_cleanup);
  CURL* const curl = handle.get();
  if (curl == nullptr || headers == nullptr) return failure("out of memory");
  curl_easy_setopt(curl, CURLOPT_URL, endpoint.url.c_str());
  curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "file,http,https");
  curl_easy_setopt(curl, CURLOPT_PROXY, "");
  curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(curl, CURLOPT_SSLVERSION, static_cast<long>(CURL_SSLVERSION_TLSv1_2));
  curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT_MS,
                   static_cast<long>(absl::ToInt64Milliseconds(endpoint.connect_timeout)));
  curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS,
                   static_cast<long>(absl::ToInt64Milliseconds(endpoint.connect_timeout + endpoint.read_timeout)));
  curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, error);
  curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, &AppendEndpointBytes);
  curl_easy_setopt(curl, CURLOPT_WRITEDATA, &body);
  curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
  curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, &StopEndpointRead);
  curl_easy_setopt(curl, CURLOPT_XFERINFODATA, stop);
  if (endpoint.ca_file.empty()) {
    curl_easy_setopt(curl, CURLOPT_CAINFO, tls::SystemTrustFile().c_str());
  } else {
    curl_easy_setopt(curl, CURLOPT_CAINFO, endpoint.ca_file.c_str());
    curl_easy_setopt(curl, CURLOPT_CAPATH, static_cast<const char*>(nullptr));
  }
  if (post != nullptr) {
    if (curl_slist_append(headers.get(), ("Authorization: " + post->authorization.Reveal()).c_str()) == nullptr)
      return failure("out of memory");
    curl_easy_setopt(curl, CURLOPT_POSTFIELDS, post->form.c_str());
  }
  curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers.get());
  const CURLcode code = curl_easy_perform(curl);
  if (code == CURLE_WRITE_ERROR) return failure("it is larger than 1 MiB");
  if (code != CURLE_OK) return failure(Printable(error[0] != '\0' ? error : curl_easy_strerror(code)));
  long status = 0;
  curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
  if (!endpoint.is_file() && status != 200 && status != 201) return failure(absl::StrCat("HTTP status ", status));
  return body;
}

}  // namespace synod::auth
