#include "coordinator/server/inspect/inspector.h"

#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/recognized_words.h"
#include "coordinator/base/server_number.h"
#include "coordinator/base/task_scope.h"
#include "coordinator/base/znode_path.h"
#include "coordinator/runtime/audit/record.h"
#include "coordinator/server/inspect/health.h"
#include "coordinator/server/inspect/limits.h"
#include "coordinator/server/inspect/local_answers.h"
#include "coordinator/server/inspect/merge.h"
#include "coordinator/server/inspect/metric_history.h"
#include "coordinator/server/inspect/overview.h"
#include "coordinator/server/inspect/peer_queries.h"
#include "coordinator/server/service/admin/audit_records.h"
#include "coordinator/server/service/admin/inspection.h"
#include "coordinator/server/service/service.h"

namespace synod::inspect {
namespace {

constexpr uint32_t kRowsDefault = 20;
constexpr uint32_t kRowsMax = 100;
constexpr uint32_t kSessionPageDefault = 100;
constexpr size_t kEphemeralPageMax = 1000;
constexpr size_t kEphemeralPageBytesMax = 1 << 20;
constexpr size_t kPathBytesMax = 16 << 10;
// The peers' history is copied this often even if nobody looks, so that it outlives them.
constexpr int kCopyIntervalSeconds = 2;

absl::Status CheckLimit(uint32_t limit, uint32_t max) {
  if (limit <= max) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat("the limit is ", limit, "; use at most ", max));
}

absl::Status CheckPath(const std::string& path) {
  if (path.size() > kPathBytesMax)
    return absl::InvalidArgumentError(
        absl::StrCat("the path has ", path.size(), " bytes; use at most ", kPathBytesMax));
  const std::string_view problem = PathProblem(path);
  if (problem.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat("invalid path \"", Printable(path), "\": ", Sv(problem)));
}

absl::Status UnknownOrder(int order) {
  return absl::InvalidArgumentError(absl::StrCat("the order ", order, " is unknown; see inspection.proto"));
}

absl::Status ReadDenied(const std::string& path) {
  return absl::PermissionDeniedError(
      absl::StrCat("no READ permission for ", Printable(path), "; authenticate as a user who has it"));
}

std::string SessionName(SessionId session) { return absl::StrCat("session 0x", absl::Hex(session.value())); }

absl::Status NoSuchSession(SessionId session) {
  return absl::NotFoundError(absl::StrCat(SessionName(session), " does not exist; it may have ended already"));
}

absl::Status StatusOfExpiry(service::ExpireResult result, SessionId session) {
  switch (result) {
    case service::ExpireResult::kExpired:
      return absl::OkStatus();
    case service::ExpireResult::kNoSession:
      return NoSuchSession(session);
    case service::ExpireResult::kMirroring:
      return absl::FailedPreconditionError(absl::StrCat(
          SessionName(session), " was not expired: sessions belong to ZooKeeper until the migration has finished"));
    case service::ExpireResult::kUnavailable:
      return absl::UnavailableError(absl::StrCat(SessionName(session), " was not expired: this server has ",
                                                 kNoQuorumWords, ", or is overloaded or stopping; try again"));
    case service::ExpireResult::kUnknown:
      break;
  }
  return absl::DeadlineExceededError(
      absl::StrCat("the expiry of ", SessionName(session), " was not confirmed; check whether it still exists"));
}

using Finished = absl::AnyInvocable<void(absl::Status)>;

template <typename Reply>
Finished WithEmptyReply(Done<Reply> done) {
  return [done = std::move(done)](const absl::Status& status) mutable { status.ok() ? done(Reply()) : done(status); };
}

absl::Status StatusOfLimitChange(const absl::Status& status) {
  if (absl::IsUnavailable(status)) return absl::DeadlineExceededError(status.message());
  // Callers take ResourceExhausted for a reason to try again.
  return absl::IsResourceExhausted(status) ? absl::FailedPreconditionError(status.message()) : status;
}

// The identities to which the ACLs apply.
access::IdentitySet AclIdentities(Caller caller) {
  if (caller.administrator) return {{"super", ""}};
  return std::move(caller.identities);
}

}  // namespace

struct Inspector::Impl {
  explicit Impl(InspectorDependencies dependencies) : deps(std::move(dependencies)) {}

