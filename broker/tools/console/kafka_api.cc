#include "broker/tools/console/kafka_api.h"

#include <condition_variable>
#include <mutex>
#include <nlohmann/json.hpp>
#include <semaphore>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "broker/model/setting_units.h"
#include "broker/tools/client/link_json.h"
#include "broker/tools/console/change_request.h"
#include "broker/tools/console/groups.h"
#include "broker/tools/console/records.h"
#include "broker/tools/console/schema_views.h"
#include "broker/tools/console/settings_views.h"
#include "broker/tools/console/tail.h"
#include "broker/tools/console/views.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/base/units.h"
#include "coordinator/base/znode_path.h"
#include "coordinator/runtime/audit/log.h"
#include "coordinator/server/console/parameters.h"
#include "coordinator/server/service/admin/audit_records.h"
#include "coordinator/server/service/service.h"

namespace synod::console {
namespace {

constexpr std::chrono::minutes kClientIdleTime{15};
constexpr std::chrono::seconds kSampleInterval{2};
constexpr int64_t kDefaultScanBytes = 16 << 20, kMaxScanBytes = 64 << 20;

absl::StatusOr<std::shared_ptr<const kafka::KafkaSecurity>> ReadKafkaConfig(const std::string& path) {
  auto security = kafka::ReadSecurity(path);
  const std::string subject = absl::StrCat("admin.console.kafkaConfig=", Printable(path), ": ");
  if (!security.ok()) return absl::InvalidArgumentError(absl::StrCat(subject, security.status().message()));
  if (!path.empty() && (*security)->bootstrap_servers.find_first_not_of(", ") == std::string::npos)
    return absl::InvalidArgumentError(subject + "the file must set bootstrap.servers");
  return security;
}

// Null without a registry.
absl::StatusOr<std::shared_ptr<schemas::RecordDecoder>> MakeRecordDecoder(const std::string& source) {
  if (source.empty()) return nullptr;
  auto config = schemas::ReadRegistryConfig(source);
  if (!config.ok())
    return absl::InvalidArgumentError(absl::StrCat("admin.console.schemaRegistry: ", config.status().message()));
  return std::make_shared<schemas::RecordDecoder>(*std::move(config), schemas::JsonStyle::kForPeople);
}

// All that the console holds while it is in use.
struct KafkaClient {
  KafkaClient(topics::Registry registry, std::shared_ptr<const kafka::KafkaSecurity> security)
      : cluster(std::move(registry), std::move(security)), groups(&cluster), traffic(&cluster.connections()) {}

  topics::Cluster cluster;
  topics::Groups groups;
  topics::Traffic traffic;
  std::shared_ptr<schemas::RecordDecoder> decoder;
  topics::CachedByName<Json> links;  // by request
};

absl::StatusOr<Json> LinksView(KafkaClient& client) {
  SYNOD_ASSIGN_OR_RETURN(const auto links, client.links.Get("", [&client] {
    return kafka::LinkSummariesJson(client.cluster.registry().Reader());
  }));
  return Json{{"links", *links}};
}

// Limits how many expensive requests run at once.
class Slots {
 public:
  explicit Slots(ptrdiff_t count) : free_(count) {}

  // Held until the result is released. Null if none becomes free within a moment.
  std::shared_ptr<Slots> Take() {
    if (!free_.try_acquire_for(std::chrono::seconds(2))) return nullptr;
    return {this, [](Slots* slots) { slots->free_.release(); }};
  }

