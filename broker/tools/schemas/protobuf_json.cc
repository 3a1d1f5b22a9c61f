#include "broker/tools/schemas/protobuf_json.h"

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/stubs/strutil.h>
#include <google/protobuf/unknown_field_set.h>
#include <google/protobuf/util/field_mask_util.h>
#include <google/protobuf/util/time_util.h>

#include <cstdlib>
#include <memory>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/tools/schemas/json_writer.h"
#include "broker/tools/schemas/protobuf_files.h"
#include "coordinator/base/status_macros.h"

namespace synod::schemas {
namespace {

namespace pb = google::protobuf;
using ProtoField = pb::FieldDescriptor;

// The built-in types that have a JSON form of their own. That of kFirstField is the form of its only field.
enum class ProtoForm { kPlain, kAny, kTimestamp, kDuration, kFieldMask, kValue, kFirstField, kDecimal };

ProtoForm FormOf(const pb::Descriptor& type) {
  const std::string& package = type.file()->package();
  if (package != "google.protobuf" && package != "confluent.type") return ProtoForm::kPlain;
  // A schema may define something else under the same name.
  const pb::Descriptor* const standard = ProtobufFiles::FindBuiltIn(type.full_name());
  if (standard == nullptr || standard->field_count() != type.field_count() || type.extension_range_count() > 0)
    return ProtoForm::kPlain;
  for (int i = 0; i < type.field_count(); ++i) {
    const ProtoField &own = *type.field(i), &other = *standard->field(i);
    if (own.number() != other.number() || own.type() != other.type() || own.is_repeated() != other.is_repeated() ||
        (own.containing_oneof() == nullptr) != (other.containing_oneof() == nullptr))
      return ProtoForm::kPlain;
  }
  const std::string& name = type.name();
  if (name == "Any") return ProtoForm::kAny;
  if (name == "Timestamp") return ProtoForm::kTimestamp;
  if (name == "Duration") return ProtoForm::kDuration;
  if (name == "FieldMask") return ProtoForm::kFieldMask;
  if (name == "Value") return ProtoForm::kValue;
  if (name == "Decimal") return ProtoForm::kDecimal;
  const bool wraps = name == "Struct" || (name.ends_with("Value") && type.field_count() == 1);
  return wraps ? ProtoForm::kFirstField : ProtoForm::kPlain;
}

absl::Status CheckAllFieldsKnown(const pb::Message& message) {
  const pb::UnknownFieldSet& unknown = message.GetReflection()->GetUnknownFields(message);
  if (unknown.empty()) return absl::OkStatus();
  const pb::Descriptor& type = *message.GetDescriptor();
  const int number = unknown.field(0).number();
  const ProtoField* const field = type.FindFieldByNumber(number);
  const pb::Descriptor* const culprit = field == nullptr ? &type : field->message_type();
  if (culprit != nullptr && culprit->is_placeholder())
    return absl::InvalidArgumentError("neither the schema nor its references define the type " + culprit->full_name());
  return absl::InvalidArgumentError(
      field == nullptr
          ? absl::StrCat("the bytes have a field ", number, ", which the message ", type.full_name(), " lacks")
          : absl::StrCat("the field ", field->full_name(), " has a value that its type does not allow"));
}

// Whether the library's printer puts this field after the others.
bool ComesLast(const pb::Message& message, const ProtoField& field) {
  if (field.is_repeated()) return false;
  if (field.message_type() == nullptr) return field.containing_oneof() != nullptr;
  const ProtoForm form = FormOf(*field.message_type());
  if (form == ProtoForm::kValue) {
    constexpr int kStructValue = 4;
    const pb::Message& value = message.GetReflection()->GetMessage(message, &field);
    return !value.GetReflection()->HasField(value, field.message_type()->field(kStructValue));
  }
  if (form == ProtoForm::kFirstField) return field.message_type()->name() != "Struct";
  return form == ProtoForm::kTimestamp || form == ProtoForm::kDuration || form == ProtoForm::kFieldMask;
}

// In the order of the library's printer, on which scripts' searches rely.
absl::StatusOr<std::vector<const ProtoField*>> FieldsToPrint(const pb::Message& message) {
  const pb::Descriptor& type = *message.GetDescriptor();
  const pb::Reflection& reflection = *message.GetReflection();
  std::vector<const ProtoField*> fields, present;
  for (int i = 0; i < type.field_count(); ++i) {
    const ProtoField& field = *type.field(i);
    if (!field.is_repeated() && !reflection.HasField(message, &field)) {
      if (field.is_required())
        return absl::InvalidArgumentError("the bytes lack the required field " + field.full_name());
      if (field.message_type() != nullptr || field.containing_oneof() != nullptr) continue;
    }
    if (!ComesLast(message, field)) fields.push_back(&field);
  }
  reflection.ListFields(message, &present);
  for (const ProtoField* const field : present) {
    if (field->is_extension() || ComesLast(message, *field)) fields.push_back(field);
  }
  return fields;
}

// Prints one message.
class ProtobufPrinter {
 public:
  // `pool` has the types that an Any may name.
  ProtobufPrinter(const pb::DescriptorPool* pool, JsonStyle style, pb::DynamicMessageFactory* factory)
      : pool_(pool), style_(style), factory_(factory) {}

