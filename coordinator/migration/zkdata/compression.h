// The compression that ZooKeeper can wrap around a snapshot, undone as a stream.
#pragma once

#include "coordinator/migration/zkdata/jute.h"

namespace synod::zkdata {

// Both give DataLoss, with the offset in the compressed bytes, for a damaged or incomplete stream.
JuteReader::Source FromGzip(JuteReader::Source compressed);
// The framing is that of snappy-java, not Snappy's standard one.
JuteReader::Source FromSnappy(JuteReader::Source compressed);

}  // namespace synod::zkdata