  // Asks all servers, and gives `done` what `merge` makes of their answers.
  template <typename Reply, typename Merge>
  void Gather(const v1::PeerQuery& query, Done<Reply> done, Merge merge) {
    peers.Ask(query, [done = std::move(done),
                      merge = std::move(merge)](const absl::StatusOr<const Answers*>& answers) mutable {
      if (!answers.ok()) return done(answers.status());
      done(merge(**answers));
    });
  }

  template <typename Rows>
  void HidePaths(const Caller& caller, Rows* rows) const {
    if (caller.administrator) return;
    for (auto& row : *rows) {
      if (row.has_path() && !inspection.MaySee(caller.identities, row.path())) row.clear_path();
    }
  }

  // D9
  absl::Status CheckTreeLoaded() const {
    const service::ServerStatus status = deps.service->Status();
    return status.unloaded ? absl::UnavailableError(status.refusal) : absl::OkStatus();
  }

  // Runs `change` once the record is synced to the audit log, and writes it again with the result.
  void Audited(audit::Record record, absl::AnyInvocable<void(Finished)> change, Finished done);
  void ChangeLimits(const access::LimitChange& change, bool must_exist, Finished done);

  PeerQueries::Dependencies PeerDependencies();
  v1::PeerAnswer Answer(const v1::PeerQuery& query);
  void OnRoleChange(const consensus::RoleChange& change);
  void ScheduleSample();
  static v1::PeerQuery HistoryQuery();
  void ImportHistory(const Answers& answers);

  const InspectorDependencies deps;
  const Clock& clock = *deps.clock;
  service::Inspection& inspection = deps.service->inspection();
  const uint32_t self = ServerNumber(deps.service->Status().server);
  HistoryStore history{self, clock.Monotonic(), clock.WallMillis()};
  std::optional<absl::Duration> imported_round;  // by when it was asked
  int samples_until_copy = 1;
  Term leader_term;  // the last in which a leader was known
  std::optional<absl::Duration> leaderless_since = clock.Monotonic();
  PeerQueries peers{PeerDependencies()};
  TaskScope scope;
};

PeerQueries::Dependencies Inspector::Impl::PeerDependencies() {
  PeerQueries::Dependencies out;
  out.loop = deps.loop;
  out.clock = deps.clock;
  out.self = self;
  out.servers = [this] {
    std::vector<uint32_t> servers;
    for (const v1::PeerState::Member& member : KnownMembers(*deps.service)) servers.push_back(member.id());
    return servers;
  };
  out.send = [this](ServerId to, std::string_view bytes) { return inspection.Send(to, bytes); };
  out.answer = [this](const v1::PeerQuery& query) { return Answer(query); };
  out.adapt = [this](uint32_t server, v1::PeerQuery* query) {
    if (query->has_history_seconds()) query->set_history_seconds(history.SecondsNeeded(server));
  };
  return out;
}

v1::PeerAnswer Inspector::Impl::Answer(const v1::PeerQuery& query) {
  const absl::Duration now = clock.Monotonic();
  v1::PeerAnswer answer;
  switch (query.kind_case()) {
    case v1::PeerQuery::kState:
      *answer.mutable_state() = LocalState(deps, now - leaderless_since.value_or(now));
      break;
    case v1::PeerQuery::kHistorySeconds:
      *answer.mutable_history() = history.Export(now, query.history_seconds());
      break;
    case v1::PeerQuery::kLoad:
      *answer.mutable_load() = LocalLoad(inspection, query.load());
      break;
    case v1::PeerQuery::kSlow:
      *answer.mutable_slow() = LocalSlow(deps.slow());
      break;
    case v1::PeerQuery::kSessions:
      *answer.mutable_sessions() = LocalConnections(inspection, query.sessions());
      break;
    case v1::PeerQuery::kWatchers:
      *answer.mutable_watchers() = LocalWatchers(inspection, query.watchers());
      break;
    case v1::PeerQuery::kLimits:
      *answer.mutable_limits() = LocalLimits(deps.service->tenants().Usage(), deps.service->SharedResources());
      break;
    case v1::PeerQuery::KIND_NOT_SET:
      break;
  }
  return answer;
}

void Inspector::Impl::OnRoleChange(const consensus::RoleChange& change) {
  const absl::Duration now = clock.Monotonic();
  if (change.leader == ServerId(0)) {
    leaderless_since = leaderless_since.value_or(now);
    return;
  }
  leaderless_since.reset();
  const Term before = std::exchange(leader_term, change.term);
  // The first leader that a follower finds after its start may have been elected long ago.
  if (before != change.term && (before != Term(0) || change.role == consensus::Role::kLeader))
    history.NoteElection(now, change.term.value(), ServerNumber(change.leader));
}

