#include "coordinator/tls/unread_keys.h"

#include <algorithm>
#include <initializer_list>
#include <string>

#include "absl/strings/ascii.h"
#include "coordinator/base/absl_view.h"

namespace synod::tls {

bool NarrowsTrust(std::string_view key, std::string_view value) {
  std::string letters = absl::AsciiStrToLower(Sv(key));
  std::erase_if(letters, [](char c) { return c == '.' || c == '_' || c == '-'; });
  const auto ends_with_any = [&letters](std::initializer_list<std::string_view> endings) {
    return std::any_of(endings.begin(), endings.end(), [&](std::string_view one) { return letters.ends_with(one); });
  };
  const std::string given = absl::AsciiStrToLower(absl::StripAsciiWhitespace(Sv(value)));
  if (ends_with_any({"truststore", "truststorelocation", "truststorepath", "truststorecertificates", "calocation",
                     "capem", "crllocation"}))
    return !given.empty();
  return (given == "true" || given == "need" || given == "required") &&
         ends_with_any({"clientauth", "clienthostnameverification", "crl", "crlenable", "ocsp", "ocspenable"});
}

}  // namespace synod::tls
