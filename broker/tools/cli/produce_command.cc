// produce: arguments or lines become records.
#include <algorithm>
#include <istream>
#include <memory>
#include <ostream>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "broker/tools/cli/broker_access.h"
#include "broker/tools/cli/cluster_text.h"
#include "broker/tools/cli/commands.h"
#include "broker/tools/cli/kafka_client.h"
#include "broker/tools/cli/kafka_topics.h"
#include "broker/tools/cli/partition_records.h"
#include "broker/tools/cli/produce_refusals.h"
#include "broker/tools/cli/record_json.h"
#include "broker/tools/cli/record_text.h"
#include "broker/tools/cli/result_warning.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/cli/input.h"
#include "coordinator/cli/interrupts.h"
#include "coordinator/cli/progress.h"

namespace synod::cli {
namespace {

struct ProduceOptions {
  std::string topic;
  std::vector<std::string> values;
  std::optional<std::string> key, key_separator;
  int32_t partition = RD_KAFKA_PARTITION_UA;  // chosen by the key
  bool null = false;
  bool raw = false;
  bool escapes = false;
  bool from_json = false, keep_partition = false;
  std::string compression = "none";
  std::vector<std::pair<std::string, client::Data>> headers;
};

// Counts what the brokers answer, and remembers how bad it was.
class Outcomes {
 public:
  void Take(const rd_kafka_message_t& message) {
    if (message.err == RD_KAFKA_RESP_ERR_NO_ERROR) {
      production_.Written(message.partition, message.offset);
      rd_kafka_timestamp_type_t type = RD_KAFKA_TIMESTAMP_NOT_AVAILABLE;
      const int64_t timestamp_ms = rd_kafka_message_timestamp(&message, &type);
      if (timestamp_ms > 0) oldest_ms_ = std::min(oldest_ms_.value_or(timestamp_ms), timestamp_ms);
      restamped_ = restamped_ || type == RD_KAFKA_TIMESTAMP_LOG_APPEND_TIME;
      return;
    }
    if (production_.failed() == 0) first_error_ = message.err;
    if (const auto line = reinterpret_cast<intptr_t>(message._private); first_line_ == 0 || line < first_line_)
      first_line_ = line;
    refuses_all_ = refuses_all_ || RefusesAllRecords(message.err);
    production_.Failed(rd_kafka_err2str(message.err));
    const absl::Status status = KafkaStatus(message.err, "");
    unanswered_ = unanswered_ || absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status);
    unknown_ = unknown_ || rd_kafka_message_status(&message) == RD_KAFKA_MSG_STATUS_POSSIBLY_PERSISTED;
  }
  void TakeWrittenAtTimeZero(int32_t partition, int64_t offset) {
    production_.Written(partition, offset);
    oldest_ms_ = 0;
  }
  // Once: a misspelled name must not go unnoticed.
  void TellTopicCreated(Environment& env, const std::string& topic) {
    if (std::exchange(told_created_, true)) return;
    production_.TopicCreated();
    env.Notice(absl::StrCat("created the topic ", topic,
                            " with the brokers' defaults, because it did not exist; see `synod topic describe ", topic,
                            "`"));
  }
  const Production& production() const { return production_; }
  rd_kafka_resp_err_t first_error() const { return first_error_; }
  int64_t first_failed_line() const { return first_line_; }  // 0: none
  bool refuses_all() const { return refuses_all_; }
  bool restamped() const { return restamped_; }                    // the brokers have replaced a timestamp
  std::optional<int64_t> oldest_ms() const { return oldest_ms_; }  // of the records that were written
  int Code() const {
    if (production_.failed() == 0) return kExitOk;
    return unknown_ ? kExitUnknown : unanswered_ ? kExitUnavailable : kExitRefused;
  }

