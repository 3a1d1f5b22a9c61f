// A batch of commands as the log holds it, which every server applies: none may die of it, and what it leaves must be a
// state that a snapshot can carry.
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tests/fuzz/again.h"
#include "tests/fuzz/stored_state.h"
#include "tests/fuzz/targets.h"

namespace synod::fuzz {
namespace {

using statemachine::AttachSessionOp;
using statemachine::AuthenticateOp;
using statemachine::CheckOp;
using statemachine::CloseSessionOp;
using statemachine::Command;
using statemachine::Compare;
using statemachine::ContinueCloseOp;
using statemachine::CreateMode;
using statemachine::CreateOp;
using statemachine::CreateSessionOp;
using statemachine::DeleteOp;
using statemachine::DeleteTreeOp;
using statemachine::EncodeCommand;
using statemachine::ExpireSessionOp;
using statemachine::MultiOp;
using statemachine::RaiseVersionOp;
using statemachine::RefusedOp;
using statemachine::RemoveIdleOp;
using statemachine::SetAclOp;
using statemachine::SetDataOp;
using statemachine::SetSettingOp;
using statemachine::SyncOp;
using statemachine::TxnOp;

const std::string kPassword(statemachine::kPasswordBytes, 'p');

void CheckCommand(std::string_view bytes) {
  CheckCodec(bytes, statemachine::DecodeCommand, EncodeCommand);
  const absl::StatusOr<Command> command = statemachine::DecodeCommand(bytes);
  const std::optional<std::string> refusal = statemachine::EncodeRefusalOf(bytes, tree::Error::kRefusedMemory);
  if (!command.ok()) return;
  SYNOD_CHECK(statemachine::PeekGrowth(bytes) != statemachine::CommandGrowth::kMalformed);
  // S2: it stands in the place of the command, under its number.
  SYNOD_CHECK(refusal.has_value());
  const absl::StatusOr<Command> refused = statemachine::DecodeCommand(*refusal);
  SYNOD_CHECK(refused.ok()) << refused.status().ToString();
  SYNOD_CHECK(refused->session == command->session && refused->sequence == command->sequence);
}

std::string Unary(statemachine::Operation operation, access::IdentitySet who = {}) {
  Command command;
  command.identities = std::move(who);
  command.operation = std::move(operation);
  return EncodeCommand(command);
}

// The first session of a fresh state.
std::string OfSession(uint64_t generation, uint64_t sequence, statemachine::Operation operation) {
  Command command;
  command.session = SessionId(1);
  command.generation = OwnerGeneration(generation);
  command.sequence = Sequence(sequence);
  command.operation = std::move(operation);
  return EncodeCommand(command);
}

std::vector<std::string> TreeCommands() {
  const access::IdentitySet bob = {{"digest", "bob:x"}};
  const access::Acl only_bob = {{access::kAllPermissions, "digest", "bob:x"}};
  MultiOp multi;
  multi.ops = {CheckOp{"/a"}, CreateOp{"/a/m", "x"}, SetDataOp{"/a", "y"}, DeleteOp{"/a/m"}, SetAclOp{"/a", only_bob}};
  TxnOp txn;
  txn.compares = {{"/a"}, {"/a", Compare::Target::kValue, Compare::Relation::kLess, 0, "z"}};
  txn.then_ops = {CreateOp{"/t", std::nullopt, CreateMode::kContainer}, CreateOp{"/t/c"}};
  txn.else_ops = {DeleteTreeOp{"/a", -1, 10, true}};
  return {
      Unary(CreateOp{"/a", "data"}),
      Unary(CreateOp{"/a/n-", "", CreateMode::kPersistentSequential}),
      Unary(CreateOp{"/ttl", std::nullopt, CreateMode::kPersistentTtl, std::nullopt, 1}),
      Unary(CreateOp{"/zookeeper/quota/a", std::nullopt}),
      Unary(CreateOp{"/zookeeper/quota/a/zookeeper_limits", "count=9,bytes=1000"}),
      Unary(multi),
      Unary(txn, bob),
      Unary(SetAclOp{"/a", access::Acl{{access::kRead, "world", "anyone"}}}, bob),
      Unary(DeleteTreeOp{"/t"}),
      Unary(RemoveIdleOp{"/ttl", Zxid(3), Zxid(3)}),
      Unary(SyncOp{"/"}),
      Unary(SetSettingOp{std::string(statemachine::kMembershipSetting), "server.1=h:1:2:participant"}),
      Unary(RaiseVersionOp{1}),
  };
}

std::vector<std::string> SessionCommands() {
  AttachSessionOp attach;
  attach.session = SessionId(1);
  attach.seen = OwnerGeneration(1);
  attach.connection = 8;
  attach.password = kPassword;
  attach.timeout_ms = 4000;
  return {
      Unary(CreateSessionOp{4000, 0, kPassword, 7}),
      OfSession(1, 1, CreateOp{"/e", "x", CreateMode::kEphemeral}),
      OfSession(1, 2, AuthenticateOp{{{"digest", "bob:x"}}}),
      OfSession(1, 3, CreateOp{"/e-", "x", CreateMode::kEphemeralSequential}),
      OfSession(1, 4, RefusedOp{}),
      Unary(attach),
      OfSession(2, 5, CloseSessionOp{}),
      Unary(CreateSessionOp{4000, 0, kPassword, 9}),
      Unary(ExpireSessionOp{SessionId(2), OwnerGeneration(1)}),
      Unary(ContinueCloseOp{SessionId(2)}),
  };
}

std::vector<std::string> KeeperCommands() {
  const tree::Stat childless{Zxid(-1), Zxid(-1), Zxid(-1), -1, -1, -1, -1, -1, SessionId(-1), -1, 0};
  return {
      Unary(RaiseVersionOp{statemachine::kKeeperVersion}),
      Unary(
          MultiOp{{statemachine::CheckNotExistsOp{"/a"}, CreateOp{"/a"}, statemachine::CheckStatOp{"/a", 0, childless},
                   CreateOp{"/a/b"}, CreateOp{"/a/c"}, statemachine::TryRemoveOp{"/a"}}}),
      Unary(statemachine::TryRemoveOp{"/a/b", 0}),
      Unary(statemachine::RemoveRecursiveOp{"/a", 2}),
  };
}

// Only for a fresh state.
std::vector<std::string> MirrorCommands() {
  const statemachine::MirrorPosition position{Zxid(9), 7};
  const SessionId owner(-2);
  statemachine::MirrorBatchOp batch{.generation = 1, .sequence = 1, .sessions = {{owner, 4000, kPassword}}};
  batch.znodes = {{"/a", "x", std::nullopt, {.children_created = 2, .container = true}},
                  {"/a/e", "", std::nullopt, {.ephemeral_owner = owner}},
                  {"/a/t", std::nullopt, std::nullopt, {.ttl_ms = 5}}};
  return {
      Unary(statemachine::BeginMirrorOp{"zk", 1}),
      Unary(batch),
      Unary(statemachine::MirrorBatchOp{1, 2, {}, {"/a/t"}, {{"/a/e"}}, {owner}, position}),
      Unary(statemachine::FinishMirrorOp{1, position, Zxid(9)}),
      Unary(statemachine::SetStatOp{"/a", 1, 2, 3, 4, 5}),
      Unary(statemachine::RaiseZxidOp{Zxid(99)}),
  };
}

}  // namespace

std::vector<std::string> ExampleCommands() {
  std::vector<std::string> commands = TreeCommands();
  for (std::string& command : SessionCommands()) commands.push_back(std::move(command));
  return commands;
}

void RunCommands(const Target&, std::string_view input) {
  const testing::ExactBytes payload(input);
  const absl::StatusOr<interfaces::CommandBatch> batch = interfaces::DecodeBatch(payload.view());
  if (!batch.ok()) return;
  for (const std::string_view command : batch->commands) CheckCommand(command);
  statemachine::StateMachine machine;
  // An error is a command that this version does not know: the server stops, and nobody looks at the state again (L6).
  if (!machine.Apply(LogIndex(1), Term(1), *batch).ok()) return;
  SnapshotRecords records;
  CheckState(&machine, &records);
}

std::vector<Seed> CommandSeeds() {
  const auto batch = [](const std::vector<std::string>& commands) {
    return interfaces::EncodeBatch({1000, 1700000000000}, commands);
  };
  return {{"tree", batch(TreeCommands())},
          {"sessions", batch(SessionCommands())},
          {"all", batch(ExampleCommands())},
          {"keeper", batch(KeeperCommands())},
          {"mirror", batch(MirrorCommands())}};
}

}  // namespace synod::fuzz
