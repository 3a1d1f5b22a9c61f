#include <fstream>
#include <istream>
#include <memory>
#include <optional>
#include <ostream>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/input.h"
#include "coordinator/cli/interrupts.h"
#include "coordinator/cli/json_output.h"
#include "coordinator/cli/migration/export_record.h"
#include "coordinator/cli/migration/import_counters.h"
#include "coordinator/cli/migration/node_writer.h"
#include "coordinator/cli/migration/pruner.h"
#include "coordinator/cli/migration/zookeeper_import.h"
#include "coordinator/cli/progress.h"

namespace synod::cli {
namespace {

struct ImportOptions {
  std::string file = "-";
  std::string into;
  client::OnExisting on_existing = client::OnExisting::kFail;
  uint64_t from_line = 0;
  bool no_zxid_jump = false;
  bool mirror = false;
  std::string zookeeper;  // hosts; then `file` and `from_line` are not used
  std::vector<std::string> zookeeper_auth;
};

class Importer {
 public:
  Importer(Environment& env, const ImportOptions& o, client::BlockingClient& client, std::istream& in, uint64_t total)
      : env_(env),
        o_(o),
        client_(client),
        in_(in),
        progress_(env.ProgressStream(), "import", total),
        writer_(&client, o.on_existing),
        counters_(env, client) {}
  int Run();

 private:
  // Each returns an exit code; kExitOk goes on.
  int TakeLine(const std::string& text);
  int BeginMirror();
  int TakeNode(ExportNode node);
  int Flush();
  int JumpZxid();
  int RaiseSequences();
  int Prune();
  int Finish();
  // After Ctrl-C.
  int Stop();
  // What is wrong with the present line.
  int Malformed(absl::string_view why);
  // Says where to go on. `sure`: nothing of the waiting lines was done.
  void SayHowToResume(bool sure);
  // Where a node of the export goes; nullopt: it lies outside the root.
  std::optional<std::string> Target(const std::string& path) const;

  Environment& env_;
  const ImportOptions& o_;
  client::BlockingClient& client_;
  std::istream& in_;
  Progress progress_;
  Interrupts interrupts_;

