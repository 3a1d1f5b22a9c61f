// The verbs of `synod link`: their arguments, their connections, and delete and unfence.
#include "broker/tools/cli/links/link_command.h"

#include <algorithm>
#include <utility>

#include "broker/cluster/links/link_rules.h"
#include "broker/tools/cli/broker_access.h"
#include "broker/tools/cli/commands.h"
#include "broker/tools/cli/ensemble_access.h"
#include "broker/tools/cli/links/fence.h"
#include "broker/tools/cli/links/queries.h"
#include "broker/tools/client/call.h"
#include "coordinator/base/units.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/progress.h"

namespace synod::cli {
namespace {

namespace cluster = broker::cluster;

enum LinkNeeds : uint8_t { kLinkReads = 0, kLinkWrites = 1, kLinkBrokers = 2, kLinkSource = 4, kLinkAll = 7 };

// Before release 0.6, which also brought dead letters, only a link's znodes keep its fences from being copied.
absl::Status CheckFencesStayHidden(LinkStore& store, const StoredLink& link) {
  if (std::ranges::none_of(link.topics, [](const auto& entry) { return entry.second.fenced; })) return absl::OkStatus();
  SYNOD_ASSIGN_OR_RETURN(const bool upgraded, store.HasFeature(cluster::kDeadLettersFeature));
  if (upgraded) return absl::OkStatus();
  SYNOD_ASSIGN_OR_RETURN(const auto links, store.ReadAll());
  for (const auto& [name, other] : links) {
    if (name != link.name && other.link.acls && !other.link.ended &&
        other.link.source_cluster == link.link.source_cluster)
      return absl::FailedPreconditionError(
          absl::StrCat("link ", name,
                       " copies the source's ACLs, and would copy the fence; promote it or upgrade all brokers first"));
  }
  return absl::OkStatus();
}

absl::Status DeleteLink(LinkCommand& command) {
  const auto read_unused = [&command]() -> absl::StatusOr<StoredLink> {
    SYNOD_ASSIGN_OR_RETURN(StoredLink link, command.ReadLink());
    SYNOD_RETURN_IF_ERROR(CheckFencesStayHidden(command.store, link));
    if (link.Following().empty()) return link;
    return absl::FailedPreconditionError("these topics still follow the link: " + SomeNames(link.Following()) +
                                         "; use `synod link promote` or `failover` first");
  };
  SYNOD_RETURN_IF_ERROR(read_unused().status());
  // From here on the controller adds no topic.
  SYNOD_RETURN_IF_ERROR(
      command.store.Change(command.options.name, {}, nullptr, [](cluster::Link* link) { link->ended = true; }));
  SYNOD_ASSIGN_OR_RETURN(const StoredLink link, read_unused());
  for (const cluster::LinkFault& fault : link.report.faults) command.Say("warning", fault.ToString());
  int64_t promoted = 0;
  for (const auto& [name, topic] : link.topics) promoted += std::max<int64_t>(std::ssize(topic.partitions), 1);
  if (link.report.watched < promoted)
    command.Say("warning", absl::StrCat("the source has lately answered for ", link.report.watched, " of ", promoted,
                                        " promoted partitions, so it may have records that were not copied"));
  SYNOD_RETURN_IF_ERROR(command.store.Delete(link));
  command.Say("done", "Deleted link " + link.name + ". Its topics stay, and so does a fence at the source.");
  return absl::OkStatus();
}

// A setting goes with its topic, but an ACL stays.
absl::Status UnfenceDeletedTopics(BrokerConnections& source, const std::vector<std::string>& topics) {
  SYNOD_ASSIGN_OR_RETURN(kafka::Acls fences, source.AskAny([](kafka::KafkaConnection& to) {
    return kafka::DescribeAcls(to, FenceAclOf(std::nullopt));
  }));
  if (fences.outcome.error_code == Code(broker::ErrorCode::kSecurityDisabled)) return absl::OkStatus();
  if (fences.outcome.error_code != 0) return kafka::Refusal("cannot list the source's ACLs", fences.outcome.error_code);
  std::erase_if(fences.acls, [&topics](const KafkaAcl& acl) { return !std::ranges::binary_search(topics, *acl.name); });
  absl::Status status;
  if (!fences.acls.empty()) DeleteKafkaAcls(source, fences.acls, &status);
  return status;
}

absl::Status UnfenceLink(LinkCommand& command) {
  const LinkOptions& o = command.options;
  SYNOD_ASSIGN_OR_RETURN(const StoredLink link, command.ReadLink());
  SYNOD_RETURN_IF_ERROR(link.Select(o.topics).status());
  const kafka::Topics& at_source = command.source->metadata().topics;
  std::vector<std::string> topics, present, deleted;
  for (const auto& [name, topic] : link.topics) {
    if (!topic.fenced || (!o.topics.empty() && std::ranges::count(o.topics, name) == 0)) continue;
    if (topic.promoted && !o.force)
      return absl::FailedPreconditionError(
          "topic " + name +
          " is promoted, so both clusters would accept writes; add --force if its producers go back to the source");
    topics.push_back(name);
    (at_source.contains(name) && !topic.IsReplacedBy(IdOfTopic(at_source.at(name))) ? present : deleted)
        .push_back(name);
  }
  if (topics.empty()) {
    command.Say("done",
                "The link has set no such fence. That of a deleted link must be removed by hand: an ACL that denies "
                "Write to User:*, or synod.read.only.");
    return absl::OkStatus();
  }
  SYNOD_RETURN_IF_ERROR(command.CheckTopicsAreVisible(deleted));
  if (!present.empty()) {
    SYNOD_ASSIGN_OR_RETURN(const SourceFence fence, SourceFence::Choose(command.source.get(), present));
    SYNOD_ASSIGN_OR_RETURN(const std::vector<std::string> following, fence.Following());
    if (!following.empty())
      return absl::FailedPreconditionError(
          "these topics follow a link at the source, so they would stay read-only: " + SomeNames(following) +
          "; run an interrupted `synod link reverse` again, or run `synod link list` there");
    SYNOD_RETURN_IF_ERROR(fence.Set(false));
  }
  if (!deleted.empty()) SYNOD_RETURN_IF_ERROR(UnfenceDeletedTopics(*command.source, deleted));
  SYNOD_RETURN_IF_ERROR(command.store.Change(o.name, topics, [](StoredLink::Topic* topic, auto*) {
    topic->fenced = false;
    return absl::OkStatus();
  }));
  if (!deleted.empty())
    command.Say("done", "The source no longer lists the topics that were fenced as " + SomeNames(deleted) +
                            ", and has no fence ACL for them.");
  if (!present.empty()) command.Say("done", "Writable at the source again: " + SomeNames(present) + ".");
  if (link.link.paused)
    command.Say("warning",
                absl::StrCat("link ", link.name,
                             " is paused, so it does not notice writes at the source; run `synod link resume ",
                             link.name, "`"));
  return absl::OkStatus();
}

int RunLinkVerb(Environment& env, const LinkOptions& o, uint8_t needs, absl::Status (*action)(LinkCommand&)) {
  if (const absl::Status patterns = cluster::LinkSelection(o.link).status(); !patterns.ok())
    return env.UsageError(std::string(patterns.message()));
  if (action == &AlterLink) {
    if (!o.changes_throttle && o.topic_change.empty() && o.group_change.empty())
      return env.UsageError("give --throttle, or an option that adds or excludes topics or groups");
    if (!o.source_config.empty()) needs = kLinkAll;
  }
  if (action == &PromoteLink || action == &ReverseLink || action == &RewindLink)
    env.settings.timeout = TimeoutWithin(o.wait, env.settings.timeout);
  const EnsembleAccess ensemble =
      ConnectToEnsemble(env, (needs & kLinkWrites) != 0 ? EnsembleUse::kChange : EnsembleUse::kRead);
  client::BlockingClient* const client = ensemble.client;
  if (client == nullptr) return ensemble.code;
  LinkCommand command{env, o, LinkStore(client)};
  if ((needs & kLinkSource) != 0) {
    const auto security = kafka::ReadSecurity(o.source_config);
    if (!security.ok()) return env.UsageError(absl::StrCat("--source-config: ", security.status().message()));
    if ((*security)->bootstrap_servers.empty())
      return env.UsageError(o.source_config + " must name the source in bootstrap.servers");
    command.source = std::make_unique<BrokerConnections>((*security)->bootstrap_servers, *security,
                                                         env.settings.timeout, "the source's broker");
    if (const absl::Status read = command.source->Refresh(); !read.ok())
      return env.Fail({read.code(), absl::StrCat("the source: ", read.message())});
  }
  if ((needs & kLinkBrokers) != 0) {
    BrokerAccess access = ConnectToBrokers(env);
    if (access.brokers == nullptr) return access.code;
    command.local = std::move(access.brokers);
    if (const absl::Status read = command.local->Refresh(); !read.ok()) return env.Fail(read);
  }
  const absl::Status status = action(command);
  if (status.ok()) return kExitOk;
  return env.interrupted() ? env.Interrupted("run the command again to go on") : env.Fail(status);
}

// It may be repeated. CLI11 would take "[ab]" for a list if it filled the vector itself.
void AddLinkPatterns(CLI::App* verb, const std::string& name, std::vector<std::string>* patterns,
                     const std::string& description) {
  const auto take = [patterns](std::string& text) -> std::string {
    patterns->push_back(text);
    return text.empty() ? "the pattern is empty"
                        : std::string(cluster::LinkSelection(cluster::Link{.topics = text}).status().message());
  };
  verb->add_option(name)->description(description)->type_name("REGEX")->take_all()->check(CLI::Validator(take, ""));
}

void AddSelectionChange(CLI::App* verb, const std::string& kind, SelectionChange* change, const char* exclusion) {
  AddLinkPatterns(verb, "--add-" + kind, &change->add, "Also copy the " + kind + " whose whole names match");
  AddLinkPatterns(verb, "--exclude-" + kind, &change->exclude, exclusion);
  AddLinkPatterns(verb, "--stop-excluding-" + kind, &change->stop_excluding, "Remove an exclusion, given as it was");
}

CLI::Option* AddLinkThrottle(CLI::App* verb, int64_t* rate) {
  const auto parse = [rate](std::string& text) {
    *rate = text == "none" ? 0 : ParseByteRate(text).value_or(-1);
    return *rate > 0 || text == "none" ? "" : "\"" + text + "\" is not a rate such as 50M, or none";
  };
  return verb->add_option("--throttle")
      ->description("Bytes a second that each broker may copy, such as 50M, or none")
      ->type_name("RATE")
      ->check(CLI::Validator(parse, ""));
}

}  // namespace

absl::StatusOr<StoredLink> LinkCommand::ReadLink() {
  SYNOD_ASSIGN_OR_RETURN(StoredLink link, store.Read(options.name));
  if (source == nullptr || source->metadata().cluster_id == link.link.source_cluster) return link;
  return absl::FailedPreconditionError(absl::StrCat(options.source_config, " leads to cluster ",
                                                    source->metadata().cluster_id, ", but the link's source is ",
                                                    link.link.source_cluster));
}

absl::Status LinkCommand::CheckTopicsAreVisible(const std::vector<std::string>& topics) const {
  for (BrokerConnections* const brokers : {local.get(), source.get()}) {
    if (brokers == nullptr) continue;
    std::vector<std::string> unlisted = topics;
    std::erase_if(unlisted, [brokers](const std::string& name) { return brokers->metadata().topics.contains(name); });
    SYNOD_ASSIGN_OR_RETURN(const std::vector<std::string> denied, DeniedTopics(*brokers, unlisted));
    if (denied.empty()) continue;
    if (brokers == local.get())
      return absl::PermissionDeniedError("you may not describe these topics here: " + SomeNames(denied) +
                                         "; run the command as an administrator");
    return absl::PermissionDeniedError("--source-config may not describe these topics at the source: " +
                                       SomeNames(denied) + "; give its user the link's rights");
  }
  return absl::OkStatus();
}

void AddLink(CLI::App& app, Environment& env, Run& run) {
  CLI::App* link =
      app.add_subcommand("link", "Copy topics from Kafka or another Synod cluster with exact offsets, and switch over");
  link->require_subcommand(1);
  link->footer(
      "Run it against the cluster that holds the copy.\n"
      "Examples:\n  synod link create old --topics '.*' --source-config old.properties --check\n  synod link describe "
      "old\n"
      "  synod link promote old --source-config admin.properties --execute");
  const auto o = std::make_shared<LinkOptions>();
  const CLI::Validator is_name(
      [](std::string& text) -> std::string {
        return cluster::IsLinkName(text) ? "" : "use up to 100 letters, digits, '-' and '_'";
      },
      "");
  const auto add = [&](const char* name, uint8_t needs, absl::Status (*action)(LinkCommand&), const char* description) {
    CLI::App* verb = link->add_subcommand(name, description);
    if (action != &ListLinks) verb->add_option("NAME", o->name, "Name of the link")->required()->check(is_name);
    if ((needs & kLinkSource) != 0)
      verb->add_option("--source-config", o->source_config,
                       "Kafka client properties for the source, with bootstrap.servers")
          ->type_name("FILE")
          ->required();
    return verb->callback([=, &env, &run] { run = [=, &env] { return RunLinkVerb(env, *o, needs, action); }; });
  };
  CLI::App* create = add("create", kLinkAll, &CreateLink, "Check the source, and start copying its topics");
  create->add_option("--topics", o->link.topics, "Regular expression for whole topic names")
      ->type_name("REGEX")
      ->required();
  create->add_option("--groups", o->link.groups, "The same for the groups whose offsets are copied; default: all")
      ->type_name("REGEX");
  AddLinkPatterns(create, "--exclude-topics", &o->link.excluded_topics, "Leave out these topics; may be repeated");
  AddLinkPatterns(create, "--exclude-groups", &o->link.excluded_groups, "Leave out these groups; may be repeated");
  create->add_flag("--acls", o->link.acls, "Make all ACLs of topics, groups and transactional IDs those of the source");
  create->add_option("--replication-factor", o->link.replication_factor, "Of new topics; default: the source's")
      ->check(CLI::Range(1, INT16_MAX).description(""));
  AddLinkThrottle(create, &o->link.throttle);
  create->add_flag("--attach", o->attach, "Make existing topics follow the source, which was copied from them");
  create->add_flag("--check", o->check, "Only print what would not be copied, or would behave differently");
  create->add_flag("-f,--force", o->force, "Create the link although the check finds errors");
  add("list", kLinkReads, &ListLinks, "List the links with their lag");
  CLI::App* describe = add("describe", kLinkReads, &DescribeLink, "Print a link's state, topics, lag and faults");
  describe->add_option("TOPIC", o->topics, "Default: all topics of the link");
  describe->add_flag("--partitions", o->partitions,
                     "Also each partition. A lag of - is unknown, and >=N is a lower bound");
  describe->add_flag("--groups", o->groups,
                     "Also the groups' offsets at the source and here, as the link last saw them");
  CLI::App* alter = add("alter", kLinkWrites, &AlterLink, "Add or exclude topics and groups, or change the throttle");
  AddSelectionChange(alter, "topics", &o->topic_change, "Stop copying these topics; their copies stay, read-only");
  AddSelectionChange(alter, "groups", &o->group_change, "Stop copying these groups; their offsets stay");
  AddLinkThrottle(alter, &o->link.throttle)->each([o](const std::string&) { o->changes_throttle = true; });
  alter->add_option("--source-config", o->source_config, "Check the added topics at the source, as create does")
      ->type_name("FILE");
  alter->add_flag("--check", o->check, "Only print what would happen");
  alter->add_flag("-f,--force", o->force, "Change the link although the check finds errors");
  add("pause", kLinkWrites, &PauseLink, "Stop copying records, topics, offsets and ACLs; the topics stay read-only");
  add("resume", kLinkWrites, &ResumeLink, "Continue a paused link");
  CLI::App* promote = add("promote", kLinkAll, &PromoteLink,
                          "Fence the source, wait until both sides are equal, and make the topics writable");
  promote->add_flag("--fenced", o->fenced, "Set no fence, because you have stopped the source's producers");
  CLI::App* reverse = add("reverse", kLinkAll, &ReverseLink,
                          "Exchange the roles of two Synod sites: promote the link, and make its source follow");
  reverse->add_option("NEW_NAME", o->new_name, "Name of the link that the source gets")->required()->check(is_name);
  Settings& ensemble = o->source_ensemble;
  reverse->add_option("--source-servers", ensemble.servers, "The source's coordinators, with its brokers' chroot")
      ->required();
  reverse->add_option("--source-auth-file", ensemble.auth_files, "As --auth-file, for them")->allow_extra_args(false);
  reverse->add_option("--source-cacert", ensemble.tls.cacert, "As --cacert, for them");
  reverse->add_option("--source-cert", ensemble.tls.cert, "As --cert, for them");
  reverse->add_option("--source-client-config", ensemble.tls.client_config, "As --client-config, for them");
  for (CLI::App* verb : {promote, reverse}) {
    verb->add_flag("--active-groups", o->active_groups,
                   "Accept groups with members at the source; they read some records again");
    verb->add_flag("-f,--force", o->force, "Accept groups that continue at a later offset here than at the source");
    verb->add_option("--max-lag", o->max_lag, "Refuse if the copy is more records behind; default: 1000000");
    AddTimeOption(verb, "--settle", &o->settle, "How long the source must not grow");
    AddTimeOption(verb, "--wait", &o->wait, "Give up after this time");
  }
  CLI::App* failover = add("failover", kLinkWrites | kLinkBrokers, &FailOverLink,
                           "Make the topics writable without the source; uncopied records are lost");
  failover->add_flag("-f,--force", o->force, "Also stale topics, which may hold deleted keys");
  CLI::App* rewind = add("rewind", kLinkAll, &RewindLink,
                         "Repair diverged and stale partitions: cut what the source lacks, or copy them again");
  AddTimeOption(rewind, "--wait", &o->wait, "Wait this long for leaders to compare the logs, and to cut them");
  CLI::App* unfence =
      add("unfence", kLinkWrites | kLinkSource, &UnfenceLink, "Remove the fence that promote has set at the source");
  unfence->add_flag("-f,--force", o->force, "Also for topics that are writable here");
  add("delete", kLinkWrites, &DeleteLink, "Delete a link that no topic follows; its topics stay");
  for (CLI::App* verb : {promote, reverse, failover})
    verb->add_flag("--producers-restarted", o->producers_restarted,
                   "Confirm that the producers whose ids may clash with copied ones have been restarted");
  for (CLI::App* verb : {promote, reverse, failover, rewind})
    verb->add_flag("--execute", o->execute, "Do it; otherwise only the plan is printed");
  for (CLI::App* verb : {promote, failover, rewind, unfence})
    verb->add_option("TOPIC", o->topics, "Default: all topics of the link");
}

}  // namespace synod::cli
