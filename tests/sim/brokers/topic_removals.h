// The last phases of a broker simulation: a topic's znodes are removed and put back (B9), and the topic is deleted and
// undeleted (B30).
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "tests/sim/brokers/run_parts.h"

namespace synod::sim {

inline constexpr char kRemovedTopic[] = "beta";

// Create it before the topic. Both phases need a quiet cluster whose brokers all run.
class TopicRemovals {
 public:
  TopicRemovals(const RunParts& parts, Random* random);

  // One broker is down when the znodes disappear, or restarts while they are missing. No record or offset may be lost.
  void RemoveAndRestoreZnodes();
  // The brokers' part of `synod topic undelete`, with a power cut. Every replica must keep its records.
  void DeleteAndRelabel();

 private:
  void BackUp(const std::vector<broker::cluster::ZnodeChange>& changes);
  void CommitAsOperator(const std::vector<broker::cluster::Write>& writes, const std::function<bool()>& done);

  const RunParts parts_;
  RunLoop& loop_;
  ClusterJudge::Brokers& brokers_;
  Random& random_;
  std::map<std::string, std::string> backup_;  // the last content of the topic's znodes
};

}  // namespace synod::sim
