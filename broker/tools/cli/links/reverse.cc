// link reverse: promotes a link, and makes its source follow this cluster (C7).
#include <algorithm>
#include <utility>

#include "broker/cluster/features.h"
#include "broker/cluster/links/link_rules.h"
#include "broker/cluster/znode_layout.h"
#include "broker/tools/cli/ensemble_access.h"
#include "broker/tools/cli/links/link_command.h"
#include "broker/tools/cli/links/queries.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/base/system_clock.h"
#include "coordinator/cli/waiting.h"

namespace synod::cli {
namespace {

namespace cluster = broker::cluster;

absl::Status AtSource(const absl::Status& status) {
  return status.ok() ? status : absl::Status(status.code(), absl::StrCat("at the source: ", status.message()));
}

// Its progress is in the znodes of the two links, so it can be interrupted and run again:
//   1. The new link is created without topics and groups, and shows that the source's brokers reach this cluster.
//   2. The old link is promoted.
//   3. The old link is paused, or it would report the records that the source now copies from here as stranded.
//   4. The source's topics are attached to the new link, which gets the old one's settings with the last of them.
//   5. The old link is deleted.
class Reversal {
 public:
  Reversal(LinkCommand* command, client::BlockingClient* source_ensemble)
      : command_(*command), o_(command->options), there_(source_ensemble) {}

  absl::Status Run() {
    SYNOD_RETURN_IF_ERROR(CheckSites());
    absl::StatusOr<StoredLink> old = command_.ReadLink();
    absl::StatusOr<StoredLink> begun = there_.Read(o_.new_name);
    if (!begun.ok() && !absl::IsNotFound(begun.status())) return AtSource(begun.status());
    const bool leads_here = begun.ok() && begun->link.source_cluster == command_.local->metadata().cluster_id;
    if (absl::IsNotFound(old.status()) && leads_here && !IsEmpty(*begun)) return AwaitCopying();
    SYNOD_RETURN_IF_ERROR(old.status());
    const bool attached = leads_here && IsPromoted(*old) && begun->link.topics == old->link.topics;
    if (begun.ok() && !attached && !(leads_here && IsEmpty(*begun)))
      return absl::AlreadyExistsError("the source already has a link " + o_.new_name + "; choose another name");
    if (!attached) SYNOD_RETURN_IF_ERROR(CheckTopics(*old, begun.value_or(StoredLink())));

    command_.Say("plan", absl::StrCat("Promote link ", o_.name, ", and replace it with link ", o_.new_name,
                                      " at the source, whose brokers need ", o_.new_name, ".properties."));
    WarnOfOwnTopics(*old);
    if (!o_.execute) {
      if (!IsPromoted(*old)) return PromoteLink(command_);
      command_.Say("plan", "It is promoted already. Nothing was changed; add --execute to do the rest.");
      return absl::OkStatus();
    }
    const int64_t began_ms = SystemClock().WallMillis();
    if (!IsPromoted(*old) || !begun.ok()) SYNOD_RETURN_IF_ERROR(ProbeAndPromote(*old, begun.ok()));
    absl::Status status = command_.store.Change(o_.name, {}, nullptr, [](cluster::Link* link) { link->paused = true; });
    if (status.ok() && !attached) status = Attach(old->Following(), began_ms);
    if (status.ok()) status = DeleteOldLink();
    if (status.ok()) return AwaitCopying();
    return absl::FailedPreconditionError(absl::StrCat(
        status.message(), ". The topics are writable here, and may have no second site yet. Run the command again"));
  }

 private:
  static bool IsEmpty(const StoredLink& link) { return link.link.topics.empty() && link.link.groups.empty(); }
  static bool IsPromoted(const StoredLink& link) { return link.link.ended && link.Following().empty(); }

  absl::Status CheckSites() {
    const absl::Status same = CheckSameCluster(there_.ensemble(), command_.source->metadata());
    if (absl::IsFailedPrecondition(same) || absl::IsPermissionDenied(same))
      return absl::FailedPreconditionError(absl::StrCat(
          "cannot confirm that the brokers of ", o_.source_config, " use the ensemble ", o_.source_ensemble.servers,
          "; give --source-servers their zookeeper.connect with its chroot, and the source's credentials"));
    SYNOD_RETURN_IF_ERROR(AtSource(same));
    SYNOD_ASSIGN_OR_RETURN(const bool here, command_.store.HasFeature(cluster::kLinkChangesFeature));
    SYNOD_ASSIGN_OR_RETURN(const bool there, there_.HasFeature(cluster::kLinkChangesFeature));
    if (here && there) return absl::OkStatus();
    return absl::FailedPreconditionError(
        absl::StrCat(here ? "the source" : "this cluster", " lacks the feature link.changes; upgrade all its brokers"));
  }

