#include "coordinator/cli/line_editor.h"

#include <histedit.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <clocale>
#include <csignal>
#include <cstdio>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "coordinator/base/check.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/utf8.h"
#include "coordinator/cli/interrupts.h"
#include "coordinator/cli/text_width.h"

namespace synod::cli {
namespace {

constexpr absl::Duration kNoticeInterval = absl::Milliseconds(100);
constexpr size_t kChoicesShownUnasked = 100;
// A byte that is not UTF-8 is edited as this lone surrogate plus its value.
constexpr wchar_t kEscapedByte = 0xdc00;
// With the first of these, the terminal puts markers around pasted text.
constexpr std::string_view kMarkPastes = "\033[?2004h", kUnmarkPastes = "\033[?2004l";
constexpr std::wstring_view kPasteEnd = L"\033[201~";

// GNU readline's keys, where libedit's Emacs mode lacks them or differs.
constexpr std::pair<const wchar_t*, const wchar_t*> kKeyBindings[] = {
    {L"^I", L"synod-complete"},      {L"\\e[200~", L"synod-paste"},       {L"^R", L"em-inc-search-prev"},
    {L"^W", L"ed-delete-prev-word"}, {L"^U", L"vi-kill-line-prev"},       {L"\\e[1~", L"ed-move-to-beg"},
    {L"\\e[4~", L"ed-move-to-end"},  {L"\\e[3~", L"ed-delete-next-char"}, {L"\\e[1;5C", L"em-next-word"},
    {L"\\e[1;5D", L"ed-prev-word"}};

// Removes the first character of `text`, which is not empty.
wchar_t TakeWideCharacter(std::string_view* text) {
  const size_t length = Utf8Length(*text);
  const char32_t character =
      length == 0 ? kEscapedByte + static_cast<unsigned char>(text->front()) : CodePoint(text->substr(0, length));
  text->remove_prefix(std::max<size_t>(length, 1));
  return static_cast<wchar_t>(character);
}

std::wstring ToWide(std::string_view text) {
  std::wstring wide;
  while (!text.empty()) wide += TakeWideCharacter(&text);
  return wide;
}

std::string FromWide(std::wstring_view wide) {
  std::string text;
  for (const wchar_t character : wide) {
    const wint_t code = std::char_traits<wchar_t>::to_int_type(character);
    if (code < 0x80 || (code & ~0xffU) == kEscapedByte) {
      text += static_cast<char>(code);
      continue;
    }
    const int continuations = code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
    text += static_cast<char>((0xff80U >> continuations) | (code >> (6 * continuations)));
    for (int i = continuations - 1; i >= 0; --i) text += static_cast<char>(0x80U | ((code >> (6 * i)) & 0x3fU));
  }
  return text;
}

// Whether further bytes could make a character of these.
bool IsIncompleteCharacter(std::string_view bytes) {
  if (bytes.empty()) return true;
  const auto continues = [](char byte) { return (static_cast<unsigned char>(byte) & 0xc0U) == 0x80; };
  return Utf8Length(bytes) == 0 && bytes.size() < 4 && static_cast<unsigned char>(bytes[0]) >= 0xc2 &&
         std::all_of(bytes.begin() + 1, bytes.end(), continues);
}

void WriteToTerminal(std::string_view text) {
  (void)std::fwrite(text.data(), 1, text.size(), stdout);
  (void)std::fflush(stdout);
}

size_t EditorColumns() {
  winsize size{};
  return ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 0 ? size.ws_col : 80;
}

// Sorted down the columns, as by ls.
std::string ChoicesInColumns(const std::vector<std::string>& choices) {
  size_t width = 0;
  for (const std::string& choice : choices) width = std::max(width, DisplayWidth(choice) + 2);
  const size_t columns = std::max<size_t>(EditorColumns() / width, 1);
  const size_t rows = (choices.size() + columns - 1) / columns;
  std::string text;
  for (size_t row = 0; row < rows; ++row) {
    for (size_t i = row; i < choices.size(); i += rows) {
      text += choices[i];
      text += i + rows < choices.size() ? std::string(width - DisplayWidth(choices[i]), ' ') : "\n";
    }
  }
  return text;
}

// libedit shows and measures characters by the thread's locale. Without this one, it shows them as \U+00E9.
class ScopedUtf8Locale {
 public:
  ScopedUtf8Locale() : before_(uselocale(Locale())) {}
  ~ScopedUtf8Locale() { uselocale(before_); }
  ScopedUtf8Locale(const ScopedUtf8Locale&) = delete;

