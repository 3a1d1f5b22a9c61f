#include "coordinator/cli/shell.h"

#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <iostream>

#include "coordinator/cli/cli.h"
#include "coordinator/cli/completion.h"
#include "coordinator/cli/credential_arguments.h"
#include "coordinator/cli/event_wait.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/input.h"
#include "coordinator/cli/interrupts.h"
#include "coordinator/cli/line_editor.h"
#include "coordinator/cli/words.h"

namespace synod::cli {
namespace {

constexpr char kHelp[] =
    "create PATH [DATA] [-e] [-s] [-p]   get PATH [-s] [-w]      set PATH DATA [-v N]   delete PATH [-v N] "
    "[--if-there]\n"
    "ls [PATH] [-l] [-R] [-s] [-w]       tree [PATH]             stat PATH              exists PATH\n"
    "rm -R PATH                          count PATH              ephemerals [PREFIX] [--all]\n"
    "watch PATH [-R] [--from CURSOR]     multi 'OPERATION' ...   txn FILE | --text TEXT\n"
    "acl get|set PATH [ACL]              auth SCHEME CREDENTIAL  whoami                 quota get|set|rm PATH\n"
    "export PATH                         import FILE [--into PATH] [--on-existing fail|keep|set]\n"
    "lock PATH -- COMMAND                elect PATH -- COMMAND   ensemble status|members|transfer|snapshot|digest\n"
    "backup FILE                         ensemble add|remove|promote|demote|replace|set-address\n"
    "top [--by ORDER] [--once]           session list            session show|expire ID\n"
    "limit list                          limit set|delete SUBJECT   backups list|forget\n"
    "migrate --from-zookeeper SOURCE [--check]   migrate --status\n"
    "topic create|list|describe|delete|alter|quarantine|adopt|purge|rebalance|recover\n"
    "topic delete-records|elect|undelete|backup|restore\n"
    "group list|describe|reset-offsets|delete   transaction list|describe|abort   broker list|config|drain   health\n"
    "link create|list|describe|alter|promote|failover|rewind|unfence|delete   loss list|acknowledge\n"
    "user add|passwd|delete|list|describe|quota   topic acl add|remove|list\n"
    "produce TOPIC VALUE ... [-k KEY]    consume TOPIC [--from beginning|end|OFFSET|-N|TIME] [--group GROUP] "
    "[--until-end]\n"
    "certs DIRECTORY [--host NAME] [--user NAME]   cluster secure|unsecure\n"
    "profile create|set|list|show|use|delete       ensemble wait ID   broker wait ID\n"
    "help                                COMMAND --help          quit\n"
    "As in zkCli.sh: deleteall, getAcl, setAcl, addauth, sync, getAllChildrenNumber, getEphemerals, listquota,\n"
    "setquota, delquota, addWatch, removewatches, config, close\n";

constexpr size_t kHistoryLines = 5000;

std::string TakeEvents(Environment& env) {
  std::string text;
  while (auto event = env.shell_events->Pop()) text += EventText(*event, env.settings.json);
  return text;
}

void PrintEvents(Environment& env) {
  if (const std::string text = TakeEvents(env); !text.empty()) env.io.out << text << std::flush;
}

std::string HistoryFile() {
  const char* home = getenv("HOME");
  return home == nullptr ? "" : std::string(home) + "/.synod_history";
}

// Runs one line; false at `quit`. `code` becomes the code of the line's command.
bool RunLine(Environment& env, const std::string& line, int* code) {
  *code = kExitOk;
  env.command_start = SignalMark();
  auto words = SplitWords(line);
  if (!words.ok()) {
    *code = env.UsageError(std::string(words.status().message()));
    return true;
  }
  if (words->empty()) return true;
  if ((*words)[0] == "quit" || (*words)[0] == "exit") return false;
  if ((*words)[0] == "help") {
    env.io.out << kHelp << std::flush;
    return true;
  }
  *code = RunVerb(env, *std::move(words));
  return true;
}

// One line of the file for each line that was entered, the last ones only.
void SaveHistory(const std::string& file, const std::vector<std::string>& lines) {
  close(open(file.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
  std::ofstream out(file);
  for (size_t i = lines.size() - std::min(lines.size(), kHistoryLines); i < lines.size(); ++i) out << lines[i] << '\n';
}

// Also removes the passwords that the file holds, at once: the shell may never end in order.
std::vector<std::string> LoadHistory(const std::string& file) {
  struct stat info = {};
  if (stat(file.c_str(), &info) != 0 || !S_ISREG(info.st_mode)) return {};
  chmod(file.c_str(), 0600);
  std::vector<std::string> lines;
  std::ifstream in(file);
  for (std::string line; std::getline(in, line);) lines.push_back(line);
  if (std::erase_if(lines, [](const std::string& line) { return MayHoldPassword(line); }) > 0) SaveHistory(file, lines);
  return lines;
}

// Runs what was entered at one prompt, which is several lines if they were pasted; false at `quit`.
bool RunEntered(Environment& env, const std::string& text, LineEditor* editor, std::vector<std::string>* history,
                int* first_failed) {
  for (const std::string& line : SplitPastedLines(text)) {
    if (!line.empty() && !MayHoldPassword(line)) editor->AddToHistory(history->emplace_back(line));
    ResumeInput(env.io.in);
    int code = kExitOk;
    if (!RunLine(env, line, &code)) return false;
    if (*first_failed == kExitOk) *first_failed = code;
    if (env.interrupted()) break;
  }
  return true;
}

int RunInteractive(Environment& env) {
  struct sigaction drop = {};
  struct sigaction before = {};
  drop.sa_handler = &Interrupts::OnSignal;
  sigaction(SIGINT, &drop, &before);
  const std::unique_ptr<LineEditor> editor =
      LineEditor::Create(env.profile.name.empty() ? "synod> " : "synod (" + env.profile.name + ")> ",
                         {.complete = [&env](const std::string& line) { return CompleteLine(env, line); },
                          .take_notices = [&env] { return TakeEvents(env); }});
  const std::string history_file = HistoryFile();
  std::vector<std::string> history = LoadHistory(history_file);
  for (const std::string& line : history) editor->AddToHistory(line);
  env.io.out << "Synod shell on " << env.settings.servers << ". Type `help` for the commands, or Ctrl-D to exit.\n";
  int first_failed = kExitOk;
  for (;;) {
    env.io.out << TakeEvents(env) << std::flush;
    const std::optional<std::string> text = editor->Read();
    if (!text || !RunEntered(env, *text, editor.get(), &history, &first_failed)) break;
  }
  if (!history_file.empty()) SaveHistory(history_file, history);
  sigaction(SIGINT, &before, nullptr);
  env.io.out << std::endl;
  return first_failed;
}

}  // namespace

int RunShell(Environment& env, bool interactive) {
  env.shell = true;
  env.shell_servers = env.settings.servers;
  env.shell_events = std::make_shared<EventQueue>(nullptr);
  if (interactive) return RunInteractive(env);
  int first_failed = kExitOk;
  InputLines lines(env.io.in);
  for (std::string line; lines.Next(&line);) {
    int code = kExitOk;
    const bool more = RunLine(env, line, &code);
    PrintEvents(env);
    if (first_failed == kExitOk) first_failed = code;
    // A command that handles Ctrl-C itself, as watch does, must not let the rest of the script run.
    if (env.interrupted()) return env.Interrupted("the rest of the script was not run");
    if (!more) break;
  }
  const int code = env.CheckInput("the script", lines.status());
  return first_failed == kExitOk ? code : first_failed;
}

}  // namespace synod::cli
