#include "coordinator/cli/stores/encrypted_store.h"

#include <algorithm>
#include <condition_variable>
#include <filesystem>
#include <map>
#include <mutex>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "coordinator/base/bytes.h"
#include "coordinator/base/crc32c.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/cli/stores/object_cipher.h"

namespace synod::stores {
namespace {

// No backup without a key lists this folder, so none prunes it, whatever its release.
constexpr char kEncryptedFolder[] = "synod-encrypted/";
constexpr char kKeyMarkerFolder[] = "synod-encrypted/keys/";
constexpr const char* kPlaintextFolders[] = {"points/", "chunks/", "ensemble/"};
constexpr char kMarkerText[] = "This store is encrypted. Synod needs --key-file to use it.\n";
// Large objects take turns in a few buffers, so that their encrypted copies do not double the backup's memory.
constexpr size_t kLargeObjectBytes = 4 << 20, kLargeObjectBuffers = 2;

// The objects at which release 0.4 stops instead of adding plaintext: a newest restore point of an unknown format
// version, and a lineage that no ensemble has.
std::map<std::string, std::string> StopObjects() {
  ByteWriter footer;
  footer.U32(100);
  footer.U32(0);
  footer.U32(Crc32c(footer.bytes()));
  footer.Append("SYNODTB");
  return {{"points/9999999999999-0000000000000-00000000", kMarkerText + std::string(footer.bytes())},
          {"ensemble/lineage", kMarkerText}};
}

// Lists until `found` returns true, and returns whether it did.
absl::StatusOr<bool> FindObject(ObjectStore* store, const std::string& folder,
                                absl::FunctionRef<absl::StatusOr<bool>(const std::string&)> found) {
  bool any = false;
  const absl::Status status = store->List(folder, [&](const std::string& name) -> absl::Status {
    SYNOD_ASSIGN_OR_RETURN(any, found(name));
    return any ? absl::AbortedError("found") : absl::OkStatus();
  });
  if (any || status.ok()) return any;
  // These are a command's first requests, so their errors are about the store and not about the folder.
  return absl::Status(status.code(), absl::StrReplaceAll(status.message(), {{store->Where(folder), store->Where("")}}));
}

absl::StatusOr<bool> HasEncryptedObjects(ObjectStore* store) {
  return FindObject(store, kEncryptedFolder, [](const std::string&) { return true; });
}

// Passes requests on once the store is known not to be encrypted.
class PlaintextStore final : public ObjectStore {
 public:
  explicit PlaintextStore(std::unique_ptr<ObjectStore> store) : store_(std::move(store)) {}

  absl::Status Put(const std::string& name, std::string_view bytes) override {
    SYNOD_RETURN_IF_ERROR(Check(/*writes=*/true));
    return store_->Put(name, bytes);
  }
  absl::StatusOr<std::string> Get(const std::string& name, size_t tail) override {
    SYNOD_RETURN_IF_ERROR(Check(/*writes=*/false));
    return store_->Get(name, tail);
  }
  absl::Status ListAfter(const std::string& folder, const std::string& after, Visit visit) override {
    SYNOD_RETURN_IF_ERROR(Check(/*writes=*/false));
    return store_->ListAfter(folder, after, visit);
  }
  absl::Status Delete(const std::string& name) override {
    SYNOD_RETURN_IF_ERROR(Check(/*writes=*/true));
    return store_->Delete(name);
  }
  std::string Where(const std::string& name) const override { return store_->Where(name); }
  int parallelism() const override { return store_->parallelism(); }
  std::optional<int64_t> WallMillis() const override { return store_->WallMillis(); }

 private:
  absl::Status Check(bool writes) {
    const std::lock_guard lock(mutex_);
    if (writes ? may_write_ : may_read_) return absl::OkStatus();
    SYNOD_ASSIGN_OR_RETURN(const bool encrypted, HasEncryptedObjects(store_.get()));
    if (encrypted) return absl::FailedPreconditionError(Where("") + " is encrypted; name its keys with --key-file");
    may_read_ = true;
    may_write_ = writes;
    return absl::OkStatus();
  }

