// A producer of numbered messages with acks=all, and consumers that follow it, all by librdkafka.
#include <atomic>
#include <deque>
#include <thread>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "coordinator/base/check.h"
#include "coordinator/base/status_macros.h"
#include "tests/chaos/campaign/judges.h"
#include "tests/chaos/campaign/kafka_clients.h"
#include "tests/chaos/campaign/load.h"
#include "tests/support/eventually.h"

namespace synod::testing {
namespace {

constexpr absl::Duration kBetweenMessages = absl::Milliseconds(2);
constexpr absl::Duration kReadOn = absl::Seconds(5);
constexpr int kProducer = 1, kConsumer = 2;

// Reads all partitions from their beginning.
class LogReader {
 public:
  explicit LogReader(const LoadOptions& options)
      : topic_(options.topic),
        client_(KafkaOf(RD_KAFKA_CONSUMER, options,
                        {.properties = {{"group.id", "not-used"},
                                        {"enable.auto.commit", "false"},
                                        // A log that became shorter is told, not passed over.
                                        {"auto.offset.reset", "error"}}})) {
    cli::Offsets start;
    for (int32_t i = 0; i < kPartitions; ++i) start[{topic_, i}] = 0;
    SYNOD_CHECK(rd_kafka_assign(client_->handle(), cli::ToList(start).get()) == RD_KAFKA_RESP_ERR_NO_ERROR);
  }

  // Waits a moment for a message; whether one came.
  bool Read() {
    const cli::KafkaMessage message(rd_kafka_consumer_poll(client_->handle(), 100));
    if (message == nullptr) return false;
    if (message->err == RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET) seen_.trouble = rd_kafka_message_errstr(message.get());
    if (message->err != RD_KAFKA_RESP_ERR_NO_ERROR) return false;
    seen_.messages[{message->partition, message->offset}].emplace_back(static_cast<const char*>(message->payload),
                                                                       message->len);
    return true;
  }
  // Whether everything that is in the logs was read.
  bool AtEnd() {
    const auto ends = EndOffsets(*client_, topic_);
    if (!ends.ok()) return false;
    int64_t there = 0;
    for (const auto& [partition, end] : *ends) there += end;
    return static_cast<int64_t>(seen_.messages.size()) >= there;
  }
  const MessagesRead& seen() const { return seen_; }

 private:
  const std::string topic_;
  std::unique_ptr<cli::KafkaClient> client_;
  MessagesRead seen_;
};

class Messages final : public Load {
 public:
  explicit Messages(const LoadOptions& options) : options_(options) {}
  ~Messages() override { End(); }
  std::string name() const override { return "messages"; }
  std::string promise() const override {
    return "every acknowledged one is at its offset, and all consumers read the log";
  }
  int clients() const override { return 2; }

  absl::Status Start() override {
    SYNOD_RETURN_IF_ERROR(CreateLoadTopic(options_, options_.topic));
    threads_.emplace_back([this] { Produce(); });
    threads_.emplace_back([this] { Consume(); });
    return absl::OkStatus();
  }

  absl::Status Stop() override {
    End();
    LogReader reader(options_);
    const bool all = Eventually([&] {
      while (reader.Read()) {
      }
      return reader.AtEnd();
    });
    log_in_the_end_ = reader.seen();
    return all ? absl::OkStatus() : absl::DeadlineExceededError("the log cannot be read to its end");
  }

  std::string Judge() override { return JudgeMessages(acknowledged_, log_in_the_end_, read_); }
  std::string History() const override {
    std::string text = "# acknowledged: partition offset message\n";
    for (const auto& [place, message] : acknowledged_) {
      absl::StrAppend(&text, place.first, " ", place.second, " ", message, "\n");
    }
    return text;
  }

 private:
  void End() {
    stopping_ = true;
    for (std::thread& thread : threads_) thread.join();
    threads_.clear();
  }

  // Not idempotent: librdkafka 2.0 itself doubles records then, now and again (interop/kafka/faults_test.py).
  void Produce() {
    std::deque<int64_t> invoked;  // by number
    const auto producer = KafkaOf(RD_KAFKA_PRODUCER, options_,
                                  {.properties = {{"acks", "all"},
                                                  {"linger.ms", "1"},
                                                  {"retry.backoff.ms", "50"},
                                                  {"message.timeout.ms", "60000"}},
                                   .on_delivered = [&](const rd_kafka_message_t& message) {
                                     const auto number = reinterpret_cast<uintptr_t>(message._private);
                                     Delivered(message, number, invoked[number]);
                                   }});
    while (!stopping_) {
      const std::string value = std::to_string(invoked.size());
      const auto error = rd_kafka_producev(producer->handle(), RD_KAFKA_V_TOPIC(options_.topic.c_str()),
                                           RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY),
                                           RD_KAFKA_V_VALUE(const_cast<char*>(value.data()), value.size()),
                                           RD_KAFKA_V_OPAQUE(reinterpret_cast<void*>(invoked.size())), RD_KAFKA_V_END);
      // Nobody answers and the queue is full: wait.
      if (error == RD_KAFKA_RESP_ERR_NO_ERROR) invoked.push_back(CampaignNow());
      rd_kafka_poll(producer->handle(), 0);
      absl::SleepFor(kBetweenMessages);
    }
    rd_kafka_flush(producer->handle(), 30'000);
  }

  void Delivered(const rd_kafka_message_t& message, uintptr_t number, int64_t invoked) {
    const bool good = message.err == RD_KAFKA_RESP_ERR_NO_ERROR;
    log_.Add(kProducer, {invoked, CampaignNow(), true, good});
    if (good) acknowledged_[{message.partition, message.offset}] = std::to_string(number);
  }

  // Again and again from the beginning, for longer each time as the log grows: what was read once reads the same from
  // whichever replica leads by now, and damage is met.
  void Consume() {
    for (int times = 1; !stopping_; ++times) {
      LogReader reader(options_);
      for (const absl::Time end = absl::Now() + kReadOn * times; !stopping_ && absl::Now() < end;) {
        const int64_t invoked = CampaignNow();
        if (reader.Read()) log_.Add(kConsumer, {invoked, CampaignNow(), false, true});
      }
      read_.Merge(reader.seen());
    }
  }

  const LoadOptions options_;
  std::atomic<bool> stopping_ = false;
  std::vector<std::thread> threads_;
  // Each by one of the threads; to be looked at after End.
  std::map<MessagePlace, std::string> acknowledged_;
  MessagesRead read_;
  MessagesRead log_in_the_end_;
};

}  // namespace

std::unique_ptr<Load> MessageLoad(const LoadOptions& options) { return std::make_unique<Messages>(options); }

}  // namespace synod::testing
