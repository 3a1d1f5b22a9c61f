// Metadata: which brokers there are, who leads what; and topics that come to be because somebody asks for them.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>

#include "absl/time/time.h"
#include "broker/cluster/newer_leaders.h"
#include "broker/handlers/dispatch/entry_result.h"
#include "broker/handlers/dispatch/handler.h"
#include "broker/handlers/metadata/admin_parts.h"
#include "broker/protocol/messages.h"

namespace synod::broker::handlers {

// Loop thread only. Answers from the image at once, but for a topic that has no leaders yet because it is new: then
// when it has them, since clients treat "not yet" as an error, or after kPatience with LEADER_NOT_AVAILABLE. It also
// waits that long at most while a topic's leader is about to be replaced (B17).
class Metadata {
 public:
  static constexpr absl::Duration kPatience = absl::Seconds(1);

  explicit Metadata(const AdminParts& parts) : parts_(parts) {}

  // `brokers` are the leaders that have probably just crashed; it outlives this object. When it shrinks, its owner must
  // call ImageWaits::OnImage.
  void SetLostLeaders(const std::set<BrokerId>* brokers) { lost_leaders_ = brokers; }
  // `newer` outlives this object. When it grows, its owner must call OnImage.
  void SetNewerLeaders(const cluster::NewerLeaders* newer) { newer_ = newer; }

  void Handle(const RequestInfo& info, const protocol::MetadataRequest& request,
              Respond<protocol::MetadataResponse> respond);
  // After every change of the image, before waiting requests are answered.
  void OnImage() { last_.reset(); }

 private:
  struct Question;
  struct Answered;

  // Creates the topic if it is missing, and may and can be created.
  void CreateIfMissing(const std::string& name, Question* question);
  // Whether the topic is on its way: waiting for it makes sense.
  bool IsComing(const std::string& name) const;
  // Whether the response would name a lost leader, or lack a leader only because the controller is still at work.
  bool AwaitsFailover(const Question& question) const;
  // Reuses the last response if it can: after a failover many requests ask the same at once.
  void Reply(Question* question);
  protocol::MetadataResponse Answer(const Question& question) const;
  ErrorCode WhyMissing(const Question& question, const std::string& name) const;

  const AdminParts parts_;
  const std::set<BrokerId>* lost_leaders_ = nullptr;
  const cluster::NewerLeaders* newer_ = nullptr;
  std::shared_ptr<const Answered> last_;  // made from the present image, and only of topics that exist
  std::set<std::string> creating_;        // by this broker, now
  std::string last_refused_;
};

}  // namespace synod::broker::handlers