  const std::unique_ptr<ObjectStore> store_;
  std::mutex mutex_;  // guards what follows
  bool may_read_ = false, may_write_ = false;
};

class EncryptedStore final : public ObjectStore {
 public:
  EncryptedStore(std::unique_ptr<ObjectStore> store, const StoreSettings& settings, std::vector<ObjectKey> keys)
      : store_(std::move(store)), key_file_(settings.key_file), warn_(settings.warn), keys_(std::move(keys)) {}

  absl::Status Put(const std::string& name, std::string_view bytes) override {
    if (EncryptedBytes(bytes.size()) > kObjectBytesMax)
      return absl::InvalidArgumentError(Where(name) + " would be larger than any object of a backup");
    SYNOD_ASSIGN_OR_RETURN(const ObjectKey key, KeyForWriting());
    if (bytes.size() < kLargeObjectBytes)
      return store_->Put(kEncryptedFolder + name, EncryptObject(key, name, bytes, ""));
    std::unique_lock lock(buffers_mutex_);
    buffer_returned_.wait(lock, [this] { return !buffers_.empty(); });
    std::string buffer = std::move(buffers_.back());
    buffers_.pop_back();
    lock.unlock();
    buffer = EncryptObject(key, name, bytes, std::move(buffer));
    absl::Status status = store_->Put(kEncryptedFolder + name, buffer);
    lock.lock();
    buffers_.push_back(std::move(buffer));
    buffer_returned_.notify_one();
    return status;
  }

  absl::StatusOr<std::string> Get(const std::string& name, size_t tail) override {
    SYNOD_RETURN_IF_ERROR(CheckForReading());
    absl::StatusOr<std::string> stored = store_->Get(kEncryptedFolder + name, tail == 0 ? 0 : EncryptedTailBytes(tail));
    if (absl::IsNotFound(stored.status())) InspectBeforeNextWrite();
    SYNOD_ASSIGN_OR_RETURN(std::string bytes, std::move(stored));
    SYNOD_ASSIGN_OR_RETURN(const std::string id, Located(name, KeyIdOfObject(bytes)));
    SYNOD_ASSIGN_OR_RETURN(const ObjectKey key, KeyForReading(name, id));
    return Located(name, DecryptObject(key, name, std::move(bytes), tail));
  }

  absl::Status ListAfter(const std::string& folder, const std::string& after, Visit visit) override {
    SYNOD_RETURN_IF_ERROR(CheckForReading());
    bool found = false;
    SYNOD_RETURN_IF_ERROR(store_->ListAfter(kEncryptedFolder + folder, after.empty() ? "" : kEncryptedFolder + after,
                                            [&](const std::string& name) {
                                              found = true;
                                              return visit(name.substr(sizeof kEncryptedFolder - 1));
                                            }));
    if (!found && after.empty()) InspectBeforeNextWrite();
    return absl::OkStatus();
  }

  absl::Status Delete(const std::string& name) override {
    SYNOD_RETURN_IF_ERROR(KeyForWriting().status());
    return store_->Delete(kEncryptedFolder + name);
  }

  std::string Where(const std::string& name) const override {
    return store_->Where(name.empty() ? "" : kEncryptedFolder + name);
  }
  int parallelism() const override { return store_->parallelism(); }
  std::optional<int64_t> WallMillis() const override { return store_->WallMillis(); }

 private:
  struct Contents {
    std::set<std::string> key_ids;               // with which objects were encrypted
    std::set<std::string> marked;                // those of them that have a marker
    std::map<std::string, std::string> to_stop;  // the StopObjects that it lacks
  };

