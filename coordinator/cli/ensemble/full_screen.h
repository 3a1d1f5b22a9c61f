// The terminal of a command that fills the window.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

namespace synod::cli {

struct WindowSize {
  size_t columns = 0;
  size_t rows = 0;
  bool operator==(const WindowSize&) const = default;
};

// While it exists, standard output shows the alternate screen, and keys arrive one by one and without echo. The
// terminal is restored by the destructor, for the time that Ctrl-Z suspends the process, and before a signal ends it;
// the caller handles SIGINT and SIGTERM, with Interrupts. At most one at a time; one thread.
class FullScreen {
 public:
  // Whether standard input and output are a terminal that can move its cursor, with this process in the foreground.
  static bool IsAvailable();

  // REQUIRES: IsAvailable().
  FullScreen();
  ~FullScreen();
  FullScreen(const FullScreen&) = delete;
  FullScreen& operator=(const FullScreen&) = delete;

  WindowSize Size() const;
  // Whether the window was resized, or the process resumed, since the last Draw.
  bool NeedsRedraw() const;
  // Replaces the content of the window by lines that were laid out for `size`.
  void Draw(const std::vector<std::string>& lines, WindowSize size);
  // What was typed, without waiting, and without the escape sequences of special keys. nullopt: the terminal is closed.
  std::optional<std::string> ReadKeys();

 private:
  WindowSize drawn_size_;
  std::string drawn_;
};

}  // namespace synod::cli
