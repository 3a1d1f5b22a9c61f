// A znode with every field as it is stored, for migrations (Z2).
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "coordinator/base/ids.h"

namespace synod::tree {

// Everything but path, data and ACL.
struct ExactFields {
  Zxid czxid;
  Zxid mzxid;
  Zxid pzxid;
  int64_t ctime_ms = 0;
  int64_t mtime_ms = 0;
  int32_t version = 0;
  int32_t aversion = 0;
  uint64_t children_created = 0;  // the next sequence number; ZooKeeper's stored cversion, read as unsigned
  SessionId ephemeral_owner;      // at most one of these three is set
  bool container = false;
  uint64_t ttl_ms = 0;
  bool operator==(const ExactFields&) const = default;
};

struct ZnodeView {
  std::string_view path;
  std::optional<std::string_view> data;  // nullopt: null. Of a quota usage znode: what is stored, not the usage
  AclId acl;
  ExactFields fields;
};

// The part of a Stat that a client may set. The zxids are left out: watches and fencing tokens rely on them (K8).
struct SettableStat {
  int64_t ctime_ms = 0;
  int64_t mtime_ms = 0;
  int32_t version = 0;
  int32_t aversion = 0;
  uint64_t next_sequence = 0;
  bool keep_higher_sequence = false;
};

}  // namespace synod::tree
