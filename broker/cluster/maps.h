// Lookups and updates that the parts of the cluster image share.
#pragma once

#include <optional>
#include <utility>

namespace synod::broker::cluster {

// Null if the key is missing.
template <typename Map, typename Key>
const typename Map::mapped_type* Find(const Map& map, const Key& key) {
  const auto found = map.find(key);
  return found == map.end() ? nullptr : &found->second;
}

template <typename Map>
void SetOrErase(Map* map, const typename Map::key_type& key, std::optional<typename Map::mapped_type> value) {
  if (value.has_value()) {
    (*map)[key] = *std::move(value);
  } else {
    map->erase(key);
  }
}

}  // namespace synod::broker::cluster