void Inspector::Impl::ScheduleSample() {
  const auto sample = [this] {
    const service::ServiceStats stats = deps.service->Stats();
    history.Sample(clock.Monotonic(), clock.WallMillis(), stats.read_latency, stats.write_latency);
    if (--samples_until_copy == 0) {
      samples_until_copy = kCopyIntervalSeconds;
      peers.Ask(HistoryQuery(), [this](const absl::StatusOr<const Answers*>& answers) {
        if (answers.ok()) ImportHistory(**answers);
      });
    }
    ScheduleSample();
  };
  // A little late, so that the wall clock has certainly reached the next second.
  deps.loop->PostAfter(absl::Milliseconds(1002 - clock.WallMillis() % 1000), scope.Bind(sample));
}

// The number of seconds is set for each peer when it is sent.
v1::PeerQuery Inspector::Impl::HistoryQuery() {
  v1::PeerQuery query;
  query.set_history_seconds(0);
  return query;
}

void Inspector::Impl::ImportHistory(const Answers& answers) {
  if (std::exchange(imported_round, answers.asked_at) == answers.asked_at) return;
  for (const auto& [server, received] : answers.received) {
    const absl::Duration round_trip = received.at - answers.asked_at;
    // After a longer time it is not known to which seconds the samples belong.
    if (server != self && round_trip < absl::Seconds(1))
      history.Import(server, received.answer.history(), answers.asked_at + round_trip / 2);
  }
}

void Inspector::Impl::Audited(audit::Record record, absl::AnyInvocable<void(Finished)> change, Finished done) {
  audit::Sink* const sink = deps.service->audit();
  if (sink == nullptr) return change(std::move(done));
  Finished finish = [sink, record, done = std::move(done)](const absl::Status& status) mutable {
    record.result = status.ok() ? audit::Result::kSuccess : audit::Result::kFailure;
    if (absl::IsDeadlineExceeded(status)) record.result = audit::Result::kInvoked;  // the outcome is unknown
    if (!status.ok()) record.detail = std::string(status.message());
    sink->Write(record);
    done(status);
  };
  auto start = scope.Bind([change = std::move(change), finish = std::move(finish)](const absl::Status& synced) mutable {
    // Not Unavailable, which means that there is no quorum.
    if (!synced.ok()) return finish(absl::FailedPreconditionError(synced.message()));
    change(std::move(finish));
  });
  sink->WriteSynced(std::move(record),
                    [loop = deps.loop, start = std::move(start)](const absl::Status& synced) mutable {
                      loop->Post([synced, start = std::move(start)]() mutable { start(synced); });
                    });
}

// An empty change goes first. It brings this server up to date, and if it fails, nothing has been changed.
void Inspector::Impl::ChangeLimits(const access::LimitChange& change, bool must_exist, Finished done) {
  auto proceed = [service = deps.service, change, must_exist,
                  done = std::move(done)](const absl::Status& caught_up) mutable {
    const std::string& name = change.subject.name;
    if (!caught_up.ok()) {
      return done(absl::UnavailableError(absl::StrCat("the limits of ", name, " were not changed: this server has ",
                                                      kNoQuorumWords, ", or serves no clients; try again")));
    }
    if (must_exist && !service->tenants().limits().subjects().contains(name))
      return done(absl::NotFoundError(absl::StrCat(name, " has no limits; `synod limit list` shows who has")));
    service->ChangeLimits(
        change, [done = std::move(done)](const absl::Status& status) mutable { done(StatusOfLimitChange(status)); });
  };
  deps.service->ChangeLimits({{change.subject.name}}, std::move(proceed));
}

Inspector::Inspector(InspectorDependencies dependencies) : impl_(std::make_unique<Impl>(std::move(dependencies))) {
  Impl* const impl = impl_.get();
  impl->inspection.SetReceiver([impl](ServerId from, std::string_view bytes) { impl->peers.OnMessage(from, bytes); });
  impl->inspection.SetRoleObserver([impl](const consensus::RoleChange& change) { impl->OnRoleChange(change); });
  impl->ScheduleSample();
}

Inspector::~Inspector() {
  impl_->inspection.SetReceiver(nullptr);
  impl_->inspection.SetRoleObserver(nullptr);
}

void Inspector::Stop() { impl_->peers.Stop(); }

