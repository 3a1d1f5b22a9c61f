#include "coordinator/server/console/site_check.h"

#include <string_view>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "coordinator/access/schemes.h"
#include "coordinator/base/absl_view.h"

namespace synod::console {
namespace {

// "example.com" of "Example.com.:8080", "::1" of "[::1]:8080".
std::string HostOfAuthority(std::string_view authority) {
  std::string_view host = authority.starts_with('[') ? authority.substr(1, authority.find(']') - 1)
                                                     : authority.substr(0, authority.find(':'));
  if (host.ends_with('.')) host.remove_suffix(1);
  return absl::AsciiStrToLower(Sv(host));
}

// As a browser writes it: in lower case, without a path or the scheme's default port.
std::string OriginOfUrl(const std::string& url) {
  std::string origin = absl::AsciiStrToLower(url.substr(0, url.find('/', url.find("://") + 3)));
  if (origin.ends_with(origin.starts_with("https:") ? ":443" : ":80")) origin.erase(origin.rfind(':'));
  return origin;
}

}  // namespace

SiteCheck::SiteCheck(const std::vector<std::string>& host_names, const std::string& url) : host_names_{"localhost"} {
  for (const std::string& name : host_names) host_names_.insert(HostOfAuthority(name));
  if (url.empty()) return;
  origin_ = OriginOfUrl(url);
  host_names_.insert(HostOfAuthority(origin_.substr(origin_.find("://") + 3)));
}

std::optional<std::string> SiteCheck::Refusal(const http::Request& request, bool is_page) const {
  // With DNS rebinding, a site points its own name at this server. It cannot do that with an address. Browsers always
  // send the header.
  const std::string authority(request.Header("host"));
  const std::string host = HostOfAuthority(authority);
  if (!authority.empty() && !host_names_.contains(host) && !access::IpIdentity(host)) {
    return absl::StrCat("the console is not served under the host name \"", host,
                        "\"; use the server's address, or add the name to admin.console.allowedHosts");
  }
  if (request.headers.contains("origin")) {
    // Either scheme, because a proxy may have ended TLS.
    const std::string origin = absl::AsciiStrToLower(Sv(request.Header("origin")));
    if (origin != origin_ && origin != OriginOfUrl("http://" + authority) &&
        origin != OriginOfUrl("https://" + authority)) {
      return absl::StrCat("a page of ", origin,
                          " may not use the console; if that is a proxy for this server, set admin.console.url to it");
    }
  }
  // "same-site" includes the other ports of this host. "none" is the address bar or a bookmark.
  const std::string_view site = request.Header("sec-fetch-site");
  if (site.empty() || site == "same-origin" || site == "none") return std::nullopt;
  if (is_page && request.Header("sec-fetch-mode") == "navigate" && request.Header("sec-fetch-dest") == "document")
    return std::nullopt;
  return "a page of another site may not use the console; open /ui on this server";
}

}  // namespace synod::console
