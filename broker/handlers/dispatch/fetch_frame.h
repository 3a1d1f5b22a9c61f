// The frame of a fetch response whose records stay in their files.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "broker/model/file_records.h"
#include "broker/protocol/messages.h"

namespace synod::broker::handlers {

// Records that are sent before byte `at` of a frame's text.
struct FilePart {
  size_t at = 0;
  std::shared_ptr<const FileRecords> records;
};

// As protocol::AppendResponse, but records that are the bytes() of one of `files` are left out of the text and added to
// `parts`, in order. The size of the frame counts them.
std::string EncodeFetchFrame(protocol::FetchResponse response, int16_t version, int32_t correlation_id,
                             const FileRecordsList& files, std::vector<FilePart>* parts);

}  // namespace synod::broker::handlers
