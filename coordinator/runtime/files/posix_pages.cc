#include "coordinator/runtime/files/posix_pages.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <cstring>

#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"

namespace synod::storage {
namespace {

// Size and alignment of a direct read or write.
constexpr size_t kDirectBlockBytes = 4096;

size_t PageBytes() {
  static const auto kBytes = static_cast<size_t>(sysconf(_SC_PAGESIZE));
  return kBytes;
}

}  // namespace

void DropPages(const File& file, uint64_t end) {
  if (end > 0) (void)posix_fadvise(DescriptorOf(file), 0, static_cast<off_t>(end), POSIX_FADV_DONTNEED);
}

bool CanSendPages(const File& file) {
  const int fd = DescriptorOf(file);
  struct statfs system {};
  if (fd < 0 || fstatfs(fd, &system) != 0) return false;
  if (system.f_type != EXT4_SUPER_MAGIC && system.f_type != XFS_SUPER_MAGIC) return false;
  // A system call filter may refuse mincore; systemd's @system-service does.
  unsigned char unused = 0;
  if (mincore(nullptr, 0, &unused) != 0 && (errno == EPERM || errno == ENOSYS)) return false;
#ifdef STATX_DIOALIGN
  // Some mount options rule out direct writes. Linux says so from 6.1 on.
  struct statx status {};
  if (statx(fd, "", AT_EMPTY_PATH, STATX_DIOALIGN, &status) == 0 && (status.stx_mask & STATX_DIOALIGN) != 0)
    return status.stx_dio_offset_align != 0 && status.stx_dio_offset_align <= kDirectBlockBytes;
#endif
  return true;
}

// A direct write removes the page that it covers from the cache even while others refer to it, which
// POSIX_FADV_DONTNEED does not. It writes the bytes that are there already.
absl::Status DetachPage(File* file, const std::string& path, uint64_t size) {
  if (auto* const wrapper = dynamic_cast<FileWrapper*>(file))
    return wrapper->Apply([path, size](File* wrapped) { return DetachPage(wrapped, path, size); });
  if (!CanSendPages(*file)) return absl::OkStatus();
  const uint64_t position = size - size % kDirectBlockBytes;
  // A page that a socket refers to is never evicted.
  const std::unique_ptr<MappedBytes> mapped = MappedBytes::Map(*file, position, 1);
  if (mapped != nullptr && !mapped->InMemory(0, 1)) return absl::OkStatus();
  alignas(kDirectBlockBytes) std::array<char, kDirectBlockBytes> block{};
  SYNOD_ASSIGN_OR_RETURN(const size_t got, file->Read(position, block.size(), block.data()));
  if (position + got <= size) return absl::OkStatus();  // nothing is removed
  errno = ENOSPC;                                       // a short write sets none
  const int fd = open(path.c_str(), O_WRONLY | O_DIRECT | O_CLOEXEC);
  const bool written = fd >= 0 && pwrite(fd, block.data(), block.size(), static_cast<off_t>(position)) ==
                                      static_cast<ssize_t>(block.size());
  const int error = errno;
  if (fd >= 0) close(fd);
  if (written) return absl::OkStatus();
  const std::string text = absl::StrCat("direct write before truncating ", path, ": ", std::strerror(error));
  return fd >= 0 && error == EIO ? absl::DataLossError(text) : absl::UnavailableError(text);
}

UncachedReader::UncachedReader(File* file) : file_(file) { SetDirect(true); }

UncachedReader::~UncachedReader() { SetDirect(false); }

void UncachedReader::SetDirect(bool direct) {
  const int fd = DescriptorOf(*file_);
  const int flags = fd < 0 || direct == direct_ ? -1 : fcntl(fd, F_GETFL);
  if (flags >= 0 && fcntl(fd, F_SETFL, direct ? flags | O_DIRECT : flags & ~O_DIRECT) == 0) direct_ = direct;
}

absl::StatusOr<size_t> UncachedReader::Read(uint64_t offset, size_t n, char* out) {
  if (!direct_) return file_->Read(offset, n, out);
  const auto* const wrapper = dynamic_cast<const FileWrapper*>(file_);
  if (wrapper != nullptr && !wrapper->FlushBefore(offset + n)) return absl::UnavailableError("the disk is behind");
  const size_t skipped = offset % kDirectBlockBytes;
  const size_t size = (skipped + n + kDirectBlockBytes - 1) / kDirectBlockBytes * kDirectBlockBytes;
  const std::unique_ptr<char, decltype(&std::free)> blocks(
      static_cast<char*>(std::aligned_alloc(kDirectBlockBytes, size)), &std::free);
  const ssize_t got =
      blocks == nullptr ? -1 : pread(DescriptorOf(*file_), blocks.get(), size, static_cast<off_t>(offset - skipped));
  if (got < 0 && errno == EIO) return absl::DataLossError(absl::StrCat("direct read: ", std::strerror(errno)));
  if (got < 0) {
    SetDirect(false);
    return file_->Read(offset, n, out);
  }
  const size_t count = std::min(n, static_cast<size_t>(got) - std::min(static_cast<size_t>(got), skipped));
  std::memcpy(out, blocks.get() + skipped, count);
  return count;
}

std::unique_ptr<MappedBytes> MappedBytes::Map(const File& file, uint64_t position, size_t size) {
  const auto* const wrapper = dynamic_cast<const FileWrapper*>(&file);
  if (wrapper != nullptr && !wrapper->FlushBefore(position + size)) return nullptr;
  const size_t skipped = position % PageBytes();
  void* const start =
      mmap(nullptr, skipped + size, PROT_READ, MAP_SHARED, DescriptorOf(file), static_cast<off_t>(position - skipped));
  if (start == MAP_FAILED) return nullptr;
  return std::unique_ptr<MappedBytes>(new MappedBytes(static_cast<char*>(start), skipped, size));
}

MappedBytes::~MappedBytes() { munmap(start_, skipped_ + size_); }

bool MappedBytes::InMemory(size_t from, size_t size) const {
  const size_t page = PageBytes();
  const size_t end = (skipped_ + from + size + page - 1) / page;
  std::array<unsigned char, 1024> resident{};
  for (size_t first = (skipped_ + from) / page; first < end; first += resident.size()) {
    const size_t count = std::min(end - first, resident.size());
    if (mincore(start_ + first * page, count * page, resident.data()) != 0) return false;
    if (!std::all_of(resident.data(), resident.data() + count, [](unsigned char bits) { return (bits & 1) != 0; }))
      return false;
  }
  return true;
}

}  // namespace synod::storage
