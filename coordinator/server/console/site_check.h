// Keeps other web sites from using the console through a visitor's browser.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "coordinator/runtime/http/message.h"

namespace synod::console {

class SiteCheck {
 public:
  // `host_names` and the host of `url` (admin.console.url; may be empty) are accepted besides localhost and addresses.
  SiteCheck(const std::vector<std::string>& host_names, const std::string& url);

  // Why the request is refused, if it is. A link on another site may lead to a page, and to nothing else.
  std::optional<std::string> Refusal(const http::Request& request, bool is_page) const;

 private:
  std::set<std::string> host_names_;  // in lower case
  std::string origin_;                // of the URL
};

}  // namespace synod::console
