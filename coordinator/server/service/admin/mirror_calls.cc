#include "coordinator/server/service/admin/mirror_calls.h"

#include <algorithm>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "coordinator/base/check.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/server_number.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/state/statemachine/command_codec.h"

namespace synod::service {
namespace {

constexpr size_t kMaxMirrorCalls = 16;
// Of an encoded batch, beyond jute.maxbuffer. The state machine has the exact limit; this one protects the log.
constexpr size_t kMirrorCommandSlack = statemachine::kMirrorBatchExtraBytes + (1 << 20);
constexpr absl::Duration kMirrorCallTimeout = absl::Seconds(30);

absl::Status CheckMirrorBatch(const statemachine::MirrorBatchOp& batch, uint32_t max_data_bytes) {
  if (batch.generation == 0 || batch.sequence == 0)
    return absl::InvalidArgumentError("a batch needs the generation that Begin returned, and a sequence from 1");
  const size_t items =
      batch.sessions.size() + batch.deleted_paths.size() + batch.znodes.size() + batch.deleted_sessions.size();
  if (items > statemachine::kMaxMirrorBatchItems) {
    return absl::InvalidArgumentError(absl::StrCat("the batch has ", items, " items, and the limit is ",
                                                   statemachine::kMaxMirrorBatchItems, "; send smaller batches"));
  }
  for (const statemachine::MirroredZnode& znode : batch.znodes) {
    if (!znode.data || znode.data->size() <= max_data_bytes) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        "the znode ", Printable(znode.path.substr(0, 1024)), " has ", znode.data->size(),
        " bytes of data, but jute.maxbuffer is ", max_data_bytes, "; raise it on every Synod server and restart them"));
  }
  return absl::OkStatus();
}

absl::Status CheckMirrorOperation(const statemachine::Operation& operation, uint32_t max_data_bytes) {
  if (const auto* batch = std::get_if<statemachine::MirrorBatchOp>(&operation))
    return CheckMirrorBatch(*batch, max_data_bytes);
  if (const auto* begin = std::get_if<statemachine::BeginMirrorOp>(&operation)) {
    if (begin->caller == 0) return absl::InvalidArgumentError("Begin needs a random caller id other than 0");
    if (begin->source.size() <= statemachine::kMaxMirrorSourceBytes) return absl::OkStatus();
    return absl::InvalidArgumentError(absl::StrCat("the source has ", begin->source.size(), " bytes, and the limit is ",
                                                   statemachine::kMaxMirrorSourceBytes, "; name fewer servers"));
  }
  const auto* finish = std::get_if<statemachine::FinishMirrorOp>(&operation);
  SYNOD_CHECK(finish != nullptr) << "not an operation of the mirror";
  if (finish->generation == 0) return absl::InvalidArgumentError("Finish needs the generation that Begin returned");
  return absl::OkStatus();
}

absl::Status MirrorVersionRefusal(const NodePort& node) {
  const node::NodeStatus status = node.Status();
  std::string missing;
  for (const node::Seed& seed : status.roster.servers) {
    if (seed.server == node.self() || std::binary_search(status.connected.begin(), status.connected.end(), seed.server))
      continue;
    absl::StrAppend(&missing, "; server ", ServerNumber(seed.server), " is not connected");
  }
  return absl::FailedPreconditionError(absl::StrCat(
      "mirroring raises the state-machine version to ", statemachine::kMigrationVersion,
      ", so every Synod server must be upgraded and connected",
      missing.empty() ? "; one runs an older release, which the log of this server or of the leader names" : missing));
}

absl::Status MirrorFailure(const statemachine::Outcome& outcome) {
  const std::string reason = outcome.reason.empty() ? std::string(tree::ErrorName(outcome.error)) : outcome.reason;
  switch (outcome.error) {
    case tree::Error::kRefusedMemory:
      return absl::ResourceExhaustedError(
          "the Synod ensemble has reached memoryLimitMb; raise it on every server and restart them one at a time");
    case tree::Error::kRefusedDisk:
      return absl::ResourceExhaustedError("the Synod ensemble is low on disk space; free some on its servers");
    case tree::Error::kSessionMoved:
      return absl::AbortedError(reason);
    case tree::Error::kBadVersion:
    case tree::Error::kNotEmpty:
      return absl::FailedPreconditionError(reason);
    default:
      return absl::InvalidArgumentError(reason);
  }
}

}  // namespace

void MirrorCalls::Start(std::optional<statemachine::Operation> operation, Done done) {
  if (!deps_.leader.running()) return done(absl::UnavailableError("the server is starting or shutting down"));
  if (!deps_.leader.refusal().empty()) return done(absl::UnavailableError(deps_.leader.refusal()));
  if (calls_.size() >= kMaxMirrorCalls)
    return done(absl::UnavailableError("too many migration calls are in progress on this server; retry later"));
  const uint64_t number = deps_.leader.NextRequestNumber();
  Call call;
  if (operation) {
    call.begins = std::holds_alternative<statemachine::BeginMirrorOp>(*operation);
    absl::StatusOr<std::string> command = Encode(number, *std::move(operation));
    if (!command.ok()) return done(command.status());
    call.command = *std::move(command);
  }
  call.done = std::move(done);
  call.since = deps_.clock.Monotonic();
  Send(number, calls_.emplace(number, std::move(call)).first->second);
}

