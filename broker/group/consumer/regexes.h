// The topic regexes of consumer groups: which are accepted, and which topics they match.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "broker/cluster/cluster_image.h"
#include "broker/group/consumer/roster.h"

namespace re2 {
class RE2;
}  // namespace re2

namespace synod::broker::group {

// Why a member of this group cannot subscribe to `regex`; empty: it can.
std::string RegexProblem(const std::string& regex, const Roster& roster);

// A few compiled regexes for all groups of a broker, because each may take megabytes.
class RegexCache {
 public:
  // Valid until the next call. Adds the work of compiling (work_slices.h) to `work`.
  const re2::RE2& Compile(const std::string& regex, size_t* work);

 private:
  std::map<std::string, std::shared_ptr<const re2::RE2>> compiled_;
};

// The topics that a group's regexes match. Each name is matched once.
class RegexMatches {
 public:
  // Both outlive it.
  RegexMatches(const cluster::ClusterImage* image, RegexCache* cache) : image_(image), cache_(cache) {}

  // Matches names for one slice at most, and adds that to `work`. Null: some are left; call it again.
  const std::set<std::string>* Match(const std::string& regex, size_t* work);
  // Adds the topics that match, and those that have not been tested yet.
  void AddPossibleMatches(const std::string& regex, std::set<std::string>* topics) const;
  // These topics were created, changed or deleted.
  void OnTopics(const std::set<std::string>& names);
  // Forgets the regexes that no member uses.
  void Prune(const Roster& roster);

 private:
  struct Entry {
    std::set<std::string> matches;
    std::set<std::string> untested;
  };

  const cluster::ClusterImage* const image_;
  RegexCache* const cache_;
  std::map<std::string, Entry> entries_;
};

}  // namespace synod::broker::group
