// consume: records become lines.
#include <memory>
#include <ostream>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "broker/tools/cli/broker_access.h"
#include "broker/tools/cli/commands.h"
#include "broker/tools/cli/kafka_client.h"
#include "broker/tools/cli/kafka_topics.h"
#include "broker/tools/cli/last_records.h"
#include "broker/tools/cli/long_commands.h"
#include "broker/tools/cli/record_text.h"
#include "broker/tools/client/record_filter.h"
#include "broker/tools/schemas/record_decoder.h"
#include "coordinator/cli/interrupts.h"
#include "coordinator/cli/json_output.h"

namespace synod::cli {
namespace {

struct ConsumeOptions {
  std::string topic, group, schema_registry;
  std::string from = "beginning";
  std::string isolation = "read_committed";
  std::vector<int32_t> partitions;
  int64_t count = 0;  // 0: no end
  std::optional<std::string> key_separator, format;
  bool until_end = false;
  bool escapes = false;
  kafka::RecordFilter filter;
};

client::Data ToData(const void* bytes, size_t size) {
  if (bytes == nullptr) return std::nullopt;
  return std::string(static_cast<const char*>(bytes), size);
}

Record ToRecord(const rd_kafka_message_t& message) {
  rd_kafka_timestamp_type_t type;
  Record record{rd_kafka_topic_name(message.rkt),
                message.partition,
                message.offset,
                rd_kafka_message_timestamp(&message, &type),
                ToData(message.key, message.key_len),
                ToData(message.payload, message.len),
                {}};
  rd_kafka_headers_t* headers = nullptr;
  if (rd_kafka_message_headers(&message, &headers) != RD_KAFKA_RESP_ERR_NO_ERROR) return record;
  const char* name = nullptr;
  const void* value = nullptr;
  size_t size = 0;
  for (size_t i = 0; rd_kafka_header_get_all(headers, i, &name, &value, &size) == RD_KAFKA_RESP_ERR_NO_ERROR; ++i)
    record.headers.emplace_back(name, ToData(value, size));
  return record;
}

bool RecordMatches(kafka::RecordMatcher& matcher, const Record& record) {
  const auto add = [&matcher](size_t field, const client::Data& bytes) {
    if (bytes.has_value()) matcher.Add(field, std::ssize(*bytes), *bytes);
  };
  add(kafka::kKeyField, record.key);
  add(kafka::kValueField, record.value);
  for (size_t i = 0; i < record.headers.size(); ++i) {
    add(kafka::HeaderNameField(i), record.headers[i].first);
    add(kafka::HeaderValueField(i), record.headers[i].second);
  }
  return matcher.Finish();
}

// Unlike a notice, it is also printed with --json: the result is not all that it seems to be.
void WarnOfResult(Environment& env, const char* name, const std::string& message) {
  env.Notice(message);
  if (env.settings.json) env.io.err << JsonText({{"warning", name}, {"message", message}}) << std::endl;
}

std::optional<schemas::Framed> FramingOfField(const Record& record, bool is_key) {
  std::string prefix;
  for (const auto& [name, value] : record.headers) {
    if (name == (is_key ? schemas::kKeySchemaHeader : schemas::kValueSchemaHeader)) prefix = value.value_or("");
  }
  const client::Data& field = is_key ? record.key : record.value;
  auto framed = field.has_value() ? schemas::ParseFraming(prefix, *field) : std::nullopt;
  if (framed.has_value()) framed->is_key = is_key;
  return framed;
}

// Prints what the partitions given to the client bring.
class Reader {
 public:
  // `decoder` may be null.
  Reader(Environment& env, const ConsumeOptions& o, KafkaClient& client, schemas::RecordDecoder* decoder)
      : env_(env), o_(o), client_(client), decoder_(decoder) {}

  // Where each partition has ended, if that is why Run has returned.
  Offsets Ends() const { return o_.until_end && AllAtEnd() ? at_end_ : Offsets(); }

