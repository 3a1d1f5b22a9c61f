#include "coordinator/cli/ensemble/dashboard.h"

#include <algorithm>
#include <numeric>

#include "absl/strings/str_cat.h"
#include "coordinator/base/printable.h"
#include "coordinator/cli/text_width.h"

namespace synod::cli {
namespace {

constexpr size_t kUnlimitedWidth = 1 << 30;
constexpr size_t kColumnGap = 2;
// Other columns are dropped to keep this much of the last one.
constexpr size_t kLastColumnWidth = 20;

// The head, the rows and the note.
std::vector<std::string> DashboardTableLines(const Dashboard::Table& table, size_t width) {
  std::vector<std::vector<std::string>> rows(1);
  for (const Dashboard::Column& column : table.columns) rows[0].push_back(column.title);
  rows.insert(rows.end(), table.rows.begin(), table.rows.end());
  std::vector<size_t> widths(table.columns.size());
  for (std::vector<std::string>& row : rows) {
    for (size_t c = 0; c < row.size(); ++c) {
      row[c] = Printable(row[c]);
      widths[c] = std::max(widths[c], DisplayWidth(row[c]));
    }
  }
  std::vector<size_t> shown(table.columns.size() - 1);
  std::iota(shown.begin(), shown.end(), 0);
  size_t used = 0;
  for (const size_t c : shown) used += widths[c] + kColumnGap;
  while (!shown.empty() && used + std::min(widths.back(), kLastColumnWidth) > width) {
    const auto dropped = std::max_element(shown.begin(), shown.end(), [&table](size_t a, size_t b) {
      return table.columns[a].drop_order < table.columns[b].drop_order;
    });
    if (table.columns[*dropped].drop_order == 0) break;
    used -= widths[*dropped] + kColumnGap;
    shown.erase(dropped);
  }
  std::vector<std::string> lines;
  for (const std::vector<std::string>& row : rows) {
    std::string line;
    for (const size_t c : shown) {
      const std::string padding(widths[c] - DisplayWidth(row[c]), ' ');
      line += table.columns[c].numeric ? padding + row[c] : row[c] + padding;
      line.append(kColumnGap, ' ');
    }
    line += CutMiddle(row.back(), width - std::min(used, width));
    line.erase(line.find_last_not_of(' ') + 1);
    lines.push_back(CutEnd(line, width));
  }
  if (!table.note.empty()) lines.push_back(CutEnd("(" + Printable(table.note) + ")", width));
  return lines;
}

std::string WithTone(const std::string& text, Dashboard::Tone tone, bool color) {
  constexpr const char* kColors[] = {"", ";32", ";33", ";31"};
  if (tone == Dashboard::Tone::kPlain) return text;
  return absl::StrCat("\033[1", color ? kColors[static_cast<size_t>(tone)] : "", "m", text, "\033[m");
}

}  // namespace

std::string DashboardText(const Dashboard& dashboard) {
  std::string text;
  for (const Dashboard::Sentence& sentence : dashboard.sentences) text += Printable(sentence.text) + "\n";
  for (const Dashboard::Table& table : dashboard.tables) {
    text += "\n";
    for (const std::string& line : DashboardTableLines(table, kUnlimitedWidth)) text += line + "\n";
  }
  return text;
}

std::vector<std::string> DashboardLines(const Dashboard& dashboard, WindowSize size, bool color) {
  std::vector<std::string> lines;
  for (const Dashboard::Sentence& sentence : dashboard.sentences) {
    for (const std::string& line : WrapText(Printable(sentence.text), size.columns))
      lines.push_back(WithTone(line, sentence.tone, color));
  }
  const size_t body = size.rows > 1 ? size.rows - 1 : size.rows;
  size_t spare = body - std::min(lines.size(), body);
  std::vector<std::vector<std::string>> tables;
  std::vector<size_t> heights;
  for (const Dashboard::Table& table : dashboard.tables) {
    tables.push_back(DashboardTableLines(table, size.columns));
    // A head alone is of no use.
    const size_t height = spare < 2 ? 0 : std::min({tables.back().size(), table.first ? spare : 2, spare});
    heights.push_back(height);
    spare -= height;
  }
  const bool spaced = spare >= 5 * tables.size();
  if (spaced) spare -= tables.size();
  for (size_t before = 0; spare != before;) {
    before = spare;
    for (size_t t = 0; t < tables.size() && spare > 0; ++t) {
      if (heights[t] == 0 || heights[t] == tables[t].size()) continue;
      ++heights[t];
      --spare;
    }
  }
  for (size_t t = 0; t < tables.size(); ++t) {
    if (heights[t] == 0) continue;
    if (spaced) lines.emplace_back();
    const std::string& head = tables[t][0];
    lines.push_back(absl::StrCat("\033[7m", head, std::string(size.columns - DisplayWidth(head), ' '), "\033[m"));
    for (size_t row = 1; row < heights[t]; ++row) lines.push_back(tables[t][row]);
  }
  lines.resize(body);
  if (body < size.rows) lines.push_back(CutEnd(Printable(dashboard.keys), size.columns));
  return lines;
}

}  // namespace synod::cli
