#include "broker/group/subscription.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <utility>

namespace synod::broker::group {
namespace {

// Big-endian, as everything of Kafka's. False: the input ended.
bool TakeNumber(std::string_view* in, size_t bytes, int64_t* out) {
  if (in->size() < bytes) return false;
  uint64_t value = 0;
  for (size_t i = 0; i < bytes; ++i) value = value << 8 | static_cast<uint8_t>((*in)[i]);
  in->remove_prefix(bytes);
  *out = static_cast<int64_t>(value << (64 - 8 * bytes)) >> (64 - 8 * bytes);
  return true;
}

// A string or byte array after its length. A null one is empty.
bool TakeBytes(std::string_view* in, size_t length_bytes, bool nullable, std::string_view* out) {
  int64_t length = 0;
  if (!TakeNumber(in, length_bytes, &length) || length < (nullable ? -1 : 0) || length > std::ssize(*in)) return false;
  *out = in->substr(0, static_cast<size_t>(std::max<int64_t>(length, 0)));
  in->remove_prefix(out->size());
  return true;
}

std::optional<std::vector<std::string>> TakeTopics(std::string_view* in, int64_t* version) {
  int64_t count = 0;
  if (!TakeNumber(in, 2, version) || *version < 0 || !TakeNumber(in, 4, &count)) return std::nullopt;
  // Each name takes two bytes at least: a count beyond that is a lie, found before anything is allocated for it.
  if (count < 0 || static_cast<uint64_t>(count) > in->size() / 2) return std::nullopt;
  std::vector<std::string> topics;
  for (std::string_view name; count > 0; --count) {
    if (!TakeBytes(in, 2, /*nullable=*/false, &name)) return std::nullopt;
    topics.emplace_back(name);
  }
  return topics;
}

// As far as they can be read.
std::set<std::pair<std::string_view, int64_t>> ReadPartitions(std::string_view in) {
  std::set<std::pair<std::string_view, int64_t>> partitions;
  int64_t topics = 0, count = 0, index = 0;
  std::string_view name;
  if (!TakeNumber(&in, 4, &topics)) return partitions;
  for (; topics > 0 && TakeBytes(&in, 2, /*nullable=*/false, &name) && TakeNumber(&in, 4, &count); --topics) {
    for (; count > 0 && TakeNumber(&in, 4, &index); --count) partitions.emplace(name, index);
  }
  return partitions;
}

}  // namespace

std::optional<std::vector<std::string>> SubscribedTopics(std::string_view metadata) {
  int64_t version = 0;
  return TakeTopics(&metadata, &version);
}

bool MustRevoke(std::string_view metadata, std::string_view assignment) {
  int64_t version = 0;
  std::string_view user_data;
  if (!TakeTopics(&metadata, &version) || version < 1 || !TakeBytes(&metadata, 4, /*nullable=*/true, &user_data))
    return false;
  assignment.remove_prefix(std::min<size_t>(assignment.size(), 2));  // its version
  return !std::ranges::includes(ReadPartitions(assignment), ReadPartitions(metadata));
}

}  // namespace synod::broker::group
