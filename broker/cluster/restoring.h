// How a client can tell that `synod topic restore` is still filling a topic.
#pragma once

namespace synod::broker::cluster {

// DescribeConfigs lists this read-only setting for such a topic, so that no backup takes it for complete (P2).
inline constexpr char kRestoringSetting[] = "synod.restoring";

}  // namespace synod::broker::cluster
