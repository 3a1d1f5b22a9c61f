// The znodes of links and of their topics (docs/internals/formats/link_znodes.md).
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "broker/model/ids.h"

namespace synod::broker::cluster {

// A linked partition's own leader epoch stays about this far above the source's (C2).
inline constexpr int32_t kLinkEpochGap = 1000;
// TransactionTable takes markers for committed if over 1,024 others follow, and two appends can be unreplicated.
inline constexpr int kMarkersPerAppend = 500;
// No real source exceeds these, and they leave room to count on.
inline constexpr LeaderEpoch kSourceEpochMax{3 << 29};
inline constexpr int64_t kSourceOffsetMax = int64_t{1} << 62;

struct Link {
  std::string source_cluster;  // its id
  std::string topics;          // regular expressions
  std::string groups;
  // Regular expressions for names that the two above match, and that are not copied.
  std::vector<std::string> excluded_topics = {}, excluded_groups = {};
  bool paused = false;  // nothing is copied
  bool acls = false;
  bool ended = false;              // it was promoted as a whole, so it adds no topics and copies no ACLs
  int32_t replication_factor = 0;  // 0: the source's, as far as there are brokers
  int64_t throttle = 0;            // bytes a second for each broker; 0: no limit
  int32_t version = -1;            // of the znode, which every command changes
};

struct LinkedPartition {
  // It has diverged or was attached. Copying waits for proof that the source has its last batch.
  bool unconfirmed = false;
  bool stale = false;      // it may have missed a tombstone or marker
  int64_t current_ms = 0;  // it has all that the source had at this time; kept for compacted topics
  // The operator's permit to truncate a log that ends in this epoch (C3).
  LeaderEpoch rewind_epoch = kNoEpoch;
  int64_t rewind_offset = -1;
  int64_t promoted_at = -1;  // an offset
  // The operator's permit to set aside a log that was begun before this leader epoch, and to copy it again (C3).
  LeaderEpoch restart_epoch = kNoEpoch;
  // Set by a failover, and removed by the leader when it has corrected `promoted_at`. The partition's own records have
  // this leader epoch or a later one.
  LeaderEpoch failover_epoch = kNoEpoch;
  int64_t aborted_from = -1;  // the first offset of a copied transaction that the failover has aborted
  // `promoted_at` holds until either site loses records. An unclean election here begins an epoch after the first of
  // these. The second is that of the last copied batch, which then ends earlier at the source.
  LeaderEpoch promoted_epoch = kNoEpoch, copied_epoch = kNoEpoch;
  bool operator==(const LinkedPartition&) const = default;
};

// Without a link, it is a topic that `synod topic restore` fills. Then `since_ms` is the time of the restore point, and
// `source_id` names what is restored from it.
struct LinkedTopic {
  std::string link;
  std::string name;
  TopicId source_id;  // empty before Kafka 2.8
  bool promoted = false;
  bool fenced = false;  // `promote` has set a fence at the source, or was about to
  LeaderEpoch epoch_floor;
  int64_t since_ms = 0;  // when copying began; 0: it was attached
  std::map<int32_t, LinkedPartition> partitions;
  int32_t version = -1;  // of the znode
  // When delete.retention.ms was last raised, a partition that was current before this time was too far behind for the
  // former value. The higher one brings no tombstone back.
  int64_t stale_before_ms = 0;

  bool restoring() const { return link.empty() && since_ms > 0; }
  // Why a change is refused; `remedy` is for a topic that has a link.
  std::string Refusal(const std::string& remedy) const {
    return restoring() ? "the topic is being restored; finish `synod topic restore` first"
                       : "the topic follows link " + link + "; " + remedy;
  }
  LinkedPartition partition(int32_t index) const {
    return partitions.contains(index) ? partitions.at(index) : LinkedPartition();
  }
  // What a failover stores for a partition (C7). It cannot know where copying stops, so the leader corrects `end`.
  LinkedPartition AfterFailover(int32_t index, int64_t end, LeaderEpoch leader_epoch) const;
  // Whether a topic of the source with this id is another than the one that was copied.
  bool IsReplacedBy(const TopicId& id) const { return !source_id.empty() && !id.empty() && id != source_id; }
};

// It is also a part of a file name.
bool IsLinkName(std::string_view name);
std::string LinkPath(const std::string& name);
std::string LinkedTopicPath(const TopicId& id);

std::string EncodeLink(const Link& link);
absl::StatusOr<Link> DecodeLink(std::string_view data, int32_t version);
std::string EncodeLinkedTopic(const LinkedTopic& topic);
absl::StatusOr<LinkedTopic> DecodeLinkedTopic(std::string_view data, int32_t version);

}  // namespace synod::broker::cluster
