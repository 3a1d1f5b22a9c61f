#include "coordinator/cli/migration/import_counters.h"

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

constexpr uint32_t kSetSequenceVersion = 3;
constexpr uint32_t kSequenceStepsMax = 1'000'000;  // for a whole import
constexpr uint32_t kSequenceStepsPerMulti = 250;
constexpr size_t kSequenceWarningsMax = 10;
constexpr size_t kSetStatsInFlight = 100;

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
         code == ErrorCode::kNodeExists || code == ErrorCode::kNoChildrenForEphemerals ||
         code == ErrorCode::kBadVersion;
}

// nullopt: the server did not answer.
std::optional<client::Result<int64_t>> ZxidOrErrorOf(const client::CallOutcome& outcome) {
  v1::CallReply reply;
  client::Error error;
  if (outcome.status.ok() && reply.ParseFromString(outcome.reply)) {
    error = client::ErrorOf(reply.reply());
    if (error.ok()) return client::Result<int64_t>(reply.reply().zxid());
  } else if (!client::ErrorFromDetails(outcome.details, &error) || error.ok()) {
    return std::nullopt;
  }
  return client::Result<int64_t>(std::move(error));
}

v1::Request SetStatRequest(const std::string& chroot, const ImportedStat& imported) {
  v1::Request request;
  v1::SetStat* set = request.mutable_set_stat();
  set->set_path(client::Chroot(chroot).Add(imported.path));
  set->set_ctime_ms(imported.stat.ctime_ms);
  set->set_mtime_ms(imported.stat.mtime_ms);
  set->set_version(imported.stat.version);
  set->set_aversion(imported.stat.aversion);
  set->set_next_sequence(imported.next_sequence);
  set->set_keep_higher_sequence(!imported.lower_sequence);
  set->set_if_mzxid(imported.if_mzxid);
  return request;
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

std::unique_ptr<client::BlockingClient> ClientWithoutChroot(Environment& env) {
  client::ClientOptions options;
  options.servers = absl::StrJoin(env.Addresses(), ",");
  options.session = false;
  options.request_timeout = env.settings.timeout;
  if (!env.FillCredentials(&options.credentials)) return nullptr;
  options.tls_context = env.tls();
  auto made = client::BlockingClient::Create(std::move(options));
  return made.ok() ? *std::move(made) : nullptr;
}

std::optional<client::Stat> AskChildlessStat(Environment& env, client::ReadStrength strength) {
  const auto reader = ClientWithoutChroot(env);
  if (reader == nullptr) return std::nullopt;
  const auto found = reader->Get("/zookeeper/config", strength);
  if (!found.ok()) return std::nullopt;
  return found->stat;
}

ImportCounters::ImportCounters(Environment& env, client::BlockingClient& client)
    : env_(env),
      client_(client),
      addresses_(env.Addresses()),
      loop_([] { return absl::InfiniteDuration(); }, env.tls()) {}

void ImportCounters::Add(const std::string& path, uint32_t next_sequence, bool is_root) {
  if (next_sequence != 0) parents_[path] = {.exported = true, .next = next_sequence};
  if (is_root) return;
  Parent& parent = parents_[std::string(ParentPath(path))];
  ++parent.children;
  if (!parent.exported) parent.next = std::max(parent.next, NextAfterSuffix(path));
}

std::string ImportCounters::Encode(const v1::Request& request) {
  v1::CallRequest call;
  *call.mutable_request() = request;
  std::vector<client::Credential> credentials;
  env_.FillCredentials(&credentials);  // it succeeded for client_
  for (const client::Credential& credential : credentials) {
    v1::Credential* added = call.add_credentials();
    added->set_scheme(credential.scheme);
    added->set_credential(credential.credential);
  }
  return call.SerializeAsString();
}

std::future<client::CallOutcome> ImportCounters::Start(std::string call) {
  std::promise<client::CallOutcome> promise;
  std::future<client::CallOutcome> future = promise.get_future();
  loop_.Post([loop = &loop_, address = addresses_[server_], timeout = env_.settings.timeout, call = std::move(call),
              promise = std::move(promise)]() mutable {
    loop->Call(
        address, "/synod.v1.Coordination/Call", call, std::min(timeout, absl::Seconds(2)), timeout,
        [promise = std::move(promise)](client::CallOutcome done) mutable { promise.set_value(std::move(done)); });
  });
  return future;
}

client::Result<int64_t> ImportCounters::Call(const v1::Request& request) {
  client::Error error{client::ErrorCode::kUnavailable, client::Effect::kNotDone, "no coordinator answered"};
  for (size_t tried = 0; tried < addresses_.size(); ++tried, server_ = (server_ + 1) % addresses_.size()) {
    const std::optional<client::Result<int64_t>> result = ZxidOrErrorOf(Start(Encode(request)).get());
    if (!result.has_value()) continue;
    if (result->ok() || IsRefusal(result->error().code)) return *result;
    error = result->error();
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
  jumped_to_ = zxid.ok() ? *zxid : INT64_MAX;
  if (zxid.ok() && *zxid > source_floor) return {};
  if (!zxid.ok() && !IsRefusal(zxid.error().code)) return zxid.error();
  const char* why = "the jump needs every coordinator upgraded and running, with a correct clock";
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

client::Error ImportCounters::PassZxid(int64_t source_zxid) {
  // The clock floor is nearly always enough, and servers of state-machine version 3 can jump to it.
  if (!jump_requested_) {
    if (client::Error error = JumpZxid(0); !error.ok()) return error;
  }
  if (source_zxid < jumped_to_) return {};
  v1::Request request;
  // To the end of the source's epoch, so that its further writes need no further jump.
  request.mutable_raise_zxid()->set_above(source_zxid | int64_t{UINT32_MAX});
  const client::Result<int64_t> zxid = Call(request);
  if (!zxid.ok() && !IsRefusal(zxid.error().code)) return zxid.error();
  jumped_to_ = zxid.ok() ? *zxid : INT64_MAX;
  if (zxid.ok()) return {};
  const bool denied = zxid.error().code == client::ErrorCode::kNoAuth;
  warnings_.push_back(
      absl::StrCat("zxids did not jump above the source's ", source_zxid, ", so fencing tokens may repeat: ",
                   denied ? "a jump past the clock floor needs the super user" : zxid.error().ToString()));
  return {};
}

client::Error ImportCounters::SetStats(std::vector<ImportedStat>* stats) {
  using client::ErrorCode;
  for (size_t begin = 0, end = 0; begin < stats->size(); begin = end) {
    if (set_stat_unsupported_.has_value()) {
      (*stats)[end++].error = *set_stat_unsupported_;
      continue;
    }
    // The first goes alone: it raises the state-machine version, or shows that this is not possible.
    end = std::min(stats->size(), begin + (set_stat_works_ ? kSetStatsInFlight : 1));
    std::vector<std::future<client::CallOutcome>> calls;
    for (size_t i = begin; i < end; ++i) calls.push_back(Start(Encode(SetStatRequest(env_.Chroot(), (*stats)[i]))));
    for (size_t i = begin; i < end; ++i) {
      std::optional<client::Result<int64_t>> result = ZxidOrErrorOf(calls[i - begin].get());
      if (!result.has_value() || (!result->ok() && !IsRefusal(result->error().code))) {
        // Waits for a quorum, as JumpZxid does.
        if (auto synced = client_.Sync("/"); !synced.ok() && !IsRefusal(synced.error().code)) return synced.error();
        result = Call(SetStatRequest(env_.Chroot(), (*stats)[i]));
      }
      if (result->ok()) {
        set_stat_works_ = true;
        continue;
      }
      client::Error& error = (*stats)[i].error = result->error();
      if (!IsRefusal(error.code)) return error;
      // An older server calls an operation that it does not know a bad argument.
      if (!set_stat_works_ && (error.code == ErrorCode::kTooLarge || error.code == ErrorCode::kBadArguments)) {
        error.message = "it needs state-machine version 5, and so every coordinator upgraded and running";
        set_stat_unsupported_ = error;
      }
    }
  }
  return {};
}

client::Error ImportCounters::StepSequence(const std::string& path, uint32_t next) {
  if (steps_per_znode_) steps_ = 0;
  const auto found = client_.Get(path, client::ReadStrength::kLinearizable);
  if (!found.ok()) return found.error();
  uint32_t missing = next - std::min(next, NextSequenceOf(found->stat));
  if (missing > kSequenceStepsMax - steps_) {
    return {client::ErrorCode::kTooLarge, client::Effect::kNotDone,
            "so large a step needs ADMIN permission on the znode and state-machine version 3, which an import without "
            "--no-zxid-jump turns on when every coordinator is upgraded and running"};
  }
  const std::string child = ChildPath(path, kCounterChild);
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
        error = {};
      }
    }
    if (error.ok()) ++raised_;
    denied_ = denied_ || error.code == client::ErrorCode::kNoAuth;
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