  int Run() {
    Interrupts interrupts;
    std::optional<int> code;
    while (!code.has_value() && !interrupts.interrupted()) {
      KafkaMessage message(rd_kafka_consumer_poll(client_.handle(), 0));
      if (message == nullptr) {
        // Nothing more waits: what was printed is shown before we do.
        if (!Flush()) break;
        message.reset(rd_kafka_consumer_poll(client_.handle(), 100));
      }
      if (message != nullptr) {
        code = Take(*message);
      } else {
        TellTrouble();
      }
    }
    Flush();
    // Without a registry, other binary data can look like a schema ID.
    if (unsearched_ > 0 && (decoder_ != nullptr || seen_ == 0)) {
      WarnOfResult(env_, "NotSearched",
                   absl::StrCat(Counted(unsearched_, "record"), " with a schema ID could be searched only as bytes",
                                decoder_ != nullptr ? "" : "; add --schema-registry to search them as JSON"));
    }
    return code.value_or(kExitOk);
  }

 private:
  // The exit code if that was all.
  std::optional<int> Take(const rd_kafka_message_t& message) {
    if (message.err == RD_KAFKA_RESP_ERR__PARTITION_EOF) {
      const TopicPartition partition{rd_kafka_topic_name(message.rkt), message.partition};
      // The group's position passes aborted records and markers too, or they would count as its lag.
      at_end_[partition] = read_[partition] = message.offset;
      return o_.until_end && AllAtEnd() ? std::optional(kExitOk) : std::nullopt;
    }
    if (message.err != RD_KAFKA_RESP_ERR_NO_ERROR) {
      const absl::Status status = KafkaStatus(message.err, o_.topic);
      if (absl::IsNotFound(status)) return FailBrokers(env_, status, o_.topic);
      env_.Notice(absl::StrCat(status.message(), "; continuing"));
      return std::nullopt;
    }
    Record record = ToRecord(message);
    const absl::Status searchable = Decode(&record);
    const bool matches = o_.filter.empty() || RecordMatches(matcher_, record);
    if (!matches && absl::IsUnavailable(searchable) && !o_.group.empty()) {
      return env_.Fail(absl::UnavailableError(
          absl::StrCat(searchable.message(), "; stopped, so that the group skips no record that may match")));
    }
    unsearched_ += !matches && !searchable.ok() ? 1 : 0;
    const TopicPartition partition{record.topic, record.partition};
    read_[partition] = record.offset + 1;
    at_end_.erase(partition);
    told_ = false;
    if (!matches) return std::nullopt;
    if (env_.settings.json) {
      env_.io.out << RecordJson(record) << "\n";
    } else if (o_.format.has_value()) {
      env_.io.out << env_.Shown(*FormatRecord(record, *o_.format), "\n\t");
    } else {
      env_.io.out << env_.Shown(RecordText(record, o_.key_separator), "\n\t") << "\n";
    }
    return ++seen_ == o_.count ? std::optional(kExitOk) : std::nullopt;
  }

  // Replaces keys and values that name a schema with JSON. Returns why one that the filter searches stays bytes.
  absl::Status Decode(Record* record) {
    constexpr size_t kMaxWarnings = 10;  // for keys, and for values
    absl::Status searchable;
    for (const bool is_key : {true, false}) {
      const bool searched = (is_key ? o_.filter.key : o_.filter.value).has_value();
      const auto framed = searched || decoder_ != nullptr ? FramingOfField(*record, is_key) : std::nullopt;
      if (!framed.has_value()) continue;
      if (decoder_ == nullptr) return absl::NotFoundError("there is no schema registry");
      const absl::StatusOr<std::string> json = decoder_->ToJson(*framed);
      if (searched) searchable.Update(json.status());
      std::optional<Record::Schema>& schema = is_key ? record->key_schema : record->value_schema;
      schema = Record::Schema{framed->schema_id, std::string(json.status().message())};
      client::Data& field = is_key ? record->key : record->value;
      if (json.ok()) field = *json;
      std::set<std::string>& reported = is_key ? undecoded_keys_ : undecoded_values_;
      if (json.ok() || reported.size() == kMaxWarnings || !reported.insert(framed->schema_id).second) continue;
      WarnOfResult(env_, "NotDecoded",
                   absl::StrCat("the ", is_key ? "key" : "value", " at offset ", record->offset, " of partition ",
                                record->partition, " names schema ", framed->schema_id,
                                ", but stays bytes, as may later ones: ", schema->error));
    }
    return searchable;
  }

