#include "tests/chaos/campaign/copier.h"

#include <algorithm>
#include <cstdlib>
#include <iostream>
#include <map>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "coordinator/base/check.h"
#include "coordinator/base/random.h"
#include "coordinator/base/status_macros.h"
#include "tests/support/eventually.h"

namespace synod::testing {
namespace {

// Longer than any fault. A request that the client gives up and repeats could reach the next transaction, which this
// client's protocol cannot prevent.
constexpr int kCopyTimeoutMs = 30'000;
constexpr absl::Duration kCopyInterval = absl::Milliseconds(30);

absl::Status TransactionStatus(rd_kafka_error_t* result) {
  const cli::Owned<rd_kafka_error_t, rd_kafka_error_destroy> error(result);
  return error == nullptr ? absl::OkStatus() : absl::AbortedError(rd_kafka_error_string(error.get()));
}

class CopyLoop {
 public:
  explicit CopyLoop(const LoadOptions& load) : load_(load), random_(load.seed), consumer_(CopyConsumer(load)) {}

  // Returns only an error.
  absl::Status Run() {
    SYNOD_ASSIGN_OR_RETURN(producer_, CopyProducer(load_));
    std::cout << "initialized\n" << std::flush;
    // Otherwise the first record waits for librdkafka's periodic scan of topics.
    SYNOD_RETURN_IF_ERROR(FetchMetadata(*producer_, kCopyTopic, absl::Milliseconds(kCopyTimeoutMs)));
    SYNOD_ASSIGN_OR_RETURN(positions_, CopyPositions(load_, *consumer_));
    SYNOD_CHECK(rd_kafka_assign(consumer_->handle(), cli::ToList(positions_).get()) == RD_KAFKA_RESP_ERR_NO_ERROR);
    std::cout << "assigned\n" << std::flush;
    while (true) {
      Consume();
      const bool commit = !random_.OneIn(4);
      const int64_t begin = CampaignNow();
      SYNOD_RETURN_IF_ERROR(Transact(commit));
      std::string line = absl::StrCat(commit ? "committed " : "aborted ", begin, " ", CampaignNow());
      if (commit) {
        for (const auto& [partition, position] : positions_) absl::StrAppend(&line, " ", position);
        uncopied_.clear();
      }
      std::cout << line << "\n" << std::flush;
    }
  }

 private:
  void Consume() {
    for (const absl::Time end = absl::Now() + kCopyInterval; uncopied_.empty() || absl::Now() < end;) {
      const cli::KafkaMessage message(rd_kafka_consumer_poll(consumer_->handle(), 10));
      if (message == nullptr || message->err != RD_KAFKA_RESP_ERR_NO_ERROR) continue;
      absl::StrAppend(&uncopied_[message->partition], message->offset, " ");
      positions_[{load_.topic, message->partition}] = message->offset + 1;
    }
  }

  // One record per partition lists all its inputs: with several under way, librdkafka 2.0 can itself write duplicates.
  absl::Status Transact(bool commit) {
    rd_kafka_t* const handle = producer_->handle();
    SYNOD_RETURN_IF_ERROR(TransactionStatus(rd_kafka_begin_transaction(handle)));
    for (const auto& [partition, inputs] : uncopied_) {
      std::string value = commit ? inputs : "aborted";
      const auto error = rd_kafka_producev(handle, RD_KAFKA_V_TOPIC(kCopyTopic), RD_KAFKA_V_PARTITION(partition),
                                           RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY),
                                           RD_KAFKA_V_VALUE(value.data(), value.size()), RD_KAFKA_V_END);
      if (error != RD_KAFKA_RESP_ERR_NO_ERROR) return cli::KafkaStatus(error, "produce");
    }
    const cli::Owned<rd_kafka_consumer_group_metadata_t, rd_kafka_consumer_group_metadata_destroy> group(
        rd_kafka_consumer_group_metadata(consumer_->handle()));
    SYNOD_RETURN_IF_ERROR(TransactionStatus(
        rd_kafka_send_offsets_to_transaction(handle, cli::ToList(positions_).get(), group.get(), kCopyTimeoutMs)));
    // An abort would otherwise drop the records in the client.
    const auto error = rd_kafka_flush(handle, kCopyTimeoutMs);
    if (error != RD_KAFKA_RESP_ERR_NO_ERROR) return cli::KafkaStatus(error, "flush");
    return TransactionStatus(commit ? rd_kafka_commit_transaction(handle, kCopyTimeoutMs)
                                    : rd_kafka_abort_transaction(handle, kCopyTimeoutMs));
  }