 private:
  Production production_;
  rd_kafka_resp_err_t first_error_ = RD_KAFKA_RESP_ERR_NO_ERROR;
  int64_t first_line_ = 0;
  std::optional<int64_t> oldest_ms_;
  bool unanswered_ = false, unknown_ = false, told_created_ = false, refuses_all_ = false, restamped_ = false;
};

// Hands one record to librdkafka, which sends it. Waits while its queue is full. `line` is 0 for an argument.
absl::Status Send(KafkaClient& client, const ProduceOptions& o, NewRecord record, intptr_t line = 0) {
  const client::Data &key = record.key, &value = record.value;
  record.headers.insert(record.headers.end(), o.headers.begin(), o.headers.end());
  const char* const key_bytes = key.has_value() ? key->c_str() : nullptr;
  // The macro wants it without const; nothing writes to it.
  char* const value_bytes = value.has_value() ? const_cast<char*>(value->c_str()) : nullptr;
  const size_t key_size = key.has_value() ? key->size() : 0;
  const size_t value_size = value.has_value() ? value->size() : 0;
  Owned<rd_kafka_headers_t, rd_kafka_headers_destroy> headers(
      record.headers.empty() ? nullptr : rd_kafka_headers_new(record.headers.size()));
  for (const auto& [name, data] : record.headers) {
    rd_kafka_header_add(headers.get(), name.data(), static_cast<ssize_t>(name.size()),
                        data.has_value() ? data->data() : nullptr,
                        data.has_value() ? static_cast<ssize_t>(data->size()) : 0);
  }
  const int32_t partition = o.keep_partition ? *record.partition : o.partition;
  const int64_t timestamp = record.timestamp_ms.value_or(0);  // librdkafka's value for the current time
  for (;;) {
    const auto error =
        rd_kafka_producev(client.handle(), RD_KAFKA_V_TOPIC(o.topic.c_str()), RD_KAFKA_V_PARTITION(partition),
                          RD_KAFKA_V_TIMESTAMP(timestamp), RD_KAFKA_V_OPAQUE(reinterpret_cast<void*>(line)),
                          RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY), RD_KAFKA_V_KEY(key_bytes, key_size),
                          RD_KAFKA_V_VALUE(value_bytes, value_size), RD_KAFKA_V_HEADERS(headers.get()), RD_KAFKA_V_END);
    if (error == RD_KAFKA_RESP_ERR_NO_ERROR) (void)headers.release();  // the record owns them now
    if (error == RD_KAFKA_RESP_ERR__FATAL &&
        rd_kafka_fatal_error(client.handle(), nullptr, 0) == RD_KAFKA_RESP_ERR_CLUSTER_AUTHORIZATION_FAILED)
      return absl::FailedPreconditionError("this user needs Write on the topic " + o.topic);
    if (error != RD_KAFKA_RESP_ERR__QUEUE_FULL) return KafkaStatus(error, o.topic);
    rd_kafka_poll(client.handle(), 100);
  }
}

// The producer's request for metadata creates the topic, if the brokers allow that.
absl::StatusOr<int32_t> CountPartitionsOrCreate(KafkaClient& client, BrokerConnections& brokers,
                                                const std::string& name) {
  const Owned<rd_kafka_topic_t, rd_kafka_topic_destroy> handle(
      rd_kafka_topic_new(client.handle(), name.c_str(), nullptr));
  SYNOD_RETURN_IF_ERROR(brokers.Refresh(std::vector{name}));
  return brokers.Retry([&]() -> absl::StatusOr<int32_t> {
    if (brokers.LeaderOf({name, 0}) >= 0)
      return static_cast<int32_t>(brokers.metadata().topics.at(name).partitions.size());
    const rd_kafka_metadata_t* metadata = nullptr;
    SYNOD_RETURN_IF_ERROR(
        KafkaStatus(rd_kafka_metadata(client.handle(), 0, handle.get(), &metadata, brokers.timeout_ms()), name));
    const rd_kafka_resp_err_t error = metadata->topic_cnt == 1 ? metadata->topics[0].err : RD_KAFKA_RESP_ERR_UNKNOWN;
    rd_kafka_metadata_destroy(metadata);
    if (error != RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE) SYNOD_RETURN_IF_ERROR(KafkaStatus(error, name));
    return absl::AbortedError(name + " has no leader");
  });
}

