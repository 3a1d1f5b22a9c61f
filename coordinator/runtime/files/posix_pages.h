// Files in the kernel's page cache: sending them without a copy, and freeing what nobody will read. A file that is not
// PosixFileSystem's has no pages, so the simulator runs none of this.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "coordinator/runtime/files/file.h"

namespace synod::storage {

// A file that passes its calls on to another, and may delay writes. The functions below work through it.
class FileWrapper : public File {
 public:
  // As DescriptorOf, for the wrapped file; -1 while that is being created.
  virtual int descriptor() const = 0;
  // Passes on the writes before byte `end`. False: that failed, or takes too long.
  virtual bool FlushBefore(uint64_t end) const = 0;
  // Runs `work` on the wrapped file, after all writes. It must own what it uses: it may outlast a call that fails.
  virtual absl::Status Apply(absl::AnyInvocable<absl::Status(File*)> work) = 0;
};

// -1 unless the file was opened by PosixFileSystem.
int DescriptorOf(const File& file);

// Frees the clean cached pages before `end`. Best effort; any thread but the loop's.
void DropPages(const File& file, uint64_t end);

// Whether the file's pages may be given to a socket, which requires that DetachPage works: on ext4 and XFS.
bool CanSendPages(const File& file);

// A socket refers to the pages that it was given until the peer has them. Truncation zeroes the rest of the last page
// in place, and appends overwrite it. So this must precede a truncation to `size`: it takes that page out of the cache,
// and the sockets keep the old bytes. `path` is the file's. Waits for the disk.
// Unavailable: the write was refused, for example for lack of space, and the file is intact.
absl::Status DetachPage(File* file, const std::string& path, uint64_t size);

// Reads from the device, and neither uses nor fills the page cache. Where the file system cannot do that, it reads
// through the cache. Any thread but the loop's.
class UncachedReader final : public Readable {
 public:
  // `file` must outlive it, and must not be read otherwise while it lives.
  explicit UncachedReader(File* file);
  ~UncachedReader() override;
  UncachedReader(const UncachedReader&) = delete;

  absl::StatusOr<size_t> Read(uint64_t offset, size_t n, char* out) override;

 private:
  void SetDirect(bool direct);

  File* const file_;
  bool direct_ = false;
};

// Bytes of a file, mapped but not loaded. Any thread.
class MappedBytes {
 public:
  // Null if they cannot be mapped.
  static std::unique_ptr<MappedBytes> Map(const File& file, uint64_t position, size_t size);
  ~MappedBytes();
  MappedBytes(const MappedBytes&) = delete;

  // Reading them may wait for the disk.
  std::string_view bytes() const { return {start_ + skipped_, size_}; }
  // Whether `size` bytes from `from` on are in the page cache. Does not wait for the disk.
  bool InMemory(size_t from, size_t size) const;

 private:
  MappedBytes(char* start, size_t skipped, size_t size) : start_(start), skipped_(skipped), size_(size) {}

  char* const start_;  // of a page
  const size_t skipped_;
  const size_t size_;
};

}  // namespace synod::storage
