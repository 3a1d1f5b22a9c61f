#include "broker/tools/cli/links/inventory.h"

#include <algorithm>
#include <map>
#include <ostream>
#include <set>

#include "absl/strings/str_join.h"
#include "broker/model/error_code.h"
#include "broker/tools/client/log_dirs.h"
#include "coordinator/cli/json_output.h"

namespace synod::cli {
namespace {

namespace cluster = broker::cluster;

enum class Fate : uint8_t {
  kMoved,
  kPartlyMoved,
  kPromotedEarlier,
  kInternal,
  kNotSelected,
  kExcluded,
  kFollowing,
  kNoOffsets,
  kOtherTopics,
  kShareGroup,
  kDeletedHere,
  kRecreated,
  kNotCopied,
  kHidden
};

struct FateText {
  const char* reason;  // scripts depend on it
  const char* kind = "note";
};

FateText TextOfFate(Fate fate) {
  switch (fate) {
    case Fate::kMoved:
      return {"moved"};
    case Fate::kPartlyMoved:
      return {"also has offsets in other topics"};
    case Fate::kPromotedEarlier:
      return {"promoted earlier"};
    case Fate::kInternal:
      return {"internal"};
    case Fate::kNotSelected:
      return {"not selected"};
    case Fate::kExcluded:
      return {"excluded"};
    case Fate::kFollowing:
      return {"still following"};
    case Fate::kNoOffsets:
      return {"no offsets"};
    case Fate::kOtherTopics:
      return {"offsets only in other topics"};
    case Fate::kShareGroup:
      return {"share group", "warning"};
    case Fate::kDeletedHere:
      return {"promoted earlier, and deleted here", "warning"};
    case Fate::kRecreated:
      return {"recreated at the source", "warning"};
    case Fate::kNotCopied:
      return {"not copied", "warning"};
    case Fate::kHidden:
      break;
  }
  return {"hidden from --source-config", "warning"};
}

using NamesByFate = std::map<Fate, std::vector<std::string>>;

cluster::LinkSelection SelectionWithoutExclusions(cluster::Link link) {
  link.excluded_topics.clear();
  link.excluded_groups.clear();
  return cluster::LinkSelection(link);
}

// Before Kafka 2.8, a topic has no id. It is known to be another only while it is shorter than the promoted one was.
std::set<std::string> ShorterThanPromoted(BrokerConnections& source, const StoredLink& link) {
  std::vector<std::string> unidentified;
  for (const auto& [name, topic] : link.topics) {
    if (topic.promoted && topic.source_id.empty()) unidentified.push_back(name);
  }
  std::set<std::string> shorter;
  for (const auto& [name, end] :
       AllOffsets(source, PartitionsOfTopics(source, unidentified), kafka::kLatest).value_or(Offsets())) {
    if (end < link.topics.at(name.topic).partition(name.partition).promoted_at) shorter.insert(name.topic);
  }
  return shorter;
}

NamesByFate FatesOfTopics(const LinkCommand& command, const StoredLink& link, const std::vector<std::string>& topics) {
  const cluster::LinkSelection selection(link.link), patterns = SelectionWithoutExclusions(link.link);
  const kafka::Topics& here = command.local->metadata().topics;
  const std::set<std::string> shorter = ShorterThanPromoted(*command.source, link);
  const auto fate_of = [&](const std::string& name, const kafka::Topic& topic) {
    if (std::ranges::binary_search(topics, name)) return Fate::kMoved;
    if (const auto linked = link.topics.find(name); linked != link.topics.end()) {
      if (linked->second.IsReplacedBy(IdOfTopic(topic)) || shorter.contains(name)) return Fate::kRecreated;
      if (!linked->second.promoted) return linked->second.excluded ? Fate::kExcluded : Fate::kFollowing;
      const bool kept = here.contains(name) && IdOfTopic(here.at(name)) == linked->second.id;
      return kept ? Fate::kPromotedEarlier : Fate::kDeletedHere;
    }
    if (name.starts_with("__")) return Fate::kInternal;
    if (!patterns.HasTopic(name)) return Fate::kNotSelected;
    return selection.HasTopic(name) ? Fate::kNotCopied : Fate::kExcluded;
  };
  NamesByFate fates;
  for (const auto& [name, topic] : command.source->metadata().topics) fates[fate_of(name, topic)].push_back(name);
  return fates;
}

NamesByFate FatesOfGroups(const StoredLink& link, const ReadingGroups& groups) {
  const cluster::LinkSelection selection(link.link), patterns = SelectionWithoutExclusions(link.link);
  const auto fate_of = [&](const std::string& name, const ReadingGroup& group) {
    if (!patterns.HasGroup(name)) return Fate::kNotSelected;
    if (!selection.HasGroup(name)) return Fate::kExcluded;
    if (group.share) return Fate::kShareGroup;
    if (group.offsets.empty()) return group.reads_others ? Fate::kOtherTopics : Fate::kNoOffsets;
    return group.reads_others ? Fate::kPartlyMoved : Fate::kMoved;
  };
  NamesByFate fates;
  for (const auto& [name, group] : groups) fates[fate_of(name, group)].push_back(name);
  return fates;
}

// Metadata leaves them out, but the log directories have them. With that permission, ListGroups leaves nothing out.
absl::StatusOr<std::vector<std::string>> HiddenTopics(BrokerConnections& source) {
  const auto describe = [](int32_t, kafka::KafkaConnection& to) { return kafka::DescribeLogDirs(to); };
  std::set<std::string> unlisted;
  for (const auto& [id, usage] : source.AskEach(OnlineBrokers(source), describe)) {
    SYNOD_RETURN_IF_ERROR(usage.status());
    // Before 3.2, that is how Kafka refuses.
    if (usage->directories.empty()) return absl::PermissionDeniedError("the log directories are not shown");
    for (const kafka::LogDir& directory : usage->directories) {
      for (const auto& [name, size] : directory.replicas) {
        if (!source.metadata().topics.contains(name.topic)) unlisted.insert(name.topic);
      }
    }
  }
  return DeniedTopics(source, {unlisted.begin(), unlisted.end()});
}

void SayFates(const LinkCommand& command, const char* resource, const NamesByFate& fates) {
  for (const auto& [fate, names] : fates) {
    const auto [reason, kind] = TextOfFate(fate);
    const bool moved = fate == Fate::kMoved || fate == Fate::kPartlyMoved;
    const std::string shown = SomeNames(names);
    const std::string message = absl::StrCat(Counted(names.size(), resource), moved ? " to move" : " not moved",
                                             fate == Fate::kMoved ? "" : absl::StrCat(" (", reason, ")"), ": ", shown);
    if (!command.env.settings.json) {
      command.Say(kind, message + (shown == absl::StrJoin(names, ", ") ? "" : "; --json lists all"));
      continue;
    }
    command.env.io.out << JsonText({{"kind", kind},
                                    {"message", message},
                                    {"resource", resource},
                                    {"moved", moved},
                                    {"reason", reason},
                                    {"names", names}})
                       << std::endl;
  }
}

}  // namespace

absl::Status CheckSourceTopics(LinkCommand& command, const StoredLink& link, const std::vector<std::string>& topics) {
  const kafka::Topics& at_source = command.source->metadata().topics;
  std::vector<std::string> gone;
  for (const std::string& name : topics) {
    if (!link.topics.contains(name))
      return absl::FailedPreconditionError("topic " + name + " was deleted here, or has left the link");
    if (!at_source.contains(name) || link.topics.at(name).IsReplacedBy(IdOfTopic(at_source.at(name))))
      gone.push_back(name);
  }
  SYNOD_RETURN_IF_ERROR(command.CheckTopicsAreVisible(topics));
  if (!gone.empty())
    return absl::FailedPreconditionError("these topics were deleted at the source, and perhaps created again: " +
                                         SomeNames(gone) + "; use `synod link failover` for them");
  if (!command.options.topics.empty() || link.link.ended) return absl::OkStatus();
  const cluster::LinkSelection selection(link.link);
  NamesByFate fates = FatesOfTopics(command, link, topics);
  // Without an id, nothing shows that the source's topic is the one that was promoted.
  std::erase_if(fates[Fate::kDeletedHere],
                [&link](const std::string& name) { return !link.topics.at(name).source_id.empty(); });
  if (!fates[Fate::kFollowing].empty())
    return absl::FailedPreconditionError("the link has begun to copy new topics: " +
                                         SomeNames(fates[Fate::kFollowing]));
  for (const auto& [fate, problem] :
       {std::pair(Fate::kRecreated, "were created again since they were copied; delete them here to copy the new ones"),
        std::pair(Fate::kDeletedHere, "were deleted here after their promotion; see `synod link describe`"),
        std::pair(
            Fate::kNotCopied,
            "are new or not copied; see `synod link describe`, and check that the link's user may describe them")}) {
    std::erase_if(fates[fate], [&selection](const std::string& name) { return !selection.HasTopic(name); });
    if (fates[fate].empty()) continue;
    return absl::FailedPreconditionError(absl::StrCat("the source's topics ", SomeNames(fates[fate]), " ", problem,
                                                      ". To leave them behind, exclude them with `synod link alter`, "
                                                      "or name the topics to promote"));
  }
  return absl::OkStatus();
}

void SayInventory(LinkCommand& command, const StoredLink& link, const std::vector<std::string>& topics,
                  const ReadingGroups& groups) {
  NamesByFate fates = FatesOfTopics(command, link, topics);
  const absl::StatusOr<std::vector<std::string>> hidden = HiddenTopics(*command.source);
  for (const std::string& name : hidden.value_or(std::vector<std::string>()))
    fates[name.starts_with("__") ? Fate::kInternal : Fate::kHidden].push_back(name);
  SayFates(command, "topic", fates);
  SayFates(command, "group", FatesOfGroups(link, groups));
  std::vector<std::string> shared, streams;
  for (const auto& [name, group] : groups) {
    if (group.share) shared.push_back(name);
    if (group.streams) streams.push_back(name);
  }
  if (!streams.empty())
    command.Say("warning", "Synod lacks group.protocol=streams, so only the offsets of these groups move: " +
                               SomeNames(streams) + "; start their applications with group.protocol=classic");
  if (!shared.empty()) command.Say("warning", UncopiedShareGroups(shared));
  if (!hidden.ok())
    command.Say("warning", absl::StrCat("the source may have more topics and groups, which --source-config may not "
                                        "describe; finding them needs Describe on the cluster (",
                                        hidden.status().message(), ")"));
  for (const cluster::LinkFault& fault : link.report.faults) {
    if (fault.reason == cluster::kLinkStranded) command.Say("warning", fault.ToString());
  }
}

}  // namespace synod::cli