 private:
  std::counting_semaphore<> free_;
};

topics::RecordSource ReadRecordSource(Parameters& parameters) {
  const bool committed = parameters.Choice("isolation", {"read_committed", "read_uncommitted"}) == 0;
  return {parameters.RequiredText("name"), topics::ReadPartition(parameters),
          committed ? kafka::Isolation::kReadCommitted : kafka::Isolation::kReadUncommitted};
}

// The pages have no parser of their own, so they accept exactly what `synod` does.
http::Response PlainSettingValue(const Call& call) {
  Parameters parameters(call.request);
  const std::string name = parameters.RequiredText("name"), typed = parameters.RequiredText("value");
  if (auto refusal = parameters.Refusal()) return *std::move(refusal);
  const absl::StatusOr<std::string> value = broker::WithoutUnit(name, typed);
  return value.ok() ? http::JsonResponse(200, Json{{"value", *value}}) : topics::ErrorResponse(value.status());
}

http::Response TypedTime(const Call& call) {
  Parameters parameters(call.request);
  const std::string typed = parameters.RequiredText("text");
  if (auto refusal = parameters.Refusal()) return *std::move(refusal);
  if (const auto time_ms = ParseMoment(typed, absl::Now())) return http::JsonResponse(200, Json{{"time_ms", *time_ms}});
  return Failure(
      400, "BadArguments",
      absl::StrCat("\"", Printable(typed),
                   "\" is not a time; write one such as `2h ago`, `2026-12-19 08:30+01:00` or `@1797669000`"));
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
    topics::RecordSource source = ReadRecordSource(parameters);
    const std::optional<std::string> after = parameters.Text("after"), before = parameters.Text("before");
    const topics::PageRequest page{
        parameters.Integer("offset", 0, INT64_MAX),
        parameters.Integer("time_ms", 0, INT64_MAX),
        after ? topics::ParsePageCursor(*after) : std::nullopt,
        before ? topics::ParsePageCursor(*before) : std::nullopt,
        static_cast<size_t>(parameters.Integer("limit", 1, 500).value_or(50)),
        {parameters.Text("key"), parameters.Text("value"), parameters.Text("header"), parameters.Flag("exact")},
        parameters.Integer("scan_bytes", 1, kMaxScanBytes).value_or(kDefaultScanBytes)};
    if (auto refusal = Refusal(call, parameters)) return *std::move(refusal);
    if (int{page.offset.has_value()} + page.time_ms.has_value() + after.has_value() + before.has_value() > 1)
      return Failure(400, "BadArguments", "give only one of offset, time_ms, after and before");
    if (before && !page.filter.empty())
      return Failure(400, "BadArguments", "a search reads forward; continue it with after, not before");
    if ((after && !page.after) || (before && !page.before))
      return Failure(400, "BadArguments", "after and before take the `newer` and `older` of an earlier response");
    const std::shared_ptr<Slots> slot = page.filter.empty() ? nullptr : searches_.Take();
    if (!page.filter.empty() && slot == nullptr)
      return Failure(503, "Overloaded", "this server is busy with another search; try again, or use another server");
    return Respond(call, [&](KafkaClient& client) {
      source.decoder = client.decoder;
      return RecordsView(client.cluster, source, page);
    });
  }

  http::Response Download(const Call& call) {
    Parameters parameters(call.request);
    const std::string name = parameters.RequiredText("name");
    const std::optional<int32_t> partition = topics::ReadPartition(parameters);
    const auto offset = parameters.Integer("offset", 0, INT64_MAX);
    const auto header = static_cast<size_t>(parameters.Integer("header", 0, INT32_MAX).value_or(0));
    const size_t fields[] = {kafka::kValueField, kafka::kKeyField, kafka::HeaderValueField(header)};
    const size_t field = fields[parameters.Choice("part", {"value", "key", "header"})];
    const bool decoded = parameters.Flag("decoded");
    if (auto refusal = Refusal(call, parameters)) return *std::move(refusal);
    if (!partition || !offset) return Failure(400, "BadArguments", "the parameters partition and offset are required");
    const std::shared_ptr<Slots> slot = downloads_.Take();
    if (slot == nullptr)
      return Failure(503, "Overloaded", "this server is busy with other downloads; try again, or use another server");
    const auto client = Acquire(call.loop);
    auto stored = client.ok() ? topics::StoredField::Open((*client)->cluster, {name, *partition}, *offset, field)
                              : client.status();
    if (!stored.ok()) return topics::ErrorResponse(stored.status());
    http::Response response{200, "", "application/octet-stream", {{"Content-Disposition", "attachment"}}};
    if (decoded) {
      absl::StatusOr<std::string> json = stored->ToJson((*client)->decoder.get());
      if (!json.ok()) return topics::ErrorResponse(json.status());
      response.body = *std::move(json);
      return response;
    }
    response.stream = [slot, stored = std::make_shared<const topics::StoredField>(*std::move(stored))](
                          http::BodyWriter& writer) { stored->Write(writer); };
    return response;
  }

  http::Response OffsetsAtTime(const Call& call) {
    Parameters parameters(call.request);
    const std::string name = parameters.RequiredText("name");
    const int64_t time_ms = parameters.Integer("time_ms", 0, INT64_MAX).value_or(0);
    if (auto refusal = Refusal(call, parameters)) return *std::move(refusal);
    return Respond(call, [&](KafkaClient& client) { return OffsetsView(client.cluster, name, time_ms); });
  }

