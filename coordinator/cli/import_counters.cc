#include "coordinator/cli/import_counters.h"

#include <algorithm>
#include <future>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "coordinator/base/znode_path.h"
#include "coordinator/cli/format.h"
#include "coordinator/client/convert.h"
#include "coordinator/client/ensemble_client.h"
#include "coordinator/client/server_list.h"
#include "synod/v1/coordination.pb.h"

namespace synod::cli {
namespace {

// The most that the servers accept in RaiseSequence. A higher suffix is taken for a part of the name.
constexpr uint32_t kImportedSequenceMax = 2'000'000'000;
constexpr uint32_t kSetSequenceVersion = 3;
constexpr uint32_t kSequenceStepsMax = 1'000'000;  // for a whole import
constexpr uint32_t kSequenceStepsPerMulti = 250;
constexpr size_t kSequenceWarningsMax = 10;

// One more than the sequence number at the end of `path`; 0 if there is none.
uint32_t NextAfterSuffix(const std::string& path) {
  constexpr size_t kDigits = 10;
  const std::string suffix = path.substr(path.size() - std::min(path.size(), kDigits));
  uint32_t number = 0;
  const bool numeric = std::all_of(suffix.begin(), suffix.end(), absl::ascii_isdigit);
  return numeric && absl::SimpleAtoi(suffix, &number) && number < kImportedSequenceMax ? number + 1 : 0;
}

// Whether the servers judged the request, so that asking another one would not help.
bool IsRefusal(client::ErrorCode code) {
  using client::ErrorCode;
  return code == ErrorCode::kNoAuth || code == ErrorCode::kBadArguments || code == ErrorCode::kUnimplemented ||
         code == ErrorCode::kTooLarge || code == ErrorCode::kNoNode || code == ErrorCode::kQuotaExceeded ||
         code == ErrorCode::kNodeExists || code == ErrorCode::kNoChildrenForEphemerals;
}

}  // namespace

uint32_t NextSequenceOf(const client::Stat& stat) {
  return (static_cast<uint32_t>(stat.cversion) + static_cast<uint32_t>(stat.num_children)) / 2;
}

EnsembleHistory AskEnsembleHistory(Environment& env) {
  std::vector<client::Credential> credentials;
  if (!env.FillCredentials(&credentials)) return {};
  for (const std::string& address : env.Addresses()) {
    const auto status =
        client::EnsembleClient({address}, env.settings.timeout, credentials, env.tls()).StatusOfAll().front();
    if (status.ok() && status->ensemble_id().find_first_not_of('0') != std::string::npos)
      return {status->ensemble_id(), status->history_floor(), status->state_machine_version()};
  }
  return {};
}

std::optional<client::Stat> AskChildlessStat(Environment& env, client::ReadStrength strength) {
  client::ClientOptions options;
  options.servers = absl::StrJoin(env.Addresses(), ",");  // without the chroot
  options.session = false;
  options.request_timeout = env.settings.timeout;
  if (!env.FillCredentials(&options.credentials)) return std::nullopt;
  options.tls_context = env.tls();
  const auto reader = client::BlockingClient::Create(std::move(options));
  if (!reader.ok()) return std::nullopt;
  const auto found = (*reader)->Get("/zookeeper/config", strength);
  if (!found.ok()) return std::nullopt;
  return found->stat;
}

ImportCounters::ImportCounters(Environment& env, client::BlockingClient& client)
    : env_(env), client_(client), loop_([] { return absl::InfiniteDuration(); }, env.tls()) {}

void ImportCounters::Add(const std::string& path, uint32_t next_sequence, bool is_root) {
  if (next_sequence != 0) parents_[path] = {.exported = true, .next = next_sequence};
  if (is_root) return;
  Parent& parent = parents_[std::string(ParentPath(path))];
  ++parent.children;
  if (!parent.exported) parent.next = std::max(parent.next, NextAfterSuffix(path));
}

client::Result<int64_t> ImportCounters::Call(const v1::Request& request) {
  v1::CallRequest call;
  *call.mutable_request() = request;
  std::vector<client::Credential> credentials;
  env_.FillCredentials(&credentials);  // it succeeded for client_
  for (const client::Credential& credential : credentials) {
    v1::Credential* added = call.add_credentials();
    added->set_scheme(credential.scheme);
    added->set_credential(credential.credential);
  }
  const std::vector<std::string> addresses = env_.Addresses();
  const absl::Duration timeout = env_.settings.timeout;
  client::Error error{client::ErrorCode::kUnavailable, client::Effect::kNotDone, "no server answered"};
  for (size_t tried = 0; tried < addresses.size(); ++tried, server_ = (server_ + 1) % addresses.size()) {
    std::promise<client::CallOutcome> promise;
    std::future<client::CallOutcome> future = promise.get_future();
    loop_.Post([&, promise = std::move(promise)]() mutable {
      loop_.Call(
          addresses[server_], "/synod.v1.Coordination/Call", call.SerializeAsString(),
          std::min(timeout, absl::Seconds(2)), timeout,
          [promise = std::move(promise)](client::CallOutcome done) mutable { promise.set_value(std::move(done)); });
    });
    const client::CallOutcome outcome = future.get();
    v1::CallReply reply;
    if (outcome.status.ok() && reply.ParseFromString(outcome.reply)) {
      error = client::ErrorOf(reply.reply());
      if (error.ok()) return reply.reply().zxid();
    } else if (!client::ErrorFromDetails(outcome.details, &error)) {
      continue;
    }
    if (IsRefusal(error.code)) break;
  }
  return error;
}

client::Error ImportCounters::JumpZxid(int64_t source_floor) {
  // Waits for a quorum, which a single round of calls would not.
  if (auto synced = client_.Sync("/"); !synced.ok() && !IsRefusal(synced.error().code)) return synced.error();
  jump_requested_ = true;
  v1::Request request;
  request.mutable_jump_zxid();
  const client::Result<int64_t> zxid = Call(request);
  if (zxid.ok() && *zxid > source_floor) return {};
  if (!zxid.ok() && !IsRefusal(zxid.error().code)) return zxid.error();
  const char* why = "the jump needs every server upgraded and running, with a correct clock";
  if (zxid.ok()) {
    why = "the source's zxid is ahead of the leader's clock";
  } else if (zxid.error().code == client::ErrorCode::kNoAuth) {
    why = "the jump needs ADMIN permission on /";
  }
  warnings_.push_back(
      absl::StrCat("zxids did not jump above those of the source, so fencing tokens, session ids and "
                   "Kafka producer ids may repeat: ",
                   why));
  return {};
}

client::Error ImportCounters::StepSequence(const std::string& path, uint32_t next) {
  const auto found = client_.Get(path, client::ReadStrength::kLinearizable);
  if (!found.ok()) return found.error();
  uint32_t missing = next - std::min(next, NextSequenceOf(found->stat));
  if (missing > kSequenceStepsMax - steps_) {
    return {client::ErrorCode::kTooLarge, client::Effect::kNotDone,
            "so large a step needs ADMIN permission on the znode and state-machine version 3, which an import without "
            "--no-zxid-jump turns on when every server is upgraded and running"};
  }
  const std::string child = ChildPath(path, "synod-import-counter");
  while (missing > 0 && !env_.interrupted()) {
    std::vector<client::Operation> operations;
    for (uint32_t i = 0; i < kSequenceStepsPerMulti && missing > 0; ++i, --missing) {
      operations.push_back(client::Operation::Create(child, std::nullopt));
      operations.push_back(client::Operation::Delete(child));
    }
    const auto steps = static_cast<uint32_t>(operations.size() / 2);
    const auto outcome = client_.Multi(std::move(operations));
    if (!outcome.ok()) return outcome.error();
    if (!outcome->error.ok()) return outcome->error;
    steps_ += steps;
  }
  return {};
}

client::Error ImportCounters::SetSequence(const std::string& path, uint32_t next) {
  v1::Request request;
  request.mutable_raise_sequence()->set_path(client::Chroot(env_.Chroot()).Add(path));
  request.mutable_raise_sequence()->set_next(next);
  const client::Result<int64_t> raised = Call(request);
  if (raised.ok()) return {};
  return raised.error();
}

client::Error ImportCounters::RaiseSequences(bool keep_version) {
  // Creating the children has counted far enough for the others.
  std::erase_if(parents_, [](const auto& entry) { return entry.second.next <= entry.second.children; });
  if (parents_.empty()) return {};
  const bool set_first = jump_requested_ || AskEnsembleHistory(env_).state_machine_version >= kSetSequenceVersion;
  size_t failed = 0;
  for (const auto& [path, parent] : parents_) {
    if (env_.interrupted()) break;
    client::Error error = set_first ? SetSequence(path, parent.next) : StepSequence(path, parent.next);
    if (IsRefusal(error.code) && error.code != client::ErrorCode::kNoNode) {
      if (set_first) {
        error = StepSequence(path, parent.next);
      } else if (!keep_version && SetSequence(path, parent.next).ok()) {
        continue;
      }
    }
    // A missing znode is a container or TTL znode that was deleted meanwhile.
    if (error.ok() || error.code == client::ErrorCode::kNoNode) continue;
    if (!IsRefusal(error.code)) return error;
    if (++failed > kSequenceWarningsMax) continue;
    warnings_.push_back(
        absl::StrCat("the sequence counter of ", path, " was not raised to ", parent.next,
                     ", so new sequential children may sort before the imported ones: ", error.ToString()));
  }
  if (failed > kSequenceWarningsMax)
    warnings_.push_back(absl::StrCat(failed - kSequenceWarningsMax, " more sequence counters were not raised"));
  return {};
}

}  // namespace synod::cli