  bool AllAtEnd() const {
    rd_kafka_topic_partition_list_t* assigned = nullptr;
    if (rd_kafka_assignment(client_.handle(), &assigned) != RD_KAFKA_RESP_ERR_NO_ERROR) return false;
    const PartitionList list(assigned);
    for (int i = 0; i < list->cnt; ++i) {
      if (at_end_.count({list->elems[i].topic, list->elems[i].partition}) == 0) return false;
    }
    return list->cnt > 0;
  }

  // Only what has left this process counts as read by the group. False: the output takes no more.
  bool Flush() {
    if (!env_.io.out.flush()) return false;
    if (!o_.group.empty() && !read_.empty()) {
      // Refused for partitions that went to another member meanwhile: it reads them again from the last commit.
      (void)rd_kafka_offsets_store(client_.handle(), ToList(read_).get());
    }
    read_.clear();
    return true;
  }

  // Once per interruption.
  void TellTrouble() {
    const std::string trouble = client_.TakeTrouble();
    if (trouble.empty() || told_) return;
    env_.Notice(trouble + "; retrying");
    told_ = true;
  }

  Environment& env_;
  const ConsumeOptions& o_;
  KafkaClient& client_;
  schemas::RecordDecoder* const decoder_;
  std::set<std::string> undecoded_keys_, undecoded_values_;  // the schema IDs that were reported
  kafka::RecordMatcher matcher_{o_.filter};
  Offsets read_;  // printed or filtered out since the last flush: the next offset of each
  Offsets at_end_;
  int64_t seen_ = 0, unsearched_ = 0;
  bool told_ = false;
};

std::string PartitionsText(const std::vector<int32_t>& ids) {
  if (ids.size() > 10) return absl::StrCat(ids.size(), " partitions");
  return absl::StrCat(ids.size() == 1 ? "partition " : "partitions ", absl::StrJoin(ids, ", "));
}

// Says where reading starts instead, if `offset` is not in the logs of some partitions.
void TellOffsetOutsideLogs(Environment& env, int64_t offset, const std::map<TopicPartition, LogRange>& logs) {
  std::vector<int32_t> past_end, deleted;
  for (const auto& [partition, log] : logs) {
    if (offset > log.end) past_end.push_back(partition.partition);
    if (offset < log.first) deleted.push_back(partition.partition);
  }
  // A number this large is more likely a Unix time.
  const std::string advice = offset < 1'000'000'000 ? "" : absl::StrCat("; if it is a time, use --from @", offset);
  if (!past_end.empty())
    env.Notice(absl::StrCat("offset ", offset, " is past the end of ", PartitionsText(past_end),
                            ", so reading starts at the end", advice));
  if (!deleted.empty())
    env.Notice(absl::StrCat("offset ", offset, " was deleted from ", PartitionsText(deleted),
                            ", so reading starts at the oldest record"));
}

kafka::Isolation IsolationOf(const ConsumeOptions& o) {
  return o.isolation == "read_committed" ? kafka::Isolation::kReadCommitted : kafka::Isolation::kReadUncommitted;
}

// Moves the starts, which are `count` offsets before the ends of the logs, back to `count` records before them.
void StartAtLastRecords(Environment& env, const ConsumeOptions& o, BrokerConnections& brokers,
                        const std::map<TopicPartition, LogRange>& logs, int64_t count, Offsets* starts) {
  for (const auto& [partition, log] : logs) {
    const auto start = StartOfLastRecords(brokers, partition, log, count, IsolationOf(o));
    if (start.ok()) {
      (*starts)[partition] = *start;
    } else {
      env.Notice(absl::StrCat("cannot count the records of ", ToString(partition), " (", start.status().message(),
                              "), so reading starts ", count, " offsets before the end"));
    }
  }
}

// All partitions, or those named, from where the group is or else from `from`.
int Assign(Environment& env, const ConsumeOptions& o, BrokerConnections& brokers, KafkaClient& client,
           const kafka::Topic& topic, LogPosition from) {
  std::vector<TopicPartition> partitions;
  for (const auto& [id, partition] : topic.partitions) {
    if (o.partitions.empty()) partitions.push_back({o.topic, id});
  }
  for (const int32_t id : o.partitions) {
    if (id >= static_cast<int32_t>(topic.partitions.size()))
      return env.Refuse(
          absl::StrCat(o.topic, " has no partition ", id, "; `synod topic describe` lists its partitions"));
    partitions.push_back({o.topic, id});
  }
  const bool by_time = from.kind == LogPosition::Kind::kTime;
  auto logs = LogsOf(brokers, partitions, by_time ? std::optional(from.value) : std::nullopt, IsolationOf(o));
  if (!logs.ok()) return FailBrokers(env, logs.status(), o.topic);
  Offsets start;
  for (const TopicPartition& partition : partitions) start[partition] = RD_KAFKA_OFFSET_INVALID;
  const PartitionList committed = ToList(start);
  const auto asked = o.group.empty() ? RD_KAFKA_RESP_ERR_NO_ERROR
                                     : rd_kafka_committed(client.handle(), committed.get(), brokers.timeout_ms());
  if (asked != RD_KAFKA_RESP_ERR_NO_ERROR) return FailBrokers(env, KafkaStatus(asked, "group " + o.group));
  std::map<TopicPartition, LogRange> without_commit;
  for (const TopicPartition& partition : partitions) {
    const auto log = logs->find(partition);
    if (log == logs->end())
      return env.Fail(absl::UnavailableError(ToString(partition) + " has no leader to read from"));
    const auto* const present =
        rd_kafka_topic_partition_list_find(committed.get(), partition.topic.c_str(), partition.partition);
    start[partition] = present->offset >= 0 ? present->offset : *Resolve(from, log->second);
    if (present->offset < 0) without_commit.insert(*log);
  }
  if (from.kind == LogPosition::Kind::kOffset) TellOffsetOutsideLogs(env, from.value, without_commit);
  if (from.kind == LogPosition::Kind::kLast) StartAtLastRecords(env, o, brokers, without_commit, from.value, &start);
  const auto error = rd_kafka_assign(client.handle(), ToList(start).get());
  return error == RD_KAFKA_RESP_ERR_NO_ERROR ? kExitOk : FailBrokers(env, KafkaStatus(error, o.topic));
}

int Subscribe(Environment& env, const ConsumeOptions& o, KafkaClient& client) {
  const PartitionList topics = ToList({{{o.topic, RD_KAFKA_PARTITION_UA}, RD_KAFKA_OFFSET_INVALID}});
  const auto error = rd_kafka_subscribe(client.handle(), topics.get());
  return error == RD_KAFKA_RESP_ERR_NO_ERROR ? kExitOk : FailBrokers(env, KafkaStatus(error, o.topic));
}

// For read_committed, a partition ends where its oldest open transaction begins.
void WarnOfOpenTransactions(Environment& env, BrokerConnections& brokers, const Offsets& ends) {
  std::vector<TopicPartition> partitions;
  for (const auto& [partition, offset] : ends) partitions.push_back(partition);
  if (partitions.empty() || !brokers.Refresh(std::vector{partitions[0].topic}).ok()) return;
  // In this order, records that arrive in between are not taken for hidden ones.
  const auto written = OffsetsFromLeaders(brokers, partitions, kafka::kLatest);
  const auto stable = OffsetsFromLeaders(brokers, partitions, kafka::kLatest, kafka::Isolation::kReadCommitted);
  if (!written.ok() || !stable.ok()) return;
  int64_t hidden = 0;
  std::vector<int32_t> ids;
  for (const auto& [partition, offset] : stable->offsets) {
    if (!written->offsets.contains(partition) || written->offsets.at(partition) <= offset) continue;
    hidden += written->offsets.at(partition) - offset;
    ids.push_back(partition.partition);
  }
  if (ids.empty()) return;
  WarnOfResult(env, "OpenTransaction",
               absl::StrCat("an open transaction kept the last ", Counted(hidden, "offset"), " of ",
                            PartitionsText(ids), " from being read; see `synod transaction list --topic ",
                            partitions[0].topic, "`, or use --isolation-level read_uncommitted"));
}

// Leaves the group, which then knows all that was printed.
void Leave(Environment& env, const ConsumeOptions& o, KafkaClient& client) {
  if (!o.group.empty()) {
    const auto error = rd_kafka_commit(client.handle(), nullptr, /*async=*/0);
    if (error != RD_KAFKA_RESP_ERR_NO_ERROR && error != RD_KAFKA_RESP_ERR__NO_OFFSET)
      env.Notice(absl::StrCat("the offset commit failed, so the group may receive the last records again: ",
                              rd_kafka_err2str(error)));
  }
  rd_kafka_consumer_close(client.handle());
}

int Consume(Environment& env, ConsumeOptions o) {
  if (o.format.has_value()) {
    if (env.settings.json) return env.UsageError("--format cannot be combined with --json; use one of them");
    const absl::Status valid = FormatRecord({}, *o.format).status();
    if (!valid.ok()) return env.UsageError(absl::StrCat("--format ", *o.format, ": ", valid.message()));
  }
  if (o.filter.exact && o.filter.empty()) return env.UsageError("--exact needs --key, --value or --header");
  std::string notice;
  if (o.key_separator.has_value()) o.key_separator = KeySeparator(*o.key_separator, o.escapes, &notice);
  if (!notice.empty()) env.Notice(notice);
  auto from = ParseLogPosition(o.from, absl::Now());
  if (!from.ok()) return env.UsageError("--from: " + std::string(from.status().message()));
  const bool from_end = from->kind == LogPosition::Kind::kEnd;
  const bool member = !o.group.empty() && o.partitions.empty();
  if (member && !from_end && from->kind != LogPosition::Kind::kBeginning)
    return env.UsageError(
        "with --group, --from must be beginning or end, because a group resumes at its committed offsets; use `synod "
        "group reset-offsets` to change them");
  std::optional<schemas::RecordDecoder> decoder;
  if (!o.schema_registry.empty()) {
    auto config = schemas::ReadRegistryConfig(o.schema_registry);
    if (!config.ok()) return env.UsageError(absl::StrCat("--schema-registry: ", config.status().message()));
    decoder.emplace(*std::move(config));
  }
  KafkaOptions options;
  options.properties = {
      // Without a group the name is only a formality: nobody joins it, and nothing is committed.
      {"group.id", o.group.empty() ? "synod-consume" : o.group},
      {"enable.auto.commit", o.group.empty() ? "false" : "true"},
      {"auto.commit.interval.ms", "1000"},
      {"enable.auto.offset.store", "false"},
      {"auto.offset.reset", from_end ? "latest" : "earliest"},
      {"isolation.level", o.isolation},
      {"enable.partition.eof", o.until_end || !o.group.empty() ? "true" : "false"},
      // At this many waiting records librdkafka 2.0 pauses for a second, however fast they go; their bytes are limited
      // besides.
      {"queued.min.messages", "10000000"},
      // A broker holds a question for more than there is for so long: whoever wants no more does not wait for it.
      {"fetch.wait.max.ms", o.until_end ? "10" : "500"},
  };
  const BrokerAccess access = ConnectToBrokers(env);
  if (access.brokers == nullptr) return access.code;
  // Asked first: librdkafka would wait for a topic that does not exist.
  auto topic = access.brokers->Topic(o.topic);
  if (!topic.ok()) return FailBrokers(env, topic.status(), o.topic);
  const auto consumer = KafkaClient::Create(RD_KAFKA_CONSUMER, *access.brokers, std::move(options));
  if (!consumer.ok()) return env.UsageError(std::string(consumer.status().message()));
  KafkaClient& client = **consumer;
  // Until librdkafka has had metadata, it may look for the leaders of assigned partitions only after a second.
  const rd_kafka_metadata_t* metadata = nullptr;
  if (rd_kafka_metadata(client.handle(), 0, nullptr, &metadata, 1000) == RD_KAFKA_RESP_ERR_NO_ERROR)
    rd_kafka_metadata_destroy(metadata);
  int code = member ? Subscribe(env, o, client) : Assign(env, o, *access.brokers, client, *topic, *from);
  Reader reader(env, o, client, decoder.has_value() ? &*decoder : nullptr);
  if (code == kExitOk) code = reader.Run();
  if (IsolationOf(o) == kafka::Isolation::kReadCommitted) WarnOfOpenTransactions(env, *access.brokers, reader.Ends());
  Leave(env, o, client);
  return code;
}

}  // namespace

void AddConsume(CLI::App& app, Environment& env, Run& run) {
  auto o = std::make_shared<ConsumeOptions>();
  CLI::App* verb = app.add_subcommand("consume", "Consume records from a topic and print one per line");
  verb->add_option("TOPIC", o->topic, "Name of the topic")->required();
  verb->add_option(
      "--from", o->from,
      "Start at: beginning or earliest (default), end or latest, an offset, -N (last N per partition), a time");
  verb->add_option("-p,--partition", o->partitions, "Consume only this partition; repeatable")
      ->allow_extra_args(false)
      ->check(CLI::Range(0, 1'000'000));
  verb->add_option("--count", o->count, "Exit after this many records")
      ->check(CLI::Range(int64_t{1}, int64_t{1} << 60));
  verb->add_flag("-e,--until-end", o->until_end, "Exit at the end of all partitions");
  verb->add_option("-g,--group", o->group,
                   "Join this consumer group; --from applies only to partitions without a committed offset");
  verb->add_option("--isolation-level", o->isolation,
                   "Either read_committed (default), or read_uncommitted for open and aborted transactions too")
      ->check(CLI::IsMember({"read_committed", "read_uncommitted"}));
  verb->add_option("--key", o->filter.key, "Print only records whose key contains this text");
  verb->add_option("--value", o->filter.value, "Print only records whose value contains this text");
  verb->add_option("--header", o->filter.header,
                   "Print only records with the header NAME, or with NAME=TEXT those whose header contains TEXT");
  verb->add_flag("--exact", o->filter.exact, "Make --key, --value and --header match the whole text, not a part");
  verb->add_option("--schema-registry", o->schema_registry,
                   "Print and search records with a schema as JSON: the registry's URL, or a file with "
                   "schema.registry.url and credentials")
      ->envname("SYNOD_SCHEMA_REGISTRY");
  CLI::Option* separator =
      verb->add_option("-K,--key-separator", o->key_separator, "Print the key and this separator before each value");
  verb->add_flag("--escapes", o->escapes, R"(Interpret \t, \n, \r, \0, \\ and \xNN in --key-separator)");
  verb->add_option("-f,--format", o->format, R"(Print each record in this format, such as '%k\t%s\n')")
      ->excludes(separator);
  verb->footer(
      "Runs until Ctrl-C, and then exits with 0. With --json, each record is an object with its topic, partition, "
      "offset,\n"
      "timestamp, key, value and headers.\n"
      "A time is 2026-12-19T08:30 (UTC unless it names a zone), a Unix time such as @1797669000000, or -1h for an hour "
      "ago.\n"
      "The fields of --format are %s (value), %k (key), %t (topic), %p (partition), %o (offset), %T (timestamp in "
      "ms),\n"
      "%h (headers), and %S and %K (lengths of value and key). It takes escapes, and adds no newline of its own.\n"
      "--count counts the records that pass the filters. With --group, the others are committed too.\n"
      "Examples:\n"
      "  synod consume orders\n"
      "  synod consume orders --from end\n"
      "  synod consume orders --from=-10 --until-end\n"
      "  synod consume orders --from=-15m --format '%p:%o %k %s\\n'\n"
      "  synod consume orders --group billing\n"
      "  synod consume orders --key order-1042 --exact --until-end\n"
      "  synod consume orders --schema-registry http://localhost:8081 --value '\"state\":\"paid\"'\n"
      "  synod --json consume orders -p 2 --from 2026-12-19T08:30 | jq .value");
  verb->callback([o, &env, &run] { run = [o, &env] { return Consume(env, *o); }; });
}

}  // namespace synod::cli