  uint64_t line_ = 0;
  std::optional<ExportHead> head_;
  std::optional<ExportEnd> end_;
  uint64_t node_lines_ = 0;  // in the file so far
  NodeWriter writer_;
  uint64_t first_line_ = 0;  // of those that wait in it
  ImportCounters counters_;
  bool jump_considered_ = false;
  std::optional<Pruner> pruner_;  // with --mirror, once the header was read
};

std::optional<std::string> Importer::Target(const std::string& path) const {
  const std::string& root = head_->root;
  const std::string into = o_.into.empty() ? root : o_.into;
  std::string below;  // "" or "/..."
  if (root == "/") {
    below = path == "/" ? "" : path;
  } else if (path != root) {
    if (path.compare(0, root.size() + 1, root + "/") != 0) return std::nullopt;
    below = path.substr(root.size());
  }
  if (into != "/") return into + below;
  return below.empty() ? "/" : below;
}

int Importer::Malformed(absl::string_view why) {
  progress_.Wipe();
  const int code = env_.Refuse(absl::StrCat("line ", line_, ": ", why));
  SayHowToResume(true);
  return code;
}

void Importer::SayHowToResume(bool sure) {
  if (writer_.done() == 0 && sure) {
    env_.Notice("nothing was imported");
    return;
  }
  const uint64_t next = writer_.empty() ? line_ : first_line_;
  std::string text =
      absl::StrCat("everything before line ", next, " was imported; use --from-line ", next, " to resume");
  if (!sure)
    absl::StrAppend(&text, " (lines ", next, " to ", line_,
                    " may also have been imported, all or none: add --on-existing keep)");
  env_.Notice(text);
}

int Importer::TakeLine(const std::string& text) {
  auto line = ParseExport(text);
  if (!line.ok()) return Malformed(line.status().message());
  if (end_.has_value()) return Malformed("unexpected data after the end line");
  if (auto* head = std::get_if<ExportHead>(&*line)) {
    if (head_.has_value()) return Malformed("unexpected second header line");
    head_ = std::move(*head);
    return o_.mirror ? BeginMirror() : kExitOk;
  }
  if (!head_.has_value()) return Malformed("the header line is missing: the input is not the output of `synod export`");
  if (const auto* end = std::get_if<ExportEnd>(&*line)) {
    end_ = *end;
    return kExitOk;
  }
  ++node_lines_;
  return TakeNode(std::get<ExportNode>(std::move(*line)));
}

int Importer::BeginMirror() {
  const std::string root = *Target(head_->root);
  if (IsInSystemSubtree(env_.Chroot(), root)) return env_.UsageError(kMirrorInSystemSubtree);
  if (head_->local)
    return Malformed("the export was read without a quorum and may lack znodes, so --mirror cannot be used with it");
  pruner_.emplace(env_, env_.Chroot(), root);
  if (head_->root == "/") pruner_->Spare(*Target("/zookeeper"));  // an export of / leaves it out
  return kExitOk;
}

int Importer::TakeNode(ExportNode node) {
  auto target = Target(node.path);
  if (!target.has_value() && line_ < o_.from_line) return kExitOk;
  if (!target.has_value()) return Malformed(node.path + " is outside the exported subtree " + head_->root);
  // Also of the lines before --from-line: counters are raised last. The parent of the root is not part of the export.
  counters_.Add(*target, node.next_sequence, node.path == head_->root);
  if (pruner_.has_value()) pruner_->Keep(*target, node.next_sequence);
  if (line_ < o_.from_line) return kExitOk;
  NewNode added{*std::move(target), std::move(node.data), std::move(node.acl), node.mode, node.ttl};
  if (writer_.Full(added)) {
    if (const int code = Flush(); code != kExitOk) return code;
  }
  if (writer_.empty()) first_line_ = line_;
  writer_.Add(std::move(added));
  return kExitOk;
}

int Importer::Stop() {
  progress_.Wipe();
  SayHowToResume(true);
  return 128 + interrupts_.signal();
}

// K8. A file without an ensemble id may be another ensemble's.
int Importer::JumpZxid() {
  if (std::exchange(jump_considered_, true) || o_.no_zxid_jump) return kExitOk;
  if (!head_->ensemble_id.empty() && head_->ensemble_id == AskEnsembleHistory(env_).ensemble_id) return kExitOk;
  const client::Error error = counters_.JumpZxid(head_->history_floor);
  if (error.ok()) return kExitOk;
  progress_.Wipe();
  const int code = env_.Fail(error, "/");
  SayHowToResume(true);
  return code;
}

int Importer::RaiseSequences() {
  if (o_.from_line > line_) return kExitOk;  // Finish refuses it
  const client::Error error = counters_.RaiseSequences(/*keep_version=*/o_.no_zxid_jump);
  if (interrupts_.interrupted()) return Stop();
  if (error.ok()) return kExitOk;
  progress_.Wipe();
  const int code = env_.Fail(error, "the sequence counters");
  SayHowToResume(true);
  return code;
}

int Importer::Flush() {
  if (writer_.empty()) return kExitOk;
  if (interrupts_.interrupted()) return Stop();
  if (const int code = pruner_.has_value() ? pruner_->CheckSource(client_) : kExitOk; code != kExitOk) return code;
  if (const int code = JumpZxid(); code != kExitOk) return code;
  if (std::optional<NodeWriter::Failure> failure = writer_.Flush()) {
    progress_.Wipe();
    const int code = env_.Fail(failure->error, failure->path);
    SayHowToResume(failure->error.effect == client::Effect::kNotDone);
    return code;
  }
  progress_.Set(writer_.done());
  return kExitOk;
}

int Importer::Prune() {
  if (!pruner_.has_value() || o_.from_line > line_) return kExitOk;
  progress_.Wipe();
  if (end_.has_value() && end_->nodes == node_lines_) return pruner_->Prune(client_);
  env_.Notice("--mirror deleted nothing, because the export is incomplete");
  return kExitOk;  // Finish refuses it
}

int Importer::Finish() {
  progress_.Wipe();
  if (o_.from_line > line_)
    return env_.Refuse(
        absl::StrCat("there is no line ", o_.from_line, ": the export has ", line_, "; nothing was imported"));
  const std::string into = o_.into.empty() ? head_->root : o_.into;
  if (env_.settings.json) {
    JsonValue json = {{"path", into},
                      {"created", writer_.created()},
                      {"kept", writer_.kept()},
                      {"set", writer_.set()},
                      {"complete", end_.has_value()}};
    if (pruner_.has_value()) {
      json["deleted"] = pruner_->deleted();
      json["deleted_subtrees"] = pruner_->DeletedSubtrees();
    }
    if (!counters_.warnings().empty()) json["warnings"] = counters_.warnings();
    env_.io.out << JsonText(json) << std::endl;
  } else {
    env_.io.out << "Imported into " << env_.Shown(into) << ": " << Grouped(writer_.created()) << " created, "
                << Grouped(writer_.kept()) << " kept, " << Grouped(writer_.set()) << " set" << std::endl;
    if (pruner_.has_value()) pruner_->Print();
  }
  for (const std::string& warning : counters_.warnings()) env_.Notice("warning: " + warning);
  if (head_->local) env_.Notice("the export was read without a quorum, so acknowledged writes may be missing");
  if (!end_.has_value()) return env_.Refuse("the export has no end line: it is truncated, so the import is incomplete");
  if (end_->nodes != node_lines_) {
    return env_.Refuse(absl::StrCat("the end line of the export counts ", end_->nodes, " znodes, but ", node_lines_,
                                    " were found: lines are missing"));
  }
  if (!end_->consistent) env_.Notice("the subtree changed while it was exported, so this is not a point-in-time copy");
  return pruner_.has_value() ? pruner_->Verdict() : kExitOk;
}

int Importer::Run() {
  InputLines lines(in_);
  for (std::string text; lines.Next(&text) && !interrupts_.interrupted();) {
    ++line_;
    if (text.find_first_not_of(" \t") == std::string::npos) continue;
    if (const int code = TakeLine(text); code != kExitOk) return code;
  }
  ++line_;  // one behind the last, for "everything before"
  if (interrupts_.interrupted()) return Stop();
  if (!lines.status().ok()) return Malformed(lines.status().message());
  if (const int code = Flush(); code != kExitOk) return code;
  if (!head_.has_value()) return env_.Refuse("nothing to import: the input has no header line");
  if (const int code = RaiseSequences(); code != kExitOk) return code;
  if (const int code = Prune(); code != kExitOk) return code;
  return Finish();
}

// For the progress bar: how many lines a file has.
uint64_t CountLines(std::istream& in) {
  uint64_t lines = 0;
  std::vector<char> buffer(1 << 16);
  while (in.read(buffer.data(), static_cast<std::streamsize>(buffer.size())) || in.gcount() > 0)
    lines += static_cast<uint64_t>(std::count(buffer.data(), buffer.data() + in.gcount(), '\n'));
  in.clear();
  in.seekg(0);
  return lines;
}

int Import(Environment& env, const ImportOptions& o) {
  if (const std::string problem = o.into.empty() ? "" : PathUsageProblem(o.into); !problem.empty())
    return env.UsageError("--into " + o.into + ": " + problem);
  if (!o.zookeeper.empty())
    return ImportFromZooKeeper(env, {o.zookeeper, o.into, o.on_existing, o.zookeeper_auth, o.mirror, o.no_zxid_jump});
  std::ifstream file;
  if (o.file != "-") {
    file.open(o.file, std::ios::binary);
    if (!file) return env.UsageError("cannot read " + o.file);
  }
  // A pipe cannot be read twice.
  const bool counts = o.file != "-" && env.ProgressStream() != nullptr && file.tellg() == std::streampos(0);
  const uint64_t lines = counts ? CountLines(file) : 0;
  client::BlockingClient* client = env.Session();
  if (client == nullptr) return kExitUsage;
  return Importer(env, o, *client, o.file == "-" ? env.io.in : file, lines > 2 ? lines - 2 : 0).Run();
}

}  // namespace

void AddImport(CLI::App& app, Environment& env, Run& run) {
  auto o = std::make_shared<ImportOptions>();
  CLI::App* verb =
      app.add_subcommand("import", "Import the output of `synod export`, or copy a ZooKeeper ensemble's data");
  auto* file = verb->add_option("FILE", o->file, "The export file, or - for standard input (default)");
  verb->add_option("--into", o->into, "Import under this path instead of the original root");
  auto* on_existing = verb->add_option("--on-existing", o->on_existing,
                                       "What to do if a znode exists: fail (default), keep it, or set its data and ACL")
                          ->transform(OneOf<client::OnExisting>({{"fail", client::OnExisting::kFail},
                                                                 {"keep", client::OnExisting::kKeep},
                                                                 {"set", client::OnExisting::kSet}}));
  verb->add_flag("--mirror", o->mirror,
                 "Also delete the persistent znodes below the target that the source does not have; makes set the "
                 "default of --on-existing");
  auto* line = verb->add_option("--from-line", o->from_line, "Resume an interrupted import at this line");
  auto* zookeeper =
      verb->add_option("--from-zookeeper", o->zookeeper,
                       "Copy from this running ZooKeeper ensemble (host:port,...[/chroot]), then verify the copy")
          ->excludes(file)
          ->excludes(line);
  verb->add_flag("--no-zxid-jump", o->no_zxid_jump,
                 "Keep the zxid and the state-machine version, so a rollback stays possible; the fencing tokens of the "
                 "source may then repeat, and ZooKeeper's versions and times are not kept");
  verb->add_option("--zookeeper-auth", o->zookeeper_auth,
                   "Authenticate to ZooKeeper with SCHEME:CREDENTIAL; repeatable")
      ->needs(zookeeper);
  verb->footer(
      "Znodes are created in the order of the lines, in atomic multis of up to 500, so an interrupted import can "
      "resume\n"
      "exactly where it stopped. Data (including null and empty data), ACLs and sequence counters are preserved;\n"
      "versions, times and zxids are new. For another ensemble's export, zxids first jump above those of that "
      "ensemble,\n"
      "which needs ADMIN permission on / and raises the state-machine version to 3.\n"
      "--from-zookeeper also keeps versions, times and quotas, which needs ADMIN permission on each znode and raises\n"
      "the state-machine version to 5. Container and TTL znodes become persistent, and ephemeral znodes are skipped.\n"
      "If the imported ACLs restrict access, use --auth with an identity that they allow.\n"
      "Examples:\n"
      "  synod import app.jsonl\n"
      "  synod import --into /copy --on-existing keep < app.jsonl\n"
      "  synod import --mirror app.jsonl\n"
      "  synod import --from-zookeeper zk1:2181,zk2:2181,zk3:2181 --zookeeper-auth digest:super:secret");
  verb->callback([o, on_existing, &env, &run] {
    if (o->mirror && on_existing->count() == 0) o->on_existing = client::OnExisting::kSet;
    run = [o, &env] { return Import(env, *o); };
  });
}

}  // namespace synod::cli
