#include "coordinator/base/text_file.h"

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"

namespace synod {
namespace {

// Whether the first bytes alternate between ASCII text and zero. `zero` is the index of the first zero.
bool StartsWithWideAscii(std::string_view text, size_t zero) {
  constexpr size_t kSampleBytes = 8;
  if (text.size() < 2) return false;
  for (size_t i = 0; i < text.size() && i < kSampleBytes; ++i) {
    const auto byte = static_cast<unsigned char>(text[i]);
    const bool is_text = absl::ascii_isprint(byte) || absl::ascii_isspace(byte);
    if (i % 2 == zero ? byte != 0 : !is_text) return false;
  }
  return true;
}

absl::Status UnsupportedEncoding(const char* name) {
  return absl::InvalidArgumentError(absl::StrCat("the text is encoded as ", name, "; save it as UTF-8"));
}

}  // namespace

absl::StatusOr<std::string_view> SkipByteOrderMark(std::string_view text) {
  if (text.starts_with(kUtf8ByteOrderMark)) return text.substr(kUtf8ByteOrderMark.size());
  if (text.starts_with(std::string_view("\xff\xfe\0\0", 4)) || text.starts_with(std::string_view("\0\0\xfe\xff", 4)))
    return UnsupportedEncoding("UTF-32");
  if (text.starts_with("\xff\xfe") || text.starts_with("\xfe\xff") || StartsWithWideAscii(text, 0) ||
      StartsWithWideAscii(text, 1))
    return UnsupportedEncoding("UTF-16");
  return text;
}

}  // namespace synod
