#include "tests/interop/kafka/librdkafka/transactions.h"

#include <poll.h>

#include <cstdint>
#include <cstdio>
#include <memory>

namespace synod::interop {
namespace {

using StepError = std::unique_ptr<rd_kafka_error_t, Destroy<rd_kafka_error_destroy>>;
using GroupMetadata =
    std::unique_ptr<rd_kafka_consumer_group_metadata_t, Destroy<rd_kafka_consumer_group_metadata_destroy>>;

constexpr int kStepMs = 60'000;

rd_kafka_error_t* StepErrorOf(rd_kafka_resp_err_t code) {
  return code == RD_KAFKA_RESP_ERR_NO_ERROR ? nullptr : rd_kafka_error_new(code, "%s", rd_kafka_err2str(code));
}

rd_kafka_resp_err_t SendValue(rd_kafka_t* producer, const std::string& topic, int32_t partition, std::string value) {
  return rd_kafka_producev(producer, RD_KAFKA_V_TOPIC(topic.c_str()), RD_KAFKA_V_PARTITION(partition),
                           RD_KAFKA_V_VALUE(value.data(), value.size()), RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY),
                           RD_KAFKA_V_END);
}

rd_kafka_error_t* RunStep(rd_kafka_t* producer, const Json& command) {
  const std::string step = command["step"];
  if (step == "init") return rd_kafka_init_transactions(producer, kStepMs);
  if (step == "begin") return rd_kafka_begin_transaction(producer);
  if (step == "commit") return rd_kafka_commit_transaction(producer, kStepMs);
  if (step == "abort") return rd_kafka_abort_transaction(producer, kStepMs);
  if (step == "send") {
    const rd_kafka_resp_err_t code = SendValue(producer, command["topic"], command["partition"], command["value"]);
    return StepErrorOf(code != RD_KAFKA_RESP_ERR_NO_ERROR ? code : rd_kafka_flush(producer, kStepMs));
  }
  if (step != "send_offset") return rd_kafka_error_new(RD_KAFKA_RESP_ERR__INVALID_ARG, "unknown step %s", step.c_str());
  const GroupMetadata group(rd_kafka_consumer_group_metadata_new(command["group"].get<std::string>().c_str()));
  const Partitions offsets = OnePartition(command["topic"], command["partition"], command["offset"]);
  return rd_kafka_send_offsets_to_transaction(producer, offsets.get(), group.get(), kStepMs);
}

// librdkafka requires the application to repeat a call that fails with a retriable error.
template <typename Call, typename... Arguments>
StepError Complete(Call call, Arguments... arguments) {
  for (;;) {
    StepError failure(call(arguments..., kStepMs));
    if (failure == nullptr || rd_kafka_error_is_retriable(failure.get()) == 0) return failure;
  }
}

StepError CopyRecord(rd_kafka_t* producer, rd_kafka_t* consumer, const rd_kafka_message_t& record,
                     const CopyOptions& options, bool commit) {
  if (StepError failure{rd_kafka_begin_transaction(producer)}) return failure;
  const std::string value(static_cast<const char*>(record.payload), record.len);
  for (int32_t partition = 0; partition < options.partitions; ++partition) {
    if (StepError failure{StepErrorOf(SendValue(producer, options.output, partition, value))}) return failure;
  }
  const GroupMetadata group(rd_kafka_consumer_group_metadata(consumer));
  const Partitions next = OnePartition(options.input, record.partition, record.offset + 1);
  if (StepError failure = Complete(rd_kafka_send_offsets_to_transaction, producer, next.get(), group.get()))
    return failure;
  if (options.pause_ms > 0) poll(nullptr, 0, options.pause_ms);
  if (commit) return Complete(rd_kafka_commit_transaction, producer);
  // An abort discards unsent records, and these should reach the log.
  if (StepError failure{StepErrorOf(rd_kafka_flush(producer, kStepMs))}) return failure;
  return Complete(rd_kafka_abort_transaction, producer);
}

// Starts at the group's committed offsets.
StepError CopyUntilFailure(const std::string& brokers, rd_kafka_t* producer, const CopyOptions& options) {
  const Client consumer = NewClient(RD_KAFKA_CONSUMER, {{"bootstrap.servers", brokers},
                                                        {"group.id", options.output},
                                                        {"group.instance.id", options.output},
                                                        {"reconnect.backoff.max.ms", "500"},
                                                        {"auto.offset.reset", "earliest"},
                                                        {"enable.auto.commit", "false"}});
  const Partitions topics = OnePartition(options.input, RD_KAFKA_PARTITION_UA, RD_KAFKA_OFFSET_INVALID);
  if (StepError failure{StepErrorOf(rd_kafka_subscribe(consumer.get(), topics.get()))}) return failure;
  for (int64_t attempt = 1;;) {
    const Message record(rd_kafka_consumer_poll(consumer.get(), 1000));
    if (record == nullptr || record->err != RD_KAFKA_RESP_ERR_NO_ERROR) continue;
    for (bool commit = false; !commit; ++attempt) {
      commit = options.abort_every == 0 || attempt % options.abort_every != 0;
      if (StepError failure = CopyRecord(producer, consumer.get(), *record, options, commit)) return failure;
    }
    std::printf("%.*s\n", static_cast<int>(record->len), static_cast<const char*>(record->payload));
    std::fflush(stdout);
  }
}

}  // namespace

Json Transact(const std::string& brokers, const Json& command, std::map<std::string, Client>* producers) {
  Client& producer = (*producers)[command["producer"]];
  if (producer == nullptr) {
    auto properties = command["properties"].get<Properties>();
    properties.emplace("bootstrap.servers", brokers);
    producer = NewClient(RD_KAFKA_PRODUCER, properties);
  }
  const StepError failure(RunStep(producer.get(), command));
  if (failure == nullptr) return Result(nullptr);
  return Error(rd_kafka_error_code(failure.get()), rd_kafka_error_string(failure.get()));
}

int CopyTopic(const std::string& brokers, const CopyOptions& options) {
  const Client producer = NewClient(RD_KAFKA_PRODUCER, {{"bootstrap.servers", brokers},
                                                        {"transactional.id", options.output},
                                                        {"transaction.timeout.ms", "300000"},
                                                        {"reconnect.backoff.max.ms", "500"},
                                                        {"socket.nagle.disable", "true"},
                                                        {"linger.ms", "0"}});
  StepError fatal = Complete(rd_kafka_init_transactions, producer.get());
  while (fatal == nullptr) {
    const StepError failure = CopyUntilFailure(brokers, producer.get(), options);
    std::fprintf(stderr, "%s aborts after: %s\n", options.output.c_str(), rd_kafka_error_string(failure.get()));
    fatal = Complete(rd_kafka_abort_transaction, producer.get());
  }
  std::fprintf(stderr, "%s failed: %s\n", options.output.c_str(), rd_kafka_error_string(fatal.get()));
  return 1;
}

}  // namespace synod::interop