  // The old link's settings, and those of its topics that both clusters still have and `begun` lacks.
  StoredLink NewLink(const StoredLink& old, const StoredLink& begun) const {
    StoredLink link{o_.new_name, old.link};
    link.link.source_cluster = command_.local->metadata().cluster_id;
    link.link.ended = link.link.paused = false;
    link.link.replication_factor = 0;
    const kafka::Topics &here = command_.local->metadata().topics, &there = command_.source->metadata().topics;
    for (const auto& [name, topic] : old.topics) {
      if (begun.topics.contains(name)) continue;
      if (here.contains(name) && there.contains(name) && IdOfTopic(here.at(name)) == topic.id &&
          !topic.IsReplacedBy(IdOfTopic(there.at(name))))
        link.topics[name] = AttachedTopic(o_.new_name, name, there.at(name), here.at(name));
    }
    return link;
  }

  void WarnOfOwnTopics(const StoredLink& old) const {
    const cluster::LinkSelection selection(old.link);
    std::vector<std::string> own;
    for (const auto& [name, topic] : command_.local->metadata().topics) {
      if (selection.HasTopic(name) && !command_.source->metadata().topics.contains(name)) own.push_back(name);
    }
    if (!own.empty())
      command_.Say("warning",
                   "the new link also copies these topics, which the source lacks or has deleted: " + SomeNames(own));
  }

  // The source's ends in the promoted topics.
  absl::StatusOr<Offsets> EndsAtSource(const StoredLink& old, const StoredLink& link) const {
    std::vector<std::string> promoted;
    for (const auto& [name, topic] : link.topics) {
      if (old.topics.at(name).promoted) promoted.push_back(name);
    }
    return AllOffsets(*command_.source, PartitionsOfTopics(*command_.source, promoted), kafka::kLatest);
  }

  absl::Status CheckTopics(const StoredLink& old, const StoredLink& begun) {
    std::vector<std::string> names;
    for (const auto& [name, topic] : old.topics) {
      names.push_back(name);
      if (topic.excluded)
        return absl::FailedPreconditionError("topic " + name + " is excluded, and its copy here is incomplete; " +
                                             "delete the copy, or stop excluding it with `synod link alter`");
    }
    SYNOD_RETURN_IF_ERROR(command_.CheckTopicsAreVisible(names));
    const StoredLink link = NewLink(old, begun);
    SYNOD_RETURN_IF_ERROR(AtSource(CheckOtherLinks(there_, link)));
    SYNOD_ASSIGN_OR_RETURN(const Offsets ends, EndsAtSource(old, link));
    for (const auto& [name, end] : ends) {
      if (end == old.topics.at(name.topic).partition(name.partition).promoted_at) continue;
      return absl::FailedPreconditionError(
          absl::StrCat(name.ToString(), " is writable here, and the source, which ends at offset ", end,
                       ", may have records that were not copied; see docs/links.md#failover-and-return"));
    }
    return absl::OkStatus();
  }

  // Until `pending` returns an empty text for the new link.
  template <typename Pending>
  absl::Status Await(const Pending& pending) {
    const auto overdue = [this](const std::string& why) {
      return absl::FailedPreconditionError(absl::StrCat("after --wait ", absl::FormatDuration(o_.wait), ": ", why));
    };
    return WaitUntilClear(command_.env, {o_.wait, overdue}, [&](const Interrupts&) -> absl::StatusOr<std::string> {
      SYNOD_ASSIGN_OR_RETURN(const StoredLink link, there_.Read(o_.new_name));
      if (!link.report.faults.empty()) return absl::FailedPreconditionError(link.report.faults.front().ToString());
      return pending(link);
    });
  }

  // What the brokers still report of an earlier link of that name would be taken for the new one's.
  absl::Status AwaitOldReports() {
    const auto overdue = [](const std::string& why) { return absl::UnavailableError(why + "; see `synod health`"); };
    return WaitUntilClear(command_.env, {o_.wait, overdue}, [&](const Interrupts&) -> absl::StatusOr<std::string> {
      SYNOD_ASSIGN_OR_RETURN(const auto nodes, there_.Children(cluster::kLinkReportsPath));
      cluster::LinkReports reports = {{o_.new_name, {}}};
      for (const auto& [id, address] : command_.source->metadata().brokers) {
        const auto node = std::ranges::find(nodes, absl::StrCat(id), &client::ListEntry::name);
        if (node != nodes.end()) cluster::AddLinkReports(node->data.value_or(""), &reports);
      }
      return reports[o_.new_name].brokers == 0 ? "" : "a broker still reports on a deleted link " + o_.new_name;
    });
  }

