#include "broker/tools/console/kafka_api.h"

#include <condition_variable>
#include <limits>
#include <mutex>
#include <nlohmann/json.hpp>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/tools/console/groups.h"
#include "broker/tools/console/records.h"
#include "broker/tools/console/views.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/base/znode_path.h"
#include "coordinator/server/console/parameters.h"

namespace synod::console {
namespace {

constexpr std::chrono::minutes kClientIdleTime{15};
constexpr std::chrono::seconds kSampleInterval{2};

absl::StatusOr<std::shared_ptr<const kafka::KafkaSecurity>> ReadKafkaConfig(const std::string& path) {
  auto security = kafka::ReadSecurity(path);
  const std::string subject = absl::StrCat("admin.console.kafkaConfig=", Printable(path), ": ");
  if (!security.ok()) return absl::InvalidArgumentError(absl::StrCat(subject, security.status().message()));
  if (!path.empty() && (*security)->bootstrap_servers.find_first_not_of(", ") == std::string::npos)
    return absl::InvalidArgumentError(subject + "the file must set bootstrap.servers");
  return security;
}

// All that the console holds while it is in use.
struct KafkaClient {
  KafkaClient(topics::Registry registry, std::shared_ptr<const kafka::KafkaSecurity> security)
      : cluster(std::move(registry), std::move(security)), groups(&cluster) {}

  topics::Cluster cluster;
  topics::Groups groups;
};

topics::RecordSource ReadRecordSource(Parameters& parameters) {
  const bool committed = parameters.Choice("isolation", {"read_committed", "read_uncommitted"}) == 0;
  return {parameters.RequiredText("name"), parameters.Integer("partition", 0, std::numeric_limits<int32_t>::max()),
          committed ? kafka::Isolation::kReadCommitted : kafka::Isolation::kReadUncommitted};
}

class BrokersApi final : public KafkaApi {
 public:
  BrokersApi(service::Service* service, KafkaApiOptions options) : service_(service), options_(std::move(options)) {}
  ~BrokersApi() override {
    Stop();
    if (sampler_.joinable()) sampler_.join();
  }

  std::vector<Endpoint> Endpoints() override;

  void Stop() override {
    const std::lock_guard lock(mutex_);
    stopped_ = true;
    if (client_ != nullptr) client_->cluster.Stop();
    wake_.notify_all();
  }

 private:
  // A handler for an operation without parameters, or with only a name.
  std::function<http::Response(const Call&)> Handler(
      bool named, std::function<absl::StatusOr<Json>(KafkaClient&, const std::string&)> view) {
    return [this, named, view = std::move(view)](const Call& call) {
      Parameters parameters(call.request);
      const std::string name = named ? parameters.RequiredText("name") : "";
      if (auto refusal = Refusal(call, parameters)) return *std::move(refusal);
      return Respond(call, [&](KafkaClient& client) { return view(client, name); });
    };
  }

  http::Response Records(const Call& call) {
    Parameters parameters(call.request);
    const topics::RecordSource source = ReadRecordSource(parameters);
    const auto offset = parameters.Integer("offset", 0, std::numeric_limits<int64_t>::max());
    const auto time_ms = parameters.Integer("time_ms", 0, std::numeric_limits<int64_t>::max());
    const auto limit = static_cast<size_t>(parameters.Integer("limit", 1, 500).value_or(50));
    if (auto refusal = Refusal(call, parameters)) return *std::move(refusal);
    if (offset && time_ms) return Failure(400, "BadArguments", "give either offset or time_ms, not both");
    return Respond(call,
                   [&](KafkaClient& client) { return RecordsView(client.cluster, source, offset, time_ms, limit); });
  }

  http::Response Tail(const Call& call) {
    Parameters parameters(call.request);
    const topics::RecordSource source = ReadRecordSource(parameters);
    if (auto refusal = Refusal(call, parameters)) return *std::move(refusal);
    const auto client = Acquire(call.loop);
    auto tail = client.ok() ? topics::Tail::Open((*client)->cluster, source) : client.status();
    if (!tail.ok()) return topics::ErrorResponse(tail.status());
    http::Response response;
    response.content_type = kJsonLinesContentType;
    response.stream = [this, client = *client, tail = *std::move(tail)](http::BodyWriter& writer) mutable {
      tail.Run(client->cluster, writer, [this] {
        const std::lock_guard lock(mutex_);
        used_ = topics::Now();
      });
    };
    return response;
  }

