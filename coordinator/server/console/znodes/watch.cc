#include "coordinator/server/console/znodes/watch.h"

#include <charconv>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/server/console/znodes/responses.h"
#include "coordinator/server/console/znodes/watch_buffer.h"

namespace synod::console::znodes {
namespace {

using service::Cursor;
using service::WatchEnd;

constexpr absl::Duration kProgressInterval = absl::Seconds(1);
constexpr absl::Duration kGatherInterval = absl::Milliseconds(20);  // after a line, so that a busy stream has few
constexpr absl::Duration kClientCheckInterval = absl::Milliseconds(150);
constexpr size_t kLineChangesMax = 1000;

// "0x1f" after a whole command, and "0x1f.4" within one.
std::string CursorText(Cursor cursor) {
  std::string text = HexText(static_cast<uint64_t>(cursor.zxid.value()));
  if (cursor.ordinal != Cursor::kAll) absl::StrAppend(&text, ".", cursor.ordinal);
  return text;
}

std::optional<Cursor> ParseCursor(std::string_view text) {
  if (!text.starts_with("0x")) return std::nullopt;
  const char* const end = text.data() + text.size();
  int64_t zxid = 0;
  uint32_t ordinal = Cursor::kAll;
  std::from_chars_result parsed = std::from_chars(text.data() + 2, end, zxid, 16);
  if (parsed.ec == std::errc() && parsed.ptr != end && *parsed.ptr == '.')
    parsed = std::from_chars(parsed.ptr + 1, end, ordinal);
  if (parsed.ec != std::errc() || parsed.ptr != end || zxid < 0) return std::nullopt;
  return Cursor{Zxid(zxid), ordinal};
}

struct WatchError {
  int status;
  std::string_view code;
  std::string_view message;
};

WatchError ErrorOf(WatchEnd end) {
  switch (end) {
    case WatchEnd::kEventsLost:
      return {409, "EventsLost",
              "the changes after the cursor are no longer in this server's event window; watch without a cursor, and "
              "read the znodes again"};
    case WatchEnd::kBadArguments:
      return {400, "BadArguments", "the path is invalid"};
    case WatchEnd::kAuthFailed:
      return {401, "AuthFailed", "the credentials were rejected"};
    case WatchEnd::kOverloaded:
      return {503, "Overloaded", "this server has reached its limit of Watch streams; try another server"};
    case WatchEnd::kLimitExceeded:
      return {429, "LimitExceeded", "you have reached your limit of watches on this server; close some pages"};
    case WatchEnd::kNoQuorum:
      return {503, "NoQuorum", "this server has no quorum; resume from the last cursor later or on another server"};
    case WatchEnd::kResume:
    case WatchEnd::kShutdown:
      break;
  }
  return {503, "Unavailable", "this server has closed the stream; resume from the last cursor on another server"};
}

Json WatchLineJson(Json changes, Cursor cursor) {
  Json line;
  line["changes"] = std::move(changes);
  line["cursor"] = CursorText(cursor);
  return line;
}

// One stream, on its HTTP thread. Destroying it closes the stream in the service, even one that is still being opened.
class WatchResponse {
 public:
  WatchResponse(const http::LoopCaller& loop, service::Service* service)
      : loop_(loop), buffer_(std::make_shared<WatchBuffer>(service)) {}
  WatchResponse(const WatchResponse&) = delete;
  ~WatchResponse() {
    loop_.Post([buffer = buffer_] { buffer->Close(); });
  }

  // Returns the response if it fails. REQUIRES request.after.
  std::optional<http::Response> Open(service::WatchStreamRequest request) {
    cursor_ = *request.after;
    const auto open_stream = [buffer = buffer_, request = std::move(request)](const auto& done) {
      buffer->Open(request);
      done(true);
    };
    if (!loop_.CallAsync<bool>(open_stream, kServiceTimeout)) return LoopNotResponding();
    batch_ = buffer_->Take(absl::ZeroDuration(), absl::ZeroDuration());
    if (!batch_.end || !batch_.events.empty()) return std::nullopt;
    const WatchError error = ErrorOf(*batch_.end);
    return Failure(error.status, error.code, error.message);
  }

  void Stream(http::BodyWriter& writer) {
    if (!writer.Write(JsonLine(WatchLineJson(Json::array(), cursor_)))) return;
    if (batch_.events.empty()) batch_.cursor.reset();  // that was its progress mark
    while (WriteBatch(writer) && writer.IsOpen()) batch_ = buffer_->Take(kGatherInterval, kClientCheckInterval);
  }

 private:
  // False if the stream is over.
  bool WriteBatch(http::BodyWriter& writer) {
    if (batch_.paused) loop_.Post([buffer = buffer_] { buffer->Resume(); });
    Json changes = Json::array();
    for (const service::WatchStreamEvent& event : batch_.events) {
      if (changes.size() == kLineChangesMax &&
          !writer.Write(JsonLine(WatchLineJson(std::exchange(changes, Json::array()), cursor_)))) {
        return false;
      }
      changes.push_back(ChangeJson(event.type, event.path, event.zxid));
      cursor_ = {event.zxid, event.ordinal};
    }
    if (!batch_.cursor && !batch_.end) return true;
    cursor_ = batch_.cursor.value_or(cursor_);
    Json line = WatchLineJson(std::move(changes), cursor_);
    if (batch_.end) {
      const WatchError error = ErrorOf(*batch_.end);
      line["end"] = ErrorJson(error.code, error.message);
    }
    return writer.Write(JsonLine(line)) && !batch_.end;
  }

  const http::LoopCaller& loop_;
  const std::shared_ptr<WatchBuffer> buffer_;
  WatchBuffer::Batch batch_;
  Cursor cursor_;  // after the last change given to the client
};

}  // namespace

http::Response WatchZnode(const TreeClient& client) {
  Parameters parameters(client.request());
  service::WatchStreamRequest request;
  request.path = parameters.RequiredText("path");
  request.recursive = parameters.Flag("recursive");
  const std::optional<std::string> after = parameters.Text("after");
  if (auto refusal = Refusal(parameters, request.path)) return *std::move(refusal);
  if (after) request.after = ParseCursor(*after);
  if (after && !request.after)
    return Failure(400, "BadArguments", absl::StrCat("invalid cursor \"", *after, "\"; give the `cursor` of a line"));

  // A linearizable read fails without a quorum, and says where "now" is. The service leaves out the changes of znodes
  // that the caller may not read: a plain watch of such a znode would stay silent, but a recursive one may not.
  const service::Reply now =
      request.recursive ? client.Read(service::Sync{request.path}) : client.Read(service::Exists{request.path});
  if (Failed(now) && !FailedWith(now, tree::Error::kNoNode)) return ReplyFailure({"watch", request.path}, now);
  if (!request.after) request.after = Cursor{now.zxid};
  if (request.after->zxid > now.zxid) {
    return Failure(409, "EventsLost",
                   absl::StrCat("the cursor ", *after, " is ahead of this ensemble; watch without a cursor, and read ",
                                "the znodes again"));
  }
  request.credentials = client.call().credentials;
  request.address = client.request().peer_address;
  request.progress = kProgressInterval;

  const auto watch = std::make_shared<WatchResponse>(client.call().loop, client.service());
  if (auto failure = watch->Open(std::move(request))) return *std::move(failure);
  http::Response response{200, "", kJsonLinesContentType};
  response.stream = [watch](http::BodyWriter& writer) { watch->Stream(writer); };
  return response;
}

}  // namespace synod::console::znodes
