#include "coordinator/cli/password_prompt.h"

#include <fcntl.h>
#include <poll.h>
#include <termios.h>
#include <unistd.h>

#include <cerrno>

#include "coordinator/cli/interrupts.h"

namespace synod::cli {
namespace {

absl::StatusOr<std::string> ReadTerminalLine(int terminal, std::string_view prompt, Interrupts* interrupts) {
  if (write(terminal, prompt.data(), prompt.size()) < 0) return absl::ErrnoToStatus(errno, "cannot write the prompt");
  std::string line;
  while (!interrupts->interrupted()) {
    interrupts->WaitFor(absl::Minutes(1), terminal);
    pollfd input = {terminal, POLLIN, 0};
    if (poll(&input, 1, 0) <= 0) continue;
    char c = 0;
    if (read(terminal, &c, 1) != 1) break;
    if (c == '\n') return line;
    line += c;
  }
  return absl::CancelledError("no password was entered");
}

}  // namespace

absl::StatusOr<std::string> PromptPassword(std::string_view prompt) {
  const int terminal = open("/dev/tty", O_RDWR | O_CLOEXEC);
  if (terminal < 0) return absl::ErrnoToStatus(errno, "cannot open the terminal");
  Interrupts interrupts;  // so that the echo is restored after Ctrl-C too
  termios before = {};
  const bool is_terminal = tcgetattr(terminal, &before) == 0;
  termios silent = before;
  silent.c_lflag = (silent.c_lflag & ~static_cast<tcflag_t>(ECHO)) | ECHONL;
  absl::StatusOr<std::string> line = absl::FailedPreconditionError("cannot turn off the terminal's echo");
  if (is_terminal && tcsetattr(terminal, TCSAFLUSH, &silent) == 0) {
    line = ReadTerminalLine(terminal, prompt, &interrupts);
    tcsetattr(terminal, TCSANOW, &before);
  }
  close(terminal);
  return line;
}

}  // namespace synod::cli
