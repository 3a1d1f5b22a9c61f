// transaction list, describe and abort.
#include <algorithm>
#include <memory>
#include <optional>
#include <ostream>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "broker/tools/cli/broker_access.h"
#include "broker/tools/cli/cluster_text.h"
#include "broker/tools/cli/commands.h"
#include "broker/tools/cli/kafka_transactions.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/json_output.h"

namespace synod::cli {
namespace {

struct TransactionOptions {
  std::string id, topic;
  bool unfinished = false;
  bool force = false;
};

JsonValue TransactionJson(const KafkaTransaction& transaction) {
  return {{"transactional_id", transaction.id},
          {"state", transaction.state},
          {"producer_id", transaction.producer_id},
          {"producer_epoch", transaction.producer_epoch},
          {"start_time_ms", NullIfNegative(transaction.start_ms)},
          {"timeout_ms", transaction.timeout_ms},
          {"coordinator", transaction.coordinator}};
}

std::string TransactionTable(const std::vector<KafkaTransaction>& transactions) {
  std::vector<std::vector<std::string>> rows = {{"ID", "STATE", "AGE", "TIMEOUT", "PRODUCER", "EPOCH", "COORDINATOR"}};
  for (const KafkaTransaction& one : transactions) {
    const absl::Duration age = std::max(absl::Now() - absl::FromUnixMillis(one.start_ms), absl::ZeroDuration());
    rows.push_back({one.id, one.state,
                    one.open() || one.decided() ? absl::FormatDuration(absl::Ceil(age, absl::Seconds(1))) : "-",
                    absl::FormatDuration(absl::Milliseconds(one.timeout_ms)), absl::StrCat(one.producer_id),
                    absl::StrCat(one.producer_epoch), absl::StrCat(one.coordinator)});
  }
  return AlignedTable(std::move(rows));
}

bool WritesTo(const KafkaTransaction& transaction, const TopicChoice& choice) {
  return std::any_of(transaction.partitions.begin(), transaction.partitions.end(), [&choice](const TopicPartition& p) {
    return p.topic == choice.topic && (choice.partitions.empty() || choice.partitions.contains(p.partition));
  });
}

int RunTransactionList(Environment& env, const TransactionOptions& o, BrokerConnections& brokers) {
  const bool unfinished = o.unfinished || !o.topic.empty();
  auto [transactions, failures] = ListTransactions(brokers, unfinished);
  if (!o.topic.empty()) {
    const auto choice = ParseTopicChoice(o.topic);
    if (!choice.ok()) return env.UsageError(std::string(choice.status().message()));
    const auto topic = brokers.Topic(choice->topic);
    if (!topic.ok()) return FailBrokers(env, topic.status(), choice->topic);
    for (const int32_t id : choice->partitions) {
      if (static_cast<size_t>(id) >= topic->partitions.size())
        return env.Refuse(
            absl::StrCat(choice->topic, " has no partition ", id, "; `synod topic describe` lists its partitions"));
    }
    std::erase_if(transactions, [&choice](const KafkaTransaction& one) { return !WritesTo(one, *choice); });
  }
  if (unfinished)
    std::stable_sort(transactions.begin(), transactions.end(),
                     [](const auto& a, const auto& b) { return a.start_ms < b.start_ms; });
  if (env.settings.json) {
    for (const KafkaTransaction& one : transactions) env.io.out << JsonText(TransactionJson(one)) << "\n";
  } else if (!transactions.empty()) {
    env.io.out << TransactionTable(transactions);
  }
  env.io.out.flush();
  if (!failures.empty())
    return env.Fail(absl::UnavailableError("the list of transactions is incomplete: " + absl::StrJoin(failures, "; ")));
  if (transactions.empty())
    env.Notice(absl::StrCat("no ", unfinished ? "unfinished transaction" : "transactional ID",
                            " was found; with ACLs, you see only the IDs that you may describe"));
  return kExitOk;
}

int RunTransactionDescribe(Environment& env, const TransactionOptions& o, BrokerConnections& brokers) {
  const auto transaction = DescribeTransaction(brokers, o.id);
  if (!transaction.ok()) return env.Fail(transaction.status());
  const Offsets firsts = FirstOffsetsOf(brokers, *transaction);
  JsonValue json = TransactionJson(*transaction);
  JsonValue& partitions = json["partitions"] = JsonValue::array();
  std::vector<std::vector<std::string>> rows = {{"TOPIC", "PARTITION", "LEADER", "FIRST OFFSET"}};
  const auto shown = [](int64_t number) { return number < 0 ? std::string("-") : absl::StrCat(number); };
  for (const TopicPartition& partition : transaction->partitions) {
    const int32_t leader = brokers.LeaderOf(partition);
    const auto found = firsts.find(partition);
    const auto first = found == firsts.end() ? std::nullopt : std::optional(found->second);
    partitions.push_back({{"topic", partition.topic},
                          {"partition", partition.partition},
                          {"leader", NullIfNegative(leader)},
                          {"first_offset", NumberOrNull(first)}});
    rows.push_back(
        {partition.topic, absl::StrCat(partition.partition), shown(leader), first ? shown(*first) : "unknown"});
  }
  if (env.settings.json) {
    env.io.out << JsonText(json) << std::endl;
    return kExitOk;
  }
  env.io.out << TransactionTable({*transaction});
  if (rows.size() > 1) env.io.out << "\n" << AlignedTable(std::move(rows));
  env.io.out.flush();
  return kExitOk;
}

int RunTransactionAbort(Environment& env, const TransactionOptions& o, BrokerConnections& brokers) {
  const auto transaction = DescribeTransaction(brokers, o.id);
  if (!transaction.ok()) return env.Fail(transaction.status());
  if (transaction->decided())
    return env.Refuse(
        absl::StrCat("the transaction of ", o.id, " is already decided (", transaction->state,
                     ") and finishes when all its partitions and groups are available; see `synod health`"));
  if (!transaction->open())
    return env.Refuse(absl::StrCat(o.id, " has no open transaction; its state is ", transaction->state));
  if (env.io.in_is_terminal && !o.force) {
    if (!env.Confirm("Abort the transaction of " + o.id + ", discard its records and fence its producer?"))
      return env.Refuse("nothing was aborted");
    // An older client's next transaction has the same epoch, so the brokers could not tell the two apart.
    const auto current = DescribeTransaction(brokers, o.id);
    if (!current.ok()) return env.Fail(current.status());
    if (!current->open() || current->start_ms != transaction->start_ms)
      return env.Refuse("the transaction of " + o.id + " has ended meanwhile; nothing was aborted");
  }
  if (const absl::Status aborted = AbortTransaction(brokers, *transaction); !aborted.ok())
    return FailChange(env, aborted);
  if (env.settings.json) {
    env.io.out << JsonText({{"transactional_id", o.id}, {"aborted", true}}) << std::endl;
  } else {
    env.io.out << "Aborted the transaction of " << env.Shown(o.id) << " and fenced its producer" << std::endl;
  }
  return kExitOk;
}

}  // namespace

void AddTransaction(CLI::App& app, Environment& env, Run& run) {
  CLI::App* transaction =
      app.add_subcommand("transaction", "List, describe and abort the transactions of Kafka producers");
  transaction->require_subcommand(1);
  transaction->footer(
      "For a conditional transaction on znodes, use `synod txn`.\n"
      "Examples:\n  synod transaction list --topic orders:0\n  synod transaction describe billing-1\n"
      "  synod transaction abort billing-1");
  const auto o = std::make_shared<TransactionOptions>();
  const auto add = [&](const char* name, const char* description, decltype(&RunTransactionList) action) {
    const Run connected = [o, &env, action] {
      const BrokerAccess access = ConnectToBrokers(env);
      if (access.brokers == nullptr) return access.code;
      const absl::Status read = access.brokers->Refresh();
      return read.ok() ? action(env, *o, *access.brokers) : env.Fail(read);
    };
    return transaction->add_subcommand(name, description)->callback([&run, connected] { run = connected; });
  };
  CLI::App* list = add("list", "List the transactional IDs with the states of their transactions", &RunTransactionList);
  list->add_flag("--unfinished", o->unfinished, "Only transactions that are open or being completed, oldest first");
  list->add_option("--topic", o->topic, "Only unfinished transactions that write to TOPIC or TOPIC:0,2, oldest first");
  CLI::App* describe =
      add("describe", "Print a transaction's state, and its first offset in each partition", &RunTransactionDescribe);
  CLI::App* abort = add("abort", "Abort an open transaction in all its partitions and groups, and fence its producer",
                        &RunTransactionAbort);
  for (CLI::App* verb : {describe, abort}) verb->add_option("ID", o->id, "Transactional ID")->required();
  abort->add_flag("-f,--force", o->force, "Do not ask for confirmation on a terminal");
}

}  // namespace synod::cli
