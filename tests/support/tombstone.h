// For tests that delete a topic in the controller's place.
#pragma once

#include "broker/cluster/store.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "broker/model/ids.h"

namespace synod::sim {

inline broker::cluster::Write PutTombstone(const broker::TopicId& id, int64_t deleted_ms = 0) {
  auto write = broker::cluster::Write::Put(broker::cluster::TombstonePath(id),
                                           broker::cluster::EncodeTombstone({"t", deleted_ms}));
  write.make_parents = true;
  return write;
}

}  // namespace synod::sim
