#include "coordinator/cli/migration/migrate_target.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/migration/convert/convert.h"

namespace synod::cli {
namespace {

constexpr absl::Duration kMigrateConnectTimeout = absl::Seconds(3);
constexpr absl::Duration kMigrateRetryDelay = absl::Milliseconds(50);

}  // namespace

MigrateTarget::MigrateTarget(Environment* env, std::vector<std::string> addresses,
                             std::vector<client::Credential> credentials, Interrupts* interrupts)
    : timeout_(env->settings.timeout),
      addresses_(std::move(addresses)),
      credentials_(std::move(credentials)),
      interrupts_(*interrupts),
      backups_(env, addresses_, credentials_, interrupts),
      loop_([] { return absl::InfiniteDuration(); }, env->tls()) {}

absl::Status MigrateTarget::CheckOneEnsemble() {
  SYNOD_ASSIGN_OR_RETURN(const BackupClient::Servers servers, backups_.FindServers());
  if (!servers.mixed) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "--servers names coordinators of different ensembles; see `synod ensemble status`, and list those of one");
}

void MigrateTarget::AddCredentials(google::protobuf::RepeatedPtrField<v1::OperatorCredential>* out) const {
  for (const client::Credential& credential : credentials_) {
    v1::OperatorCredential* added = out->Add();
    added->set_scheme(credential.scheme);
    added->set_credential(credential.credential);
  }
}

void MigrateTarget::Send(const std::string& method, const google::protobuf::MessageLite& request) {
  auto promise = std::make_shared<std::promise<client::CallOutcome>>();
  call_ = promise->get_future();
  loop_.Post([this, server = addresses_[server_], method, bytes = request.SerializeAsString(), promise] {
    loop_.Call(
        server, "/synod.v1.Migration/" + method, bytes, std::min(timeout_, kMigrateConnectTimeout), timeout_,
        [promise](client::CallOutcome outcome) { promise->set_value(std::move(outcome)); },
        client::StreamLoop::Limit::kSilence);
  });
}

std::optional<absl::Status> MigrateTarget::Await(absl::Duration timeout, google::protobuf::MessageLite* reply) {
  if (call_.wait_for(absl::ToChronoMicroseconds(timeout)) != std::future_status::ready) return std::nullopt;
  const client::CallOutcome outcome = call_.get();
  const absl::Status& status = outcome.status;
  const std::string& server = addresses_[server_];
  if (status.ok()) {
    denials_ = 0;
    return reply->ParseFromString(outcome.reply) ? status : absl::InternalError(server + " sent a malformed message");
  }
  if (absl::IsUnimplemented(status))
    return absl::UnimplementedError(server + " cannot mirror ZooKeeper; upgrade all coordinators of the ensemble");
  // gRPC's own limit, unlike a lack of memory or disk space, does not pass.
  if (absl::IsResourceExhausted(status) && absl::StrContains(status.message(), "larger than max")) return status;
  // Each server has its own administrator token, so a denial is final only once all have given one.
  const bool denied = absl::IsPermissionDenied(status) || absl::IsUnauthenticated(status);
  const bool temporary = denied ? ++denials_ < addresses_.size()
                                : absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status) ||
                                      absl::IsCancelled(status) || absl::IsResourceExhausted(status);
  if (!temporary) return status;
  if (!denied) denials_ = 0;
  server_ = (server_ + 1) % addresses_.size();
  return absl::UnavailableError(
      absl::StrCat(server, ": ", absl::IsDeadlineExceeded(status) ? "no response in time" : status.message()));
}

absl::Status MigrateTarget::CallOnce(const std::string& method, const google::protobuf::MessageLite& request,
                                     google::protobuf::MessageLite* reply) {
  Send(method, request);
  while (true) {
    if (std::optional<absl::Status> status = Await(absl::Milliseconds(100), reply)) return *std::move(status);
    if (interrupts_.interrupted()) return absl::CancelledError("interrupted");
  }
}