 private:
  static locale_t Locale() {
    static locale_t utf8 = newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr);
    return utf8;
  }

  locale_t before_;
};

class LibeditEditor final : public LineEditor {
 public:
  LibeditEditor(const std::string& prompt, Hooks hooks) : prompt_(ToWide(prompt)), hooks_(std::move(hooks)) {
    const ScopedUtf8Locale locale;
    editor_ = el_init("synod", stdin, stdout, stderr);
    history_ = history_winit();
    SYNOD_CHECK(editor_ != nullptr && history_ != nullptr);
    HistEventW event{};
    history_w(history_, &event, H_SETSIZE, INT_MAX);
    el_wset(editor_, EL_CLIENTDATA, this);
    el_wset(editor_, EL_HIST, &history_w, history_);
    el_wset(
        editor_, EL_PROMPT, +[](EditLine* editor) { return Of(editor).prompt_.data(); });
    el_wset(
        editor_, EL_GETCFN, +[](EditLine* editor, wchar_t* character) { return Of(editor).ReadCharacter(character); });
    BindKeys();
    const char* terminal = nullptr;
    el_get(editor_, EL_TERMINAL, &terminal);
    marks_pastes_ = terminal != nullptr && std::string_view(terminal) != "dumb";
  }
  ~LibeditEditor() override {
    el_end(editor_);
    history_wend(history_);
  }
  LibeditEditor(const LibeditEditor&) = delete;

  std::optional<std::string> Read() override {
    for (;;) {
      interrupts_.emplace();
      std::optional<std::string> text = Edit();
      const int signal = interrupts_->signal();
      interrupts_.reset();
      if (signal == 0) return text;
      if (signal != SIGINT) (void)raise(signal);
      WriteToTerminal("^C\n");
    }
  }

  void AddToHistory(const std::string& line) override {
    HistEventW event{};
    history_w(history_, &event, H_ENTER, ToWide(line).c_str());
  }

 private:
  static LibeditEditor& Of(EditLine* editor) {
    void* self = nullptr;
    el_wget(editor, EL_CLIENTDATA, &self);
    return *static_cast<LibeditEditor*>(self);
  }

  template <unsigned char (LibeditEditor::*kCommand)()>
  void AddCommand(const wchar_t* name) {
    el_wset(
        editor_, EL_ADDFN, name, name, +[](EditLine* editor, wint_t /*key*/) { return (Of(editor).*kCommand)(); });
  }

  void BindKeys() {
    el_wset(editor_, EL_EDITOR, L"emacs");
    AddCommand<&LibeditEditor::Complete>(L"synod-complete");
    AddCommand<&LibeditEditor::Paste>(L"synod-paste");
    for (const auto& [keys, command] : kKeyBindings) el_wset(editor_, EL_BIND, keys, command, nullptr);
    // Where the locale is missing, libedit would take these for keys pressed with Meta.
    for (wchar_t character = 0x80; character <= 0xff; ++character)
      el_wset(editor_, EL_BIND, std::wstring(1, character).c_str(), L"ed-insert", nullptr);
    el_source(editor_, nullptr);  // ~/.editrc
  }

  std::optional<std::string> Edit() {
    const ScopedUtf8Locale locale;
    EnterEditing();
    int length = 0;
    const wchar_t* const line = el_wgets(editor_, &length);
    LeaveEditing();
    if (line == nullptr) return std::nullopt;
    std::string text = FromWide({line, static_cast<size_t>(length)});
    if (text.ends_with('\n')) text.pop_back();
    return text;
  }

  void EnterEditing() {
    el_wset(editor_, EL_PREP_TERM, 1);
    if (marks_pastes_) WriteToTerminal(kMarkPastes);
  }

  void LeaveEditing() {
    if (marks_pastes_) WriteToTerminal(kUnmarkPastes);
    el_wset(editor_, EL_PREP_TERM, 0);
  }

