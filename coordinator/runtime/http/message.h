// HTTP requests and responses as plain values, so that handlers do not depend on the HTTP library.
#pragma once

#include <functional>
#include <map>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>

namespace synod::http {

struct Request {
  std::string method;
  std::string path;                                         // decoded, without the query
  std::string peer_address;                                 // numeric; from the socket, never from a header
  std::map<std::string, std::string, std::less<>> headers;  // by lower-case name
  std::string body;
  std::string certificate_subject = {};  // of the verified client certificate; empty: there is none

  std::multimap<std::string, std::string, std::less<>> query = {};  // decoded

  // Empty if the header is absent.
  std::string_view Header(std::string_view name) const;
};

// Sends the body of a streaming response.
class BodyWriter {
 public:
  virtual ~BodyWriter() = default;
  // Sends at once. False if the client is gone or too slow, or the server is stopping.
  virtual bool Write(std::string_view bytes) = 0;
  // False once the client is gone or the server is stopping. A handler that waits must ask at least every 200 ms.
  virtual bool IsOpen() = 0;
};

struct Response {
  int status = 200;
  std::string body;
  std::string content_type = "application/json";
  std::map<std::string, std::string> headers = {};
  // Instead of `body`. Called at most once, on the handler's thread, after the headers are sent; the response ends when
  // it returns. It must own what it uses, except the LoopCaller, and clean up in its destructor.
  std::function<void(BodyWriter&)> stream = nullptr;
};

// Indented JSON in pure ASCII, so that text from clients cannot control a terminal. Invalid UTF-8 becomes U+FFFD.
Response JsonResponse(int status, const nlohmann::ordered_json& body);

// {"error": message}
Response ErrorResponse(int status, std::string_view message);

}  // namespace synod::http
