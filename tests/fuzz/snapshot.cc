// A snapshot as another server sends it, record by record. Its digest is made right: a sender that is wrong can say so
// of anything.
#include <string>
#include <vector>

#include "coordinator/base/bytes.h"
#include "coordinator/state/statemachine/state.h"
#include "tests/fuzz/stored_state.h"
#include "tests/fuzz/targets.h"
#include "tests/support/zookeeper_records.h"

namespace synod::fuzz {
namespace {

// As a chunk has them.
SnapshotRecords RecordsIn(std::string_view bytes) {
  SnapshotRecords records;
  ByteReader in(bytes);
  while (in.ok() && in.remaining() > 0) {
    const std::string key(in.Blob());
    const std::string value(in.Blob());
    if (in.ok()) records[key] = value;
  }
  return records;
}

// The meta record that a state of these records would have.
interfaces::SnapshotMeta MetaOf(const SnapshotRecords& records) {
  statemachine::State state(statemachine::State::ForLoading{}, 1 << 20);
  interfaces::SnapshotMeta meta;
  meta.index = LogIndex(100);
  meta.term = Term(1);
  meta.digest_version = statemachine::kDigestVersion;
  for (const auto& [key, value] : records) {
    if (!state.LoadRecord(key, value).ok()) return meta;
  }
  state.acls.set_next_id(state.counters.next_acl);
  state.identities.set_next_id(state.counters.next_identities);
  meta.digest = state.digest();
  meta.state_machine_version = state.counters.version;
  meta.log_clock_us = state.counters.log_clock_us;
  return meta;
}

// Every session ends and every node below the root goes: whatever refers to something else is followed.
void Dissolve(statemachine::StateMachine* machine) {
  std::vector<std::string> commands;
  const auto add = [&commands](statemachine::Operation operation) {
    statemachine::Command command;
    command.identities = {{"super", ""}};
    command.operation = std::move(operation);
    commands.push_back(EncodeCommand(command));
  };
  machine->sessions().ForEach([&](const sessions::Session& session) {
    add(statemachine::ExpireSessionOp{session.id(), session.generation()});
    add(statemachine::ContinueCloseOp{session.id()});
  });
  std::vector<std::string> names;
  machine->tree().GetChildren(access::Caller::Unrestricted(), "/", &names, nullptr);
  for (const std::string& name : names) {
    add(statemachine::CreateOp{"/" + name + "/below-", "", statemachine::CreateMode::kPersistentSequential});
    add(statemachine::SetDataOp{"/" + name, "other data"});
    if (name != "zookeeper") add(statemachine::DeleteTreeOp{"/" + name});
  }
  const absl::Status applied = ApplyCommands(commands, machine);
  SYNOD_CHECK(applied.ok()) << applied.ToString();
}

}  // namespace

void RunSnapshot(const Target&, std::string_view input) {
  SnapshotRecords records = RecordsIn(testing::ExactBytes(input).view());
  // A new one costs more than all the rest, and each snapshot replaces what it holds.
  static auto* const kMachine = new statemachine::StateMachine();
  if (!LoadSnapshot(records, MetaOf(records), kMachine).ok()) return;
  SYNOD_CHECK_EQ(kMachine->digest(), kMachine->ComputeDigest());
  Dissolve(kMachine);
  CheckState(kMachine, &records);
}

std::vector<Seed> SnapshotSeeds() {
  const auto seed = [](const std::string& name, const std::vector<std::string>& commands) {
    statemachine::StateMachine machine;
    SYNOD_CHECK(ApplyCommands(commands, &machine).ok());
    SnapshotRecords records;
    WriteSnapshot(&machine, &records);
    ByteWriter out;
    for (const auto& [key, value] : records) {
      out.Blob(key);
      out.Blob(value);
    }
    return Seed{name, out.Take()};
  };
  const std::vector<std::string> all = ExampleCommands();
  // With the first session still there, and what it holds.
  return {seed("empty", {}), seed("all", all), seed("session", {all.begin(), all.end() - 4})};
}

}  // namespace synod::fuzz