absl::StatusOr<std::string> MirrorCalls::Encode(uint64_t number, statemachine::Operation operation) const {
  SYNOD_RETURN_IF_ERROR(CheckMirrorOperation(operation, deps_.config.max_data_bytes));
  statemachine::Command command;
  command.max_data_bytes = deps_.config.max_data_bytes;
  command.origin = deps_.leader.OriginOf(number);
  command.operation = std::move(operation);
  command.version = statemachine::kMigrationVersion;
  std::string bytes = statemachine::EncodeCommand(command);
  if (bytes.size() > deps_.config.max_data_bytes + kMirrorCommandSlack) {
    return absl::InvalidArgumentError(absl::StrCat(
        "the batch has ", bytes.size(), " bytes, and the limit is jute.maxbuffer plus 1 MiB; send smaller batches"));
  }
  // Every server would stop at a command that it cannot read.
  if (const absl::Status readable = statemachine::DecodeCommand(bytes).status(); !readable.ok())
    return absl::InvalidArgumentError(absl::StrCat("a field of the request is out of range: ", readable.message()));
  return bytes;
}

// The first command raises the state-machine version, which rules out a rollback. So one that is bound to fail is
// refused here, after a read barrier.
void MirrorCalls::Send(uint64_t number, Call& call) {
  if (call.step != Step::kWaiting || !deps_.leader.available()) return;
  if (!call.command.empty() && (call.checked || deps_.state.settings().mirror.generation != 0)) {
    if (deps_.leader.Submit(call.command)) call.step = Step::kSubmitted;
    return;
  }
  call.step = Step::kBarrier;
  deps_.leader.ReadBarrier([this, number](bool passed) { OnBarrier(number, passed); });
}

void MirrorCalls::OnBarrier(uint64_t number, bool passed) {
  const auto found = calls_.find(number);
  if (found == calls_.end()) return;
  Call& call = found->second;
  call.step = Step::kWaiting;
  if (!passed) return;
  if (call.command.empty()) return Finish(number, Describe());
  const bool begun = deps_.state.settings().mirror.generation != 0;
  if (!begun && !call.begins)
    return Finish(number, absl::FailedPreconditionError("this ensemble is not mirroring; call Begin first"));
  if (!begun && !deps_.gate.empty()) {
    return Finish(number, absl::FailedPreconditionError(
                              "the Synod ensemble already has znodes; mirror into a new, empty ensemble"));
  }
  call.checked = true;
  Send(number, call);
}

void MirrorCalls::OnCommand(const statemachine::Command& command, const statemachine::Outcome& outcome) {
  const uint64_t number = command.origin.request;
  if (!calls_.contains(number) || !deps_.leader.IsOwn(command.origin)) return;
  if (outcome.error == tree::Error::kOk) return Finish(number, Describe());
  const bool refused = std::holds_alternative<statemachine::RefusedOp>(command.operation);
  Finish(number, refused && outcome.error == tree::Error::kTooLarge ? MirrorVersionRefusal(deps_.leader.node())
                                                                    : MirrorFailure(outcome));
}

void MirrorCalls::Sweep(absl::Duration now) {
  for (const uint64_t number : Numbers()) {
    const auto found = calls_.find(number);
    if (found == calls_.end()) continue;
    if (now - found->second.since >= kMirrorCallTimeout || deps_.leader.UnavailableFor(deps_.config.hold_max, now)) {
      Finish(number, absl::UnavailableError("timed out waiting for a quorum; retry later or on another server"));
    } else {
      Send(number, found->second);
    }
  }
}

void MirrorCalls::FailSubmitted(const std::string& why) {
  for (const uint64_t number : Numbers()) {
    const auto found = calls_.find(number);
    if (found == calls_.end() || found->second.step != Step::kSubmitted) continue;
    Finish(number, absl::UnavailableError(why + "; the call may or may not have been applied, so send it again"));
  }
}

void MirrorCalls::FailAllForShutdown() {
  while (!calls_.empty()) Finish(calls_.begin()->first, absl::UnavailableError("the server is shutting down"));
}

std::vector<uint64_t> MirrorCalls::Numbers() const {
  std::vector<uint64_t> numbers;
  numbers.reserve(calls_.size());
  for (const auto& [number, call] : calls_) numbers.push_back(number);
  return numbers;
}

MirrorDescription MirrorCalls::Describe() const {
  return {.migration = deps_.gate.Status(),
          .empty = deps_.gate.empty(),
          .session_timeout_min = deps_.config.session_timeout_min,
          .session_timeout_max = deps_.config.session_timeout_max,
          .max_data_bytes = deps_.config.max_data_bytes,
          .ttl_enabled = deps_.state.settings().extended_types};
}

void MirrorCalls::Finish(uint64_t number, absl::StatusOr<MirrorDescription> result) {
  auto call = calls_.extract(number);
  call.mapped().done(std::move(result));
}

}  // namespace synod::service
