#include "coordinator/client/types.h"

#include <charconv>

#include "absl/strings/str_cat.h"
#include "coordinator/base/error_table.h"

namespace synod::client {
namespace {

constexpr std::string_view kAllText = "all";

// All of `text`, in decimal or as 0x and hexadecimal digits, without a sign.
template <typename T>
bool ParseNumber(std::string_view text, T* out) {
  int base = 10;
  if (text.substr(0, 2) == "0x" || text.substr(0, 2) == "0X") {
    base = 16;
    text.remove_prefix(2);
  }
  if (text.empty() || text[0] == '-') return false;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), *out, base);
  return error == std::errc() && end == text.data() + text.size();
}

}  // namespace

Acl OpenAcl() { return {{kAllPermissions, "world", "anyone"}}; }
Acl ReadOnlyAcl() { return {{kRead, "world", "anyone"}}; }
Acl CreatorAcl() { return {{kAllPermissions, "auth", ""}}; }

std::string Cursor::ToString() const {
  if (ordinal == kAll) return absl::StrCat(zxid, "-all");
  return absl::StrCat(zxid, "-", ordinal);
}

absl::StatusOr<Cursor> Cursor::Parse(std::string_view text) {
  Cursor cursor;
  const size_t dash = text.find('-');
  bool ok = ParseNumber(text.substr(0, dash), &cursor.zxid);
  if (dash != std::string_view::npos) {
    const std::string_view ordinal = text.substr(dash + 1);
    ok = ok && (ordinal == kAllText || ParseNumber(ordinal, &cursor.ordinal));
  }
  if (ok) return cursor;
  return absl::InvalidArgumentError(
      absl::StrCat("bad cursor \"", std::string(text), "\": expected a form like 4711-2, 0x1267-2 or 4711-all"));
}

std::string_view ErrorCodeName(ErrorCode code) {
  switch (code) {
#define SYNOD_ROW(name, proto, grpc, zookeeper) \
  case ErrorCode::k##name:                      \
    return #name;
    SYNOD_OPERATION_ERRORS(SYNOD_ROW)
    SYNOD_SERVER_ERRORS(SYNOD_ROW)
#undef SYNOD_ROW
    case ErrorCode::kTimeout:
      return "Timeout";
    case ErrorCode::kUnavailable:
      return "Unavailable";
    case ErrorCode::kClosed:
      return "Closed";
  }
  return "Unknown";
}

std::string Error::ToString() const {
  std::string text(ErrorCodeName(code));
  if (!message.empty()) text += ": " + message;
  if (effect == Effect::kMayHaveBeenDone) text += " (may have been done)";
  return text;
}

std::string_view WatchEventName(WatchEvent::Type type) {
  switch (type) {
    case WatchEvent::Type::kUnknown:
      return "unknown";
    case WatchEvent::Type::kCreated:
      return "created";
    case WatchEvent::Type::kDeleted:
      return "deleted";
    case WatchEvent::Type::kDataChanged:
      return "changed";
    case WatchEvent::Type::kChildrenChanged:
      return "children";
    case WatchEvent::Type::kEventsLost:
      return "lost";
  }
  return "unknown";
}

std::string_view SessionStateName(SessionState state) {
  switch (state) {
    case SessionState::kConnecting:
      return "connecting";
    case SessionState::kConnected:
      return "connected";
    case SessionState::kSuspended:
      return "suspended";
    case SessionState::kLost:
      return "lost";
    case SessionState::kExpired:
      return "expired";
    case SessionState::kClosed:
      return "closed";
  }
  return "unknown";
}

}  // namespace synod::client