  const LoadOptions load_;
  Random random_;
  const std::unique_ptr<cli::KafkaClient> consumer_;
  std::unique_ptr<cli::KafkaClient> producer_;
  cli::Offsets positions_;
  std::map<int32_t, std::string> uncopied_;  // the offsets consumed since the last commit, by partition
};

}  // namespace

std::unique_ptr<cli::KafkaClient> CopyConsumer(const LoadOptions& load) {
  return KafkaOf(RD_KAFKA_CONSUMER, load,
                 {.properties = {{"group.id", "copier"},
                                 {"isolation.level", "read_committed"},
                                 {"enable.auto.commit", "false"},
                                 {"enable.partition.eof", "true"},
                                 {"auto.offset.reset", "error"}}});
}

absl::StatusOr<std::unique_ptr<cli::KafkaClient>> CopyProducer(const LoadOptions& load) {
  auto producer = KafkaOf(RD_KAFKA_PRODUCER, load,
                          {.properties = {{"transactional.id", "copier"},
                                          {"linger.ms", "1"},
                                          {"socket.nagle.disable", "true"},
                                          {"retry.backoff.ms", "50"}}},
                          absl::Milliseconds(kCopyTimeoutMs));
  // Without a connection, librdkafka looks for the coordinator again only after half a second.
  SYNOD_RETURN_IF_ERROR(FetchMetadata(*producer, kCopyTopic, absl::Milliseconds(kCopyTimeoutMs)));
  SYNOD_RETURN_IF_ERROR(TransactionStatus(rd_kafka_init_transactions(producer->handle(), kCopyTimeoutMs)));
  return producer;
}

absl::StatusOr<cli::Offsets> CopyPositions(const LoadOptions& load, const cli::KafkaClient& consumer) {
  cli::Offsets positions;
  for (int32_t i = 0; i < kPartitions; ++i) positions[{load.topic, i}] = RD_KAFKA_OFFSET_INVALID;
  rd_kafka_resp_err_t error = RD_KAFKA_RESP_ERR_NO_ERROR;
  // librdkafka passes NOT_COORDINATOR on to its caller, and the group's slot moves whenever a broker leaves or returns.
  Eventually([&] {
    const cli::PartitionList list = cli::ToList(positions);
    error = rd_kafka_committed(consumer.handle(), list.get(), kCopyTimeoutMs);
    for (int i = 0; i < list->cnt && error == RD_KAFKA_RESP_ERR_NO_ERROR; ++i) {
      error = list->elems[i].err;
      positions[{load.topic, list->elems[i].partition}] = std::max<int64_t>(list->elems[i].offset, 0);
    }
    if (error != RD_KAFKA_RESP_ERR_NO_ERROR) absl::SleepFor(kCopyInterval);
    return error == RD_KAFKA_RESP_ERR_NO_ERROR;
  });
  if (error != RD_KAFKA_RESP_ERR_NO_ERROR) return cli::KafkaStatus(error, "the copier's offsets");
  return positions;
}

std::vector<std::string> CopierArguments(const LoadOptions& load, uint64_t seed) {
  std::vector<std::string> arguments = {std::string(kCopierMode), absl::StrCat(seed), load.brokers, load.topic};
  for (const auto& [name, value] : load.kafka) arguments.insert(arguments.end(), {name, value});
  return arguments;
}

void RunCopier(const std::vector<std::string>& arguments) {
  LoadOptions load;
  SYNOD_CHECK(arguments.size() >= 3 && absl::SimpleAtoi(arguments[0], &load.seed)) << "only a campaign starts a copier";
  load.brokers = arguments[1];
  load.topic = arguments[2];
  for (size_t i = 3; i + 1 < arguments.size(); i += 2) load.kafka[arguments[i]] = arguments[i + 1];
  CopyLoop loop(load);
  const absl::Status error = loop.Run();
  std::cout << "failed: " << error << "\n" << std::flush;
  std::_Exit(1);
}

}  // namespace synod::testing
