#include "tests/sim/brokers/session_fetcher.h"

#include <tuple>
#include <utility>

#include "coordinator/base/check.h"

namespace synod::sim {

using broker::TopicPartition;
using broker::protocol::FetchRequest;
using broker::protocol::FetchResponse;

struct SessionFetcher::Session {
  using Answers = std::map<TopicPartition, FetchResponse::Responses::Partitions>;

  FetchRequest Shorten(const FetchRequest& full) {
    if (epoch == 0) {
      asked.clear();
      told.clear();
    }
    FetchRequest request = full;
    request.session_id = id;
    request.session_epoch = epoch;
    auto before = std::exchange(asked, {});
    for (auto& topic : request.topics) {
      for (const auto& wish : std::exchange(topic.partitions, {})) {
        const TopicPartition name{topic.topic, wish.partition};
        asked[name] = {wish.fetch_offset, wish.current_leader_epoch, wish.last_fetched_epoch, wish.partition_max_bytes};
        const auto old = before.extract(name);
        if (old.empty() || old.mapped() != asked[name]) topic.partitions.push_back(wish);
      }
    }
    std::erase_if(request.topics, [](const auto& topic) { return topic.partitions.empty(); });
    for (const auto& [name, wish] : before) request.forgotten_topics_data.push_back({name.topic, {}, {name.partition}});
    return request;
  }

  FetchResponse Complete(const FetchResponse& response) {
    SYNOD_CHECK(epoch == 0 || response.session_id == id) << "a fetch was answered in another session (B36)";
    id = response.session_id;
    epoch = id == 0 ? 0 : epoch + 1;
    Answers answers = std::exchange(told, {});
    for (const auto& topic : response.responses) {
      for (const auto& answer : topic.partitions) {
        const TopicPartition name{topic.topic, answer.partition_index};
        SYNOD_CHECK(asked.contains(name)) << name.ToString() << " is not in the fetch session that returned it (B36)";
        answers[name] = answer;
      }
    }
    FetchResponse full;
    full.session_id = id;
    for (const auto& [name, wish] : asked) {
      SYNOD_CHECK(answers.contains(name))
          << "a fetch session left out " << name.ToString() << ", which is new or had an error (B36)";
      auto& answer = answers[name];
      full.responses.push_back({name.topic, {}, {answer}});
      if (answer.error_code != 0) continue;
      told[name] = {.partition_index = name.partition,
                    .high_watermark = answer.high_watermark,
                    .last_stable_offset = answer.last_stable_offset,
                    .log_start_offset = answer.log_start_offset};
    }
    return full;
  }

  int32_t id = 0;
  int32_t epoch = 0;
  bool busy = false;
  std::map<TopicPartition, std::tuple<int64_t, int32_t, int32_t, int32_t>> asked;
  Answers told;  // what the next response may leave out
};

void SessionFetcher::Fetch(KafkaClient* client, NodeNumber broker, int lane, const FetchRequest& request,
                           absl::Duration timeout, Done done) {
  constexpr int16_t kVersion = 12;
  std::shared_ptr<Session>& session = sessions_[broker];
  if (session == nullptr) session = std::make_shared<Session>();
  if (session->busy || request.replica_id >= 0 || client->random().OneIn(5))
    return client->calls().Call(broker, lane, request, kVersion, timeout, std::move(done));
  session->busy = true;
  client->calls().Call(broker, lane, session->Shorten(request), kVersion, timeout,
                       [session, done = std::move(done)](const absl::StatusOr<const FetchResponse*>& answer) mutable {
                         session->busy = false;
                         if (!answer.ok() || (*answer)->error_code != 0) {
                           session->epoch = 0;
                           return done(answer);
                         }
                         const FetchResponse full = session->Complete(**answer);
                         done(&full);
                       });
}

}  // namespace synod::sim
