// One group without a coordinator: a test steps its clock and says when what it stores is durable.
#pragma once

#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/group/group.h"

namespace synod::broker::group {

// An answer that may still come.
template <typename T>
class Awaited {
 public:
  bool came() const { return value_->has_value(); }
  const T& operator*() const { return value_->value(); }
  const T* operator->() const { return &value_->value(); }
  auto Reply() const {
    return [value = value_](T answer) {
      EXPECT_FALSE(value->has_value()) << "answered twice";
      *value = std::move(answer);
    };
  }

 private:
  std::shared_ptr<std::optional<T>> value_ = std::make_shared<std::optional<T>>();
};

struct GroupHarness {
  BrokerOptions options;
  Random random{7};
  absl::Duration now = absl::Seconds(100);
  std::unique_ptr<Group> group;
  std::vector<Generation> stored;  // durable or on its way, in order
  ErrorCode store_says = ErrorCode::kNone;

  GroupHarness() { group = std::make_unique<Group>(&options, &random); }

  static JoinRequest Request(std::string member_id, std::string metadata = "m") {
    JoinRequest request;
    request.member.member_id = std::move(member_id);
    request.client_id = "client";
    request.client_host = "10.0.0.1";
    request.protocol_type = "consumer";
    request.protocols = {{"range", std::move(metadata)}};
    request.session_timeout = absl::Seconds(10);
    request.rebalance_timeout = absl::Seconds(60);
    return request;
  }
  static JoinRequest Static(std::string instance_id, std::string member_id = "") {
    JoinRequest request = Request(std::move(member_id));
    request.member.instance_id = std::move(instance_id);
    return request;
  }

  // Stores what is new.
  void Settle() {
    while (auto generation = group->TakeUnsaved()) {
      stored.push_back(*std::move(generation));
      group->Saved(store_says, now);
    }
    group->CheckInvariants();
  }
  void Pass(absl::Duration time) {
    const absl::Duration end = now + time;
    while (group->next_tick() <= end) {
      now = std::max(now, group->next_tick());
      group->Tick(now);
      Settle();
    }
    now = end;
  }
  Awaited<JoinAnswer> Join(JoinRequest request) {
    Awaited<JoinAnswer> answer;
    group->Join(std::move(request), now, answer.Reply());
    Settle();
    return answer;
  }
  Awaited<SyncAnswer> Sync(const MemberIdentity& member, int32_t generation,
                           std::vector<SyncRequest::Assignment> assignments = {}) {
    Awaited<SyncAnswer> answer;
    group->Sync({member, generation, {}, {}, std::move(assignments)}, now, answer.Reply());
    Settle();
    return answer;
  }
  Awaited<SyncAnswer> Sync(const std::string& member_id, std::vector<SyncRequest::Assignment> assignments = {}) {
    return Sync({member_id, {}}, group->generation(), std::move(assignments));
  }
  ErrorCode Beat(const std::string& member_id) { return group->Heartbeat({member_id, {}}, group->generation(), now); }

  // `count` members in a stable group, each with its own id as assignment; their ids, the leader's first.
  std::vector<std::string> MakeStable(int count) {
    std::vector<Awaited<JoinAnswer>> joins;
    for (int i = 0; i < count; ++i) joins.push_back(Join(Request("")));
    Pass(options.group_initial_rebalance_delay * 2);
    return FinishRound(joins);
  }
  std::vector<std::string> FinishRound(const std::vector<Awaited<JoinAnswer>>& joins) {
    std::vector<std::string> ids;
    std::vector<SyncRequest::Assignment> assignments;
    for (const auto& join : joins) {
      EXPECT_EQ(join->error, ErrorCode::kNone);
      ids.push_back(join->member_id);
      assignments.push_back({join->member_id, join->member_id});
      if (join->member_id == join->leader) std::swap(ids.front(), ids.back());
    }
    for (size_t i = ids.size(); i-- > 1;) Sync(ids[i]);
    EXPECT_EQ(Sync(ids.front(), assignments)->assignment, ids.front());
    EXPECT_EQ(group->state(), GroupState::kStable);
    return ids;
  }
  // The coordinator dies, another one goes on with what was stored.
  void TakeOver() {
    group = stored.empty()
                ? std::make_unique<Group>(&options, &random)
                : std::make_unique<Group>(&options, &random, *DecodeGeneration(EncodeGeneration(stored.back())), now);
  }
};

}  // namespace synod::broker::group
