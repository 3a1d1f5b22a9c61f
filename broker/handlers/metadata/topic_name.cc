#include "broker/handlers/metadata/topic_name.h"

#include <algorithm>

namespace synod::broker::handlers {
namespace {

constexpr size_t kNameMax = 249;

bool IsAllowed(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' || c == '_' || c == '-';
}

}  // namespace

std::optional<std::string> ProblemOfTopicName(std::string_view name) {
  if (name.empty()) return "the topic name must not be empty";
  if (name == "." || name == "..") return "the topic name must not be '.' or '..'";
  if (name == "__cluster_metadata") return "__cluster_metadata is reserved";
  if (name.size() > kNameMax)
    return "the topic name must have at most 249 characters, got " + std::to_string(name.size());
  if (!std::all_of(name.begin(), name.end(), IsAllowed))
    return "the topic name may contain only ASCII letters, digits, '.', '_' and '-'";
  return std::nullopt;
}

bool TopicNamesCollide(std::string_view one, std::string_view other) {
  const auto same = [](char a, char b) { return a == b || ((a == '.' || a == '_') && (b == '.' || b == '_')); };
  return one != other && std::equal(one.begin(), one.end(), other.begin(), other.end(), same);
}

bool IsInternalTopic(std::string_view name) {
  return name == "__consumer_offsets" || name == "__transaction_state" || name == "__share_group_state";
}

}  // namespace synod::broker::handlers