  absl::StatusOr<std::string> ToJson(const pb::Descriptor& type, std::string_view bytes, int depth) {
    const std::unique_ptr<pb::Message> message(factory_->GetPrototype(&type)->New());
    pb::io::CodedInputStream input(reinterpret_cast<const uint8_t*>(bytes.data()), static_cast<int>(bytes.size()));
    input.SetRecursionLimit(kMaxNesting);
    if (!message->ParsePartialFromCodedStream(&input) || !input.ConsumedEntireMessage())
      return absl::InvalidArgumentError("the bytes are not a message " + type.full_name() +
                                        ", or are nested too deeply");
    SYNOD_RETURN_IF_ERROR(Print(*message, depth));
    SYNOD_RETURN_IF_ERROR(json_.Check(depth));
    return json_.Take();
  }

 private:
  absl::Status Print(const pb::Message& message, int depth) {
    SYNOD_RETURN_IF_ERROR(json_.Check(depth));
    SYNOD_RETURN_IF_ERROR(CheckAllFieldsKnown(message));
    const pb::Descriptor& type = *message.GetDescriptor();
    const pb::Reflection& reflection = *message.GetReflection();
    const ProtoForm form = FormOf(type);
    if (form == ProtoForm::kAny) return PrintAny(message, depth);
    if (form == ProtoForm::kFirstField) return PrintField(message, *type.field(0), depth);
    if (form == ProtoForm::kValue) {
      const ProtoField* const kind = reflection.GetOneofFieldDescriptor(message, type.oneof_decl(0));
      return PrintField(message, kind != nullptr ? *kind : *type.field(0), depth);
    }
    if (PrintAsString(message, form)) return absl::OkStatus();
    SYNOD_ASSIGN_OR_RETURN(const std::vector<const ProtoField*> fields, FieldsToPrint(message));
    json_.Token("{");
    for (const ProtoField* const field : fields) {
      json_.Name(field->is_extension() ? absl::StrCat("[", field->full_name(), "]") : field->name());
      SYNOD_RETURN_IF_ERROR(PrintField(message, *field, depth));
    }
    json_.Close('}');
    return absl::OkStatus();
  }

