#include "coordinator/server/config/dynamic_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "coordinator/base/server_number.h"
#include "coordinator/server/config/config_keys.h"

namespace synod::server {
namespace {

// A server with only a secure port counts too: a changed line must not open a plaintext port at its next start.
bool NamesClientAddress(const ServerConfig& config) {
  if (HasOnlySecurePort(config)) return true;
  return std::any_of(config.given.begin(), config.given.end(), [](const auto& entry) {
    const std::string key = CanonicalKey(entry.first);
    return key == "clientPort" || key == "clientPortAddress";
  });
}

void CopyPeerPart(const roster::ServerLine& from, roster::ServerLine* to) {
  to->host = from.host;
  to->peer_port = from.peer_port;
  to->election_port = from.election_port;
}

void CopyClientPart(const roster::ServerLine& from, roster::ServerLine* to) {
  // The roster shows a missing host as 0.0.0.0, but in the own line it means the default, which is loopback.
  if (!to->client_host.empty() || from.client_host != "0.0.0.0") to->client_host = from.client_host;
  to->client_port = from.client_port;
}

// 0 or errno. Closes the descriptor.
int WriteAndClose(int fd, const std::string& text, mode_t mode) {
  int error = 0;
  for (size_t done = 0; done < text.size() && error == 0;) {
    const ssize_t written = write(fd, text.data() + done, text.size() - done);
    if (written < 0 && errno != EINTR) error = errno;
    if (written > 0) done += static_cast<size_t>(written);
  }
  if (error == 0 && (fchmod(fd, mode) != 0 || fsync(fd) != 0)) error = errno;
  close(fd);
  return error;
}

}  // namespace

DynamicFile::DynamicFile(const ServerConfig& config)
    : self_(ServerNumber(config.id)), client_address_in_main_file_(NamesClientAddress(config)), file_(config.servers) {}

bool DynamicFile::Update(const roster::Roster& committed) {
  if (!committed.contains(self_)) return false;
  roster::Roster next = committed;
  for (auto& [server, line] : next) {
    const auto in_file = file_.find(server);
    if (in_file == file_.end()) continue;
    roster::ServerLine merged = in_file->second;
    merged.observer = line.observer;
    if (const auto before = previous_.find(server); before != previous_.end()) {
      const roster::ServerLine& old = before->second;
      if (roster::PeerAddress(old) != roster::PeerAddress(line) || old.election_port != line.election_port)
        CopyPeerPart(line, &merged);
      const bool client_changed = old.client_host != line.client_host || old.client_port != line.client_port;
      if (client_changed && !(server == self_ && client_address_in_main_file_)) CopyClientPart(line, &merged);
    }
    line = std::move(merged);
  }
  // A kept address may have passed to another server, and a file with two equal addresses is refused.
  for (auto& [server, line] : next) {
    const auto same_address = [address = roster::PeerAddress(line)](const auto& other) {
      return roster::PeerAddress(other.second) == address;
    };
    if (std::count_if(next.begin(), next.end(), same_address) == 1) continue;
    for (auto& [other, other_line] : next) CopyPeerPart(committed.at(other), &other_line);
    break;
  }
  previous_ = committed;
  return std::exchange(file_, next) != next;
}

std::string DynamicFile::Text() const {
  std::string text;
  for (const auto& [server, line] : file_) {
    std::string row = roster::MembershipLine(server, line);
    if (line.client_host.empty()) absl::StrReplaceAll({{";0.0.0.0:", ";"}}, &row);
    if (line.secure_client) {
      absl::StrAppend(&row, line.client_port == 0 ? ";;" : ";", line.secure_client_host,
                      line.secure_client_host.empty() ? "" : ":", line.secure_client_port);
    }
    absl::StrAppend(&text, row, "\n");
  }
  return text;
}

absl::Status ReplaceFile(const std::string& path, const std::string& text) {
  const auto failure = [](int error) { return absl::UnavailableError(std::generic_category().message(error)); };
  std::error_code resolved;
  const std::filesystem::path target = std::filesystem::canonical(path, resolved);
  if (resolved) return failure(resolved.value());
  struct stat old {};
  if (stat(target.c_str(), &old) != 0) return failure(errno);
  std::string temporary = target.string() + ".tmp-XXXXXX";
  const int fd = mkostemp(temporary.data(), O_CLOEXEC);
  if (fd < 0) return failure(errno);
  int error = WriteAndClose(fd, text, old.st_mode & 0777);
  if (error == 0 && rename(temporary.c_str(), target.c_str()) != 0) error = errno;
  if (error != 0) {
    unlink(temporary.c_str());
    return failure(error);
  }
  const int directory = open(target.parent_path().c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (directory < 0) return failure(errno);
  error = fsync(directory) == 0 ? 0 : errno;
  close(directory);
  return error == 0 ? absl::OkStatus() : failure(error);
}

}  // namespace synod::server
