#include "coordinator/runtime/http/exchange.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace synod::http {
namespace {

class SinkWriter final : public BodyWriter {
 public:
  SinkWriter(Connection* connection, httplib::DataSink* sink) : connection_(connection), sink_(sink) {}

  // An empty write would end the response.
  bool Write(std::string_view bytes) override {
    return (bytes.empty() || sink_->write(bytes.data(), bytes.size())) && IsOpen();
  }
  bool IsOpen() override { return connection_->IsOpen(); }

 private:
  Connection* const connection_;
  httplib::DataSink* const sink_;
};

}  // namespace

void ConnectionExchange::Begin(httplib::Request* request) {
  request_ = request;
  connection_->EndHeaders();
  request->ssl = connection_->ssl();
  announces_body_ = request->has_header("Content-Length") || request->has_header("Transfer-Encoding");
  // httplib would ask for a body that is going to be refused.
  expects_continue_ = absl::EqualsIgnoreCase(request->get_header_value("Expect"), "100-continue");
  request->headers.erase("Expect");
  // httplib compresses with Brotli at its slowest level for any client that accepts it, and has no option for this.
  const bool gzip = absl::StrContains(request->get_header_value("Accept-Encoding"), "gzip");
  request->headers.erase("Accept-Encoding");
  if (gzip) request->headers.emplace("Accept-Encoding", "gzip");
}

void ConnectionExchange::AskForBody() {
  constexpr std::string_view kContinue = "HTTP/1.1 100 Continue\r\n\r\n";
  if (std::exchange(expects_continue_, false)) connection_->write(kContinue.data(), kContinue.size());
}

absl::StatusOr<std::string> ConnectionExchange::ReadBody(size_t max_bytes) {
  if (request_->has_header("Transfer-Encoding") || request_->has_header("Content-Encoding"))
    return absl::UnimplementedError("the request must have a Content-Length, and its body must not be compressed");
  std::string body;
  const size_t lengths = request_->get_header_value_count("Content-Length");
  if (lengths == 0) return body;
  size_t size = 0;
  if (lengths > 1 || !absl::SimpleAtoi(request_->get_header_value("Content-Length"), &size))
    return absl::InvalidArgumentError("the Content-Length header must be one number");
  if (size > max_bytes) return absl::OutOfRangeError(absl::StrCat("the request's body has ", size, " bytes"));
  connection_->AllowBody(size);
  AskForBody();
  std::array<char, 16 << 10> part{};
  while (body.size() < size) {
    const ssize_t count = connection_->read(part.data(), std::min(part.size(), size - body.size()));
    if (count <= 0) {
      return absl::InvalidArgumentError(
          absl::StrCat("only ", body.size(), " of the body's ", size, " bytes arrived in time; nothing was done"));
    }
    body.append(part.data(), static_cast<size_t>(count));
  }
  return body;
}

void ConnectionExchange::Respond(Response response, httplib::Response* out) {
  out->status = response.status;
  for (const auto& [name, value] : response.headers) out->set_header(name, value);
  if (!response.stream) {
    out->body = std::move(response.body);
    out->set_header("Content-Type", response.content_type);
    return;
  }
  // A compressor, or nginx without this header, would hold lines back.
  request_->headers.erase("Accept-Encoding");
  out->set_header("X-Accel-Buffering", "no");
  auto provide = [this, stream = std::move(response.stream)](size_t /*offset*/, httplib::DataSink& sink) {
    SinkWriter writer(connection_, &sink);
    stream(writer);
    sink.done();
    return true;
  };
  if (request_->version == "HTTP/1.0") return out->set_content_provider(response.content_type, std::move(provide));
  out->set_chunked_content_provider(response.content_type, std::move(provide));
}

}  // namespace synod::http