  // False, with nothing written: the type has no such form, or the value is outside its range.
  bool PrintAsString(const pb::Message& message, ProtoForm form) {
    using pb::util::TimeUtil;
    constexpr int32_t kMaxNanos = 999'999'999;
    std::string text;
    if (form == ProtoForm::kTimestamp) {
      pb::Timestamp time;
      if (!time.ParseFromString(message.SerializeAsString()) || time.seconds() < TimeUtil::kTimestampMinSeconds ||
          time.seconds() > TimeUtil::kTimestampMaxSeconds || time.nanos() < 0 || time.nanos() > kMaxNanos)
        return false;
      text = TimeUtil::ToString(time);
    } else if (form == ProtoForm::kDuration) {
      pb::Duration span;
      if (!span.ParseFromString(message.SerializeAsString()) || span.seconds() < TimeUtil::kDurationMinSeconds ||
          span.seconds() > TimeUtil::kDurationMaxSeconds || std::abs(int64_t{span.nanos()}) > kMaxNanos ||
          (span.seconds() < 0 && span.nanos() > 0) || (span.seconds() > 0 && span.nanos() < 0))
        return false;
      text = TimeUtil::ToString(span);
    } else if (form == ProtoForm::kFieldMask) {
      pb::FieldMask mask;
      if (!mask.ParseFromString(message.SerializeAsString()) || !pb::util::FieldMaskUtil::ToJsonString(mask, &text))
        return false;
    } else {
      const pb::Descriptor& type = *message.GetDescriptor();
      const pb::Reflection& reflection = *message.GetReflection();
      return form == ProtoForm::kDecimal && style_ == JsonStyle::kForPeople &&
             json_.Decimal(reflection.GetString(message, type.field(0)), reflection.GetInt32(message, type.field(2)));
    }
    json_.String(text);
    return true;
  }

  // The registry does not know what an Any holds, so its content may stay bytes while the rest is decoded.
  absl::Status PrintAny(const pb::Message& any, int depth) {
    const std::string url = any.GetReflection()->GetString(any, any.GetDescriptor()->field(0));
    const std::string bytes = any.GetReflection()->GetString(any, any.GetDescriptor()->field(1));
    json_.Token("{");
    if (!url.empty() || !bytes.empty()) {
      json_.Name("@type");
      json_.String(url);
      const std::string name = url.substr(url.rfind('/') + 1);
      const pb::Descriptor* type = pool_->FindMessageTypeByName(name);
      if (type == nullptr) type = ProtobufFiles::FindBuiltIn(name);
      const absl::StatusOr<std::string> content =
          type == nullptr ? absl::InvalidArgumentError("neither the schema nor its references define this type")
                          : ProtobufPrinter(pool_, style_, factory_).ToJson(*type, bytes, depth + 1);
      if (!content.ok()) {
        json_.Name("@bytes");
        json_.Base64(bytes);
        json_.Name("@error");
        json_.String(std::string(content.status().message()));
      } else if (const ProtoForm form = FormOf(*type);
                 content->front() != '{' || (form != ProtoForm::kPlain && form != ProtoForm::kDecimal)) {
        json_.Name("value");
        json_.Token(*content);
      } else if (*content != "{}") {
        json_.Token(std::string_view(*content).substr(1, content->size() - 2));
      }
    }
    json_.Close('}');
    return absl::OkStatus();
  }

  absl::Status PrintField(const pb::Message& message, const ProtoField& field, int depth) {
    if (!field.is_repeated()) return PrintValue(message, field, -1, depth);
    const pb::Reflection& reflection = *message.GetReflection();
    json_.Token(field.is_map() ? "{" : "[");
    for (int i = 0, size = reflection.FieldSize(message, &field); i < size; ++i) {
      SYNOD_RETURN_IF_ERROR(field.is_map() ? PrintEntry(reflection.GetRepeatedMessage(message, &field, i), depth)
                                           : PrintValue(message, field, i, depth));
    }
    json_.Close(field.is_map() ? '}' : ']');
    return absl::OkStatus();
  }

  absl::Status PrintEntry(const pb::Message& entry, int depth) {
    SYNOD_RETURN_IF_ERROR(CheckAllFieldsKnown(entry));
    json_.Name(ScalarText(entry, *entry.GetDescriptor()->field(0), -1));
    return PrintValue(entry, *entry.GetDescriptor()->field(1), -1, depth);
  }