  http::Response Traffic(const Call& call) {
    Parameters parameters(call.request);
    const std::string name = parameters.Text("name").value_or("");
    if (auto refusal = Refusal(call, parameters)) return *std::move(refusal);
    return Respond(call, [&](KafkaClient& client) { return TrafficView(client.cluster, client.traffic, name); });
  }

  http::Response Link(const Call& call) {
    Parameters parameters(call.request);
    kafka::LinkQuery query{.link = parameters.RequiredText("name"), .group = parameters.Text("group"), .groups = true};
    if (std::optional<std::string> topic = parameters.Text("topic")) query.topics = {*std::move(topic)};
    query.partitions = !query.topics.empty();
    query.offsets = query.partitions || query.group.has_value();
    if (auto refusal = Refusal(call, parameters)) return *std::move(refusal);
    return Respond(call, [&](KafkaClient& client) -> absl::StatusOr<Json> {
      const Json key = {query.link, query.topics, query.offsets, query.group.has_value(), query.group.value_or("")};
      const auto load = [&] { return kafka::LinkJson(client.cluster.registry().Reader(), query); };
      SYNOD_ASSIGN_OR_RETURN(const auto link, client.links.Get(JsonLine(key), load));
      return *link;
    });
  }

  http::Response BrokerSettings(const Call& call) {
    Parameters parameters(call.request);
    const std::optional<int32_t> id = topics::ReadBrokerId(parameters);
    if (auto refusal = Refusal(call, parameters)) return *std::move(refusal);
    return Respond(call, [&](KafkaClient& client) { return BrokerSettingsView(client.cluster, id); });
  }

  http::Response Schema(const Call& call) {
    Parameters parameters(call.request);
    const std::string subject = parameters.RequiredText("subject");
    const std::optional<int64_t> version = parameters.Integer("version", 1, INT32_MAX);
    if (auto refusal = Refusal(call, parameters)) return *std::move(refusal);
    return Respond(call, [&](KafkaClient&) { return topics::SchemaView(options_.schema_registry, subject, version); });
  }

  // The brokers see only the console's identity, so this server's audit log names the visitor (A17).
  http::Response Change(const Call& call, absl::StatusOr<topics::Change> (*read)(Parameters&, const Json&)) {
    if (!options_.changes) {
      return Failure(403, "Disabled",
                     "changing topics and groups needs admin.console.kafkaChanges=true in the server's configuration");
    }
    Parameters parameters(call.request);
    const absl::StatusOr<topics::Change> change = read(parameters, BodyJson(call.request));
    if (auto refusal = Refusal(call, parameters)) return *std::move(refusal);
    if (!change.ok()) return topics::ErrorResponse(change.status());
    return Respond(call, [&](KafkaClient& client) -> absl::StatusOr<Json> {
      audit::Sink* const sink = service_->audit();
      if (sink == nullptr) return change->run(client.cluster, client.groups);
      audit::Record record = service::AuditRecord(change->operation, audit::Result::kInvoked, call.identities);
      record.resource = change->resource;
      record.detail = change->detail;
      if (const absl::Status written = audit::WriteAndWait(sink, record); !written.ok())
        return absl::UnavailableError(absl::StrCat("nothing was changed, because ", written.message()));
      absl::StatusOr<Json> body = change->run(client.cluster, client.groups);
      record.result = body.ok() ? audit::Result::kSuccess : audit::Result::kFailure;
      if (!body.ok())
        record.detail = absl::StrCat(absl::IsDeadlineExceeded(body.status()) ? "the outcome is unknown: " : "",
                                     body.status().message());
      if (body.ok() && !body->empty()) absl::StrAppend(&record.detail, record.detail.empty() ? "" : " ", body->dump());
      sink->Write(std::move(record));
      return body;
    });
  }

