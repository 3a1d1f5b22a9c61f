#include "broker/handlers/dispatch/fetch_frame.h"

#include <algorithm>
#include <string_view>

#include "broker/protocol/headers.h"
#include "broker/protocol/wire.h"
#include "coordinator/base/check.h"

namespace synod::broker::handlers {

// The codec does not tell where it writes a field. So the response is encoded twice, with two different bytes in place
// of all records: they belong where the results differ.
std::string EncodeFetchFrame(protocol::FetchResponse response, int16_t version, int32_t correlation_id,
                             const FileRecordsList& files, std::vector<FilePart>* parts) {
  std::vector<std::string_view*> fields;
  std::vector<std::string_view> records;
  for (auto& topic : response.responses) {
    for (auto& partition : topic.partitions) {
      if (!partition.records.has_value() || partition.records->empty()) continue;
      fields.push_back(&*partition.records);
      records.push_back(*partition.records);
    }
  }
  const auto encode_with = [&](std::string_view placeholder) {
    for (std::string_view* field : fields) *field = placeholder;
    std::string frame;
    protocol::AppendResponse(response, version, correlation_id, &frame);
    return frame;
  };
  const std::string first = encode_with("1");
  const std::string second = encode_with("2");
  const bool flexible = version >= protocol::FetchResponse::kFlexibleVersion;
  const size_t length_bytes = flexible ? 1 : 4;  // of a placeholder

  std::string text;
  size_t file_bytes = 0;
  size_t done = 0;  // of `first`
  for (const std::string_view bytes : records) {
    size_t at = done;
    while (at < first.size() && first[at] == second[at]) ++at;
    SYNOD_CHECK_LT(at, first.size());
    text.append(first, done, at - length_bytes - done);
    done = at + 1;
    protocol::Writer(&text, flexible).Count(bytes.size());
    const auto file = std::find_if(files.begin(), files.end(), [&](const auto& candidate) {
      return candidate->bytes().data() == bytes.data() && candidate->bytes().size() == bytes.size();
    });
    if (file == files.end()) {
      text.append(bytes);
    } else {
      parts->push_back({text.size(), *file});
      file_bytes += bytes.size();
    }
  }
  text.append(first, done);
  std::string size;
  protocol::Writer(&size, false).I32(static_cast<int32_t>(text.size() + file_bytes - protocol::kFrameSizeBytes));
  text.replace(0, size.size(), size);
  return text;
}

}  // namespace synod::broker::handlers
