#include "coordinator/runtime/audit/log_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>

#include "absl/strings/str_cat.h"

namespace synod::audit {
namespace {

bool EndsInsideLine(const std::string& path, off_t size) {
  const int file = size == 0 ? -1 : open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return false;
  char last = '\n';
  const bool read = pread(file, &last, 1, size - 1) == 1;
  close(file);
  return read && last != '\n';
}

}  // namespace

LogFile::~LogFile() {
  if (file_ >= 0) close(file_);
}

absl::Status LogFile::Error(const char* action) const {
  const std::string cause = std::generic_category().message(errno);
  return absl::UnavailableError(absl::StrCat("cannot ", action, " the audit log ", path_, ": ", cause));
}

absl::Status LogFile::Follow() {
  struct stat named = {}, held = {};
  if (file_ >= 0 && stat(path_.c_str(), &named) == 0 && fstat(file_, &held) == 0 && named.st_dev == held.st_dev &&
      named.st_ino == held.st_ino) {
    return absl::OkStatus();
  }
  // Without O_NONBLOCK, opening a pipe that has no reader would never return.
  const int file = open(path_.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NOCTTY | O_NONBLOCK, 0600);
  if (file < 0) return Error("open");
  fcntl(file, F_SETFL, O_APPEND);
  if (file_ >= 0) close(file_);
  file_ = file;
  regular_ = fstat(file_, &held) == 0 && S_ISREG(held.st_mode);
  name_synced_ = false;
  in_line_ = regular_ && EndsInsideLine(path_, held.st_size);
  return absl::OkStatus();
}

absl::Status LogFile::Append(std::string_view* lines) {
  std::string_view newline = in_line_ ? "\n" : "";
  const absl::Status ended = WriteAll(&newline);
  return ended.ok() ? WriteAll(lines) : ended;
}

absl::Status LogFile::WriteAll(std::string_view* bytes) {
  while (!bytes->empty()) {
    const ssize_t written = write(file_, bytes->data(), bytes->size());
    if (written < 0 && errno == EINTR) continue;
    if (written <= 0) return Error("write to");
    in_line_ = (*bytes)[static_cast<size_t>(written) - 1] != '\n';
    bytes->remove_prefix(static_cast<size_t>(written));
  }
  return absl::OkStatus();
}

absl::Status LogFile::Sync() {
  if (!regular_) return absl::OkStatus();
  if (fdatasync(file_) != 0) return Error("sync");
  if (name_synced_) return absl::OkStatus();
  const size_t slash = path_.rfind('/');
  const std::string parent = slash == std::string::npos ? "." : path_.substr(0, slash + 1);
  const int directory = open(parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (directory < 0) return absl::OkStatus();  // a directory that the server may not list
  name_synced_ = fsync(directory) == 0 || errno == EINVAL;
  absl::Status status = name_synced_ ? absl::OkStatus() : Error("sync the directory of");
  close(directory);
  return status;
}

bool LogFile::CrowdsOut(const std::string& directory, uint64_t bytes) const {
  struct stat own = {}, other = {};
  struct statvfs space = {};
  return regular_ && fstat(file_, &own) == 0 && stat(directory.c_str(), &other) == 0 && own.st_dev == other.st_dev &&
         fstatvfs(file_, &space) == 0 && uint64_t{space.f_bavail} * space.f_frsize < bytes;
}

}  // namespace synod::audit
