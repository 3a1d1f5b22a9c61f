// What a topic may be called (specification section 20).
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace synod::broker::handlers {

// What is wrong with it, for people; nullopt: nothing.
std::optional<std::string> ProblemOfTopicName(std::string_view name);
// "a.b" and "a_b" are one name in metrics: the second is refused.
bool TopicNamesCollide(std::string_view one, std::string_view other);
// Topics in which Kafka's brokers keep their own state. Ours do not, but clients and tools treat them apart.
bool IsInternalTopic(std::string_view name);

}  // namespace synod::broker::handlers