  absl::Status ProbeAndPromote(const StoredLink& old, bool exists) {
    if (!exists) {
      SYNOD_RETURN_IF_ERROR(AtSource(AwaitOldReports()));
      const StoredLink empty{o_.new_name, {.source_cluster = command_.local->metadata().cluster_id}};
      SYNOD_RETURN_IF_ERROR(AtSource(there_.Create(empty)));
    }
    const auto brokers = std::ssize(command_.source->metadata().brokers);
    absl::Status status = Await([brokers](const StoredLink& link) {
      if (link.report.brokers < brokers) return "a broker has not reported";
      return link.report.connected ? "" : "its controller has not reached this cluster";
    });
    if (!status.ok()) {
      status = {status.code(), absl::StrCat("the source cannot follow this cluster with ", o_.new_name,
                                            ".properties: ", status.message(), ". Nothing was changed")};
    } else {
      command_.Say("step", "The source's brokers reach this cluster.");
      if (!IsPromoted(old)) status = PromoteLink(command_);
    }
    // An empty link that stays behind is shown as a fault, and the next run uses it.
    if (const auto empty = there_.Read(o_.new_name); !status.ok() && empty.ok() && empty->topics.empty())
      there_.Delete(*empty).IgnoreError();
    return status;
  }

  // `just_promoted`: the source had all of their records at `began_ms` or later.
  absl::Status Attach(const std::vector<std::string>& just_promoted, int64_t began_ms) {
    SYNOD_RETURN_IF_ERROR(command_.local->Refresh());
    SYNOD_RETURN_IF_ERROR(AtSource(command_.source->Refresh()));
    SYNOD_ASSIGN_OR_RETURN(const StoredLink old, command_.ReadLink());
    SYNOD_ASSIGN_OR_RETURN(const StoredLink begun, there_.Read(o_.new_name));
    StoredLink link = NewLink(old, begun);
    link.link.version = begun.link.version;
    SYNOD_ASSIGN_OR_RETURN(const Offsets ends, EndsAtSource(old, link));
    for (const auto& [name, end] : ends) {
      // The promotion has compared the logs, so they need no batch in common now.
      if (end == old.topics.at(name.topic).partition(name.partition).promoted_at)
        link.topics.at(name.topic).partitions[name.partition] = {
            .current_ms = std::ranges::binary_search(just_promoted, name.topic) ? began_ms : 0};
    }
    SYNOD_RETURN_IF_ERROR(AtSource(there_.Create(link)));
    command_.Say("step", absl::StrCat("Link ", o_.new_name, " has ",
                                      Counted(link.topics.size() + begun.topics.size(), "topic"), " at the source."));
    return absl::OkStatus();
  }

  absl::Status DeleteOldLink() {
    SYNOD_ASSIGN_OR_RETURN(const StoredLink old, command_.ReadLink());
    return command_.store.Delete(old);
  }

  absl::Status AwaitCopying() {
    const absl::Status status = Await([this](const StoredLink& link) {
      const auto partitions = std::ssize(PartitionsOfTopics(*command_.source, link.Following()));
      const bool known =
          link.report.partitions >= partitions && link.report.leaderless == 0 && !link.report.lag.at_least;
      return known ? "" : "some partitions have yet to fetch from this cluster";
    });
    if (!status.ok()) {
      return absl::FailedPreconditionError(absl::StrCat(
          "the topics are writable here, but link ", o_.new_name, " at the former source does not copy all of them (",
          status.message(), "); run `synod link describe ", o_.new_name, "` there"));
    }
    command_.Say("done", absl::StrCat("This cluster is the active site, and the former source copies it with link ",
                                      o_.new_name, ". Restart the applications here."));
    return absl::OkStatus();
  }

  LinkCommand& command_;
  const LinkOptions& o_;
  LinkStore there_;
};

}  // namespace

absl::Status ReverseLink(LinkCommand& command) {
  // This cluster's credentials are not sent to the other one.
  Settings settings = command.options.source_ensemble;
  settings.timeout = command.env.settings.timeout;
  settings.session_timeout = command.env.settings.session_timeout;
  settings.json = command.env.settings.json;
  Environment source(std::move(settings), command.env.io);
  client::BlockingClient* const ensemble = source.Session();
  if (ensemble == nullptr) return absl::InvalidArgumentError("correct the options that begin with --source-");
  return Reversal(&command, ensemble).Run();
}

}  // namespace synod::cli
