// get, set, stat, exists.
#include <memory>
#include <ostream>

#include "coordinator/cli/commands.h"
#include "coordinator/cli/event_wait.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/json_output.h"

namespace synod::cli {
namespace {

struct ReadOptions {
  std::string path;
  bool watch = false;
  bool stat = false;
  bool hex = false;
  bool raw = false;
};

// Where the event of -w goes: in a shell to its prompt, otherwise this command waits for it.
class OneEvent {
 public:
  OneEvent(Environment& env, bool watch) : env_(env) {
    if (watch && !env.shell) wait_.emplace();
    if (watch) callback_ = env.shell ? EventQueue::Into(env.shell_events) : wait_->Callback();
  }
  client::WatchCallback Callback() { return std::move(callback_); }
  int Finish() {
    if (!wait_.has_value()) return kExitOk;
    env_.io.out.flush();
    if (auto event = wait_->Next()) env_.io.out << EventText(*event, env_.settings.json) << std::flush;
    return kExitOk;
  }

 private:
  Environment& env_;
  std::optional<EventWait> wait_;
  client::WatchCallback callback_;
};

client::BlockingClient* ClientFor(Environment& env, bool watch) { return watch ? env.Session() : env.Reader(); }

int Get(Environment& env, const ReadOptions& o) {
  client::BlockingClient* client = ClientFor(env, o.watch);
  if (client == nullptr) return kExitUsage;
  OneEvent event(env, o.watch);
  auto value = client->Get(o.path, env.settings.strength, event.Callback());
  if (!value.ok()) return env.Fail(value.error(), o.path);
  if (env.settings.json) {
    JsonValue json = {{"path", o.path}, {"data", DataJson(value->data)}, {"zxid", value->zxid}};
    if (env.settings.strength == client::ReadStrength::kLocal) json["age_ms"] = value->age_ms;
    json["stat"] = StatJson(value->stat);
    env.io.out << JsonText(json) << "\n";
  } else if (!value->data.has_value()) {
    if (!o.raw) env.io.out << "null\n";
  } else {
    const std::string text = o.hex ? ToHex(*value->data) : *value->data;
    env.io.out << (o.raw ? text : env.Shown(text, "\n\t") + "\n");
  }
  if (o.stat && !env.settings.json) env.io.out << StatText(value->stat);
  env.io.out.flush();
  return event.Finish();
}

int Stat(Environment& env, const ReadOptions& o, bool exists_only) {
  client::BlockingClient* client = ClientFor(env, o.watch);
  if (client == nullptr) return kExitUsage;
  OneEvent event(env, o.watch);
  auto found = client->Exists(o.path, env.settings.strength, event.Callback());
  if (!found.ok()) return env.Fail(found.error(), o.path);
  const bool exists = found->stat.has_value();
  if (!exists && !exists_only) return env.Fail({client::ErrorCode::kNoNode, client::Effect::kNotDone, ""}, o.path);
  if (env.settings.json) {
    JsonValue json = {{"path", o.path}, {"exists", exists}, {"zxid", found->zxid}};
    if (exists) json["stat"] = StatJson(*found->stat);
    env.io.out << JsonText(json) << "\n";
  } else if (exists_only) {
    env.io.out << (exists ? "yes" : "no") << "\n";
  } else {
    env.io.out << StatText(*found->stat);
  }
  env.io.out.flush();
  if (o.watch) return event.Finish();
  return exists ? kExitOk : kExitRefused;
}

struct SetOptions {
  std::string path;
  std::string data;
  int32_t version = -1;
  bool stat = false;
  bool hex = false;
};

int Set(Environment& env, const SetOptions& o) {
  client::Data data;
  if (const int code = env.ReadData(o.data, o.hex, &data); code != kExitOk) return code;
  client::BlockingClient* client = env.Session();
  if (client == nullptr) return kExitUsage;
  auto written = client->Set(o.path, std::move(data), o.version);
  if (!written.ok()) return env.Fail(written.error(), o.path);
  if (env.settings.json) {
    env.io.out << JsonText({{"path", o.path}, {"zxid", written->zxid}, {"stat", StatJson(written->stat)}}) << std::endl;
  } else {
    env.io.out << "Set " << env.Shown(o.path) << ", version " << written->stat.version << "\n"
               << (o.stat ? StatText(written->stat) : "") << std::flush;
  }
  return kExitOk;
}

std::shared_ptr<ReadOptions> AddReadOptions(CLI::App* verb) {
  auto o = std::make_shared<ReadOptions>();
  verb->add_option("PATH", o->path, "Path of the znode")->required();
  verb->add_flag("-w,--watch", o->watch, "Then wait for its next change and print the event; the shell does not wait");
  return o;
}

}  // namespace

void AddGet(CLI::App& app, Environment& env, Run& run) {
  CLI::App* verb = app.add_subcommand("get", "Print the data of a znode");
  auto o = AddReadOptions(verb);
  verb->add_flag("-s,--stat", o->stat, "Also print the znode's Stat");
  verb->add_flag("--hex", o->hex, "Print the data in hexadecimal");
  verb->add_flag("--raw", o->raw, "Print the exact bytes, without escaping or a trailing newline");
  verb->footer(
      "Examples:\n  synod get /app\n  synod get --raw /blob > file\n  synod --strength linearizable get -s /app\n  "
      "synod get -w /app");
  verb->callback([o, &env, &run] { run = [o, &env] { return Get(env, *o); }; });
}

void AddStat(CLI::App& app, Environment& env, Run& run) {
  CLI::App* verb = app.add_subcommand("stat", "Print the Stat of a znode");
  auto o = AddReadOptions(verb);
  verb->footer("Example:\n  synod stat /app");
  verb->callback([o, &env, &run] { run = [o, &env] { return Stat(env, *o, false); }; });
}

void AddExists(CLI::App& app, Environment& env, Run& run) {
  CLI::App* verb =
      app.add_subcommand("exists", "Check whether a znode exists: prints yes (exit code 0) or no (exit code 1)");
  auto o = AddReadOptions(verb);
  verb->footer(
      "Examples:\n"
      "  synod exists /app && echo found\n"
      "  synod exists -w /app   # waits until it is created, changed or deleted");
  verb->callback([o, &env, &run] { run = [o, &env] { return Stat(env, *o, true); }; });
}

void AddSet(CLI::App& app, Environment& env, Run& run) {
  auto o = std::make_shared<SetOptions>();
  CLI::App* verb = app.add_subcommand("set", "Set the data of a znode");
  verb->add_option("PATH", o->path, "Path of the znode")->required();
  verb->add_option("DATA", o->data, "Its new data, or - to read standard input")->required();
  verb->add_option("-v,--version", o->version, "Fail unless the znode has this version (compare-and-set)");
  verb->add_flag("-s,--stat", o->stat, "Also print the znode's new Stat");
  verb->add_flag("--hex", o->hex, "DATA is hexadecimal");
  verb->footer("Examples:\n  synod set /app \"other text\"\n  synod set /app next -v 3\n  synod set /blob --hex 00ff");
  verb->callback([o, &env, &run] { run = [o, &env] { return Set(env, *o); }; });
}

}  // namespace synod::cli
