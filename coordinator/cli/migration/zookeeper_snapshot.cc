#include "coordinator/cli/migration/zookeeper_snapshot.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <ostream>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/cli/ensemble/state_reader.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/json_output.h"
#include "coordinator/migration/convert/convert.h"
#include "coordinator/migration/zkdata/snapshot.h"
#include "coordinator/runtime/files/posix_file.h"
#include "coordinator/server/backup/private_file.h"

namespace synod::cli {
namespace {

using AppendToFile = std::function<absl::Status(std::string_view)>;

// ZooKeeper's default jute.maxbuffer, which also limits what it reads from a snapshot.
constexpr size_t kZooKeeperMaxBuffer = 1048575;

// ZooKeeper would replay the logs of its earlier life over the new snapshot, or prefer a snapshot with a higher zxid.
absl::Status CheckNoZooKeeperData(storage::FileSystem& fs, const std::string& directory) {
  if (!fs.Exists(directory)) return absl::OkStatus();
  SYNOD_ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(directory));
  if (names.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat(directory, " already holds ", names.front(), "; move that directory aside, or choose another one"));
}

absl::Status WriteWholeFile(storage::FileSystem& fs, const std::string& path,
                            const std::function<absl::Status(const AppendToFile&)>& write) {
  SYNOD_ASSIGN_OR_RETURN(const std::unique_ptr<backup::PrivateFile> file, backup::PrivateFile::Create(&fs, path));
  uint64_t size = 0;
  SYNOD_RETURN_IF_ERROR(write(
      [&](std::string_view bytes) { return file->file()->WriteAt(std::exchange(size, size + bytes.size()), bytes); }));
  return file->Commit();
}

// Returns the snapshot's path.
absl::StatusOr<std::string> WriteZooKeeperFiles(storage::FileSystem& fs, const std::string& directory,
                                                const zkdata::Image& image, const Interrupts& interrupts) {
  SYNOD_RETURN_IF_ERROR(fs.CreateDirectories(directory));
  std::string snapshot = absl::StrCat(directory, "/snapshot.", absl::Hex(image.zxid()));
  SYNOD_RETURN_IF_ERROR(WriteWholeFile(fs, snapshot, [&](const AppendToFile& append) {
    return zkdata::WriteSnapshot(image, [&](std::string_view bytes) {
      return interrupts.interrupted() ? absl::CancelledError("interrupted") : append(bytes);
    });
  }));
  // ZooKeeper refuses to start if these are below the upper half of the zxid.
  for (const char* name : {"/acceptedEpoch", "/currentEpoch"}) {
    SYNOD_RETURN_IF_ERROR(WriteWholeFile(
        fs, directory + name, [&](const AppendToFile& append) { return append(absl::StrCat(image.zxid() >> 32)); }));
  }
  return snapshot;
}

// The Java system properties without which ZooKeeper misreads or rejects this state.
std::vector<std::string> NeededZooKeeperProperties(const zkdata::Image& image) {
  bool ttl = false;
  size_t largest = 0;
  for (const auto& [path, node] : image.nodes()) {
    const std::optional<zkdata::Lifetime> lifetime = image.LifetimeOf(node);
    ttl = ttl || (lifetime && lifetime->kind == zkdata::Lifetime::Kind::kTtl);
    largest = std::max({largest, path.size(), node.data ? node.data->size() : 0});
  }
  std::vector<std::string> properties;
  if (ttl) properties.emplace_back("-Dzookeeper.extendedTypesEnabled=true");
  if (largest > kZooKeeperMaxBuffer) properties.push_back(absl::StrCat("-Djute.maxbuffer=", 2 * largest));
  return properties;
}

void PrintZooKeeperSnapshot(Environment& env, const std::string& path, const zkdata::Image& image, size_t resumable) {
  const std::vector<std::string> properties = NeededZooKeeperProperties(image);
  if (env.settings.json) {
    env.io.out << JsonText({{"snapshot", path},
                            {"zxid", image.zxid()},
                            {"znodes", image.nodes().size()},
                            {"sessions", image.sessions().size()},
                            {"resumable_sessions", resumable},
                            {"java_properties", properties}})
               << std::endl;
    return;
  }
  env.io.out << "Wrote " << env.Shown(path) << ": " << Grouped(image.nodes().size()) << " znodes at zxid "
             << image.zxid() << ". Later writes are not in it.\n"
             << Grouped(resumable) << " of " << Grouped(image.sessions().size())
             << " sessions began on ZooKeeper and can resume there; the others expire after their timeout.\n"
             << "Copy the version-2 directory into the dataDir of every ZooKeeper server before any of them starts. "
                "Move the old version-2 aside first, in dataDir and in dataLogDir.\n";
  for (const std::string& property : properties) env.io.out << "Start ZooKeeper with " << property << ".\n";
  env.io.out.flush();
}

}  // namespace

int ExportZooKeeperSnapshot(Environment& env, const std::string& root, const std::string& data_dir,
                            const std::string& backup) {
  if (root != "/" || !env.Chroot().empty()) {
    return env.UsageError(absl::StrCat("a ZooKeeper snapshot holds the whole tree, not only ", env.Chroot(), root,
                                       "; export / without a chroot, or use --to-zookeeper"));
  }
  if (data_dir.empty()) return env.UsageError("--zookeeper-snapshot needs the name of a directory");
  storage::PosixFileSystem fs;
  const std::string directory = data_dir + "/version-2";
  if (const absl::Status empty = CheckNoZooKeeperData(fs, directory); !empty.ok()) return env.Fail(empty);
  Interrupts interrupts;
  const auto fail = [&](const absl::Status& status) {
    return interrupts.interrupted() ? env.Interrupted() : env.Fail(status);
  };
  auto machine = LoadState(env, backup, &interrupts);
  if (!machine.ok()) return machine.status().message().empty() ? kExitUsage : fail(machine.status());
  if ((*machine)->settings().mirror.active())
    return env.Refuse("this ensemble still mirrors ZooKeeper and has taken no write; use ZooKeeper's own directories");
  size_t resumable = 0;
  (*machine)->sessions().ForEach([&](const sessions::Session& session) {
    if (!session.closing() && session.password() == zkdata::SessionPassword(session.id().value())) ++resumable;
  });
  zkdata::Image image = migration::ToImage(**machine);
  machine->reset();
  // A standalone ZooKeeper keeps this znode as it is, and Curator would follow it back to Synod's addresses.
  if (const auto config = image.nodes().find("/zookeeper/config"); config != image.nodes().end()) {
    zkdata::Node node = config->second;
    node.data = "";
    image.Put("/zookeeper/config", std::move(node));
  }
  const absl::StatusOr<std::string> path = WriteZooKeeperFiles(fs, directory, image, interrupts);
  if (!path.ok()) return fail(path.status());
  PrintZooKeeperSnapshot(env, *path, image, resumable);
  return kExitOk;
}

}  // namespace synod::cli
