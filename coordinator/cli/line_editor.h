// The shell's prompt. This is the only user of libedit, through its own interface: its imitation of GNU readline spins
// while it waits for events, drops non-ASCII input in the C locale, and does not recognize pasted text.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "coordinator/cli/completion.h"

namespace synod::cli {

// Edits lines on the terminal of standard input and output. Text is UTF-8 whatever the locale, and other bytes pass
// unchanged. Not thread-safe.
class LineEditor {
 public:
  struct Hooks {
    // Tab was pressed; the argument is the line up to the cursor.
    std::function<LineCompletion(const std::string&)> complete;
    // Polled while the editor waits. Returns whole lines to show above the prompt, or nothing.
    std::function<std::string()> take_notices;
  };

  static std::unique_ptr<LineEditor> Create(const std::string& prompt, Hooks hooks);
  virtual ~LineEditor() = default;

  // What was entered, which is several lines if they were pasted; nullopt at the end of input. Ctrl-C discards the
  // text and prompts again. SIGTERM ends the process, after the terminal has been restored.
  virtual std::optional<std::string> Read() = 0;
  // Offers the line to the arrow keys and to Ctrl-R.
  virtual void AddToHistory(const std::string& line) = 0;
};

}  // namespace synod::cli
