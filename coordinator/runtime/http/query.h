// Parses the query of a URL.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace synod::http {

// What follows the "?" in `target`, decoded as browsers do: "+" is a space, and a "%" without two hexadecimal digits
// stays. httplib's parser drops repeated pairs and parts of a value with "=", which would name another znode.
std::multimap<std::string, std::string, std::less<>> QueryOf(std::string_view target);

}  // namespace synod::http
