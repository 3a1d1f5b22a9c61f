// A page of sentences and tables, laid out for a window or for a file. All text is escaped here.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "coordinator/cli/ensemble/full_screen.h"

namespace synod::cli {

struct Dashboard {
  enum class Tone : uint8_t { kPlain, kGood, kWarning, kCritical };
  struct Sentence {
    std::string text;
    Tone tone = Tone::kPlain;
  };
  struct Column {
    std::string title;
    bool numeric = false;
    int drop_order = 0;  // a narrow window drops the columns with the highest first; 0: never
  };
  struct Table {
    std::vector<Column> columns;  // the last one is cut to the width that the others leave
    std::vector<std::vector<std::string>> rows = {};
    std::string note = {};  // follows the rows
    bool first = false;     // gets all its lines before the others get any
  };

  std::vector<Sentence> sentences;
  std::vector<Table> tables;
  std::string keys;  // the last line of a window
};

// Everything, uncut and without escape sequences.
std::string DashboardText(const Dashboard& dashboard);
// At most size.rows lines of at most size.columns columns. The tables share the lines that the sentences leave.
std::vector<std::string> DashboardLines(const Dashboard& dashboard, WindowSize size, bool color);

}  // namespace synod::cli
