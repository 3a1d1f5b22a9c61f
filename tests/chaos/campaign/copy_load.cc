// Starts and kills the transactional copier (copier.h), and reads its output in the end.
#include <algorithm>
#include <array>
#include <atomic>
#include <filesystem>
#include <fstream>
#include <thread>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "coordinator/base/check.h"
#include "coordinator/base/random.h"
#include "coordinator/base/status_macros.h"
#include "tests/chaos/campaign/copier.h"
#include "tests/chaos/campaign/judges.h"
#include "tests/chaos/campaign/load.h"
#include "tests/support/eventually.h"
#include "tests/support/server_process.h"

namespace synod::testing {
namespace {

// A copier that prints nothing for so long is killed too. Its successor must be served within the campaign's 30 s.
constexpr absl::Duration kCopierSilence = absl::Seconds(10);

class Copies final : public Load {
 public:
  explicit Copies(const LoadOptions& options) : options_(options), file_(options.directory + "/copier.log") {}
  ~Copies() override { End(); }
  std::string name() const override { return "transactions"; }
  std::string promise() const override {
    return absl::StrCat("each input is in the output once, after ", commits_.load(), " commits, ", aborts_.load(),
                        " aborts, ", kills_.load(), " kills and ", failures_.load(), " errors of the copier");
  }
  int clients() const override { return 1; }

  absl::Status Start() override {
    SYNOD_RETURN_IF_ERROR(CreateLoadTopic(options_, kCopyTopic));
    thread_ = std::thread([this] {
      for (Random random(options_.seed); !stopping_;) {
        RunOne(&random);
        ReadReports();
      }
    });
    return absl::OkStatus();
  }

  absl::Status Stop() override {
    const bool exercised = Eventually([this] { return aborts_ > 0 && kills_ > 0; });
    End();
    if (!exercised) return absl::DeadlineExceededError("the copier never aborted or was never killed; see " + file_);
    const auto consumer = CopyConsumer(options_);
    SYNOD_RETURN_IF_ERROR(CopyProducer(options_).status());
    SYNOD_ASSIGN_OR_RETURN(const cli::Offsets positions, CopyPositions(options_, *consumer));
    for (const auto& [input, position] : positions) seen_[static_cast<size_t>(input.partition)].position = position;
    return ReadOutput(*consumer);
  }

  std::string Judge() override {
    std::string wrong;
    for (size_t i = 0; i < seen_.size(); ++i) {
      if (const std::string why = JudgeCopy(seen_[i]); !why.empty())
        absl::StrAppend(&wrong, "partition ", i, ": ", why);
    }
    return wrong;
  }
  std::string History() const override {
    std::string text = "# for each partition: the group's offset, and the inputs in the output\n";
    for (const CopySeen& seen : seen_)
      absl::StrAppend(&text, seen.position, ": ", absl::StrJoin(seen.output, " "), "\n");
    return text;
  }

 private:
  void End() {
    stopping_ = true;
    if (thread_.joinable()) thread_.join();
  }

  // The process is killed when it goes out of scope, at a random time after its first commit.
  void RunOne(Random* random) {
    ServerProcess copier("the copier", std::filesystem::read_symlink("/proc/self/exe"),
                         CopierArguments(options_, random->Next()), file_);
    const int64_t before = commits_;
    SYNOD_CHECK(copier.Start().ok());
    const auto over = [&] {
      absl::SleepFor(absl::Milliseconds(20));
      ReadReports();
      return stopping_ || !copier.Running();
    };
    for (bool progress = true; progress && !over() && commits_ == before;) {
      const std::streamoff known = reported_bytes_;
      progress = Eventually([&] { return over() || reported_bytes_ > known; }, kCopierSilence);
    }
    if (commits_ > before) Eventually(over, absl::Milliseconds(random->Between(100, 4000)));
    ++(copier.Running() ? kills_ : failures_);
  }

  void ReadReports() {
    std::ifstream file(file_);
    file.seekg(reported_bytes_);
    for (std::string line; std::getline(file, line) && !file.eof(); reported_bytes_ = file.tellg()) {
      const std::vector<std::string> words = absl::StrSplit(line, ' ');
      if (words[0] == "aborted") ++aborts_;
      if (words[0] != "committed" || words.size() != 3 + seen_.size()) continue;
      std::vector<int64_t> numbers(words.size());
      bool whole = true;  // a kill can tear a line
      for (size_t i = 1; i < words.size(); ++i) whole = whole && absl::SimpleAtoi(words[i], &numbers[i]);
      if (!whole) continue;
      for (size_t i = 0; i < seen_.size(); ++i) seen_[i].acknowledged = std::max(seen_[i].acknowledged, numbers[3 + i]);
      ++commits_;
      log_.Add(1, {numbers[1], numbers[2], true, true});
    }
  }

  // Up to the high watermarks, which the consumer reaches only if no transaction hangs.
  absl::Status ReadOutput(const cli::KafkaClient& consumer) {
    cli::Offsets reached;
    for (int32_t i = 0; i < kPartitions; ++i) reached[{kCopyTopic, i}] = 0;
    SYNOD_CHECK(rd_kafka_assign(consumer.handle(), cli::ToList(reached).get()) == RD_KAFKA_RESP_ERR_NO_ERROR);
    const auto uncommitted =
        KafkaOf(RD_KAFKA_CONSUMER, options_, {.properties = {{"isolation.level", "read_uncommitted"}}});
    const bool all = Eventually([&] {
      while (const cli::KafkaMessage message{rd_kafka_consumer_poll(consumer.handle(), 100)}) {
        if (message->err == RD_KAFKA_RESP_ERR__PARTITION_EOF)
          reached[{kCopyTopic, message->partition}] = message->offset;
        if (message->err != RD_KAFKA_RESP_ERR_NO_ERROR) continue;
        const absl::string_view value(static_cast<const char*>(message->payload), message->len);
        for (const absl::string_view input : absl::StrSplit(value, ' ', absl::SkipEmpty()))
          seen_[static_cast<size_t>(message->partition)].output.emplace_back(input);
      }
      const auto ends = EndOffsets(*uncommitted, kCopyTopic);
      return ends.ok() &&
             std::all_of(ends->begin(), ends->end(), [&](const auto& end) { return reached[end.first] >= end.second; });
    });
    return all ? absl::OkStatus() : absl::DeadlineExceededError("read_committed does not reach the end of the output");
  }

  const LoadOptions options_;
  const std::string file_;  // what the copiers print
  std::atomic<bool> stopping_ = false;
  std::atomic<int64_t> commits_ = 0, aborts_ = 0, kills_ = 0, failures_ = 0;
  std::thread thread_;
  // Of that thread, until End.
  std::streamoff reported_bytes_ = 0;
  std::array<CopySeen, kPartitions> seen_;
};

}  // namespace

std::unique_ptr<Load> CopyLoad(const LoadOptions& options) { return std::make_unique<Copies>(options); }

}  // namespace synod::testing
