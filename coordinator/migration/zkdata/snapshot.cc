#include "coordinator/migration/zkdata/snapshot.h"

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"

namespace synod::zkdata {
namespace {

constexpr std::string_view kSnapshotMagic("ZKSN\0\0\0\2", 8);  // with the version
constexpr std::string_view kEndMark("\0\0\0\1/", 5);
constexpr int64_t kOpenAclKey = -1;
// With their seals.
constexpr size_t kDigestBlockBytes = 33;
constexpr size_t kZxidBlockBytes = 21;

using AclTable = std::map<int64_t, std::shared_ptr<const access::Acl>>;

struct SnapshotEntry {
  std::string path;
  Node node;
};

// Siblings come in the order of a hash table, and sorting them is several times faster than inserting them at random.
// It sorts by eight bytes of the paths at a time, because following a pointer in each comparison would take longer than
// all the rest of loading. Paths have no zero byte, so zeros can pad them.
std::vector<std::pair<uint64_t, SnapshotEntry*>> SortByPath(std::deque<SnapshotEntry>& entries) {
  std::vector<std::pair<uint64_t, SnapshotEntry*>> order;
  order.reserve(entries.size());
  for (SnapshotEntry& entry : entries) order.emplace_back(0, &entry);
  struct Range {
    decltype(order)::iterator begin, end;
    size_t equal_bytes;
  };
  const auto by_key = [](const auto& a, const auto& b) { return a.first < b.first; };
  for (std::vector<Range> todo = {{order.begin(), order.end(), 0}}; !todo.empty();) {
    const auto [begin, end, equal_bytes] = todo.back();
    todo.pop_back();
    for (auto it = begin; it != end; ++it) {
      uint64_t key = 0;
      it->second->path.copy(reinterpret_cast<char*>(&key), sizeof key, equal_bytes);
      it->first = __builtin_bswap64(key);
    }
    if (!std::is_sorted(begin, end, by_key)) std::stable_sort(begin, end, by_key);
    for (auto first = begin, next = begin; first != end; first = next) {
      while (next != end && next->first == first->first) ++next;
      if (next - first > 1 && (first->first & 0xff) != 0) todo.push_back({first, next, equal_bytes + 8});
    }
  }
  return order;
}

// In order of paths, the entries are scattered in memory, so they are fetched ahead. Paths are copied, which puts them
// in order for every later walk.
void PutSorted(std::deque<SnapshotEntry>& entries, Image* image) {
  constexpr size_t kCacheLine = 64;
  const auto order = SortByPath(entries);
  for (size_t i = 0; i < order.size(); ++i) {
    if (i + 16 < order.size()) {
      for (size_t at = 0; at < sizeof(SnapshotEntry); at += kCacheLine)
        __builtin_prefetch(reinterpret_cast<const char*>(order[i + 16].second) + at);
      const SnapshotEntry& soon = *order[i + 8].second;
      __builtin_prefetch(soon.path.data());
      for (size_t at = 0; soon.node.data && at < std::min(soon.node.data->size(), 4 * kCacheLine); at += kCacheLine)
        __builtin_prefetch(soon.node.data->data() + at);
    }
    image->Put(order[i].second->path, std::move(order[i].second->node));
  }
}

Node ReadNode(JuteReader& in, const AclTable& acls) {
  Node node;
  node.data = in.Buffer();
  JuteReader fixed(in.Take(68));
  // The table was written first, so it can lack the list of a later transaction.
  if (const auto acl = acls.find(fixed.Long()); acl != acls.end()) node.acl = acl->second;
  for (int64_t* field : {&node.czxid, &node.mzxid, &node.ctime_ms, &node.mtime_ms}) *field = fixed.Long();
  for (int32_t* field : {&node.version, &node.stored_cversion, &node.aversion}) *field = fixed.Int();
  node.stored_owner = fixed.Long();
  node.pzxid = fixed.Long();
  return node;
}

void ReadBody(JuteReader& in, SnapshotFile* out) {
  Image& image = out->image;
  for (int32_t count = in.Length(); count > 0 && in.ok(); --count) {
    const int64_t id = in.Long();
    image.PutSession(id, in.Int());
  }
  AclTable acls = {{kOpenAclKey, image.Intern(OpenAcl())}};
  for (int32_t count = in.Length(); count > 0 && in.ok(); --count) {
    const int64_t key = in.Long();
    acls.emplace(key, image.Intern(in.Acl()));
  }
  std::deque<SnapshotEntry> entries;
  while (in.ok() && in.Peek(kEndMark.size()) != kEndMark) {
    std::string path = in.Path();
    if (entries.empty() != (path == "/")) in.Fail("the root is not the first znode");
    const SnapshotEntry& entry = entries.emplace_back(SnapshotEntry{std::move(path), ReadNode(in, acls)});
    // The mzxid of this znode is the version of the configuration, which need not be a transaction.
    if (entry.path != "/zookeeper/config")
      out->fuzzy_until = std::max({out->fuzzy_until, entry.node.mzxid, entry.node.pzxid});
  }
  if (entries.empty()) in.Fail("there is no root znode");
  in.Take(kEndMark.size());
  if (!in.ok()) return;
  PutSorted(entries, &image);
}

void ReadSeal(JuteReader& in) {
  const uint64_t start = in.offset();
  const int64_t expected = in.Checksum();
  if (in.Long() != expected || in.Take(kEndMark.size()) != kEndMark)
    in.FailAt(start, "the checksum of the bytes before this offset is wrong");
}

}  // namespace

absl::StatusOr<Image> ReadSnapshotBody(const ReadExactly& read) {
  JuteReader in(
      [&read](char* buffer, size_t needed, size_t) -> absl::StatusOr<size_t> {
        SYNOD_RETURN_IF_ERROR(read(buffer, needed));
        return needed;
      },
      /*checksummed=*/false);
  SnapshotFile file;
  ReadBody(in, &file);
  SYNOD_RETURN_IF_ERROR(in.status());
  return std::move(file.image);
}

absl::StatusOr<SnapshotFile> ReadSnapshotFile(JuteReader::Source source) {
  JuteReader in(std::move(source), /*checksummed=*/true);
  if (in.Take(kSnapshotMagic.size()) != kSnapshotMagic) in.FailAt(0, "this is not the header of a ZooKeeper snapshot");
  in.Long();  // the database id, which ZooKeeper does not use
  SnapshotFile file;
  ReadBody(in, &file);
  ReadSeal(in);
  // Either block can be switched off, and only the length tells which are there.
  if (in.Peek(kDigestBlockBytes).size() == kDigestBlockBytes) {
    file.digest_zxid = in.Long();
    const int32_t version = in.Int();
    const auto digest = static_cast<uint64_t>(in.Long());
    if (version == 2 && file.digest_zxid > 0) file.digest = digest;
    file.fuzzy_until = std::max(file.fuzzy_until, file.digest_zxid);
    ReadSeal(in);
  }
  if (in.Peek(kZxidBlockBytes).size() == kZxidBlockBytes) {
    // Counter 0 is the start of an epoch, not a transaction.
    const int64_t zxid = in.Long();
    if (static_cast<uint32_t>(zxid) != 0) file.fuzzy_until = std::max(file.fuzzy_until, zxid);
    ReadSeal(in);
  }
  if (!in.Peek(1).empty()) in.Fail("unexpected bytes at the end");
  SYNOD_RETURN_IF_ERROR(in.status());
  return file;
}

absl::Status WriteSnapshot(const Image& image, const std::function<absl::Status(std::string_view)>& write) {
  constexpr size_t kPieceBytes = 256 << 10;
  SYNOD_RETURN_IF_ERROR(image.CheckSettled());
  JuteWriter out;
  uint32_t checksum = 1;
  const auto flush = [&] {
    checksum = Adler32(out.bytes(), checksum);
    absl::Status status = write(out.bytes());
    out.Clear();
    return status;
  };

  out.Raw(kSnapshotMagic).Long(-1).Int(static_cast<int32_t>(image.sessions().size()));
  for (const auto& [id, timeout_ms] : image.sessions()) out.Long(id).Int(timeout_ms);
  // ZooKeeper needs one key for equal lists, whether or not the image shares them.
  const auto by_contents = [](const access::Acl* a, const access::Acl* b) { return a != b && *a < *b; };
  std::map<const access::Acl*, int64_t, decltype(by_contents)> keys;
  for (const auto& [path, node] : image.nodes()) keys.try_emplace(node.acl.get(), keys.size() + 1);
  out.Int(static_cast<int32_t>(keys.size()));
  for (const auto& [acl, key] : keys) out.Long(key).Acl(*acl);
  for (const auto& [path, node] : image.nodes()) {
    out.Text(path == "/" ? std::string_view() : path).Buffer(node.data).Long(keys.find(node.acl.get())->second);
    out.Long(node.czxid).Long(node.mzxid).Long(node.ctime_ms).Long(node.mtime_ms);
    out.Int(node.version).Int(node.stored_cversion).Int(node.aversion).Long(node.stored_owner).Long(node.pzxid);
    if (out.bytes().size() >= kPieceBytes) SYNOD_RETURN_IF_ERROR(flush());
  }
  out.Raw(kEndMark);
  // Without the optional blocks. ZooKeeper expects those that its settings enable, and rejects the file if it finds
  // another, but accepts the end of the file in place of each.
  out.Long(Adler32(out.bytes(), checksum)).Raw(kEndMark);
  return flush();
}

}  // namespace synod::zkdata
