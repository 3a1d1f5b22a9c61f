#include <condition_variable>
#include <deque>
#include <memory>
#include <mutex>
#include <ostream>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/interrupts.h"
#include "coordinator/cli/json_output.h"
#include "coordinator/client/stream_loop.h"

namespace synod::cli {
namespace {

using client::Cursor;
using client::FollowEvent;

struct WatchOptions {
  std::string path;
  bool recursive = false;
  bool data = false;
  int count = 0;
  std::string from;
  std::string until;
};

// What a Follow says, in the order in which it says it.
struct Batch {
  std::vector<FollowEvent> events;
  Cursor cursor;
};
struct Interruption {
  std::string why;
};
struct Lost {
  Cursor oldest;
};
using Word = std::variant<Batch, Interruption, Lost, client::Error>;

// From the Follow's thread to ours. Bounded: a terminal that is slower than the changes holds the server back, not our
// memory.
class Words {
 public:
  // Waits for room. After Stop: drops it.
  void Push(Word word) {
    std::unique_lock lock(mutex_);
    room_.wait(lock, [this] { return stopped_ || words_.size() < kMost; });
    if (stopped_) return;
    words_.push_back(std::move(word));
    interrupts_.Wake();
  }
  // nullopt: Ctrl-C, or `until` (client::MonotonicNow) came.
  std::optional<Word> Next(absl::Duration until) {
    for (;;) {
      {
        std::lock_guard lock(mutex_);
        if (!words_.empty()) {
          Word word = std::move(words_.front());
          words_.pop_front();
          room_.notify_one();
          return word;
        }
      }
      const absl::Duration left = until - client::MonotonicNow();
      if (left <= absl::ZeroDuration() || !interrupts_.WaitFor(left)) return std::nullopt;
    }
  }
  bool interrupted() const { return interrupts_.interrupted(); }
  void Stop() {
    std::lock_guard lock(mutex_);
    stopped_ = true;
    room_.notify_all();
  }

 private:
  static constexpr size_t kMost = 64;
  Interrupts interrupts_;
  std::mutex mutex_;  // guards the rest
  std::condition_variable room_;
  std::deque<Word> words_;
  bool stopped_ = false;
};

class Watcher {
 public:
  // `oldest`, if not null, receives the oldest cursor instead of an error if the first one is too old.
  Watcher(Environment& env, const WatchOptions& o, std::optional<Cursor> until, std::optional<Cursor>* oldest)
      : env_(env), o_(o), until_(until), oldest_(oldest) {}

  // Returns the exit code once there is no more to do.
  std::optional<int> Take(Word word) {
    if (auto* batch = std::get_if<Batch>(&word)) return TakeBatch(*batch);
    if (auto* gap = std::get_if<Interruption>(&word)) {
      why_ = gap->why;
      env_.Notice("the watch was disconnected and will resume on another coordinator without losing events: " +
                  gap->why);
      return std::nullopt;
    }
    if (auto* lost = std::get_if<Lost>(&word)) return TakeLost(lost->oldest);
    return env_.Fail(std::get<client::Error>(word), o_.path);
  }
  bool began() const { return last_.has_value(); }
  // No server said anything in time.
  int Unanswered() { return env_.Fail({client::ErrorCode::kUnavailable, client::Effect::kNotDone, why_}, o_.path); }
  // After Ctrl-C.
  int Stopped() {
    if (last_.has_value()) env_.Notice("`synod watch --from " + last_->ToString() + "` resumes from here");
    return kExitOk;
  }

 private:
  std::optional<int> TakeBatch(Batch& batch) {
    if (!last_.has_value()) Begin(batch);
    for (const FollowEvent& event : batch.events) {
      const Cursor cursor{event.zxid, event.ordinal};
      if (until_.has_value() && cursor > *until_) return kExitOk;
      Print(event, cursor);
      last_ = cursor;
      if (o_.count > 0 && ++seen_ == o_.count) {
        env_.io.out.flush();
        return kExitOk;
      }
    }
    env_.io.out.flush();
    last_ = batch.cursor;
    if (until_.has_value() && batch.cursor >= *until_) return kExitOk;
    return std::nullopt;
  }
  // From here on nothing is missed.
  void Begin(const Batch& batch) {
    const std::string from = o_.from.empty() ? batch.cursor.ToString() : o_.from;
    if (env_.settings.json) {
      env_.io.out << JsonText({{"event", "watching"}, {"path", o_.path}, {"cursor", from}}) << std::endl;
    } else {
      env_.io.out << "Watching " << env_.Shown(o_.path) << (o_.recursive ? " and everything below" : "") << " from "
                  << from << "; Ctrl-C ends." << std::endl;
    }
  }
  void Print(const FollowEvent& event, Cursor cursor) {
    const std::string name(client::WatchEventName(event.type));
    const bool shown = o_.data && event.stat.has_value();
    if (env_.settings.json) {
      JsonValue json = {{"event", name}, {"path", event.path}, {"zxid", event.zxid}, {"cursor", cursor.ToString()}};
      if (shown) {
        json["data"] = DataJson(event.data);
        json["stat"] = StatJson(*event.stat);
      }
      env_.io.out << JsonText(json) << "\n";
      return;
    }
    env_.io.out << absl::StrFormat("%-8s %s  cursor=%s", name, env_.Shown(event.path), cursor.ToString());
    if (shown && !event.data.has_value()) env_.io.out << "  null";
    if (shown && event.data.has_value()) env_.io.out << "  " << JsonText(*event.data);
    env_.io.out << "\n";
  }
  int TakeLost(Cursor oldest) {
    if (oldest_ != nullptr && !began()) {
      *oldest_ = oldest;
      return kExitRefused;
    }
    env_.io.out.flush();
    const std::string from = last_.has_value() ? last_->ToString() : o_.from;
    const std::string text = absl::StrCat("the coordinators no longer retain the events after cursor ", from,
                                          ", so some events are lost. The oldest available cursor is ",
                                          oldest.ToString(), "; read the znodes again before you resume from it");
    if (env_.settings.json) {
      const JsonValue json = {
          {"error", "EventsLost"}, {"path", o_.path}, {"message", text}, {"from", from}, {"oldest", oldest.ToString()}};
      env_.io.err << JsonText(json) << std::endl;
      return kExitRefused;
    }
    return env_.Refuse(text);
  }