// librdkafka would give such a record the current time, so it is sent without it, after all earlier ones.
absl::Status SendAtTimeZero(KafkaClient& client, BrokerConnections& brokers, const ProduceOptions& o, NewRecord record,
                            Outcomes* outcomes) {
  if (rd_kafka_flush(client.handle(), -1) != RD_KAFKA_RESP_ERR_NO_ERROR || outcomes->production().failed() > 0)
    return absl::FailedPreconditionError("earlier records were refused");
  SYNOD_ASSIGN_OR_RETURN(const int32_t count, CountPartitionsOrCreate(client, brokers, o.topic));
  int32_t partition = o.keep_partition ? *record.partition : o.partition;
  if (partition == RD_KAFKA_PARTITION_UA) {
    partition = record.key.has_value() ? rd_kafka_msg_partitioner_murmur2(nullptr, record.key->data(),
                                                                          record.key->size(), count, nullptr, nullptr)
                                       : static_cast<int32_t>(outcomes->production().written() % count);
  }
  if (partition >= count) return absl::FailedPreconditionError(absl::StrCat(o.topic, " has no partition ", partition));
  record.headers.insert(record.headers.end(), o.headers.begin(), o.headers.end());
  SYNOD_ASSIGN_OR_RETURN(const int64_t offset, AppendRecords(brokers, {o.topic, partition},
                                                             {{0, record.key, record.value, record.headers}}, 0));
  outcomes->TakeWrittenAtTimeZero(partition, offset);
  return absl::OkStatus();
}

// nullopt: the line is skipped. InvalidArgument names the line.
absl::StatusOr<std::optional<NewRecord>> RecordOfLine(const ProduceOptions& o, const std::string& line,
                                                      int64_t number) {
  if (!o.from_json && !o.key_separator.has_value()) return NewRecord{o.key, line};
  if (line.empty() || (line == "\r" && o.key_separator != line)) return std::nullopt;
  if (o.from_json) {
    absl::StatusOr<NewRecord> record = ParseRecordJson(line);
    if (record.ok() && o.keep_partition && !record->partition.has_value())
      record = absl::InvalidArgumentError("--keep-partition needs the member \"partition\"");
    if (!record.ok()) return absl::InvalidArgumentError(absl::StrCat("line ", number, ": ", record.status().message()));
    return *std::move(record);
  }
  auto parted = SplitKey(line, *o.key_separator);
  if (!parted.has_value())
    return absl::InvalidArgumentError(
        absl::StrCat("line ", number, " has no \"", *o.key_separator, "\" between key and value"));
  return NewRecord{std::move(parted->first), std::move(parted->second)};
}

absl::Status SendLine(KafkaClient& client, BrokerConnections& brokers, const ProduceOptions& o, Outcomes& outcomes,
                      const std::string& line, int64_t number) {
  SYNOD_ASSIGN_OR_RETURN(std::optional<NewRecord> record, RecordOfLine(o, line, number));
  if (!record.has_value()) return absl::OkStatus();
  rd_kafka_poll(client.handle(), 0);
  const bool stops = outcomes.refuses_all() || (o.from_json && outcomes.production().failed() > 0);
  const absl::Status sent = stops ? absl::FailedPreconditionError("earlier records were refused")
                            : record->timestamp_ms == 0
                                ? SendAtTimeZero(client, brokers, o, *std::move(record), &outcomes)
                                : Send(client, o, *std::move(record), number);
  return sent.ok() ? sent : absl::Status(sent.code(), absl::StrCat("line ", number, ": ", sent.message()));
}