void Inspector::Overview(Done<v1::OverviewReply> done, std::string chroot) {
  v1::PeerQuery query;
  query.set_state(true);
  impl_->Gather(query, std::move(done), [this, chroot = std::move(chroot)](const Answers& answers) {
    v1::OverviewReply reply = OverviewOf(impl_->self, answers);
    AddBackupWarning(backup_records::WarningOf(impl_->inspection.Backups(chroot), impl_->clock.WallMillis()), &reply);
    return reply;
  });
}

void Inspector::History(int64_t since_ms, Done<v1::HistoryReply> done) {
  impl_->Gather(Impl::HistoryQuery(), std::move(done), [this, since_ms](const Answers& answers) {
    impl_->ImportHistory(answers);
    std::vector<uint32_t> live;
    live.reserve(answers.received.size());
    for (const auto& [server, received] : answers.received) live.push_back(server);
    v1::HistoryReply reply = impl_->history.Merge(since_ms, live);
    answers.ListMissing(&reply);
    return reply;
  });
}

void Inspector::Load(Caller caller, const v1::LoadRequest& request, Done<v1::LoadReply> done) {
  if (const absl::Status status = CheckLimit(request.limit(), kRowsMax); !status.ok()) return done(status);
  if (!v1::LoadOrder_IsValid(request.by())) return done(UnknownOrder(request.by()));
  v1::PeerQuery query;
  query.set_load(request.by());
  const size_t limit = request.limit() == 0 ? kRowsDefault : request.limit();
  impl_->Gather(query, std::move(done),
                [this, caller = std::move(caller), order = request.by(), limit](const Answers& answers) {
                  v1::LoadReply reply = MergeLoad(answers, order, limit);
                  impl_->HidePaths(caller, reply.mutable_paths());
                  return reply;
                });
}

void Inspector::Subtrees(Caller caller, const v1::SubtreesRequest& request, Done<v1::SubtreesReply> done) {
  const std::string path = request.path().empty() ? "/" : request.path();
  if (const absl::Status status = CheckLimit(request.limit(), kRowsMax); !status.ok()) return done(status);
  if (const absl::Status status = CheckPath(path); !status.ok()) return done(status);
  if (!v1::SubtreeOrder_IsValid(request.by())) return done(UnknownOrder(request.by()));
  if (const absl::Status status = impl_->CheckTreeLoaded(); !status.ok()) return done(status);
  const auto shared = std::make_shared<Done<v1::SubtreesReply>>(std::move(done));
  const auto finish = [shared, path](const service::SubtreeList& list) {
    if (list.error == tree::Error::kNoAuth) return (*shared)(ReadDenied(path));
    if (list.error != tree::Error::kOk)
      return (*shared)(absl::NotFoundError(absl::StrCat("the znode ", Printable(path), " does not exist")));
    v1::SubtreesReply reply;
    reply.set_complete(list.complete);
    for (const service::SubtreeSize& subtree : list.subtrees) {
      v1::SubtreeSize* row = reply.add_subtrees();
      row->set_path(subtree.path);
      row->set_znodes(subtree.znodes);
      row->set_bytes(subtree.bytes);
    }
    (*shared)(std::move(reply));
  };
  const auto order =
      request.by() == v1::SUBTREE_ORDER_BYTES ? service::SubtreeOrder::kBytes : service::SubtreeOrder::kZnodes;
  const size_t limit = request.limit() == 0 ? kRowsDefault : request.limit();
  if (!impl_->inspection.LargestSubtrees(AclIdentities(std::move(caller)), path, order, limit, finish))
    (*shared)(absl::ResourceExhaustedError("too many scans of the tree are running; try again"));
}

void Inspector::Slow(Caller caller, Done<v1::SlowReply> done) {
  v1::PeerQuery query;
  query.set_slow(true);
  impl_->Gather(query, std::move(done), [this, caller = std::move(caller)](const Answers& answers) {
    v1::SlowReply reply = MergeSlow(answers);
    impl_->HidePaths(caller, reply.mutable_operations());
    return reply;
  });
}