  Environment& env_;
  const WatchOptions& o_;
  const std::optional<Cursor> until_;
  std::optional<Cursor>* const oldest_;
  std::optional<Cursor> last_;  // everything up to it was printed
  std::string why_;             // of the last interruption
  int seen_ = 0;
};

int WatchFromCursor(Environment& env, const WatchOptions& o, std::optional<Cursor>* oldest_cursor) {
  if (const std::string problem = PathUsageProblem(o.path); !problem.empty())
    return env.UsageError(o.path + ": " + problem);
  auto options = env.FollowOptions();
  if (!options.has_value()) return kExitUsage;
  options->path = o.path;
  options->recursive = o.recursive;
  options->with_data = o.data;
  std::optional<Cursor> until;
  for (const auto& [text, out] : {std::pair(&o.from, &options->after), std::pair(&o.until, &until)}) {
    if (text->empty()) continue;
    auto cursor = Cursor::Parse(*text);
    if (!cursor.ok()) return env.UsageError("expected a cursor as printed by `synod watch`, got " + *text);
    *out = *cursor;
  }
  if (until.has_value()) options->progress = absl::Milliseconds(100);
  Words words;
  client::FollowCallbacks callbacks;
  callbacks.on_events = [&words](std::vector<FollowEvent> events, Cursor cursor) {
    words.Push(Batch{std::move(events), cursor});
  };
  callbacks.on_state = [&words](client::FollowState state, const std::string& why) {
    if (state == client::FollowState::kInterrupted) words.Push(Interruption{why});
  };
  callbacks.on_lost = [&words](Cursor oldest) { words.Push(Lost{oldest}); };
  callbacks.on_failed = [&words](const client::Error& error) { words.Push(error); };
  auto follow = client::Follow::Start(*std::move(options), std::move(callbacks));
  if (!follow.ok()) return env.UsageError(std::string(follow.status().message()));
  Watcher watcher(env, o, until, oldest_cursor);
  std::optional<int> code;
  const absl::Duration first = client::MonotonicNow() + env.settings.timeout;
  while (!code.has_value()) {
    auto word = words.Next(watcher.began() ? absl::InfiniteDuration() : first);
    if (word.has_value()) {
      code = watcher.Take(*std::move(word));
    } else {
      code = words.interrupted() ? watcher.Stopped() : watcher.Unanswered();
    }
  }
  words.Stop();
  return *code;
}

int Watch(Environment& env, WatchOptions o) {
  if (o.from == "latest") o.from.clear();
  if (o.from == "earliest") {
    // The servers name their oldest cursor when they refuse an older one, and it moves on while others write.
    constexpr int kAttempts = 5;
    o.from = "0";
    for (int attempt = 0; attempt < kAttempts; ++attempt) {
      std::optional<Cursor> oldest;
      const int code = WatchFromCursor(env, o, &oldest);
      if (!oldest.has_value()) return code;
      o.from = oldest->ToString();
    }
  }
  return WatchFromCursor(env, o, nullptr);
}

}  // namespace

void AddWatch(CLI::App& app, Environment& env, Run& run) {
  auto o = std::make_shared<WatchOptions>();
  CLI::App* verb = app.add_subcommand("watch", "Print every change of a znode, with a cursor to resume from");
  verb->add_option("PATH", o->path, "Path of the znode, which need not exist")->required();
  verb->add_flag("-R,--recursive", o->recursive, "Also watch all descendants");
  verb->add_flag("--data", o->data, "Include the new data, unless the znode has changed again since the event");
  verb->add_option(
      "--from", o->from,
      "Resume after this cursor, or start at the oldest retained event (earliest) or now (latest, default)");
  verb->add_option("--until", o->until, "Exit after printing all events up to this cursor");
  verb->add_option("--count", o->count, "Exit after this many events")->check(CLI::Range(1, 2'000'000'000));
  verb->footer(
      "Each change is printed exactly once, even if a coordinator fails. A cursor is the position of an event, like an "
      "offset in\n"
      "Kafka, and is valid on every coordinator of the ensemble. If it is older than the retained events, "
      "watch\n"
      "prints the oldest available cursor and exits with 1.\n"
      "Examples:\n"
      "  synod watch /app\n"
      "  synod watch -R / --count 10\n"
      "  synod watch -R /app --from 4711-2\n"
      "  synod --json watch -R /app --data | jq .path");
  verb->callback([o, &env, &run] { run = [o, &env] { return Watch(env, *o); }; });
}

}  // namespace synod::cli
