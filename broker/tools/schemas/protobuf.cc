// Finds the message type that a Protobuf payload names.
#include <google/protobuf/descriptor.h>
#include <google/protobuf/dynamic_message.h>
#include <google/protobuf/io/coded_stream.h>

#include <memory>
#include <optional>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/tools/schemas/formats.h"
#include "broker/tools/schemas/protobuf_files.h"
#include "broker/tools/schemas/protobuf_json.h"
#include "coordinator/base/status_macros.h"

namespace synod::schemas {
namespace {

namespace pb = google::protobuf;

// Removes a count and that many indexes, as zigzag varints. A count of 0 stands for the first type.
std::optional<std::vector<int>> TakeMessageIndexes(std::string_view* payload) {
  pb::io::CodedInputStream input(reinterpret_cast<const uint8_t*>(payload->data()), static_cast<int>(payload->size()));
  uint32_t count = 0;
  if (!input.ReadVarint32(&count) || count % 2 != 0) return std::nullopt;
  std::vector<int> indexes;
  for (uint32_t level = 0; level < count / 2; ++level) {
    uint32_t zigzag = 0;
    if (!input.ReadVarint32(&zigzag) || zigzag % 2 != 0) return std::nullopt;
    indexes.push_back(static_cast<int>(zigzag / 2));
  }
  if (indexes.empty()) indexes.push_back(0);
  payload->remove_prefix(input.CurrentPosition());
  return indexes;
}

class ProtobufSchema {
 public:
  absl::Status Add(const SchemaText& source) {
    SYNOD_ASSIGN_OR_RETURN(last_, files_.Add(source));
    return absl::OkStatus();
  }

  // The payload begins with the position of its message type in the last file. Java's serializer counts the messages in
  // the file's text, and Python's also the entry type of each `map<>` field. Where that differs, the bytes must decide.
  absl::StatusOr<std::string> ToJson(std::string_view payload, JsonStyle style) {
    const std::optional<std::vector<int>> indexes = TakeMessageIndexes(&payload);
    const pb::Descriptor* const java = indexes.has_value() ? TypeAt(*indexes, /*count_implied=*/false) : nullptr;
    const pb::Descriptor* const python = indexes.has_value() ? TypeAt(*indexes, /*count_implied=*/true) : nullptr;
    if (java == nullptr && python == nullptr)
      return absl::InvalidArgumentError("the bytes name a message type that the schema lacks");
    absl::StatusOr<std::string> first = ProtobufToJson(java != nullptr ? *java : *python, payload, style, &factory_);
    if (java == nullptr || python == nullptr || java == python) return first;
    absl::StatusOr<std::string> second = ProtobufToJson(*python, payload, style, &factory_);
    if (!second.ok()) return first;
    if (!first.ok() || *first == *second) return second;
    return absl::InvalidArgumentError(
        absl::StrCat("the bytes may be a message ", java->full_name(), " or ", python->full_name(),
                     ", because serializers number the messages after a map differently"));
  }

 private:
  // Null if there is none.
  const pb::Descriptor* TypeAt(const std::vector<int>& indexes, bool count_implied) const {
    if (indexes[0] >= last_->message_type_count()) return nullptr;
    const pb::Descriptor* type = last_->message_type(indexes[0]);
    for (size_t level = 1; level < indexes.size(); ++level) {
      std::vector<const pb::Descriptor*> nested;
      for (int i = 0; i < type->nested_type_count(); ++i) {
        if (count_implied || !files_.IsImplied(*type->nested_type(i))) nested.push_back(type->nested_type(i));
      }
      if (indexes[level] >= std::ssize(nested)) return nullptr;
      type = nested[indexes[level]];
    }
    return files_.IsImplied(*type) ? nullptr : type;
  }

  ProtobufFiles files_;
  pb::DynamicMessageFactory factory_;
  const pb::FileDescriptor* last_ = nullptr;
};

}  // namespace

absl::StatusOr<ToJson> CompileProtobuf(const std::vector<SchemaText>& texts, JsonStyle style) {
  const auto schema = std::make_shared<ProtobufSchema>();
  for (const SchemaText& source : texts) SYNOD_RETURN_IF_ERROR(schema->Add(source));
  return [schema, style](std::string_view payload) { return schema->ToJson(payload, style); };
}

}  // namespace synod::schemas