  absl::StatusOr<std::string> Located(const std::string& name, absl::StatusOr<std::string> result) const {
    if (result.ok()) return result;
    const absl::Status& status = result.status();
    return absl::Status(status.code(),
                        absl::StrCat(Where(name), absl::IsDataLoss(status) ? " is damaged: " : ": ", status.message()));
  }

  absl::Status NotEncrypted(const std::string& name) const {
    SYNOD_ASSIGN_OR_RETURN(const bool mixed, HasEncryptedObjects(store_.get()));
    return absl::FailedPreconditionError(
        absl::StrCat(Where(""), " has objects that are not encrypted, such as ", Printable(name),
                     mixed ? "; stop the backup that writes them, and remove points/, chunks/ and ensemble/ there, but "
                             "nothing in synod-encrypted/"
                           : "; encryption needs a new store, so choose an empty one, or leave out --key-file"));
  }

  absl::StatusOr<Contents> Inspect() const {
    Contents contents{.key_ids = {}, .marked = {}, .to_stop = StopObjects()};
    const std::map<std::string, std::string> stops = contents.to_stop;
    std::string last;
    const auto is_plaintext = [&](const std::string& name) {
      contents.to_stop.erase(last = name);
      return std::ranges::none_of(stops, [&name](const auto& stop) { return name.starts_with(stop.first); });
    };
    for (const char* folder : kPlaintextFolders) {
      SYNOD_ASSIGN_OR_RETURN(const bool plaintext, FindObject(store_.get(), folder, is_plaintext));
      if (plaintext) return NotEncrypted(last);
    }
    SYNOD_RETURN_IF_ERROR(store_->List(kKeyMarkerFolder, [&contents](const std::string& name) {
      const std::string id = name.substr(sizeof kKeyMarkerFolder - 1);
      if (!id.empty() && std::ranges::all_of(id, absl::ascii_isxdigit)) contents.marked.insert(id);
      return absl::OkStatus();
    }));
    contents.key_ids = contents.marked;
    if (!contents.marked.empty()) return contents;
    // The store is new, or its markers are lost. Then any intact object tells a key.
    const auto tells_key = [&](const std::string& name) -> absl::StatusOr<bool> {
      const absl::StatusOr<std::string> end = store_->Get(name, EncryptedBytes(0));
      const absl::StatusOr<std::string> id =
          end.ok() ? Located(name.substr(sizeof kEncryptedFolder - 1), KeyIdOfObject(*end)) : end;
      if (absl::IsNotFound(id.status()) || absl::IsDataLoss(id.status())) return false;
      SYNOD_RETURN_IF_ERROR(id.status());
      return contents.key_ids.insert(*id).second;
    };
    SYNOD_ASSIGN_OR_RETURN(const bool encrypted, FindObject(store_.get(), kEncryptedFolder, tells_key));
    // A marker is stored before the StopObjects, so without one, a lineage may be that of a plaintext archive.
    for (const auto& [name, bytes] : stops) {
      if (encrypted || contents.to_stop.contains(name)) continue;
      SYNOD_ASSIGN_OR_RETURN(const std::string stored, store_->Get(name, 0));
      if (stored != bytes) return NotEncrypted(name);
    }
    return contents;
  }

  // What is missing may have been deleted together with the markers and the StopObjects.
  void InspectBeforeNextWrite() {
    const std::lock_guard lock(mutex_);
    may_write_ = false;
  }

  // The methods from here to CheckForReading require `mutex_`.
  const ObjectKey* Find(const std::string& id) const {
    const auto key = std::ranges::find(keys_, id, &ObjectKey::id);
    return key == keys_.end() ? nullptr : &*key;
  }

  absl::Status WrongKey(const std::string& subject, const std::string& id) const {
    return absl::FailedPreconditionError(absl::StrCat("wrong key: ", subject, " was encrypted with the key ", id,
                                                      ", which --key-file ", key_file_,
                                                      " does not have; use a file with all keys of this store"));
  }

