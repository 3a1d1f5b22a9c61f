// The names and numbers that every part of the broker shares. Offsets are int64_t in variables that end in _offset: the
// position of a record in its partition, from 0. Partition indexes are int32_t, from 0, called `partition`.
#pragma once

#include <algorithm>
#include <array>
#include <compare>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "coordinator/base/ids.h"

namespace synod::broker {

// `broker.id`: names a broker for as long as its log directory lives. Never negative.
using BrokerId = StrongInt<struct BrokerIdTag, int32_t>;
inline constexpr BrokerId kNoBroker{-1};

inline bool Contains(const std::vector<BrokerId>& brokers, BrokerId id) {
  return std::find(brokers.begin(), brokers.end(), id) != brokers.end();
}
// As messages carry them.
std::vector<int32_t> Numbers(const std::vector<BrokerId>& brokers);
// "[1,2,3]"
std::string ToString(const std::vector<BrokerId>& brokers);

// Counts the leaderships of one partition; every change of leader or by the controller raises it (B3).
using LeaderEpoch = StrongInt<struct LeaderEpochTag, int32_t>;
inline constexpr LeaderEpoch kNoEpoch{-1};

// 128 random bits that name one life of a topic: deleted and created again it has another (B5). All zero is none.
struct TopicId {
  std::array<uint8_t, 16> bytes{};
  auto operator<=>(const TopicId&) const = default;
  bool empty() const { return *this == TopicId{}; }
  // URL-safe base64 without padding, 22 characters, as Kafka prints and stores it.
  std::string ToString() const;
  // False, and `out` as it was: not 22 characters of that alphabet.
  static bool Parse(std::string_view text, TopicId* out);
  template <typename H>
  friend H AbslHashValue(H h, const TopicId& id) {
    return H::combine(std::move(h), id.bytes);
  }
};

struct TopicPartition {
  std::string topic;
  int32_t partition = 0;
  auto operator<=>(const TopicPartition&) const = default;
  // "orders-3": also the name of its directory.
  std::string ToString() const { return absl::StrCat(topic, "-", partition); }
  template <typename H>
  friend H AbslHashValue(H h, const TopicPartition& p) {
    return H::combine(std::move(h), p.topic, p.partition);
  }
};

// One life of a broker process as the ensemble knows it (B2, B3): a restarted broker has another czxid, one with a
// wiped disk another log directory as well.
struct Registration {
  int64_t czxid = 0;       // of its /brokers/ids node; Kafka calls it the broker epoch
  std::string log_dir_id;  // drawn when the log directory was made, in its meta.properties
  bool operator==(const Registration&) const = default;
};

}  // namespace synod::broker