// Sends all lines of the input until Ctrl-C. What else makes it stop early is returned; the lines before are on their
// way.
absl::Status SendLines(Environment& env, KafkaClient& client, BrokerConnections& brokers, const ProduceOptions& o,
                       Outcomes& outcomes, const Interrupts& interrupts) {
  // A person who types would find the line of the progress in their own.
  Progress progress(env.io.in_is_terminal ? nullptr : env.ProgressStream(), "produce " + o.topic, 0);
  int64_t number = 0;
  InputLines lines(env.io.in, o.raw ? InputLines::Mode::kRaw : InputLines::Mode::kKeepCr);
  for (std::string line; !interrupts.interrupted() && lines.Next(&line) && !interrupts.interrupted();) {
    if (++number == 1 && !o.raw && !o.from_json && line.find('\r') != std::string::npos) {
      env.Notice(line.find('\r') + 1 == line.size()
                     ? "the lines end with CRLF, and each record keeps its CR; to remove it, use `tr -d '\\r'`"
                     : "only LF ends a record, so the first one includes a CR; to split at it, use `tr '\\r' '\\n'`");
    }
    if (const absl::Status sent = SendLine(client, brokers, o, outcomes, line, number); !sent.ok())
      return {sent.code(), absl::StrCat(sent.message(), "; this line and the following ones were not sent")};
    progress.Set(static_cast<uint64_t>(outcomes.production().written()));
  }
  if (lines.status().ok() || interrupts.interrupted()) return absl::OkStatus();
  const bool encoding = absl::IsInvalidArgument(lines.status());
  return absl::InvalidArgumentError(absl::StrCat("standard input: ", lines.status().message(),
                                                 encoding && !o.from_json ? ", or send its bytes with --raw" : ""));
}

// The largest batch that the topic takes. librdkafka does not part one that was refused: small records would fail for
// no fault of theirs.
int64_t BatchLimit(BrokerConnections& brokers, const std::string& topic, bool exists) {
  const int64_t limit = 1'000'000;  // librdkafka's own, below the brokers' default
  if (!exists) return limit;        // writing to it may create it
  auto settings = SettingsOf(brokers, topic);
  int64_t bytes = 0;
  if (!settings.ok() || !absl::SimpleAtoi((*settings)["max.message.bytes"].value.value_or(""), &bytes)) return limit;
  return std::clamp<int64_t>(bytes, 1, limit);
}

// Changes `options` to those of an idempotent producer.
void SetProducerProperties(const Environment& env, const ProduceOptions& o, KafkaOptions* options) {
  const int64_t patience = absl::ToInt64Milliseconds(env.settings.timeout);
  options->properties.merge(std::map<std::string, std::string>{
      {"enable.idempotence", "true"},  // acks=all with it: each record once, in order
      {"message.timeout.ms", absl::StrCat(patience)},
      // A topic that is not there is said to be so, and not to be slow. librdkafka takes an hour at most.
      {"topic.metadata.propagation.max.ms", absl::StrCat(std::min<int64_t>(patience / 2, 3'600'000))},
      // The topic's own limit counts.
      {"message.max.bytes", "1000000000"},
      // A key goes where Java's clients put it.
      {"partitioner", "murmur2_random"},
      {"compression.codec", o.compression},
  });
}

