// Protobuf in its standard JSON mapping, with the field names of the .proto file and with default values.
#include <google/protobuf/compiler/parser.h>
#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/dynamic_message.h>
#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/util/json_util.h>

#include <memory>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "broker/tools/schemas/formats.h"
#include "coordinator/base/status_macros.h"

namespace synod::schemas {
namespace {

namespace pb = google::protobuf;

// Registries know the files of google/ and confluent/ without a reference. The library has those of google/protobuf/,
// and these are the other common ones.
constexpr std::pair<std::string_view, const char*> kImpliedFiles[] = {
    {"confluent/type/decimal.proto",
     "package confluent.type; message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; }"},
    {"google/type/date.proto", "package google.type; message Date { int32 year = 1; int32 month = 2; int32 day = 3; }"},
    {"google/type/decimal.proto", "package google.type; message Decimal { string value = 1; }"},
    {"google/type/latlng.proto", "package google.type; message LatLng { double latitude = 1; double longitude = 2; }"},
    {"google/type/money.proto",
     "package google.type; message Money { string currency_code = 1; int64 units = 2; int32 nanos = 3; }"},
    {"google/type/timeofday.proto",
     "package google.type; message TimeOfDay { int32 hours = 1; int32 minutes = 2; int32 seconds = 3; int32 nanos = 4; "
     "}"},
};

class FirstError final : public pb::io::ErrorCollector, public pb::DescriptorPool::ErrorCollector {
 public:
  void AddError(int line, int /*column*/, const std::string& message) override {
    if (text_.empty()) text_ = absl::StrCat("line ", line + 1, ": ", message);
  }
  void AddError(const std::string& /*file*/, const std::string& element, const pb::Message* /*descriptor*/,
                ErrorLocation /*location*/, const std::string& message) override {
    if (text_.empty()) text_ = absl::StrCat(element, ": ", message);
  }
  absl::Status status() const { return absl::InvalidArgumentError("the Protobuf schema cannot be parsed: " + text_); }

 private:
  std::string text_;
};

class ProtobufSchema {
 public:
  // Custom options need no definition then.
  ProtobufSchema() { pool_.AllowUnknownDependencies(); }

  // The text is a .proto file, or its descriptor in base64.
  absl::Status Add(const SchemaText& source) {
    pb::FileDescriptorProto file;
    std::string binary;
    if (source.text.find_first_of(";{") != std::string::npos || !absl::Base64Unescape(source.text, &binary) ||
        !file.ParseFromString(binary)) {
      pb::io::ArrayInputStream input(source.text.data(), static_cast<int>(source.text.size()));
      FirstError error;
      pb::io::Tokenizer tokenizer(&input, &error);
      pb::compiler::Parser parser;
      parser.RecordErrorsTo(&error);
      file.Clear();
      if (!parser.Parse(&tokenizer, &file)) return error.status();
    }
    file.set_name(source.name);
    return Build(file);
  }

  // The payload begins with the position of its message type in the last file.
  absl::StatusOr<std::string> ToJson(std::string_view payload) {
    pb::io::CodedInputStream input(reinterpret_cast<const uint8_t*>(payload.data()), static_cast<int>(payload.size()));
    const pb::Descriptor* const type = ReadMessageType(&input);
    if (type == nullptr) return absl::InvalidArgumentError("the bytes name a message type that the schema lacks");
    const std::unique_ptr<pb::Message> message(factory_.GetPrototype(type)->New());
    input.SetRecursionLimit(kMaxNesting);
    if (!message->ParseFromCodedStream(&input) || !input.ConsumedEntireMessage())
      return absl::InvalidArgumentError("the bytes are not a message " + type->full_name() +
                                        ", or are nested too deeply");
    // The JSON would silently lack them.
    if (!message->GetReflection()->GetUnknownFields(*message).empty())
      return absl::InvalidArgumentError("the bytes have fields that the message " + type->full_name() + " lacks");
    pb::util::JsonPrintOptions options;
    options.always_print_primitive_fields = options.preserve_proto_field_names = true;
    std::string json;
    const auto status = pb::util::MessageToJsonString(*message, &json, options);
    if (!status.ok()) return absl::InvalidArgumentError("the message has no JSON form: " + status.ToString());
    return json;
  }

 private:
  absl::Status Build(const pb::FileDescriptorProto& file) {
    for (const std::string& name : file.dependency()) {
      if (pool_.FindFileByName(name) != nullptr) continue;
      const pb::FileDescriptor* const standard = pb::DescriptorPool::generated_pool()->FindFileByName(name);
      if (standard != nullptr && name.starts_with("google/protobuf/")) {
        pb::FileDescriptorProto copy;
        standard->CopyTo(&copy);
        SYNOD_RETURN_IF_ERROR(Build(copy));
      }
      for (const auto& [path, text] : kImpliedFiles) {
        if (name == path) SYNOD_RETURN_IF_ERROR(Add({name, absl::StrCat("syntax = \"proto3\"; ", text)}));
      }
    }
    FirstError error;
    last_ = pool_.BuildFileCollectingErrors(file, &error);
    return last_ == nullptr ? error.status() : absl::OkStatus();
  }

  // A count and that many indexes, as zigzag varints. A count of 0 stands for the first type.
  const pb::Descriptor* ReadMessageType(pb::io::CodedInputStream* input) const {
    uint32_t count = 0;
    if (!input->ReadVarint32(&count) || count % 2 != 0 || last_->message_type_count() == 0) return nullptr;
    const pb::Descriptor* type = last_->message_type(0);
    for (uint32_t level = 0; level < count / 2; ++level) {
      uint32_t zigzag = 0;
      if (!input->ReadVarint32(&zigzag) || zigzag % 2 != 0) return nullptr;
      const auto index = static_cast<int>(zigzag / 2);
      if (index >= (level == 0 ? last_->message_type_count() : type->nested_type_count())) return nullptr;
      type = level == 0 ? last_->message_type(index) : type->nested_type(index);
    }
    return type;
  }

  pb::DescriptorPool pool_;
  pb::DynamicMessageFactory factory_;
  const pb::FileDescriptor* last_ = nullptr;
};

}  // namespace

absl::StatusOr<ToJson> CompileProtobuf(const std::vector<SchemaText>& texts) {
  const auto schema = std::make_shared<ProtobufSchema>();
  for (const SchemaText& source : texts) SYNOD_RETURN_IF_ERROR(schema->Add(source));
  return [schema](std::string_view payload) { return schema->ToJson(payload); };
}

}  // namespace synod::schemas
