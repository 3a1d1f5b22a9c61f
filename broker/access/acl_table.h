// All ACLs of a cluster, indexed for the question of what one client may do with one resource.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/access/acl.h"
#include "broker/access/host_address.h"

namespace synod::broker::access {

// A set of operations, in the form of Kafka's authorized_operations fields.
using Operations = int32_t;
constexpr Operations Bit(AclOperation operation) { return Operations{1} << static_cast<int>(operation); }
inline constexpr Operations kEveryOperation = ~Operations{0};

// Who asks.
struct Subject {
  std::string principal;
  std::string address;  // a CanonicalAddress

  static Subject Of(std::string principal, const std::string& host);
};

// What some ACLs say about one subject.
struct Verdict {
  bool any_acl = false;  // the resource has ACLs, for whomever
  Operations allowed = 0;
  Operations denied = 0;
};

// Pure. Judge costs a few binary searches, however many resources and principals there are.
class AclTable {
 public:
  // Replaces all entries of the resource. nullopt: they are unreadable, and deny everything to everybody (A14).
  void Set(const ResourcePattern& resource, const std::optional<AclEntries>& entries);
  // An incomplete table, as it is at first, denies everything.
  void SetComplete(bool complete);
  // From now on an address range matches its addresses; at first it matches nobody. Returns whether that is a change.
  bool EnableRanges();

  // From the literal, wildcard and prefixed ACLs that apply to the resource.
  Verdict Judge(const Subject& subject, ResourceType type, std::string_view name) const;
  // Whether an ACL allows the operation on some resource of the type, without being overruled for all of them.
  bool AllowsSome(const Subject& subject, AclOperation operation, ResourceType type) const;
  // Whether the operation is denied on every resource of the type.
  bool DeniesAll(const Subject& subject, AclOperation operation, ResourceType type) const;

  // The resources that have ACLs, readable or not, in order.
  std::vector<ResourcePattern> Resources() const;
  // In order. Empty if they are unreadable.
  std::vector<AclEntry> EntriesOf(const ResourcePattern& resource) const;
  size_t size() const { return size_; }  // of all entries
  // Changes whenever a verdict may.
  uint64_t generation() const { return generation_; }

 private:
  struct Rule {
    AclEntry entry;
    std::string address;  // of entry.host, or that text itself
    std::optional<AddressRange> range;
  };
  struct Rules {
    std::vector<Rule> sorted;  // by entry, and so by principal
    bool unreadable = false;

    void AddTo(const Subject& subject, bool ranges_match, Verdict* verdict) const;
  };
  using ByName = std::map<std::string, Rules, std::less<>>;

  const ByName& Of(ResourceType type, PatternType pattern) const;
  void AddLiteral(const Subject& subject, ResourceType type, std::string_view name, Verdict* verdict) const;
  void AddPrefixes(const Subject& subject, ResourceType type, std::string_view name, Verdict* verdict) const;

  std::map<std::pair<ResourceType, PatternType>, ByName> resources_;
  bool complete_ = false;
  bool ranges_match_ = false;
  size_t size_ = 0;
  uint64_t generation_ = 0;
};

}  // namespace synod::broker::access
