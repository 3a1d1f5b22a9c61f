#include "coordinator/base/znode_path.h"

#include <cstddef>
#include <cstdint>
#include <cstring>

#include "coordinator/base/check.h"

namespace synod {
namespace {

// The length of the allowed character that starts at s[i], or 0 if there is none. Control and private-use characters,
// characters outside the Basic Multilingual Plane and malformed UTF-8 are not allowed.
size_t AllowedCharacter(std::string_view s, size_t i) {
  auto byte = [&](size_t k) -> uint8_t { return k < s.size() ? static_cast<uint8_t>(s[k]) : 0; };
  auto continues = [&](size_t k) { return (byte(k) & 0xc0) == 0x80; };
  uint8_t a = byte(i);
  if (a < 0x80) return a > 0x1f && a != 0x7f ? 1 : 0;
  if (a < 0xc2) return 0;  // a stray continuation byte or an overlong form
  if (a < 0xe0) {
    if (!continues(i + 1)) return 0;
    return a == 0xc2 && byte(i + 1) < 0xa0 ? 0 : 2;  // U+0080..U+009F
  }
  if (a >= 0xf0) return 0;
  if (!continues(i + 1) || !continues(i + 2)) return 0;
  uint32_t c = (a & 0x0fu) << 12 | (byte(i + 1) & 0x3fu) << 6 | (byte(i + 2) & 0x3fu);
  if (c < 0x800) return 0;                   // overlong
  if (c >= 0xd800 && c <= 0xf8ff) return 0;  // surrogates and private use
  return c >= 0xfff0 ? 0 : 3;
}

// Whether the eight bytes at `at` are printable ASCII without a slash.
bool IsPlainWord(const char* at) {
  constexpr uint64_t kOnes = 0x0101010101010101;
  uint64_t word = 0;
  std::memcpy(&word, at, sizeof word);
  // A byte's top bit is set if it is below a space, above a tilde, or a slash. Only such a byte carries into the next.
  return (((word - kOnes * ' ') | (word + kOnes) | word | ((word ^ (kOnes * '/')) - kOnes)) & (kOnes << 7)) == 0;
}

std::string_view ComponentProblem(std::string_view name) {
  if (name.empty()) return "a path must not contain //";
  if (name == "." || name == "..") return "a path must not have . or .. as a component";
  return {};
}

// As rfind, which looks at one byte at a time.
size_t LastSlash(std::string_view path) {
  const void* slash = path.empty() ? nullptr : memrchr(path.data(), '/', path.size());
  return slash == nullptr ? std::string_view::npos : static_cast<size_t>(static_cast<const char*>(slash) - path.data());
}

}  // namespace

std::string_view PathProblem(std::string_view path) {
  if (path.empty() || path[0] != '/') return "a path must start with /";
  if (path.size() == 1) return {};
  if (path.back() == '/') return "a path must not end with /";
  size_t start = 1;
  for (size_t i = 1; i < path.size();) {
    if (path.size() - i >= sizeof(uint64_t) && IsPlainWord(path.data() + i)) {
      i += sizeof(uint64_t);
      continue;
    }
    if (path[i] > '/' && path[i] < 0x7f) {  // most characters
      ++i;
      continue;
    }
    if (path[i] == '/') {
      if (const auto problem = ComponentProblem(path.substr(start, i - start)); !problem.empty()) return problem;
      start = ++i;
      continue;
    }
    const size_t length = AllowedCharacter(path, i);
    if (length == 0)
      return "a path must be UTF-8 without control characters, private-use characters or characters above U+FFEF";
    i += length;
  }
  return ComponentProblem(path.substr(start));
}

std::string_view ParentPath(std::string_view path) {
  size_t slash = LastSlash(path);
  SYNOD_CHECK(slash != std::string_view::npos) << "a path without a slash";
  return slash == 0 ? path.substr(0, 1) : path.substr(0, slash);
}

std::string_view BaseName(std::string_view path) {
  size_t slash = LastSlash(path);
  return slash == std::string_view::npos ? path : path.substr(slash + 1);
}

std::string ChildPath(std::string_view parent, std::string_view name) {
  std::string path(parent);
  if (!parent.ends_with('/')) path += '/';
  path += name;
  return path;
}

bool IsSystemPath(std::string_view path) {
  return path == "/" || path == "/zookeeper" || path == "/zookeeper/quota" || path == "/zookeeper/config";
}

}  // namespace synod