int Produce(Environment& env, ProduceOptions o) {
  if (env.shell && o.values.empty() && !o.null)
    return env.UsageError("in the shell, produce needs its records as arguments");
  if (o.null && (!o.key.has_value() || !o.values.empty()))
    return env.UsageError("--null requires --key and no VALUE: it produces a tombstone for the key");
  if (o.key_separator.has_value() && (o.key_separator->empty() || o.key.has_value() || !o.values.empty()))
    return env.UsageError(
        "--key-separator splits lines of standard input; it must not be empty and cannot be combined with --key or "
        "VALUE");
  std::string notice;
  if (o.key_separator.has_value()) o.key_separator = KeySeparator(*o.key_separator, o.escapes, &notice);
  if (!notice.empty()) env.Notice(notice);
  if (std::ranges::count(o.values, "-") > 0) {
    if (o.values.size() > 1 || env.shell)
      return env.UsageError("the VALUE - stands for all of standard input; use it alone, and not in the shell");
    client::Data value;
    if (const int code = env.ReadData("-", /*hex=*/false, &value); code != kExitOk) return code;
    o.values = {*std::move(value)};
  }
  // Unlike a producer, this client does not create a topic by asking for it.
  const BrokerAccess asking = ConnectToBrokers(env);
  if (asking.brokers == nullptr) return asking.code;
  const absl::Status found = asking.brokers->Topic(o.topic).status();
  if (absl::IsUnavailable(found) || absl::IsUnauthenticated(found)) return FailBrokers(env, found);
  const bool missing = absl::IsNotFound(found);
  KafkaOptions options;
  options.properties["batch.size"] = absl::StrCat(BatchLimit(*asking.brokers, o.topic, found.ok()));
  Outcomes outcomes;
  SetProducerProperties(env, o, &options);
  options.on_delivered = [&](const rd_kafka_message_t& message) {
    outcomes.Take(message);
    if (missing && message.err == RD_KAFKA_RESP_ERR_NO_ERROR) outcomes.TellTopicCreated(env, o.topic);
  };
  const auto producer = KafkaClient::Create(RD_KAFKA_PRODUCER, *asking.brokers, std::move(options));
  if (!producer.ok()) return env.UsageError(std::string(producer.status().message()));
  KafkaClient& client = **producer;
  if (env.interrupted()) return env.Interrupted();
  // Ctrl-C ends the reading, not the process: what was read is still written and counted.
  Interrupts interrupts;
  absl::Status stopped;
  if (o.null) stopped = Send(client, o, {o.key, std::nullopt});
  for (const std::string& value : o.values) {
    if (stopped.ok()) stopped = Send(client, o, {o.key, value});
  }
  if (o.values.empty() && !o.null) stopped = SendLines(env, client, *asking.brokers, o, outcomes, interrupts);
  // Every record has an answer by its timeout.
  while (rd_kafka_flush(client.handle(), 1000) == RD_KAFKA_RESP_ERR__TIMED_OUT) {
  }
  const Production& production = outcomes.production();
  // Records that were refused, such as for a partition that does not exist, create the topic too.
  if (missing && (outcomes.Code() == kExitRefused || production.written() > 0) && asking.brokers->Topic(o.topic).ok())
    outcomes.TellTopicCreated(env, o.topic);
  if (env.settings.json) {
    env.io.out << production.Json(o.topic) << std::endl;
  } else if (production.written() > 0 || (production.failed() == 0 && stopped.ok())) {
    env.io.out << env.Shown(production.Text(o.topic)) << std::endl;
  }
  if (production.failed() > 0) {
    const rd_kafka_resp_err_t fatal = rd_kafka_fatal_error(client.handle(), nullptr, 0);
    const bool denied = RefusesAllRecords(fatal);
    const std::string trouble = denied ? "" : client.TakeTrouble();
    // If connections broke, that is the cause, and asking would only add another timeout.
    const std::string cause = trouble.empty()
                                  ? ExplainRefusal(*asking.brokers, o.topic, denied ? fatal : outcomes.first_error(),
                                                   o.key.has_value() || o.key_separator.has_value())
                                  : trouble;
    const int64_t line = outcomes.first_failed_line();
    (void)env.Refuse(absl::StrCat(production.Failures(), cause.empty() ? "" : " (" + cause + ")",
                                  line == 0 ? "" : absl::StrCat("; the first failure is on line ", line)));
  }
  if (o.from_json && outcomes.oldest_ms().has_value()) {
    const std::string expiry = ExplainExpiry(*asking.brokers, o.topic, *outcomes.oldest_ms());
    if (!expiry.empty()) WarnOfResult(env, "Expired", expiry);
  }
  if (o.from_json && outcomes.restamped())
    WarnOfResult(env, "TimestampsReplaced",
                 o.topic + " has message.timestamp.type=LogAppendTime, so the brokers replaced the timestamps");
  if (const size_t online = asking.brokers->metadata().brokers.size(); missing && online > 1) {
    const auto created = asking.brokers->Topic(o.topic);
    if (created.ok() && CountReplicas({{o.topic, *created}}).replicas == 1)
      env.Notice(OneReplicaAdvice(o.topic, online));
  }
  const int code = outcomes.Code();
  if (!stopped.ok()) return std::max(code, FailBrokers(env, stopped, o.topic));
  return code == kExitOk && interrupts.interrupted() ? 128 + interrupts.signal() : code;
}

}  // namespace

