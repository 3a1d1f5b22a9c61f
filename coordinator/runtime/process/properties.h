// Java's properties files, which zoo.cfg is one of (java.util.Properties.load).
//
// A line ends with \n, \r or \r\n. Blank lines, and lines whose first character that is no blank is # or !, are
// skipped. A line that ends with an odd number of backslashes goes on in the next one, whose leading blanks do not
// count. The key ends at the first = or : or blank that is not escaped; one = or :, and blanks around it, part it from
// the value. In both, \t \n \r \f are control characters, \uXXXX a UTF-16 unit, and any other escaped character stands
// for itself. A UTF-8 byte-order mark at the start of a line is skipped.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace synod::process {

struct Property {
  int line = 0;  // where it begins, from 1
  std::string key;
  std::string value;          // like the key without blanks at the ends, as ZooKeeper trims them
  bool has_separator = true;  // false: no = or : follows the key
  // Set by the file's reader: the text that must not appear in messages, because it may be a misplaced secret (A18).
  bool hide_key = false;
  bool hide_value = false;
};

// In the order of the text, keys that stand several times included. InvalidArgument with the line: \u without four
// hexadecimal digits. InvalidArgument: the text is UTF-16 or UTF-32.
absl::StatusOr<std::vector<Property>> ParseProperties(std::string_view text);

}  // namespace synod::process
