#include "coordinator/cli/shell.h"

#include <readline/history.h>
#include <readline/readline.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <iostream>

#include "coordinator/cli/cli.h"
#include "coordinator/cli/completion.h"
#include "coordinator/cli/credential_arguments.h"
#include "coordinator/cli/event_wait.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/input.h"
#include "coordinator/cli/interrupts.h"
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

// Readline's hooks are globals without an argument; there is one shell per process.
Environment* completing = nullptr;

void PrintEvents(Environment& env) {
  while (auto event = env.shell_events->Pop()) env.io.out << EventText(*event, env.settings.json) << std::flush;
}

// Ctrl-C at the prompt drops the line, as in other shells; it does not end the session.
SignalMark line_start;

// Called by readline while it waits: events appear above the prompt.
int OnIdle() {
  if (line_start.signal() != 0) {
    line_start = SignalMark();
    completing->io.out << "^C\n" << std::flush;
    rl_replace_line("", 0);
    rl_on_new_line();
    rl_redisplay();
  }
  auto event = completing->shell_events->Pop();
  if (!event.has_value()) return 0;
  completing->io.out << "\r\033[K" << EventText(*event, completing->settings.json) << std::flush;
  rl_on_new_line();
  rl_redisplay();
  return 0;
}

// Readline knows nothing of the shell's quoting: `text` is what follows the last blank, and is only ever extended.
char** Complete(const char* text, int, int end) {
  rl_attempted_completion_over = 1;
  rl_completion_append_character = '\0';
  const LineCompletion found = CompleteLine(*completing, std::string(rl_line_buffer, static_cast<size_t>(end)));
  if (found.choices.empty()) return nullptr;
  // Readline's form: the common part, the choices, null; all of malloc.
  char** out = static_cast<char**>(calloc(found.choices.size() + 2, sizeof(char*)));
  out[0] = strdup((text + found.common).c_str());
  if (found.choices.size() == 1) return out;
  for (size_t i = 0; i < found.choices.size(); ++i) out[i + 1] = strdup((text + found.choices[i]).c_str());
  return out;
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

// Runs what was entered at one prompt, which is several lines if they were pasted; false at `quit`.
bool RunEntered(Environment& env, const std::string& text, int* first_failed) {
  for (const std::string& line : SplitPastedLines(text)) {
    if (!line.empty() && !MayHoldPassword(line)) add_history(line.c_str());
    ResumeInput(env.io.in);
    int code = kExitOk;
    if (!RunLine(env, line, &code)) return false;
    if (*first_failed == kExitOk) *first_failed = code;
    if (env.interrupted()) break;
  }
  return true;
}

// Also removes the passwords that the file holds, at once: the shell may never end in order.
void LoadHistory(const std::string& file) {
  struct stat info = {};
  if (stat(file.c_str(), &info) == 0 && S_ISREG(info.st_mode)) chmod(file.c_str(), 0600);
  read_history(file.c_str());
  const int lines = history_length;
  for (int i = history_length - 1; i >= 0; --i) {
    if (MayHoldPassword(history_get(history_base + i)->line)) free_history_entry(remove_history(i));
  }
  if (history_length < lines) write_history(file.c_str());
}

int RunInteractive(Environment& env) {
  completing = &env;
  rl_readline_name = "synod";
  rl_attempted_completion_function = &Complete;
  rl_completer_word_break_characters = const_cast<char*>(" \t");
  rl_event_hook = &OnIdle;
  // In the C locale readline would take the bytes of a non-ASCII character for editing commands.
  rl_initialize();
  rl_variable_bind("convert-meta", "off");
  rl_variable_bind("input-meta", "on");
  rl_variable_bind("output-meta", "on");
  struct sigaction drop = {};
  struct sigaction before = {};
  drop.sa_handler = &Interrupts::OnSignal;
  sigaction(SIGINT, &drop, &before);
  const std::string history = HistoryFile();
  if (!history.empty()) LoadHistory(history);
  env.io.out << "Synod shell on " << env.settings.servers << ". Type `help` for the commands, or Ctrl-D to exit.\n";
  const std::string prompt = env.profile.name.empty() ? "synod> " : "synod (" + env.profile.name + ")> ";
  int first_failed = kExitOk;
  for (;;) {
    PrintEvents(env);
    line_start = SignalMark();
    char* line = readline(prompt.c_str());
    if (line == nullptr) break;
    const std::string text = line;
    free(line);
    // Ctrl-C and Enter may both arrive before OnIdle has dropped the line.
    if (line_start.signal() != 0) {
      env.Notice("interrupted; the line was not run");
      continue;
    }
    if (!RunEntered(env, text, &first_failed)) break;
  }
  if (!history.empty()) {
    write_history(history.c_str());
    history_truncate_file(history.c_str(), 5000);
  }
  rl_event_hook = nullptr;
  sigaction(SIGINT, &before, nullptr);
  completing = nullptr;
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