  std::optional<http::Response> Refusal(const Call& call, const Parameters& parameters) const {
    if (options_.config_file.empty() || call.administrator) return parameters.Refusal();
    const bool anonymous = call.credentials.empty();
    return Failure(anonymous ? 401 : 403, anonymous ? "Unauthenticated" : "NoAuth",
                   "the console reads from the brokers with the credentials of admin.console.kafkaConfig, so only an "
                   "administrator may see brokers, topics and groups; sign in as one");
  }

  http::Response Respond(const Call& call, const std::function<absl::StatusOr<Json>(KafkaClient&)>& view) {
    const auto client = Acquire(call.loop);
    const absl::StatusOr<Json> body = client.ok() ? view(**client) : absl::StatusOr<Json>(client.status());
    if (!body.ok()) return topics::ErrorResponse(body.status());
    return http::JsonResponse(200, *body);
  }

  absl::StatusOr<std::shared_ptr<KafkaClient>> Acquire(const http::LoopCaller& loop) {
    const std::lock_guard lock(mutex_);
    if (stopped_) return absl::UnavailableError("the server is stopping");
    used_ = topics::Now();
    if (client_ == nullptr) {
      SYNOD_ASSIGN_OR_RETURN(auto security, ReadKafkaConfig(options_.config_file));
      if (sampler_.joinable()) sampler_.join();
      client_ = std::make_shared<KafkaClient>(topics::Registry(service_, loop, options_.chroot), std::move(security));
      sampler_ = std::thread([this, client = client_] { SampleUntilIdle(*client); });
    }
    return client_;
  }

  void SampleUntilIdle(KafkaClient& client) {
    std::unique_lock lock(mutex_);
    while (!wake_.wait_for(lock, kSampleInterval, [this] { return stopped_; }) &&
           topics::Now() - used_ < kClientIdleTime) {
      lock.unlock();
      client.groups.Sample();
      client.cluster.CloseIdle();
      lock.lock();
    }
    client_.reset();
  }

  service::Service* const service_;
  const KafkaApiOptions options_;
  std::mutex mutex_;
  std::condition_variable wake_;
  bool stopped_ = false;
  topics::Time used_;
  std::shared_ptr<KafkaClient> client_;  // null while the console is not in use
  std::thread sampler_;                  // runs as long as client_ is set
};

absl::Status CheckKafkaApiOptions(const KafkaApiOptions& options) {
  if (!options.chroot.empty() && !IsValidPath(options.chroot)) {
    return absl::InvalidArgumentError(absl::StrCat(
        "admin.console.kafkaChroot must be a znode path such as /kafka, got \"", Printable(options.chroot), "\""));
  }
  return ReadKafkaConfig(options.config_file).status();
}

std::vector<Endpoint> BrokersApi::Endpoints() {
  using Name = const std::string&;
  const auto get = [](const char* path, std::function<http::Response(const Call&)> handle, bool streams = false) {
    return Endpoint{"GET", absl::StrCat("/api/v1", path), Access::kRead, std::move(handle), streams};
  };
  return {
      get("/brokers", Handler(false, [](KafkaClient& client, Name) { return BrokersView(client.cluster); })),
      get("/topics", Handler(false, [](KafkaClient& client, Name) { return TopicsView(client.cluster); })),
      get("/topic", Handler(true, [](KafkaClient& client, Name name) { return TopicView(client.cluster, name); })),
      get("/topic/records", [this](const Call& call) { return Records(call); }),
      get(
          "/topic/tail", [this](const Call& call) { return Tail(call); }, /*streams=*/true),
      get("/groups", Handler(false, [](KafkaClient& client, Name) { return GroupsView(client.groups); })),
      get("/group", Handler(true, [](KafkaClient& client, Name name) { return GroupView(client.groups, name); })),
  };
}

std::unique_ptr<KafkaApi> CreateKafkaApi(service::Service* service, KafkaApiOptions options) {
  return std::make_unique<BrokersApi>(service, std::move(options));
}

}  // namespace

const KafkaApiFactory kKafkaApiFactory = {&CheckKafkaApiOptions, &CreateKafkaApi};

}  // namespace synod::console
