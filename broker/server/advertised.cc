#include "broker/server/advertised.h"

#include <asio/connect.hpp>
#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/read.hpp>
#include <asio/write.hpp>

#include "absl/strings/str_cat.h"
#include "broker/protocol/headers.h"
#include "coordinator/base/host_port.h"
#include "coordinator/base/log.h"
#include "coordinator/runtime/process/name_resolver.h"

namespace synod::broker::server {
namespace {

using asio::ip::tcp;

constexpr int16_t kVersion = 1;  // of DescribeConfigs: every broker since Kafka 1.1 has it
constexpr int8_t kBrokerResource = 4;
constexpr int32_t kAnswerMax = 4 << 20;

// One request and its answer, on a loop of its own.
class Call {
 public:
  Call(const cluster::Endpoint& endpoint, std::string request) : endpoint_(endpoint), request_(std::move(request)) {}

  // The frame of the answer, or why there is none.
  absl::StatusOr<std::string> Run(absl::Duration within) {
    resolver_.Resolve(
        endpoint_.host, endpoint_.port, within, [this](absl::StatusOr<process::NameResolver::Endpoints> found) {
          if (!found.ok()) {
            status_ =
                absl::UnavailableError(absl::StrCat("the host name does not resolve (", found.status().message(), ")"));
            return;
          }
          asio::async_connect(socket_, *found, [this](const asio::error_code& e, const tcp::endpoint&) {
            e ? Fail("the address is unreachable", e) : Send();
          });
        });
    context_.run_for(absl::ToChronoNanoseconds(within));
    if (!status_.ok()) return status_;
    if (!done_)
      return absl::DeadlineExceededError(absl::StrCat("there is no response within ", absl::FormatDuration(within)));
    return answer_;
  }

 private:
  void Send() {
    asio::async_write(socket_, asio::buffer(request_), [this](const asio::error_code& error, size_t) {
      if (error) return Fail("the connection is lost", error);
      answer_.resize(protocol::kFrameSizeBytes);
      asio::async_read(socket_, asio::buffer(answer_), [this](const asio::error_code& e, size_t) {
        e ? Fail("the service at that address is not a broker", e) : ReadRest();
      });
    });
  }
  void ReadRest() {
    const int32_t size = protocol::FrameSize(answer_);
    if (size < 0 || size > kAnswerMax) {
      status_ = absl::InternalError("the service at that address is not a broker");
      return;
    }
    answer_.resize(static_cast<size_t>(size));
    asio::async_read(socket_, asio::buffer(answer_), [this](const asio::error_code& error, size_t) {
      if (error) return Fail("the connection is lost", error);
      done_ = true;
    });
  }
  void Fail(const char* what, const asio::error_code& error) {
    status_ = absl::UnavailableError(absl::StrCat(what, " (", error.message(), ")"));
  }

  const cluster::Endpoint endpoint_;
  const std::string request_;
  std::string answer_;
  bool done_ = false;
  absl::Status status_;
  asio::io_context context_;
  process::NameResolver resolver_{&context_};
  tcp::socket socket_{context_};
};

std::string Question(BrokerId broker) {
  protocol::DescribeConfigsRequest request;
  request.resources.push_back({kBrokerResource, absl::StrCat(broker.value()), std::vector<std::string>{"broker.id"}});
  std::string frame;
  protocol::AppendRequest(request, kVersion, 1, "synod-broker", &frame);
  return frame;
}

}  // namespace

std::optional<std::string> ProblemOfAdvertised(const cluster::Endpoint& endpoint, BrokerId broker,
                                               absl::Duration within) {
  const std::string where = absl::StrCat("clients are told to connect to ", HostPort(endpoint.host, endpoint.port),
                                         " (listener ", endpoint.listener, "), but from this machine ");
  constexpr char kAdvice[] = ": set advertised.listeners to an address that reaches this broker";
  absl::StatusOr<std::string> frame = Call(endpoint, Question(broker)).Run(within);
  if (!frame.ok()) return absl::StrCat(where, frame.status().message(), kAdvice);
  auto answer = protocol::DecodeResponse<protocol::DescribeConfigsResponse>(*frame, kVersion);
  if (!answer.ok() || answer->results.size() != 1)
    return absl::StrCat(where, "the service at that address is not a broker", kAdvice);
  if (answer->results[0].error_code == 0) return std::nullopt;
  return absl::StrCat(where, "another broker answers", kAdvice);
}

void LogProblemsOfAdvertised(const std::vector<cluster::Endpoint>& endpoints, BrokerId broker) {
  constexpr absl::Duration kWithin = absl::Seconds(3);
  for (const cluster::Endpoint& endpoint : endpoints) {
    if (endpoint.protocol != "PLAINTEXT") continue;
    if (std::optional<std::string> problem = ProblemOfAdvertised(endpoint, broker, kWithin)) SLOG_ERROR("{}", *problem);
  }
}

}  // namespace synod::broker::server
