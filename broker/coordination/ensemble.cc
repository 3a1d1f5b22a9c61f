#include "broker/coordination/ensemble.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/coordination/many_reads.h"
#include "broker/coordination/operations.h"
#include "coordinator/base/check.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/client/ensemble_client.h"
#include "coordinator/client/stream_loop.h"
#include "coordinator/client/tls_relay.h"

namespace synod::broker::coordination {
namespace {

using client::ErrorCode;
using client::ReadStrength;

// A client that the servers refused, for its version or its credentials, is not replaced in a hurry.
constexpr absl::Duration kRefusedPause = absl::Seconds(1);
constexpr absl::Duration kTlsErrorInterval = absl::Seconds(1);
constexpr absl::Duration kCalmCheckInterval = absl::Seconds(1);
constexpr absl::Duration kProbeInterval = absl::Milliseconds(250);
constexpr int kGraceGrowth = 5;
constexpr uint32_t kPage = 10'000;  // names, or about 1 MB

cluster::Value ValueOf(client::Data data, const client::Stat& stat) {
  return {std::move(data).value_or(""), stat.version, stat.czxid, stat.mzxid, stat.mtime_ms};
}

client::Error FirstDenial(const std::vector<client::ReadResult>& results) {
  for (const client::ReadResult& result : results) {
    if (result.error == ErrorCode::kNoAuth)
      return {result.error, client::Effect::kNotDone, "an ACL denies reading the cluster's znodes"};
  }
  return {};
}

cluster::Store::Values ValuesOf(client::Result<ManyResults> read) {
  if (!read.ok()) return std::nullopt;
  cluster::Store::Values values(std::in_place);
  for (client::ReadResult& one : read.value().results) {
    if (one.error == ErrorCode::kOk) {
      values->push_back(ValueOf(std::move(one.data), one.stat.value_or(client::Stat())));
    } else if (one.error == ErrorCode::kNoNode) {
      values->push_back(std::nullopt);
    } else {
      return std::nullopt;
    }
  }
  return values;
}

void LogSessionState(SessionState state) {
  switch (state) {
    case SessionState::kConnected:
      return SLOG_INFO("session with the ensemble: connected");
    case SessionState::kSuspended:
      return SLOG_WARN("session with the ensemble: suspended; reconnecting");
    case SessionState::kLost:
      return SLOG_WARN("session with the ensemble: lost; this broker cannot act as controller or group coordinator");
    case SessionState::kExpired:
      return SLOG_WARN("session with the ensemble: expired; opening a new one");
  }
}

}  // namespace

std::vector<CoordinatorTime> ReadCoordinatorClocks(const EnsembleOptions& options) {
  const absl::StatusOr<client::ServerList> servers = client::ServerList::Parse(options.servers);
  if (!servers.ok()) return {};
  client::EnsembleClient ensemble(servers->addresses, absl::Seconds(1), options.credentials, options.tls);
  const std::vector<absl::StatusOr<v1::StatusReply>> replies = ensemble.StatusOfAll();
  std::vector<CoordinatorTime> times;
  for (size_t i = 0; i < replies.size(); ++i) {
    if (replies[i].ok()) times.push_back({servers->addresses[i], replies[i]->time_ms()});
    if (absl::IsUnauthenticated(replies[i].status()) || absl::IsPermissionDenied(replies[i].status())) {
      SLOG_WARN_LIMITED("coordinator {} refuses to tell its time, so it cannot outvote a wrong clock: {}",
                        servers->addresses[i], std::string(replies[i].status().message()));
    }
  }
  return times;
}

const char* SessionStateName(SessionState state) {
  switch (state) {
    case SessionState::kConnected:
      return "connected";
    case SessionState::kSuspended:
      return "suspended";
    case SessionState::kLost:
      return "lost";
    case SessionState::kExpired:
      return "expired";
  }
  return "unknown";
}

absl::StatusOr<std::unique_ptr<Ensemble>> Ensemble::Start(EnsembleOptions options, Executor* loop,
                                                          OnSession on_session) {
  // Looked at as one text, as it stands in zookeeper.connect.
  SYNOD_RETURN_IF_ERROR(client::ServerList::Parse(options.servers + options.chroot).status());
  std::unique_ptr<Ensemble> ensemble(new Ensemble(std::move(options), loop, std::move(on_session)));
  SYNOD_RETURN_IF_ERROR(ensemble->Connect());
  ensemble->WatchTlsErrors("");
  return ensemble;
}

Ensemble::Ensemble(EnsembleOptions options, Executor* loop, OnSession on_session)
    : options_(std::move(options)), chroot_(options_.chroot), loop_(loop), on_session_(std::move(on_session)) {}

Ensemble::~Ensemble() { scope_.Cancel(); }

// Made on the loop, called on the client's thread; there only the executor is touched.
template <typename Result, typename Done>
auto Ensemble::OnLoop(Done done) {
  return [loop = loop_, done = scope_.Bind(std::move(done))](Result result) mutable {
    loop->Post([done = std::move(done), result = std::move(result)]() mutable { done(std::move(result)); });
  };
}

auto Ensemble::RefusalCheck() {
  return [report = OnLoop<std::string>([this](const std::string& reason) { OnRefused(reason); })](
             const client::Error& error) mutable {
    if (error.code == ErrorCode::kAuthFailed || error.code == ErrorCode::kNoAuth ||
        error.code == ErrorCode::kInvalidAcl)
      report(error.ToString());
  };
}

// Logged once, not for every call that fails.
void Ensemble::OnRefused(const std::string& reason) {
  if (!refusal_.ok()) return;
  refusal_ = absl::PermissionDeniedError(absl::StrCat(
      "the ensemble at ", options_.servers, " refuses this broker (", reason, "): ",
      !options_.login_advice.empty() ? options_.login_advice.c_str()
      : options_.credentials.empty() && options_.tls != nullptr
          ? "check the subject of the certificate in zookeeper.ssl.keystore.location, and that the ensemble asks for it"
      : options_.credentials.empty() ? "if it requires authentication, set synod.zookeeper.auth.file to a file that "
                                       "holds USER:PASSWORD, or for SASL add the section Client to the JAAS file"
                                     : "check the credentials in synod.zookeeper.auth.file, and that the ensemble "
                                       "accepts the scheme digest; for SASL add the section Client to the JAAS file"));
  SLOG_ERROR("{}", std::string(refusal_.message()));
}

std::string Ensemble::ConnectionErrors() const { return client_->ConnectionErrors(); }

void Ensemble::WatchTlsErrors(std::string logged) {
  loop_->PostAfter(kTlsErrorInterval, scope_.Bind([this, logged = std::move(logged)] {
    std::string errors = ConnectionErrors();
    if (errors != logged && errors.find(client::kTlsMismatch) != std::string::npos)
      SLOG_WARN_LIMITED("cannot connect to the ensemble: {}; check zookeeper.connect and zookeeper.ssl.*", errors);
    WatchTlsErrors(std::move(errors));
  }));
}

// ---- the session ----

client::ClientOptions Ensemble::ClientSettings() const {
  client::ClientOptions options;
  options.servers = options_.servers;
  options.session_timeout = options_.session_timeout;
  options.seed = options_.seed;
  options.credentials = WithBrokerMark(options_.credentials);
  options.tls_context = options_.tls;
  return options;
}

absl::Status Ensemble::Connect() {
  client::ClientOptions options = ClientSettings();
  options.disconnect_grace = grace_;
  options.on_session = [this, loop = loop_, generation = ++generation_,
                        token = scope_.token()](client::SessionState state) {
    loop->Post([this, generation, token, state] {
      if (!token.cancelled()) OnState(generation, state);
    });
  };
  SYNOD_ASSIGN_OR_RETURN(client_, client::Client::Create(std::move(options)));
  MakeChroot();
  return absl::OkStatus();
}

// First of all, so that whatever is called finds it. Only once: a chroot that somebody removed stays removed (B9).
void Ensemble::MakeChroot() {
  if (chroot_.root().empty() || chroot_made_) return;
  std::vector<client::Operation> operations = MakeNode(chroot_.root());
  SetOwner(options_.owner, chroot_, &operations);
  client_->Multi(std::move(operations),
                 OnLoop<client::Result<client::MultiOutcome>>([this](client::Result<client::MultiOutcome> result) {
                   const client::Error error = result.ok() ? result->error : result.error();
                   chroot_made_ = error.ok();
                   if (error.ok() || !refusal_.ok()) return;
                   WarnUnlessChrootExists(error);
                 }));
}

// Under a closed parent even an attempt to create an existing znode is denied.
void Ensemble::WarnUnlessChrootExists(const client::Error& error) {
  auto warn = [this, error](const client::Result<client::NodeStat>& node) {
    if (node.ok() && node.value().stat.has_value()) chroot_made_ = true;
    if (!chroot_made_) SLOG_WARN_LIMITED("cannot create the chroot {}: {}", chroot_.root(), error.ToString());
  };
  if (error.code != ErrorCode::kNoAuth) return warn(error);
  client_->Exists(chroot_.root(), ReadStrength::kLinearizable, nullptr,
                  OnLoop<client::Result<client::NodeStat>>(std::move(warn)));
}

void Ensemble::OnState(uint64_t generation, client::SessionState state) {
  if (generation != generation_ || closing_) return;
  switch (state) {
    case client::SessionState::kConnecting:
      return;
    case client::SessionState::kConnected:
      refusal_ = absl::OkStatus();
      return Tell(SessionState::kConnected);
    case client::SessionState::kSuspended:
      return Tell(SessionState::kSuspended);
    case client::SessionState::kLost:
      return Tell(SessionState::kLost);
    case client::SessionState::kExpired:
      LengthenGrace();
      Renew();
      return Tell(SessionState::kExpired);
    case client::SessionState::kClosed:
      OnRefused("the session request was rejected");
      loop_->PostAfter(kRefusedPause, scope_.Bind([this, generation] {
        if (generation != generation_ || closing_) return;
        Renew();
        Tell(SessionState::kExpired);
      }));
      return Tell(SessionState::kLost);
  }
}

void Ensemble::Renew() {
  client_.reset();
  const absl::Status status = Connect();
  SYNOD_CHECK(status.ok()) << status;  // the same options were good before
}

void Ensemble::LengthenGrace() {
  expired_at_ = client::MonotonicNow();
  const absl::Duration longer = std::min(grace_ * kGraceGrowth, options_.session_timeout);
  if (longer == grace_) return;
  SLOG_WARN("the session expired while this broker was running; raising its disconnect grace to {} ms for {}",
            absl::ToInt64Milliseconds(longer), absl::FormatDuration(options_.longer_grace_lasts));
  if (std::exchange(grace_, longer) == options_.disconnect_grace) RestoreGraceWhenCalm();
}

void Ensemble::RestoreGraceWhenCalm() {
  loop_->PostAfter(kCalmCheckInterval, scope_.Bind([this] {
    if (closing_) return;
    if (state_ != SessionState::kConnected || client::MonotonicNow() < expired_at_ + options_.longer_grace_lasts)
      return RestoreGraceWhenCalm();
    grace_ = options_.disconnect_grace;
    SLOG_INFO("reconnecting to restore the disconnect grace of {} ms", absl::ToInt64Milliseconds(grace_));
    client_->SetDisconnectGrace(grace_);
  }));
}

void Ensemble::Tell(SessionState state) {
  // While the ensemble refuses this broker, a session is lost and replaced every second. OnRefused has logged why.
  if (refusal_.ok()) LogSessionState(state);
  state_ = state;
  if (state != SessionState::kLost) unserved_since_.reset();
  if (state != SessionState::kConnected) ProbeSoon();
  if (on_session_ != nullptr) on_session_(state);
}

void Ensemble::Close(Task done) {
  closing_ = true;
  client_->Close(
      OnLoop<client::Result<int64_t>>([done = std::move(done)](const client::Result<int64_t>&) mutable { done(); }));
}

// ---- probing for a rollback ----

void Ensemble::ProbeAfterBreaks(std::vector<std::string> paths, absl::AnyInvocable<Check()> new_check) {
  probe_paths_ = std::move(paths);
  new_check_ = std::move(new_check);
}

void Ensemble::ProbeSoon() {
  probe_owed_ = true;
  if (new_check_ == nullptr || closing_ || std::exchange(probing_, true)) return;
  loop_->PostAfter(kProbeInterval, scope_.Bind([this] { Probe(); }));
}

void Ensemble::Probe() {
  if (closing_) return;
  if (!refusal_.ok() && state_ != SessionState::kConnected) return OnProbed(/*intact=*/false);
  probe_owed_ = false;
  if (prober_ == nullptr) {
    client::ClientOptions options = ClientSettings();
    options.session = false;
    absl::StatusOr<std::unique_ptr<client::Client>> created = client::Client::Create(std::move(options));
    if (!created.ok()) {
      probe_owed_ = true;
      return OnProbed(/*intact=*/false);
    }
    prober_ = *std::move(created);
  }
  ReadMany(prober_.get(), Gets(probe_paths_), ReadStrength::kLinearizable,
           OnLoop<client::Result<ManyResults>>([this, check = new_check_()](client::Result<ManyResults> read) mutable {
             probe_owed_ = probe_owed_ || !read.ok();
             if (!read.ok()) return OnProbed(/*intact=*/false);
             prober_.reset();
             const int64_t zxid = read->zxid;
             OnProbed(check(ValuesOf(std::move(read)), zxid));
           }));
}

void Ensemble::OnProbed(bool intact) {
  probing_ = false;
  if (probe_owed_ || state_ != SessionState::kConnected) ProbeSoon();
  if (!intact || closing_ || state_ != SessionState::kLost) return unserved_since_.reset();
  // Only the client knows the highest zxid that it saw, which may be a little above all that the check knows.
  const absl::Duration now = client::MonotonicNow();
  if (!unserved_since_.has_value()) unserved_since_ = now;
  if (now - *unserved_since_ < options_.session_timeout) return;
  SLOG_WARN("the ensemble serves new clients, but has not resumed this broker's session; giving it up");
  Renew();
  Tell(SessionState::kExpired);
}

// ---- the store ----

std::vector<client::ReadOperation> Ensemble::Gets(const std::vector<std::string>& paths) const {
  std::vector<client::ReadOperation> operations;
  operations.reserve(paths.size());
  for (const std::string& path : paths) operations.push_back(client::ReadOperation::Get(chroot_.Add(path)));
  return operations;
}

void Ensemble::Commit(std::vector<cluster::Write> writes, absl::AnyInvocable<void(cluster::WriteOutcome)> done) {
  const size_t count = writes.size();
  Operations operations = OperationsOf(std::move(writes), chroot_);
  SetOwner(options_.owner, chroot_, &operations.operations);
  if (options_.owner.empty()) AddDigestToRegistration(options_.credentials, chroot_, &operations.operations);
  auto answer = OnLoop<cluster::WriteOutcome>(std::move(done));
  client_->Multi(std::move(operations.operations),
                 [answer = std::move(answer), check = RefusalCheck(), write_of = std::move(operations.write_of),
                  count](const client::Result<client::MultiOutcome>& result) mutable {
                   check(result.ok() ? result->error : result.error());
                   answer(OutcomeOf(result, write_of, count));
                 });
}

void Ensemble::Read(std::vector<std::string> paths, absl::AnyInvocable<void(Values)> done) {
  ReadMany(
      client_.get(), Gets(paths), ReadStrength::kLinearizable,
      [answer = OnLoop<Values>(std::move(done)), check = RefusalCheck()](client::Result<ManyResults> read) mutable {
        check(read.ok() ? FirstDenial(read->results) : read.error());
        answer(ValuesOf(std::move(read)));
      });
}

void Ensemble::List(std::string path, bool with_data, absl::AnyInvocable<void(Children)> done) {
  client::ListOptions options;
  options.limit = kPage;
  options.with_stat = true;
  options.with_data = with_data;
  auto children = std::make_shared<Children>(std::in_place);
  client_->ListAll(
      chroot_.Add(path), std::move(options), ReadStrength::kLinearizable,
      [children](client::Listing& page) {
        for (client::ListEntry& entry : page.entries) {
          (*children)->emplace_back(std::move(entry.name),
                                    ValueOf(std::move(entry.data), entry.stat.value_or(client::Stat())));
        }
        return true;
      },
      [children, answer = OnLoop<Children>(std::move(done)),
       check = RefusalCheck()](const client::Result<int64_t>& end) mutable {
        if (!end.ok()) check(end.error());
        // One that went between two pages has none any more either.
        if (!end.ok() && end.error().code == ErrorCode::kNoNode) return answer(Children(std::in_place));
        answer(end.ok() ? std::move(*children) : Children());
      });
}

}  // namespace synod::broker::coordination
