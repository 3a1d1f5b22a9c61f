#include "broker/access/acl_table.h"

#include <algorithm>
#include <utility>

#include "broker/access/host_address.h"

namespace synod::broker::access {

Subject Subject::Of(std::string principal, const std::string& host) {
  // A socket's IPv4 address has only one spelling.
  if (host.find(':') == std::string::npos) return {std::move(principal), host};
  return {std::move(principal), CanonicalAddress(host).value_or(host)};
}

void AclTable::Set(const ResourcePattern& resource, const std::optional<AclEntries>& entries) {
  ++generation_;
  ByName& by_name = resources_[{resource.type, resource.pattern}];
  Rules& rules = by_name[resource.name];
  size_ -= rules.sorted.size();
  rules = {{}, !entries.has_value()};
  if (!entries.has_value()) return;
  for (const AclEntry& entry : *entries)
    rules.sorted.push_back({entry, CanonicalAddress(entry.host).value_or(entry.host), AddressRange::Parse(entry.host)});
  size_ += entries->size();
  if (entries->empty()) by_name.erase(resource.name);
}

void AclTable::SetComplete(bool complete) {
  if (std::exchange(complete_, complete) != complete) ++generation_;
}

bool AclTable::EnableRanges() {
  if (std::exchange(ranges_match_, true)) return false;
  ++generation_;
  return true;
}

void AclTable::Rules::AddTo(const Subject& subject, bool ranges_match, Verdict* verdict) const {
  verdict->any_acl = true;
  if (unreadable) verdict->denied = kEveryOperation;
  std::optional<AddressRange> client;  // parsed for the first range
  const auto matches = [&](const Rule& rule) {
    if (!rule.range.has_value()) return rule.address == kWildcard || rule.address == subject.address;
    if (ranges_match && !client.has_value()) client = AddressRange::OfAddress(subject.address);
    return client.has_value() && rule.range->Contains(*client);
  };
  const auto before = [](const Rule& rule, std::string_view principal) { return rule.entry.principal < principal; };
  for (const std::string_view principal : {std::string_view(subject.principal), kEveryUser}) {
    for (auto rule = std::lower_bound(sorted.begin(), sorted.end(), principal, before);
         rule != sorted.end() && rule->entry.principal == principal; ++rule) {
      if (!matches(*rule)) continue;
      const AclOperation operation = rule->entry.operation;
      Operations& operations = rule->entry.permission == Permission::kAllow ? verdict->allowed : verdict->denied;
      operations |= operation == AclOperation::kAll ? kEveryOperation : Bit(operation);
    }
  }
}

const AclTable::ByName& AclTable::Of(ResourceType type, PatternType pattern) const {
  static const auto* const kNone = new ByName;
  const auto found = resources_.find({type, pattern});
  return found == resources_.end() ? *kNone : found->second;
}

void AclTable::AddLiteral(const Subject& subject, ResourceType type, std::string_view name, Verdict* verdict) const {
  const ByName& literals = Of(type, PatternType::kLiteral);
  if (const auto found = literals.find(name); found != literals.end())
    found->second.AddTo(subject, ranges_match_, verdict);
}

// The last key that is not above `name` is its longest prefix, or else shares with it all that a prefix can have.
void AclTable::AddPrefixes(const Subject& subject, ResourceType type, std::string_view name, Verdict* verdict) const {
  const ByName& prefixes = Of(type, PatternType::kPrefixed);
  while (!name.empty()) {
    const auto above = prefixes.upper_bound(name);
    if (above == prefixes.begin()) return;
    const auto& [key, rules] = *std::prev(above);
    const auto shared =
        static_cast<size_t>(std::mismatch(key.begin(), key.end(), name.begin(), name.end()).first - key.begin());
    if (shared == key.size()) rules.AddTo(subject, ranges_match_, verdict);
    if (shared == 0) return;
    name = name.substr(0, shared == key.size() ? shared - 1 : shared);
  }
}

Verdict AclTable::Judge(const Subject& subject, ResourceType type, std::string_view name) const {
  if (!complete_) return {.any_acl = true, .denied = kEveryOperation};
  Verdict verdict;
  AddLiteral(subject, type, name, &verdict);
  AddLiteral(subject, type, kWildcard, &verdict);
  AddPrefixes(subject, type, name, &verdict);
  return verdict;
}

bool AclTable::DeniesAll(const Subject& subject, AclOperation operation, ResourceType type) const {
  Verdict verdict;
  AddLiteral(subject, type, kWildcard, &verdict);
  return !complete_ || (verdict.denied & Bit(operation)) != 0;
}

bool AclTable::AllowsSome(const Subject& subject, AclOperation operation, ResourceType type) const {
  if (DeniesAll(subject, operation, type)) return false;
  for (const PatternType pattern : {PatternType::kLiteral, PatternType::kPrefixed}) {
    for (const auto& [name, rules] : Of(type, pattern)) {
      Verdict verdict;
      rules.AddTo(subject, ranges_match_, &verdict);
      if ((verdict.allowed & Bit(operation)) == 0) continue;
      if (pattern != PatternType::kLiteral || name != kWildcard) AddPrefixes(subject, type, name, &verdict);
      if ((verdict.denied & Bit(operation)) == 0) return true;
    }
  }
  return false;
}

std::vector<ResourcePattern> AclTable::Resources() const {
  std::vector<ResourcePattern> all;
  for (const auto& [kind, by_name] : resources_) {
    for (const auto& [name, rules] : by_name) all.push_back({kind.first, kind.second, name});
  }
  return all;
}

std::vector<AclEntry> AclTable::EntriesOf(const ResourcePattern& resource) const {
  std::vector<AclEntry> entries;
  const ByName& by_name = Of(resource.type, resource.pattern);
  const auto found = by_name.find(resource.name);
  if (found == by_name.end()) return entries;
  entries.reserve(found->second.sorted.size());
  for (const Rule& rule : found->second.sorted) entries.push_back(rule.entry);
  return entries;
}

}  // namespace synod::broker::access