void Inspector::ListSessions(const v1::ListSessionsRequest& request, Done<v1::ListSessionsReply> done) {
  if (const absl::Status status = CheckLimit(request.limit(), kSessionPageMax); !status.ok()) return done(status);
  if (const absl::Status status = impl_->CheckTreeLoaded(); !status.ok()) return done(status);
  std::optional<SessionId> after;
  if (request.after() != 0) after = SessionId(static_cast<int64_t>(request.after()));
  const service::SessionPage page =
      impl_->inspection.Sessions(after, request.limit() == 0 ? kSessionPageDefault : request.limit());
  v1::ListSessionsReply reply;
  reply.set_total(page.total);
  v1::PeerQuery query;
  v1::PeerQuery::SessionIds* ids = query.mutable_sessions();
  for (const service::SessionInfo& session : page.sessions) {
    *reply.add_sessions() = SessionInfoOf(session);
    ids->add_ids(static_cast<uint64_t>(session.id.value()));
  }
  if (page.more && !page.sessions.empty()) reply.set_next(static_cast<uint64_t>(page.sessions.back().id.value()));
  impl_->Gather(query, std::move(done), [reply = std::move(reply)](const Answers& answers) mutable {
    AddConnections(answers, {reply.mutable_sessions()->pointer_begin(), reply.mutable_sessions()->pointer_end()});
    answers.ListMissing(&reply);
    return std::move(reply);
  });
}

void Inspector::GetSession(Caller caller, const v1::GetSessionRequest& request, Done<v1::GetSessionReply> done) {
  if (const absl::Status status = impl_->CheckTreeLoaded(); !status.ok()) return done(status);
  const SessionId id(static_cast<int64_t>(request.id()));
  const std::optional<service::SessionInfo> session = impl_->inspection.FindSession(id);
  if (!session) return done(NoSuchSession(id));
  v1::GetSessionReply reply;
  *reply.mutable_session() = SessionInfoOf(*session);
  const service::EphemeralPage page =
      impl_->inspection.Ephemerals(AclIdentities(std::move(caller)), id, request.after(), kEphemeralPageMax);
  if (!page.next.empty()) reply.set_next(page.next);
  size_t bytes = 0;
  for (const std::string& path : page.paths) {
    if (bytes >= kEphemeralPageBytesMax) {
      reply.set_next(*reply.ephemeral_paths().rbegin());
      break;
    }
    bytes += path.size();
    reply.add_ephemeral_paths(path);
  }
  v1::PeerQuery query;
  query.mutable_sessions()->add_ids(request.id());
  impl_->Gather(query, std::move(done), [reply = std::move(reply)](const Answers& answers) mutable {
    AddConnections(answers, {reply.mutable_session()});
    return std::move(reply);
  });
}

void Inspector::Watchers(Caller caller, const std::string& path, Done<v1::WatchersReply> done) {
  if (const absl::Status status = CheckPath(path); !status.ok()) return done(status);
  if (const absl::Status status = impl_->CheckTreeLoaded(); !status.ok()) return done(status);
  if (!impl_->inspection.MayRead(AclIdentities(std::move(caller)), path)) return done(ReadDenied(path));
  v1::PeerQuery query;
  query.set_watchers(path);
  impl_->Gather(query, std::move(done), &MergeWatchers);
}

void Inspector::ExpireSession(Caller caller, SessionId session, Done<v1::ExpireSessionReply> done) {
  const access::IdentitySet identities = std::move(caller.identities);
  audit::Record record = service::AuditRecord("expireSession", audit::Result::kInvoked, identities);
  record.resource = SessionName(session);
  const auto expire = [this, session](Finished finish) {
    impl_->inspection.Expire(session, [session, finish = std::move(finish)](service::ExpireResult result) mutable {
      finish(StatusOfExpiry(result, session));
    });
  };
  impl_->Audited(std::move(record), expire, WithEmptyReply(std::move(done)));
}

void Inspector::ListLimits(Done<v1::ListLimitsReply> done) {
  if (const absl::Status status = impl_->CheckTreeLoaded(); !status.ok()) return done(status);
  v1::PeerQuery query;
  query.set_limits(true);
  impl_->Gather(query, std::move(done), [this](const Answers& answers) {
    return MergeLimits(impl_->deps.service->tenants().limits(), answers);
  });
}

void Inspector::SetLimits(const Caller& caller, const v1::SetLimitsRequest& request, Done<v1::SetLimitsReply> done) {
  const absl::StatusOr<access::LimitChange> change = LimitChangeOf(request);
  if (!change.ok()) return done(change.status());
  const bool deletes = request.remove_all();
  audit::Record record =
      service::AuditRecord(deletes ? "deleteLimits" : "setLimits", audit::Result::kInvoked, caller.identities);
  record.resource = change->subject.name;
  if (!deletes) record.detail = LimitChangeText(*change);
  impl_->Audited(
      std::move(record),
      [this, change = *change, deletes](Finished finish) { impl_->ChangeLimits(change, deletes, std::move(finish)); },
      WithEmptyReply(std::move(done)));
}

}  // namespace synod::inspect