absl::Status MigrateTarget::Call(const std::string& method, const google::protobuf::MessageLite& request,
                                 google::protobuf::MessageLite* reply) {
  const absl::Duration deadline = client::MonotonicNow() + timeout_;
  std::vector<std::string> errors;
  while (true) {
    absl::Status status = CallOnce(method, request, reply);
    if (!absl::IsUnavailable(status)) return status;
    errors.emplace_back(status.message());
    if (errors.size() % addresses_.size() != 0) continue;
    if (client::MonotonicNow() >= deadline)
      return absl::UnavailableError("Synod is unavailable: " + JoinServerErrors(errors));
    interrupts_.WaitFor(kMigrateRetryDelay);
    if (interrupts_.interrupted()) return absl::CancelledError("interrupted");
  }
}

// Begin would be refused too, but only after ZooKeeper has sent a snapshot, and --check never calls it.
absl::Status MigrateTarget::CheckReleases(const v1::DescribeMirrorRequest& request) {
  const size_t answered = server_;
  for (size_t other = 0; other < addresses_.size(); ++other) {
    if (other == answered) continue;
    server_ = other;
    v1::DescribeMirrorReply reply;
    absl::Status status = CallOnce("Describe", request, &reply);
    if (absl::IsUnimplemented(status) || absl::IsCancelled(status)) return status;
  }
  server_ = answered;
  denials_ = 0;
  return absl::OkStatus();
}

absl::StatusOr<v1::DescribeMirrorReply> MigrateTarget::Describe() {
  v1::DescribeMirrorRequest request;
  AddCredentials(request.mutable_credentials());
  v1::DescribeMirrorReply reply;
  SYNOD_RETURN_IF_ERROR(Call("Describe", request, &reply));
  if (reply.state().phase() == v1::MirrorState::PHASE_NONE && !std::exchange(releases_checked_, true))
    SYNOD_RETURN_IF_ERROR(CheckReleases(request));
  return reply;
}

absl::StatusOr<v1::MirrorState> MigrateTarget::Begin(const std::string& source) {
  v1::BeginMirrorRequest request;
  AddCredentials(request.mutable_credentials());
  request.set_source(source);
  request.set_caller(caller_);
  v1::MirrorState state;
  SYNOD_RETURN_IF_ERROR(Call("Begin", request, &state));
  return state;
}

absl::StatusOr<v1::MirrorState> MigrateTarget::Finish(v1::FinishMirrorRequest request) {
  AddCredentials(request.mutable_credentials());
  v1::MirrorState state;
  SYNOD_RETURN_IF_ERROR(Call("Finish", request, &state));
  return state;
}

absl::StatusOr<zkdata::Image> MigrateTarget::ReadImage() {
  SYNOD_ASSIGN_OR_RETURN(const std::unique_ptr<statemachine::StateMachine> machine, backups_.Load({}));
  zkdata::Image image = migration::ToImage(*machine);
  const auto config = image.nodes().find("/zookeeper/config");
  settings_ =
      migration::EnsembleSettings{.enforce_quota = machine->settings().enforce_quota,
                                  .skip_acl = machine->settings().skip_acl,
                                  .server_lines = config == image.nodes().end() ? "" : config->second.data.value_or(""),
                                  .client_addresses = addresses_};
  return image;
}

void MigrateTarget::StartApply(v1::MirrorBatch batch) {
  AddCredentials(batch.mutable_credentials());
  Send("Apply", batch);
}

std::optional<absl::StatusOr<v1::MirrorState>> MigrateTarget::AwaitApply(absl::Duration timeout) {
  v1::MirrorState state;
  const std::optional<absl::Status> status = Await(timeout, &state);
  if (!status) return std::nullopt;
  return status->ok() ? absl::StatusOr<v1::MirrorState>(std::move(state)) : absl::StatusOr<v1::MirrorState>(*status);
}

}  // namespace synod::cli
