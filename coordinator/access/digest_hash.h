// A check of the ACL entries that people type. The protocols accept any hash, as ZooKeeper does.
#pragma once

#include <string>

#include "absl/strings/escaping.h"
#include "coordinator/access/acl.h"

namespace synod::access {

// Whether it is digest:USER:HASH with a HASH that no password has. Most likely that is the password itself.
inline bool HasMalformedHash(const AclEntry& entry) {
  constexpr size_t kSha1Bytes = 20;
  const size_t colon = entry.id.find(':');
  if (entry.scheme != "digest" || colon == std::string::npos) return false;
  const std::string text = entry.id.substr(colon + 1);
  std::string hash;
  return !absl::Base64Unescape(text, &hash) || hash.size() != kSha1Bytes || absl::Base64Escape(hash) != text;
}

}  // namespace synod::access