  absl::Status HasAll(const std::set<std::string>& ids) const {
    const auto lacking = std::ranges::find_if(ids, [this](const std::string& id) { return Find(id) == nullptr; });
    return lacking == ids.end() ? absl::OkStatus() : WrongKey(Where(""), *lacking);
  }

  // A pipe cannot be read again, and a file that is being rewritten leaves the keys as they were.
  void RereadKeys() {
    std::error_code error;
    if (std::filesystem::is_other(key_file_, error)) return;
    absl::StatusOr<std::vector<ObjectKey>> keys = ReadKeyFile(key_file_);
    if (!keys.ok() && keys.status() != file_problem_)
      warn_(absl::StrCat(keys.status().message(), "; continuing with the keys that it had before"));
    file_problem_ = keys.status();
    if (!keys.ok() || std::ranges::equal(*keys, keys_, {}, &ObjectKey::id, &ObjectKey::id)) return;
    keys_ = *std::move(keys);
    may_write_ = false;
  }

  // A reader with some of the keys gets the objects that these open.
  absl::Status CheckForReading() {
    const std::lock_guard lock(mutex_);
    if (may_read_) return absl::OkStatus();
    SYNOD_ASSIGN_OR_RETURN(const Contents contents, Inspect());
    if (absl::Status all = HasAll(contents.key_ids); !all.ok()) {
      if (std::ranges::none_of(keys_, [&](const ObjectKey& key) { return contents.key_ids.contains(key.id); }))
        return all;
      warn_(std::string(all.message()));
    }
    may_read_ = true;
    return absl::OkStatus();
  }

  absl::StatusOr<ObjectKey> KeyForReading(const std::string& name, const std::string& id) {
    const std::lock_guard lock(mutex_);
    if (Find(id) == nullptr) RereadKeys();
    if (Find(id) == nullptr) return WrongKey(Where(name), id);
    return *Find(id);
  }

  // A writer needs every key, because a new restore point names old chunks.
  absl::StatusOr<ObjectKey> KeyForWriting() {
    const std::lock_guard lock(mutex_);
    RereadKeys();
    if (may_write_) return keys_.back();
    SYNOD_ASSIGN_OR_RETURN(Contents contents, Inspect());
    SYNOD_RETURN_IF_ERROR(HasAll(contents.key_ids));
    contents.key_ids.insert(keys_.back().id);
    for (const std::string& id : contents.key_ids) {
      if (!contents.marked.contains(id)) SYNOD_RETURN_IF_ERROR(store_->Put(kKeyMarkerFolder + id, kMarkerText));
    }
    for (const auto& [name, bytes] : contents.to_stop) SYNOD_RETURN_IF_ERROR(store_->Put(name, bytes));
    may_read_ = may_write_ = true;
    return keys_.back();
  }

  const std::unique_ptr<ObjectStore> store_;
  const std::string key_file_;
  const std::function<void(const std::string&)> warn_;

  std::mutex mutex_;  // guards the next four
  std::vector<ObjectKey> keys_;
  absl::Status file_problem_;
  bool may_read_ = false, may_write_ = false;

  std::mutex buffers_mutex_;
  std::condition_variable buffer_returned_;
  std::vector<std::string> buffers_ = std::vector<std::string>(kLargeObjectBuffers);  // those that are not in use
};

}  // namespace

absl::StatusOr<std::unique_ptr<ObjectStore>> WithEncryption(std::unique_ptr<ObjectStore> store,
                                                            const StoreSettings& settings) {
  if (settings.key_file.empty()) return std::make_unique<PlaintextStore>(std::move(store));
  SYNOD_ASSIGN_OR_RETURN(std::vector<ObjectKey> keys, ReadKeyFile(settings.key_file));
  return std::make_unique<EncryptedStore>(std::move(store), settings, std::move(keys));
}

}  // namespace synod::stores
