// Records as the schema Record of openapi.yaml, with the JSON of keys and values that have a schema.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>
#include <vector>

#include "broker/tools/console/record_batch.h"
#include "broker/tools/schemas/record_decoder.h"
#include "coordinator/server/console/json.h"

namespace synod::console::topics {

// `bytes` are those of the record's key or value, or their beginning. nullopt: they name no schema.
std::optional<schemas::Framed> FramingOf(const Record& record, size_t field, std::string_view bytes);

// `decoder` is null without a registry. Blocks while it decodes, which it stops doing after two seconds.
Json RecordList(const std::vector<Record>& records, schemas::RecordDecoder* decoder);

}  // namespace synod::console::topics
