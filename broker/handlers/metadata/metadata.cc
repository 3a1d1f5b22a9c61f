#include "broker/handlers/metadata/metadata.h"

#include <algorithm>
#include <optional>
#include <set>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "broker/cluster/offsets_topic.h"
#include "broker/handlers/metadata/live_leader.h"
#include "broker/handlers/metadata/metadata_view.h"
#include "broker/handlers/metadata/topic_name.h"
#include "broker/handlers/metadata/topic_plan.h"
#include "coordinator/base/log.h"

namespace synod::broker::handlers {
namespace {

constexpr int16_t kHasNullForAll = 1;  // before it an empty list meant all topics
constexpr int16_t kSelectsByTopicId = 12;
constexpr size_t kAutoCreationsMax = 200;  // for one request; for the others the client is told to ask again

bool AsksForAll(const protocol::MetadataRequest& request, int16_t version) {
  return !request.topics || (version < kHasNullForAll && request.topics->empty());
}

}  // namespace

struct Metadata::Question {
  RequestInfo info;
  protocol::MetadataRequest request;
  Respond<protocol::MetadataResponse> respond;
  bool all = false;
  bool by_id = false;    // one id is enough: then names say nothing
  bool invalid = false;  // ids or nameless topics before they were allowed
  bool may_create = false;
  std::vector<std::string> names;             // each once, in the order asked for
  std::map<std::string, ErrorCode> refusals;  // topics that could not be created
  std::optional<PartitionBudget> budget;      // of all that are created
  size_t planned = 0;                         // topics whose creation was tried
  size_t open = 0;                            // waits that have not ended
};

struct Metadata::Answered {
  // All that a response about existing topics, asked for by name, depends on besides the image.
  using Key = std::tuple<int16_t, std::string, bool, std::vector<std::string>, bool, bool>;
  static Key KeyOf(const Question& question) {
    return {question.info.version,
            std::string(question.info.listener),
            question.all,
            question.names,
            question.request.include_topic_authorized_operations,
            question.request.include_cluster_authorized_operations};
  }
  Key key;
  protocol::MetadataResponse response;
};

void Metadata::Handle(const RequestInfo& info, const protocol::MetadataRequest& request,
                      Respond<protocol::MetadataResponse> respond) {
  auto question = std::make_shared<Question>();
  question->info = info;
  question->request = request;
  question->all = AsksForAll(request, info.version);
  if (!question->all) {
    std::set<std::string_view> seen;
    for (const auto& topic : *question->request.topics) {
      question->by_id |= !topic.topic_id.empty();
      question->invalid |= info.version < kSelectsByTopicId && (!topic.topic_id.empty() || !topic.name);
      if (topic.name && seen.insert(*topic.name).second) question->names.push_back(*topic.name);
    }
  }
  question->may_create = parts_.options->auto_create_topics && request.allow_auto_topic_creation;
  if (question->by_id || question->invalid) question->names.clear();

  std::vector<std::string> coming;
  for (const std::string& name : question->names) {
    CreateIfMissing(name, question.get());
    if (IsComing(name)) coming.push_back(name);
  }
  const bool failover = AwaitsFailover(*question);
  question->respond = std::move(respond);
  if (coming.empty() && !failover) return Reply(question.get());
  question->open = coming.size() + (failover ? 1 : 0);
  const auto waited = [this, question](bool) {
    if (--question->open == 0) Reply(question.get());
  };
  if (failover)
    parts_.waits->Until(
        "", kPatience, [this, question] { return !AwaitsFailover(*question); }, waited);
  for (const std::string& name : coming) {
    const auto is_there = [this, name] {
      const cluster::TopicInfo* const topic = parts_.image->topic(name);
      return topic != nullptr && !topic->deleting && IsLed(*parts_.image, *topic);
    };
    parts_.waits->Until(name, kPatience, is_there, waited);
  }
}

bool Metadata::AwaitsFailover(const Question& question) const {
  if (lost_leaders_ == nullptr || lost_leaders_->empty()) return false;
  const auto affected = [this](const cluster::TopicInfo* topic) {
    // From the end, which the controller reaches last.
    return topic != nullptr && !topic->deleting &&
           std::any_of(topic->partitions.rbegin(), topic->partitions.rend(), [this](const auto& partition) {
             return partition.state.has_value() && lost_leaders_->contains(partition.state->leader);
           });
  };
  const cluster::ClusterImage& image = *parts_.image;
  if (question.all) {
    return std::any_of(image.topics().rbegin(), image.topics().rend(),
                       [&](const auto& topic) { return affected(&topic.second); });
  }
  return std::any_of(question.request.topics->begin(), question.request.topics->end(), [&](const auto& wanted) {
    return affected(question.by_id ? image.topic(wanted.topic_id, nullptr) : image.topic(wanted.name.value_or("")));
  });
}

bool Metadata::IsComing(const std::string& name) const {
  const cluster::TopicInfo* const topic = parts_.image->topic(name);
  if (topic == nullptr) return creating_.contains(name);
  return !topic->deleting && !HasStates(*topic);
}

void Metadata::CreateIfMissing(const std::string& name, Question* question) {
  if (!question->may_create || IsInternalTopic(name) || parts_.image->topic(name) != nullptr ||
      creating_.contains(name))
    return;
  // An empty topic under this name would hide the loss, and stand in the way of the records' return (B9).
  if (parts_.image->quarantined(name)) {
    question->refusals[name] = ErrorCode::kUnknownTopicOrPartition;
    if (std::exchange(last_refused_, name) != name)
      SLOG_WARN_LIMITED("topic {} is in quarantine and is not created automatically: see `synod topic quarantine`",
                        name);
    return;
  }
  if (ProblemOfTopicName(name) || ++question->planned > kAutoCreationsMax) return;
  if (!question->budget) question->budget.emplace(parts_);
  const TopicPlan plan = PlanTopic(parts_, {.name = name}, &*question->budget);
  if (plan.outcome.error == ErrorCode::kTopicAlreadyExists) return;  // the one before it is still being deleted
  if (!plan.outcome.ok()) {
    question->refusals[name] = plan.outcome.error;
    // Clients ask again and again; the message is for once.
    if (plan.outcome.error != ErrorCode::kInvalidTopicException && std::exchange(last_refused_, name) != name) {
      SLOG_WARN_LIMITED("cannot create topic {} automatically: {}", name, plan.outcome.message);
    }
    return;
  }
  // The client is told to ask again, and is throttled.
  if (question->info.quota != nullptr &&
      !question->info.quota->ChargeMutations(plan.topic.partitions.size(), /*may_refuse=*/true))
    return;
  creating_.insert(name);
  // Whoever else creates it at the same time does as well. If nobody could, clients are told to come again.
  parts_.store->Commit(CreationOf(plan), [this, name](const cluster::WriteOutcome& outcome) {
    creating_.erase(name);
    if (outcome.result == cluster::WriteResult::kDone)
      SLOG_INFO("created topic {} automatically (auto.create.topics.enable)", name);
  });
}

void Metadata::Reply(Question* question) {
  if (question->by_id || question->invalid) return question->respond(Answer(*question));
  Answered::Key key = Answered::KeyOf(*question);
  std::shared_ptr<const Answered> answered = last_;
  if (answered == nullptr || answered->key != key) {
    answered = std::make_shared<Answered>(Answered{std::move(key), Answer(*question)});
    const auto& topics = answered->response.topics;
    if (std::all_of(topics.begin(), topics.end(), [](const auto& topic) { return topic.error_code == 0; }))
      last_ = answered;
  }
  question->respond(answered->response);
}

protocol::MetadataResponse Metadata::Answer(const Question& question) const {
  const int16_t version = question.info.version;
  const MetadataView view(*parts_.image, question.info.listener, version, newer_);
  protocol::MetadataResponse response = view.Cluster();
  if (question.invalid) {
    for (const auto& topic : *question.request.topics) {
      response.topics.push_back(MetadataView::Refusal(topic.name.value_or(""), ErrorCode::kInvalidRequest));
    }
  } else if (question.by_id) {
    std::set<TopicId> seen;
    for (const auto& wanted : *question.request.topics) {
      if (!seen.insert(wanted.topic_id).second) continue;  // the answer to a small request stays small
      std::string name;
      const cluster::TopicInfo* const topic = cluster::ReadableTopic(*parts_.image, wanted.topic_id, &name);
      const bool there = topic != nullptr && !topic->deleting;
      response.topics.push_back(there ? view.Topic(name, *topic)
                                      : MetadataView::Refusal(std::nullopt, ErrorCode::kUnknownTopicId));
      if (!there) response.topics.back().topic_id = wanted.topic_id;
    }
  } else if (question.all) {
    // Those that are no topics yet, or no more, are not worth an error that nobody asked for.
    for (const auto& [name, topic] : parts_.image->topics()) {
      if (!topic.deleting && HasStates(topic)) response.topics.push_back(view.Topic(name, topic));
    }
    if (ListsOffsetsTopic(*parts_.image))
      response.topics.push_back(view.Topic(std::string(cluster::kOffsetsTopic), cluster::OffsetsTopic()));
  }
  for (const std::string& name : question.names) {
    const cluster::TopicInfo* const topic = cluster::ReadableTopic(*parts_.image, name);
    const bool there = topic != nullptr && !topic->deleting;
    response.topics.push_back(there ? view.Topic(name, *topic)
                                    : MetadataView::Refusal(name, WhyMissing(question, name)));
  }
  if (question.request.include_topic_authorized_operations) {
    for (auto& topic : response.topics) {
      if (topic.error_code == 0 || !question.names.empty()) topic.topic_authorized_operations = kTopicOperations;
    }
  }
  if (question.request.include_cluster_authorized_operations)
    response.cluster_authorized_operations = kClusterOperations;
  return response;
}

ErrorCode Metadata::WhyMissing(const Question& question, const std::string& name) const {
  if (const auto at = question.refusals.find(name); at != question.refusals.end()) return at->second;
  if (ProblemOfTopicName(name)) return ErrorCode::kInvalidTopicException;
  // On its way, or to be created once the old one of this name is gone: whoever asks again finds it.
  if (question.may_create && !IsInternalTopic(name)) return ErrorCode::kLeaderNotAvailable;
  return ErrorCode::kUnknownTopicOrPartition;
}

}  // namespace synod::broker::handlers
