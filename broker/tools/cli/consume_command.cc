// consume: records become lines.
#include <algorithm>
#include <memory>
#include <ostream>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "broker/tools/cli/broker_access.h"
#include "broker/tools/cli/commands.h"
#include "broker/tools/cli/consume_end.h"
#include "broker/tools/cli/consume_options.h"
#include "broker/tools/cli/consume_refusals.h"
#include "broker/tools/cli/consume_start.h"
#include "broker/tools/cli/kafka_client.h"
#include "broker/tools/cli/log_position.h"
#include "broker/tools/cli/long_commands.h"
#include "broker/tools/cli/partition_records.h"
#include "broker/tools/cli/record_text.h"
#include "broker/tools/cli/result_warning.h"
#include "broker/tools/client/record_filter.h"
#include "broker/tools/schemas/record_decoder.h"
#include "coordinator/base/units.h"
#include "coordinator/cli/interrupts.h"

namespace synod::cli {
namespace {

client::Data ToData(const void* bytes, size_t size) {
  if (bytes == nullptr) return std::nullopt;
  return std::string(static_cast<const char*>(bytes), size);
}

// Sets *cut if the name of a header has a zero byte, where librdkafka ends it.
Record ToRecord(const rd_kafka_message_t& message, bool* cut) {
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
  for (size_t i = 0; rd_kafka_header_get_all(headers, i, &name, &value, &size) == RD_KAFKA_RESP_ERR_NO_ERROR; ++i) {
    record.headers.emplace_back(name, ToData(value, size));
    *cut |= rd_kafka_header_get_last(headers, name, &value, &size) != RD_KAFKA_RESP_ERR_NO_ERROR;
  }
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

// The next offset that the client is to deliver, which may be within a batch. Negative: it has begun at an end of the
// log.
std::optional<int64_t> PositionIn(KafkaClient& client, const ConsumeOptions& o, const TopicPartition& partition,
                                  int32_t timeout_ms) {
  const PartitionList list = ToList(Offsets{{partition, RD_KAFKA_OFFSET_INVALID}});
  if (rd_kafka_position(client.handle(), list.get()) != RD_KAFKA_RESP_ERR_NO_ERROR) return std::nullopt;
  if (list->elems[0].offset >= 0) return list->elems[0].offset;
  rd_kafka_topic_partition_list_t* assignment = nullptr;
  if (rd_kafka_assignment(client.handle(), &assignment) != RD_KAFKA_RESP_ERR_NO_ERROR) return std::nullopt;
  const PartitionList assigned(assignment);
  const auto* const start =
      rd_kafka_topic_partition_list_find(assignment, partition.topic.c_str(), partition.partition);
  if (start == nullptr) return std::nullopt;
  if (start->offset >= 0 || o.group.empty()) return start->offset;
  if (rd_kafka_committed(client.handle(), list.get(), timeout_ms) != RD_KAFKA_RESP_ERR_NO_ERROR) return std::nullopt;
  return list->elems[0].offset;
}

// Prints what the partitions given to the client bring.
class Reader {
 public:
  // `decoder` may be null.
  Reader(Environment& env, const ConsumeOptions& o, BrokerConnections& brokers, KafkaClient& client, ConsumeEnd& end,
         schemas::RecordDecoder* decoder)
      : env_(env), o_(o), brokers_(brokers), client_(client), end_(end), decoder_(decoder) {}

  int Run() {
    Interrupts interrupts;
    std::optional<int> code;
    for (int64_t polls = 1; !code.has_value() && !interrupts.interrupted(); ++polls) {
      KafkaMessage message(rd_kafka_consumer_poll(client_.handle(), 0));
      const bool waited = message == nullptr;
      if (waited) {
        // Nothing more waits: what was printed is shown before we do.
        if (!Flush()) break;
        message.reset(rd_kafka_consumer_poll(client_.handle(), 100));
      }
      const bool idle = message == nullptr;
      code = idle ? ExitAtEnd() : Take(*message);
      // Asking takes a lock, so it is not done for each record of a backlog.
      if (!code.has_value() && (waited || polls % 1024 == 0))
        code = ExitIfRefused(TakeBackgroundRefusal(client_, o_, brokers_));
      if (!code.has_value() && idle) TellTrouble();
    }
    Flush();
    // Without a registry, other binary data can look like a schema ID.
    if (unsearched_ > 0 && (decoder_ != nullptr || seen_ == 0)) {
      WarnOfResult(env_, "NotSearched",
                   absl::StrCat(Counted(unsearched_, "record"), " with a schema ID could be searched only as bytes",
                                decoder_ != nullptr ? "" : "; add --schema-registry to search them as JSON"));
    }
    if (cut_header_)
      WarnOfResult(env_, "HeaderCut", "the name of a header has a zero byte, and was printed only up to it");
    const bool has_end = o_.has_end() || o_.count > 0;
    if (!code.has_value() && has_end && interrupts.interrupted()) return env_.Interrupted("not all records were read");
    return code.value_or(kExitOk);
  }

 private:
  // These return the exit code if that was all.
  std::optional<int> ExitAtEnd() {
    const absl::StatusOr<bool> reached = end_.Reached();
    if (absl::IsCancelled(reached.status())) return std::nullopt;  // Run reports the interruption
    if (!reached.ok()) return FailBrokers(env_, reached.status(), o_.topic);
    return *reached ? std::optional(kExitOk) : std::nullopt;
  }

  std::optional<int> ExitIfRefused(const absl::Status& refusal) {
    return refusal.ok() ? std::nullopt : std::optional(FailBrokers(env_, refusal, o_.topic));
  }

  // Reads the record once more, without librdkafka. False: that has failed.
  bool RestoreHeaders(Record* record) {
    const TopicPartition partition{record->topic, record->partition};
    if (refetched_from_ != partition || !refetched_.records.contains(record->offset)) {
      if (!brokers_.Refresh(o_.topics).ok()) return false;
      refetched_ = FetchRecords(brokers_, partition, record->offset, kafka::Isolation::kReadUncommitted)
                       .value_or(FetchedRecords());
      refetched_from_ = partition;
    }
    const auto found = refetched_.records.find(record->offset);
    if (found != refetched_.records.end()) record->headers = found->second.headers;
    return found != refetched_.records.end();
  }

  // librdkafka skips a batch whose checksum is wrong. This has the leader repair it, and goes back to it once.
  bool RereadCorruptBatch(const rd_kafka_message_t& message) {
    if (message.err != RD_KAFKA_RESP_ERR__BAD_MSG || message.rkt == nullptr || message.offset < 0) return false;
    const TopicPartition partition{rd_kafka_topic_name(message.rkt), message.partition};
    if (!reread_.emplace(partition, message.offset).second || !brokers_.Refresh(o_.topics).ok()) return false;
    FetchRecords(brokers_, partition, message.offset, kafka::Isolation::kReadUncommitted).IgnoreError();
    const std::optional<int64_t> position = PositionIn(client_, o_, partition, brokers_.timeout_ms());
    return position.has_value() && rd_kafka_seek(message.rkt, message.partition, std::max(*position, message.offset),
                                                 brokers_.timeout_ms()) == RD_KAFKA_RESP_ERR_NO_ERROR;
  }

  std::optional<int> TakeError(const rd_kafka_message_t& message) {
    if (RereadCorruptBatch(message)) return std::nullopt;
    // Without --group, librdkafka still looks for the coordinator of a group that it never uses.
    const bool skips = message.err == RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET;
    if (o_.group.empty() && message.rkt == nullptr && !skips) return std::nullopt;
    const absl::Status refusal = ConsumerRefusal(message.err, o_);
    if (refusal.ok()) env_.Notice(absl::StrCat(KafkaStatus(message.err, o_.topic).message(), "; continuing"));
    return ExitIfRefused(refusal);
  }

  std::optional<int> Take(const rd_kafka_message_t& message) {
    const bool at_end = message.err == RD_KAFKA_RESP_ERR__PARTITION_EOF;
    if (message.err != RD_KAFKA_RESP_ERR_NO_ERROR && !at_end) return TakeError(message);
    const TopicPartition partition{rd_kafka_topic_name(message.rkt), message.partition};
    if (end_.stopped(partition)) return std::nullopt;
    if (at_end) end_.OnEndOfLog(partition, message.offset);
    if (at_end || !end_.Admit(partition, message.offset, rd_kafka_message_timestamp(&message, nullptr))) {
      // The group's position passes aborted records and markers too, or they would count as its lag.
      read_[partition] = message.offset;
      return ExitAtEnd();
    }
    bool cut = false;
    Record record = ToRecord(message, &cut);
    if (cut && !RestoreHeaders(&record)) cut_header_ = true;
    const absl::Status searchable = Decode(&record);
    const bool matches = o_.filter.empty() || RecordMatches(matcher_, record);
    if (!matches && absl::IsUnavailable(searchable) && !o_.group.empty()) {
      return env_.Fail(absl::UnavailableError(
          absl::StrCat(searchable.message(), "; stopped, so that the group skips no record that may match")));
    }
    unsearched_ += !matches && !searchable.ok() ? 1 : 0;
    read_[partition] = record.offset + 1;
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
  BrokerConnections& brokers_;
  KafkaClient& client_;
  ConsumeEnd& end_;
  schemas::RecordDecoder* const decoder_;
  std::set<std::string> undecoded_keys_, undecoded_values_;  // the schema IDs that were reported
  kafka::RecordMatcher matcher_{o_.filter};
  Offsets read_;  // printed or filtered out since the last flush: the next offset of each
  std::set<std::pair<TopicPartition, int64_t>> reread_;  // the corrupt batches
  int64_t seen_ = 0, unsearched_ = 0;
  TopicPartition refetched_from_;
  FetchedRecords refetched_;
  bool told_ = false, cut_header_ = false;
};

// Leaves the group, which then knows all that was printed. Returns the exit code, which was `code` so far.
int Leave(Environment& env, const ConsumeOptions& o, KafkaClient& client, int code) {
  const auto error =
      o.group.empty() ? RD_KAFKA_RESP_ERR_NO_ERROR : rd_kafka_commit(client.handle(), nullptr, /*async=*/0);
  if (error != RD_KAFKA_RESP_ERR_NO_ERROR && error != RD_KAFKA_RESP_ERR__NO_OFFSET) {
    WarnOfResult(env, "NotCommitted",
                 absl::StrCat("the offset commit failed, so the group may receive the last records again: ",
                              rd_kafka_err2str(error)));
    const absl::Status refusal = ConsumerRefusal(error, o);
    if (code == kExitOk && !refusal.ok()) code = FailBrokers(env, refusal, o.topic);
  }
  rd_kafka_consumer_close(client.handle());
  return code;
}

// In ms since 1970. InvalidArgument: it is not a time.
absl::StatusOr<int64_t> ParseUntil(const std::string& text, absl::Time now) {
  if (const auto moment = ParseMoment(text, now); moment.has_value()) return *moment;
  return absl::InvalidArgumentError(
      absl::StrCat("--until: \"", text,
                   "\" must be a time such as 2026-12-19T08:30, @1797669000000 or -1h; --until-end stops at the end, "
                   "and --count N after N records"));
}

KafkaOptions ConsumerProperties(const ConsumeOptions& o, bool from_end) {
  const bool ends = o.has_end();
  KafkaOptions options;
  options.properties = {
      // Without a group the name is only a formality: nobody joins it, and nothing is committed.
      {"group.id", o.group.empty() ? "synod-consume" : o.group},
      {"enable.auto.commit", o.group.empty() ? "false" : "true"},
      {"auto.commit.interval.ms", "1000"},
      {"enable.auto.offset.store", "false"},
      // What has an end must not skip records unnoticed. A group needs the setting for its first offsets.
      {"auto.offset.reset", ends && o.group.empty() ? "error"
                            : from_end              ? "latest"
                                                    : "earliest"},
      {"isolation.level", o.isolation},
      {"check.crcs", "true"},
      {"enable.partition.eof", ends || !o.group.empty() ? "true" : "false"},
      // At this many waiting records librdkafka 2.0 pauses for a second, however fast they go; their bytes are limited
      // besides.
      {"queued.min.messages", "10000000"},
      // A broker holds a question for more than there is for so long: whoever wants no more does not wait for it.
      {"fetch.wait.max.ms", ends ? "10" : "500"},
  };
  return options;
}

int Consume(Environment& env, ConsumeOptions o) {
  o.topic = absl::StrJoin(o.topics, " or ");
  if (o.format.has_value()) {
    if (env.settings.json) return env.UsageError("--format cannot be combined with --json; use one of them");
    const absl::Status valid = FormatRecord({}, *o.format).status();
    if (!valid.ok()) return env.UsageError(absl::StrCat("--format ", *o.format, ": ", valid.message()));
  }
  if (o.filter.exact && o.filter.empty()) return env.UsageError("--exact needs --key, --value or --header");
  std::string notice;
  if (o.key_separator.has_value()) o.key_separator = KeySeparator(*o.key_separator, o.escapes, &notice);
  if (!notice.empty()) env.Notice(notice);
  const absl::Time now = absl::Now();
  auto from = ParseLogPosition(o.from, now);
  if (!from.ok()) return env.UsageError("--from: " + std::string(from.status().message()));
  std::optional<int64_t> until_ms;
  if (o.until.has_value()) {
    const absl::StatusOr<int64_t> until = ParseUntil(*o.until, now);
    if (!until.ok()) return env.UsageError(std::string(until.status().message()));
    if (from->kind == LogPosition::Kind::kTime && *until < from->value)
      return env.UsageError(absl::StrCat("--until ", *o.until, " is earlier than --from ", o.from, "; swap them"));
    until_ms = *until;
  }
  const bool from_end = from->kind == LogPosition::Kind::kEnd;
  if (o.joins_group() && !from_end && from->kind != LogPosition::Kind::kBeginning)
    return env.UsageError(
        "with --group, --from must be beginning or end, because a group resumes at its committed offsets; use `synod "
        "group reset-offsets` to change them");
  std::optional<schemas::RecordDecoder> decoder;
  if (!o.schema_registry.empty()) {
    auto config = schemas::ReadRegistryConfig(o.schema_registry);
    if (!config.ok()) return env.UsageError(absl::StrCat("--schema-registry: ", config.status().message()));
    decoder.emplace(*std::move(config));
  }
  const BrokerAccess access = ConnectToBrokers(env);
  if (access.brokers == nullptr) return access.code;
  // Asked first: librdkafka would wait for a topic that does not exist.
  kafka::Topics topics;
  for (const std::string& name : o.topics) {
    const auto topic = access.brokers->Topic(name);
    if (!topic.ok()) return FailBrokers(env, topic.status(), name);
    topics[name] = *topic;
  }
  const auto partitions = PartitionsToConsume(o, topics);
  if (!partitions.ok()) return env.Fail(partitions.status());
  const auto consumer = KafkaClient::Create(RD_KAFKA_CONSUMER, *access.brokers, ConsumerProperties(o, from_end));
  if (!consumer.ok()) return env.UsageError(std::string(consumer.status().message()));
  KafkaClient& client = **consumer;
  // Until librdkafka has had metadata, it may look for the leaders of assigned partitions only after a second.
  const rd_kafka_metadata_t* metadata = nullptr;
  if (rd_kafka_metadata(client.handle(), 0, nullptr, &metadata, 1000) == RD_KAFKA_RESP_ERR_NO_ERROR)
    rd_kafka_metadata_destroy(metadata);
  ConsumeEnd end(env, o, *partitions, until_ms, *access.brokers, client);
  if (const absl::Status begun = end.Begin(); !begun.ok())
    return Leave(env, o, client,
                 env.interrupted() ? env.Interrupted("nothing was read") : FailBrokers(env, begun, o.topic));
  if (!o.group.empty()) WarnOfCommitsOutsideLogs(env, o, *access.brokers, client, *partitions, *from);
  int code = o.joins_group() ? SubscribeToTopic(env, o, client)
                             : AssignPartitions(env, o, *access.brokers, client, *partitions, *from, end.ends());
  Reader reader(env, o, *access.brokers, client, end, decoder.has_value() ? &*decoder : nullptr);
  if (code == kExitOk) code = reader.Run();
  if (end.WarnOfOpenTransactions() && code == kExitOk) code = kExitRefused;
  if (const absl::Status whole = end.CheckComplete(topics); !whole.ok()) code = FailBrokers(env, whole, o.topic);
  return Leave(env, o, client, code);
}

}  // namespace

void AddConsume(CLI::App& app, Environment& env, Run& run) {
  auto o = std::make_shared<ConsumeOptions>();
  CLI::App* verb = app.add_subcommand("consume", "Consume records from topics and print one per line");
  verb->add_option("TOPIC", o->topics, "Names of the topics")->required();
  verb->add_option(
      "--from", o->from,
      "Start at: beginning or earliest (default), end or latest, an offset, -N (last N per partition), a time");
  verb->add_option("-p,--partition", o->partitions, "Consume only this partition; repeatable")
      ->allow_extra_args(false)
      ->check(CLI::Range(0, 1'000'000));
  verb->add_option("--count", o->count, "Exit after this many records")
      ->check(CLI::Range(int64_t{1}, int64_t{1} << 60));
  verb->add_flag("-e,--until-end", o->until_end, "Exit at the ends that the partitions had when the command began");
  verb->add_option("--until", o->until,
                   "Stop each partition before its first record of this time or later, and exit once all have stopped "
                   "or ended; a future time is waited for");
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
      "Without an end, it runs until Ctrl-C, and then exits with 0. With --json, each record is an object with its "
      "topic, partition, "
      "offset,\n"
      "timestamp, key, value and headers.\n"
      "It waits out an outage, but exits with 1 if it is refused, as when a right is missing or the topic is deleted.\n"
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
      "  synod consume orders --from=-2h --until=-1h\n"
      "  synod consume orders --group billing\n"
      "  synod consume orders --key order-1042 --exact --until-end\n"
      "  synod consume orders --schema-registry http://localhost:8081 --value '\"state\":\"paid\"'\n"
      "  synod --json consume orders -p 2 --from 2026-12-19T08:30 | jq .value");
  verb->callback([o, &env, &run] { run = [o, &env] { return Consume(env, *o); }; });
}

}  // namespace synod::cli
