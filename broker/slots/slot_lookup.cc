#include "broker/slots/slot_lookup.h"

namespace synod::broker::slots {
namespace {

// Reads one character of UTF-8 off the front. A byte that begins none stands for itself, so that any name has a hash.
uint32_t TakeCharacter(std::string_view* text) {
  const auto first = static_cast<uint8_t>(text->front());
  const size_t length = first < 0xc0 ? 1 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
  if (length == 1 || text->size() < length) {
    text->remove_prefix(1);
    return first;
  }
  uint32_t character = first & (0x7fu >> length);
  for (size_t i = 1; i < length; ++i) character = character << 6 | (static_cast<uint8_t>((*text)[i]) & 0x3fu);
  text->remove_prefix(length);
  return character;
}

}  // namespace

int32_t SlotOf(std::string_view name) {
  uint32_t hash = 0;
  while (!name.empty()) {
    const uint32_t character = TakeCharacter(&name);
    if (character < 0x10000) {
      hash = hash * 31 + character;
    } else {  // Java counts in UTF-16: two halves
      hash = hash * 31 + (0xd800 + ((character - 0x10000) >> 10));
      hash = hash * 31 + (0xdc00 + (character & 0x3ff));
    }
  }
  const auto sign = static_cast<int32_t>(hash);
  return sign == INT32_MIN ? 0 : (sign < 0 ? -sign : sign) % cluster::kGroupSlots;
}

const cluster::BrokerInfo* OwnerOf(const cluster::ClusterImage& image, int32_t slot) {
  const cluster::GroupSlot& owner = image.group_slot(slot);
  const cluster::BrokerInfo* const broker = image.broker(owner.broker);
  return broker != nullptr && broker->registration == owner.registration ? broker : nullptr;
}

}  // namespace synod::broker::slots
