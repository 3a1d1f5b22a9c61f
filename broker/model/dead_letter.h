// The settings and headers of dead letters, as Apache Kafka has them (KIP-1191).
#pragma once

#include <cstdint>

namespace synod::broker {

inline constexpr char kDeadLetterTopicSetting[] = "errors.deadletterqueue.topic.name";         // of a group
inline constexpr char kDeadLetterCopySetting[] = "errors.deadletterqueue.copy.record.enable";  // of a group
inline constexpr char kTakesDeadLettersSetting[] = "errors.deadletterqueue.group.enable";      // of a topic

// A letter has them in this order. Numbers are decimal text.
inline constexpr char kLetterTopicHeader[] = "__dlq.errors.topic";
inline constexpr char kLetterPartitionHeader[] = "__dlq.errors.partition";
inline constexpr char kLetterOffsetHeader[] = "__dlq.errors.offset";
inline constexpr char kLetterGroupHeader[] = "__dlq.errors.group";
inline constexpr char kLetterDeliveriesHeader[] = "__dlq.errors.delivery.count";
inline constexpr char kLetterMessageHeader[] = "__dlq.errors.message";
// Kafka lacks this one. It tells the record's topic from a later one of the same name.
inline constexpr char kLetterTopicIdHeader[] = "synod.topic.id";

// Why a record waits for its dead letter. The numbers are stored.
enum class LetterCause : uint8_t { kNone = 0, kDeliveryLimit = 1, kRejected = 2 };

inline const char* MessageOf(LetterCause cause) {
  return cause == LetterCause::kRejected ? "Offset rejected by client."
                                         : "Offset delivery count exceeded the threshold.";
}

}  // namespace synod::broker