  // `index` is -1 for a field that is not repeated.
  absl::Status PrintValue(const pb::Message& message, const ProtoField& field, int index, int depth) {
    const pb::Reflection& r = *message.GetReflection();
    const bool one = index < 0;
    switch (field.cpp_type()) {
      case ProtoField::CPPTYPE_MESSAGE:
        return Print(one ? r.GetMessage(message, &field) : r.GetRepeatedMessage(message, &field, index), depth + 1);
      case ProtoField::CPPTYPE_ENUM:
        PrintEnum(*field.enum_type(),
                  one ? r.GetEnumValue(message, &field) : r.GetRepeatedEnumValue(message, &field, index));
        break;
      case ProtoField::CPPTYPE_FLOAT: {
        const float number = one ? r.GetFloat(message, &field) : r.GetRepeatedFloat(message, &field, index);
        json_.Real(number, pb::SimpleFtoa(number));
        break;
      }
      case ProtoField::CPPTYPE_DOUBLE: {
        const double number = one ? r.GetDouble(message, &field) : r.GetRepeatedDouble(message, &field, index);
        json_.Real(number, pb::SimpleDtoa(number));
        break;
      }
      case ProtoField::CPPTYPE_BOOL:
      case ProtoField::CPPTYPE_INT32:
      case ProtoField::CPPTYPE_UINT32:
        json_.Token(ScalarText(message, field, index));
        break;
      default: {
        const std::string text = ScalarText(message, field, index);
        field.type() == ProtoField::TYPE_BYTES ? json_.Base64(text) : json_.String(text);
      }
    }
    return json_.Check(depth);
  }

  void PrintEnum(const pb::EnumDescriptor& type, int number) {
    if (type.full_name() == "google.protobuf.NullValue" && number == 0) return json_.Token("null");
    const pb::EnumValueDescriptor* const value = type.is_placeholder() ? nullptr : type.FindValueByNumber(number);
    value != nullptr ? json_.String(value->name()) : json_.Token(absl::StrCat(number));
  }

  // Of an integer, a boolean, a string or bytes.
  static std::string ScalarText(const pb::Message& message, const ProtoField& field, int index) {
    const pb::Reflection& r = *message.GetReflection();
    const bool one = index < 0;
    switch (field.cpp_type()) {
      case ProtoField::CPPTYPE_BOOL:
        return (one ? r.GetBool(message, &field) : r.GetRepeatedBool(message, &field, index)) ? "true" : "false";
      case ProtoField::CPPTYPE_INT32:
        return absl::StrCat(one ? r.GetInt32(message, &field) : r.GetRepeatedInt32(message, &field, index));
      case ProtoField::CPPTYPE_UINT32:
        return absl::StrCat(one ? r.GetUInt32(message, &field) : r.GetRepeatedUInt32(message, &field, index));
      case ProtoField::CPPTYPE_INT64:
        return absl::StrCat(one ? r.GetInt64(message, &field) : r.GetRepeatedInt64(message, &field, index));
      case ProtoField::CPPTYPE_UINT64:
        return absl::StrCat(one ? r.GetUInt64(message, &field) : r.GetRepeatedUInt64(message, &field, index));
      default:
        return one ? r.GetString(message, &field) : r.GetRepeatedString(message, &field, index);
    }
  }

  const pb::DescriptorPool* const pool_;
  const JsonStyle style_;
  pb::DynamicMessageFactory* const factory_;
  JsonWriter json_;
};

}  // namespace

absl::StatusOr<std::string> ProtobufToJson(const pb::Descriptor& type, std::string_view bytes, JsonStyle style,
                                           pb::DynamicMessageFactory* factory) {
  return ProtobufPrinter(type.file()->pool(), style, factory).ToJson(type, bytes, 0);
}

}  // namespace synod::schemas
