#include <fstream>
#include <istream>
#include <memory>
#include <ostream>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/text_file.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/input.h"
#include "coordinator/cli/operation_text.h"
#include "coordinator/cli/znodes/outcome_output.h"
#include "coordinator/cli/znodes/txn_text.h"

namespace synod::cli {
namespace {

struct TxnOptions {
  std::string file;
  std::string text;
  bool json_input = false;
};

// Returns kExitOk, or the exit code after a message.
int ReadText(Environment& env, const TxnOptions& o, std::string* out) {
  if (o.file.empty() == o.text.empty()) return env.UsageError("txn needs a FILE, - for standard input, or --text TEXT");
  std::string source = "--text";
  absl::StatusOr<std::string> read = o.text;
  if (o.file == "-") {
    source = "standard input";
    read = ReadToEnd(env.io.in);
  } else if (!o.file.empty()) {
    std::ifstream in(o.file, std::ios::binary);
    if (!in) return env.UsageError("cannot read " + o.file);
    source = o.file;
    read = ReadToEnd(in);
  }
  if (const int code = env.CheckInput(source, read.status()); code != kExitOk) return code;
  const absl::StatusOr<std::string_view> text = SkipByteOrderMark(*read);
  if (!text.ok()) return env.CheckInput(source, text.status());
  *out = *text;
  return kExitOk;
}

int Txn(Environment& env, const TxnOptions& o) {
  std::string text;
  if (const int code = ReadText(env, o, &text); code != kExitOk) return code;
  const bool json = o.json_input || absl::EndsWithIgnoreCase(o.file, ".json");
  auto txn = json ? ParseTransactionJson(text) : ParseTransaction(text);
  if (!txn.ok()) return env.UsageError(std::string(txn.status().message()));
  client::BlockingClient* client = env.Session();
  if (client == nullptr) return kExitUsage;
  auto outcome = client->Txn(txn->compares, txn->then_operations, txn->else_operations);
  if (!outcome.ok()) return env.Fail(outcome.error(), "the transaction");
  // A full disk, or a condition that may not be read, refuses the transaction before a branch is chosen.
  const bool chose_branch = outcome->error.ok() || !outcome->results.empty();
  if (chose_branch && !env.settings.json) {
    env.io.out << (outcome->succeeded ? "The conditions hold: then" : "The conditions do not hold: else") << std::endl;
  }
  const auto& branch = outcome->succeeded ? txn->then_operations : txn->else_operations;
  const int code = PrintOutcome(env, branch, *outcome, "the transaction", outcome->succeeded);
  return code == kExitOk && !outcome->succeeded ? kExitRefused : code;
}

}  // namespace

void AddTxn(CLI::App& app, Environment& env, Run& run) {
  auto o = std::make_shared<TxnOptions>();
  CLI::App* verb = app.add_subcommand("txn", "Run a conditional transaction (if, then, else) atomically");
  verb->add_option("FILE", o->file, "File with the transaction, or - for standard input");
  verb->add_option("--text", o->text, "The transaction itself, instead of a FILE");
  verb->add_flag("--json-input", o->json_input,
                 "Parse the transaction as JSON (default for a FILE that ends in .json)");
  verb->footer(std::string(kTxnGrammar) + "Operations:\n" + kOperationGrammar +
               "JSON form:\n"
               "  {\"if\": [{\"path\":\"/a\",\"version\":3}, {\"path\":\"/b\",\"exists\":false}],\n"
               "   \"then\": [{\"op\":\"set\",\"path\":\"/a\",\"data\":\"new\"}], \"else\": []}\n"
               "Exit codes:\n"
               "  0   the conditions were true, and the `then` operations were applied\n"
               "  1   a condition was false and the `else` operations were applied, or the operations were rejected\n"
               "Examples:\n"
               "  synod txn --text 'if version /a = 3; if missing /b; then set /a new; create /b; else check /a'\n"
               "  synod txn change.txt\n"
               "  synod --json txn - < change.txt");
  verb->callback([o, &env, &run] { run = [o, &env] { return Txn(env, *o); }; });
}

}  // namespace synod::cli
