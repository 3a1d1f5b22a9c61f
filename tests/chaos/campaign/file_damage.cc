#include "tests/chaos/campaign/file_damage.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <functional>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"

namespace synod::testing {
namespace {

namespace fs = std::filesystem;

// The end of a server's log is left alone: a bad record there is what a power cut leaves of a write that nobody was
// told of, and is cut off as such (D5).
constexpr size_t kTail = 64 * 1024;

// Files are preallocated: what follows the last record is zeros.
size_t WrittenBytes(const fs::path& path) {
  std::string bytes(fs::file_size(path), '\0');
  std::ifstream(path, std::ios::binary).read(bytes.data(), static_cast<std::streamsize>(bytes.size()));
  const size_t last = bytes.find_last_not_of('\0');
  return last == std::string::npos ? 0 : last + 1;
}

// Segments have 16 digits; RocksDB's own log has 6.
bool IsServerSegment(const fs::path& path) { return path.extension() == ".log" && path.stem().string().size() == 16; }

struct Target {
  fs::path path;
  size_t bytes = 0;  // from the first on, that may flip
};

DamagedFile Flip(const std::vector<Target>& targets, Random& random) {
  if (targets.empty()) return {"", "which has no such file yet"};
  const Target& target = targets[random.Below(targets.size())];
  const std::string name = target.path.filename().string();
  std::fstream file(target.path, std::ios::binary | std::ios::in | std::ios::out);
  std::vector<std::string> places;
  for (uint64_t flips = random.Between(1, 4); flips > 0; --flips) {
    const auto at = static_cast<std::streamoff>(random.Below(target.bytes));
    file.seekg(at);
    const int byte = file.get();
    file.seekp(at);
    file.put(static_cast<char>(byte ^ (1 << random.Below(8))));
    places.push_back(absl::StrCat(name, ":", at));
  }
  return {name, absl::StrJoin(places, " ")};
}

// In the order of their names, so that a seed draws the same again.
std::vector<fs::path> FilesBelow(const std::string& directory, const std::function<bool(const fs::path&)>& wanted) {
  std::vector<fs::path> files;
  for (const auto& entry : fs::recursive_directory_iterator(directory)) {
    if (entry.is_regular_file() && wanted(entry.path())) files.push_back(entry.path());
  }
  std::sort(files.begin(), files.end());
  return files;
}

}  // namespace

DamagedFile DamageServer(const std::string& data_directory, Random& random) {
  const std::vector<fs::path> files = FilesBelow(data_directory + "/synod", [](const fs::path& path) {
    const std::string name = path.filename().string();
    // Preallocated for later, or being deleted: nobody reads what is in them.
    return !name.starts_with("spare-") && name != "reserve" && !name.ends_with(".trash");
  });
  const auto last_segment = std::find_if(files.rbegin(), files.rend(), IsServerSegment);
  std::vector<Target> targets;
  for (const fs::path& file : files) {
    const size_t written = WrittenBytes(file);
    const size_t end = last_segment != files.rend() && file == *last_segment ? kTail : 0;
    if (written > end) targets.push_back({file, written - end});
  }
  return Flip(targets, random);
}

DamagedFile DamageBroker(const std::string& log_directory, Random& random) {
  std::vector<Target> targets;
  const auto is_segment = [](const fs::path& path) { return path.extension() == ".log" && path.stem() != "audit"; };
  for (const fs::path& file : FilesBelow(log_directory, is_segment)) {
    const size_t bytes = fs::file_size(file);
    if (bytes > 0) targets.push_back({file, bytes});
  }
  return Flip(targets, random);
}

}  // namespace synod::testing
