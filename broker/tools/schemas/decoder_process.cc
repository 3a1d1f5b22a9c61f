#include "broker/tools/schemas/decoder_process.h"

#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

#include "broker/tools/schemas/decoder_main.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/base/system_tarball.h"
#include "coordinator/base/utf8.h"
#include "coordinator/client/stream_loop.h"

namespace synod::schemas {
namespace {

constexpr absl::Duration kChildTimeout = absl::Seconds(10);  // it stops itself much earlier, unless it gets no core
constexpr size_t kMaxFrameBytes = 2 * kMaxJsonBytes;
// The child never forgets a schema, so it is replaced after this much.
constexpr size_t kMaxSentSchemas = 500, kMaxSentBytes = 8 << 20;

void AppendSize(size_t size, std::string* out) { out->append(reinterpret_cast<const char*>(&size), sizeof size); }

size_t SizeAt(std::string_view bytes) {
  size_t size = 0;
  std::memcpy(&size, bytes.data(), sizeof size);
  return size;
}

}  // namespace

bool SendFields(int socket, absl::Duration timeout, const Fields& fields) {
  size_t total = 0;
  for (const std::string& field : fields) total += sizeof(size_t) + field.size();
  std::string frame;
  AppendSize(total, &frame);
  for (const std::string& field : fields) {
    AppendSize(field.size(), &frame);
    frame += field;
  }
  return client::SendAll(socket, frame, {client::MonotonicNow() + timeout});
}

bool ReceiveFields(int socket, absl::Duration timeout, Fields* fields) {
  const client::WaitLimit limit{client::MonotonicNow() + timeout};
  std::string head, frame;
  if (!client::ReceiveAll(socket, sizeof(size_t), &head, limit) || SizeAt(head) > kMaxFrameBytes ||
      !client::ReceiveAll(socket, SizeAt(head), &frame, limit))
    return false;
  fields->clear();
  for (std::string_view rest = frame; !rest.empty();) {
    if (rest.size() < sizeof(size_t) || SizeAt(rest) > rest.size() - sizeof(size_t)) return false;
    fields->emplace_back(rest.substr(sizeof(size_t), SizeAt(rest)));
    rest.remove_prefix(sizeof(size_t) + fields->back().size());
  }
  return true;
}

absl::Status DecoderProcess::Start() {
  std::array<int, 2> ends{};
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends.data()) != 0)
    return absl::ErrnoToStatus(errno, "cannot start the decoder process");
  client::Descriptor own(ends[0]);
  const client::Descriptor childs(ends[1]);
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_adddup2(&files, childs.get(), STDIN_FILENO);
  for (const int fd : {STDOUT_FILENO, STDERR_FILENO})
    posix_spawn_file_actions_addopen(&files, fd, "/dev/null", O_WRONLY, 0);
  posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t signals;
  sigemptyset(&signals);
  posix_spawnattr_setsigmask(&attributes, &signals);
  sigaddset(&signals, SIGPROF);
  posix_spawnattr_setsigdefault(&attributes, &signals);
  // A group of its own keeps Ctrl-C from it.
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
  // The environment may hold credentials. /proc/self/exe is this release, even after an upgrade has replaced the file.
  std::string name = "synod-decoder", argument = kDecoderArgument, libraries = "LD_LIBRARY_PATH=";
  if (const char* const path = getenv("LD_LIBRARY_PATH")) libraries += path;
  std::vector<char*> arguments = {name.data(), argument.data(), nullptr};
  std::optional<TarballPaths> tarball = RunningTarball();
  if (tarball) arguments.insert(arguments.begin() + 1, tarball->program.data());
  const std::array<char*, 2> environment = {libraries.data(), nullptr};
  const int error = posix_spawn(&pid_, "/proc/self/exe", &files, &attributes, arguments.data(), environment.data());
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&files);
  if (error != 0) return absl::ErrnoToStatus(error, "cannot start the decoder process");
  socket_.emplace(std::move(own));
  return absl::OkStatus();
}

int DecoderProcess::Stop() {
  if (!socket_.has_value()) return 0;
  kill(pid_, SIGKILL);
  int status = 0;
  while (waitpid(pid_, &status, 0) < 0 && errno == EINTR) {
  }
  socket_.reset();
  sent_schemas_.clear();
  sent_bytes_ = 0;
  return status;
}

absl::StatusOr<std::string> DecoderProcess::ToJson(const Framed& framed, const Schema& schema) {
  // Between requests the socket is readable only if the child has ended.
  const bool ended = socket_.has_value() && recv(socket_->get(), std::array<char, 1>().data(), 1, MSG_PEEK) == 0;
  if (ended || sent_schemas_.size() > kMaxSentSchemas || sent_bytes_ > kMaxSentBytes) Stop();
  if (!socket_.has_value()) SYNOD_RETURN_IF_ERROR(Start());
  Fields fields = {framed.schema_id, framed.payload};
  if (sent_schemas_.insert(framed.schema_id).second) {
    fields.insert(fields.end(), {schema.type, style_ == JsonStyle::kForPeople ? kForPeopleField : ""});
    for (const auto& [name, text] : schema.texts) {
      fields.insert(fields.end(), {name, text});
      sent_bytes_ += text.size();
    }
  }
  if (!SendFields(socket_->get(), kChildTimeout, fields) || !ReceiveFields(socket_->get(), kChildTimeout, &fields) ||
      fields.size() != 2) {
    const int status = Stop();
    const bool slow = WIFSIGNALED(status) && (WTERMSIG(status) == SIGPROF || WTERMSIG(status) == SIGKILL);
    return absl::ResourceExhaustedError(slow ? "decoding it takes more than a second"
                                             : "the decoder ran out of memory or crashed on these bytes");
  }
  if (!fields[1].empty()) {
    return absl::InvalidArgumentError(
        AsUtf8(fields[1].substr(0, 500)) +
        (schema.has_encoding_rules ? "; the schema's encoding rules may have encrypted it" : ""));
  }
  if (!IsUtf8(fields[0])) return absl::InvalidArgumentError("a string in it is not UTF-8");
  return std::move(fields[0]);
}

}  // namespace synod::schemas