  http::Response Tail(const Call& call) {
    Parameters parameters(call.request);
    topics::RecordSource source = ReadRecordSource(parameters);
    if (auto refusal = Refusal(call, parameters)) return *std::move(refusal);
    const auto client = Acquire(call.loop);
    if (client.ok()) source.decoder = (*client)->decoder;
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
      SYNOD_ASSIGN_OR_RETURN(auto decoder, MakeRecordDecoder(options_.schema_registry));
      if (sampler_.joinable()) sampler_.join();
      client_ = std::make_shared<KafkaClient>(topics::Registry(service_, loop, options_.chroot), std::move(security));
      client_->decoder = std::move(decoder);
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
  Slots searches_{1};
  Slots downloads_{2};  // each holds a batch of up to 20 MiB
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
  SYNOD_RETURN_IF_ERROR(MakeRecordDecoder(options.schema_registry).status());
  return ReadKafkaConfig(options.config_file).status();
}

std::vector<Endpoint> BrokersApi::Endpoints() {
  using Name = const std::string&;
  const auto get = [](const char* path, std::function<http::Response(const Call&)> handle, bool streams = false) {
    return Endpoint{"GET", absl::StrCat("/api/v1", path), Access::kRead, std::move(handle), streams};
  };
  const auto change = [this](const char* method, const char* path, auto read) {
    return Endpoint{method, absl::StrCat("/api/v1", path), Access::kWrite,
                    [this, read](const Call& call) { return Change(call, read); }};
  };
  return {
      change("POST", "/topic", topics::ReadCreateTopic),
      change("POST", "/topic/settings", topics::ReadAlterSettings),
      change("POST", "/topic/records", topics::ReadProduce),
      change("POST", "/group/offsets", topics::ReadCommitOffsets),
      change("DELETE", "/group", topics::ReadDeleteGroup),
      change("DELETE", "/topic", topics::ReadDeleteTopic),
      change("POST", "/topic/partitions", topics::ReadAddPartitions),
      change("DELETE", "/topic/records", topics::ReadDeleteRecords),
      change("POST", "/topic/election", topics::ReadElection),
      change("DELETE", "/transaction", topics::ReadAbort),
      change("POST", "/broker/settings", topics::ReadBrokerSettings),
      change("POST", "/acls", topics::ReadCreateAcl),
      change("DELETE", "/acls", topics::ReadDeleteAcl),
      get("/broker/settings", [this](const Call& call) { return BrokerSettings(call); }),
      get("/acls", Handler(false, [](KafkaClient& client, Name) { return AclsView(client.cluster); })),
      get("/users", Handler(false, [](KafkaClient& client, Name) { return UsersView(client.cluster); })),
      get("/quotas", Handler(false, [](KafkaClient& client, Name) { return QuotasView(client.cluster); })),
      get("/setting/value", PlainSettingValue),
      get("/time", TypedTime),
      get("/schemas",
          Handler(false, [this](KafkaClient&, Name) { return topics::SubjectsView(options_.schema_registry); })),
      get("/schema", [this](const Call& call) { return Schema(call); }),
      get("/links", Handler(false, [](KafkaClient& client, Name) { return LinksView(client); })),
      get("/link", [this](const Call& call) { return Link(call); }),
      get("/brokers", Handler(false, [](KafkaClient& client, Name) { return BrokersView(client.cluster); })),
      get("/topics",
          Handler(false, [](KafkaClient& client, Name) { return TopicsView(client.cluster, client.traffic); })),
      get("/topic", Handler(true, [](KafkaClient& client, Name name) { return TopicView(client.cluster, name); })),
      get("/topic/records", [this](const Call& call) { return Records(call); }),
      get(
          "/topic/tail", [this](const Call& call) { return Tail(call); }, /*streams=*/true),
      get("/groups", Handler(false, [](KafkaClient& client, Name) { return GroupsView(client.groups.Summaries()); })),
      get("/topic/consumers",
          Handler(true, [](KafkaClient& client, Name name) { return GroupsView(client.groups.ConsumersOf(name)); })),
      get("/topic/record", [this](const Call& call) { return Download(call); }),
      get("/topic/offsets", [this](const Call& call) { return OffsetsAtTime(call); }),
      get("/traffic", [this](const Call& call) { return Traffic(call); }),
      get("/transactions", Handler(false, [](KafkaClient& client, Name) { return TransactionsView(client.cluster); })),
      get("/group", Handler(true, [](KafkaClient& client, Name name) { return GroupView(client.groups, name); })),
  };
}

std::unique_ptr<KafkaApi> CreateKafkaApi(service::Service* service, KafkaApiOptions options) {
  return std::make_unique<BrokersApi>(service, std::move(options));
}

}  // namespace

const KafkaApiFactory kKafkaApiFactory = {&CheckKafkaApiOptions, &CreateKafkaApi};

}  // namespace synod::console