  // libedit's own signal handlers would run on any thread, so the terminal is watched instead.
  void FollowTerminal() {
    if (termios modes{}; tcgetattr(STDIN_FILENO, &modes) == 0 && (modes.c_lflag & ICANON) != 0) {
      // The process was stopped, and the user's shell has reset the terminal.
      LeaveEditing();
      EnterEditing();
      Redraw("");
    }
    if (const size_t columns = EditorColumns(); std::exchange(columns_, columns) != columns) {
      el_resize(editor_);
      Redraw("");
    }
  }

  void Redraw(const std::string& above) {
    WriteToTerminal("\r\033[K" + above);
    el_wset(editor_, EL_REFRESH);
  }

  // As read(2): 1, 0 at the end of input, or -1, also after a signal. It reads no further than it must, because the
  // rest may be a command's input.
  int ReadCharacter(wchar_t* character) {
    while (IsIncompleteCharacter(unread_)) {
      if (interrupts_->interrupted()) return -1;
      if (pollfd input{STDIN_FILENO, POLLIN, 0}; poll(&input, 1, 0) <= 0) {
        FollowTerminal();
        if (const std::string notices = hooks_.take_notices(); !notices.empty()) Redraw(notices);
        interrupts_->WaitFor(kNoticeInterval, STDIN_FILENO);
        continue;
      }
      char byte = 0;
      const ssize_t count = read(STDIN_FILENO, &byte, 1);
      if (count < 0 && (errno == EINTR || errno == EAGAIN)) continue;
      if (count <= 0) return static_cast<int>(count);
      unread_ += byte;
    }
    std::string_view rest = unread_;
    *character = TakeWideCharacter(&rest);
    unread_.erase(0, unread_.size() - rest.size());
    return 1;
  }

  unsigned char Insert(const std::wstring& text) {
    return el_winsertstr(editor_, text.c_str()) == 0 ? CC_REFRESH : CC_ERROR;
  }

  // Adds what the choices share, or else lists them.
  unsigned char Complete() {
    const LineInfoW* const info = el_wline(editor_);
    const std::string line = FromWide({info->buffer, info->cursor});
    LineCompletion found = hooks_.complete(line);
    if (!found.common.empty()) return Insert(ToWide(found.common));
    if (found.choices.size() < 2) return CC_ERROR;
    WriteToTerminal("\n");
    if (found.choices.size() <= kChoicesShownUnasked || Confirms(found.choices.size())) {
      const std::string word = line.substr(line.find_last_of(" \t") + 1);
      for (std::string& choice : found.choices) choice = Printable(absl::StrCat(word, choice));
      std::sort(found.choices.begin(), found.choices.end());
      WriteToTerminal(ChoicesInColumns(found.choices));
    }
    el_wset(editor_, EL_REFRESH);
    return CC_NORM;
  }

  bool Confirms(size_t choices) {
    WriteToTerminal(absl::StrCat("Display all ", choices, " possibilities? (y or n)"));
    wchar_t answer = 0;
    ReadCharacter(&answer);
    WriteToTerminal("\n");
    return answer == L'y' || answer == L'Y' || answer == L' ';
  }

  // A pasted tab completes nothing, and a pasted line does not run before Enter is pressed.
  unsigned char Paste() {
    std::wstring text;
    for (wchar_t character = 0; !text.ends_with(kPasteEnd);) {
      if (ReadCharacter(&character) != 1) return CC_ERROR;
      if (character != 0) text += character == L'\r' ? L'\n' : character;
    }
    text.resize(text.size() - kPasteEnd.size());
    return Insert(text);
  }

  std::wstring prompt_;
  const Hooks hooks_;
  EditLine* editor_ = nullptr;
  HistoryW* history_ = nullptr;
  bool marks_pastes_ = false;
  size_t columns_ = EditorColumns();
  std::string unread_;                    // the bytes of a character that is not complete yet
  std::optional<Interrupts> interrupts_;  // during Read
};

}  // namespace

std::unique_ptr<LineEditor> LineEditor::Create(const std::string& prompt, Hooks hooks) {
  return std::make_unique<LibeditEditor>(prompt, std::move(hooks));
}

}  // namespace synod::cli