void AddProduce(CLI::App& app, Environment& env, Run& run) {
  auto o = std::make_shared<ProduceOptions>();
  CLI::App* verb =
      app.add_subcommand("produce", "Produce records to a topic, from arguments or lines of standard input");
  verb->add_option("TOPIC", o->topic, "Name of the topic")->required();
  verb->add_option("VALUE", o->values,
                   "One record per argument, or - for all of standard input as one record (default: one per line)");
  verb->add_option("-k,--key", o->key, "Key of all the records, which puts them in one partition, in order");
  verb->add_option("-K,--key-separator", o->key_separator,
                   "Split each input line into key and value at this separator; empty lines are skipped");
  verb->add_flag("--escapes", o->escapes, R"(Interpret \t, \n, \r, \0, \\ and \xNN in --key-separator)");
  verb->add_option_function<std::vector<std::string>>(
          "-H,--header",
          [o](const std::vector<std::string>& texts) {
            for (const std::string& text : texts) o->headers.push_back(*ParseRecordHeader(text));
          },
          "Add the header NAME=VALUE to all the records, or NAME with a null value; repeatable")
      ->allow_extra_args(false)
      ->check([](const std::string& text) { return std::string(ParseRecordHeader(text).status().message()); });
  verb->add_option("-z,--compression", o->compression,
                   "Compress batches with none (default), gzip, snappy, lz4 or zstd")
      ->check([](const std::string& text) {
        const bool known = text == "none" || text == "gzip" || text == "snappy" || text == "lz4" || text == "zstd";
        return known ? "" : "\"" + text + "\" is not one of none, gzip, snappy, lz4, zstd";
      });
  verb->add_option("-p,--partition", o->partition, "Produce to this partition instead of choosing it by key")
      ->check(CLI::Range(0, 1'000'000));
  verb->add_flag("--null", o->null, "Produce a tombstone (null value), which deletes --key from a compacted topic");
  verb->add_flag("--raw", o->raw, "Keep a byte-order mark at the start of the input, and accept any encoding");
  CLI::Option* const from_json =
      verb->add_flag("--from-json", o->from_json,
                     "Read the lines of `synod --json consume`, keeping keys, values, headers and timestamps")
          ->excludes("VALUE", "--key", "--key-separator", "--null", "--raw");
  verb->add_flag("--keep-partition", o->keep_partition,
                 "With --from-json, produce each record to the partition that it names instead of choosing it by key")
      ->needs(from_json)
      ->excludes("--partition");
  verb->footer(
      "Uses an idempotent producer with acks=all: each record is written once and in order, and is acknowledged when "
      "all\n"
      "in-sync replicas have it on disk. Prints the partitions and offsets. The exit code is not 0 if any record "
      "failed.\n"
      "Examples:\n"
      "  synod produce orders 'two apples'\n"
      "  synod produce orders -K : < orders.txt\n"
      "  synod --json consume orders --until-end | synod produce copy --from-json --keep-partition\n"
      "  synod produce images --key logo - < logo.png\n"
      "  tail -F app.log | synod produce logs --compression zstd --header host=web1\n"
      "  synod produce profiles --key bob --null");
  verb->callback([o, &env, &run] { run = [o, &env] { return Produce(env, *o); }; });
}

}  // namespace synod::cli
