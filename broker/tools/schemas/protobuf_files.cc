#include "broker/tools/schemas/protobuf_files.h"

#include <google/protobuf/compiler/parser.h>
#include <google/protobuf/io/tokenizer.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>

#include <string_view>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"

namespace synod::schemas {
namespace {

namespace pb = google::protobuf;

// The names and numbers of the fields of Confluent's and Google's types. The library has those of google/protobuf/.
constexpr std::pair<const char*, const char*> kBuiltInFiles[] = {
    {"confluent/meta.proto",
     "package confluent; message Meta { string doc = 1; map<string, string> params = 2; repeated string tags = 3; "
     "repeated Rule rules = 4; } message Rule { string name = 1; string doc = 2; string expr = 3; string sql = 4; "
     "}"},
    {"confluent/type/decimal.proto",
     "package confluent.type; message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; }"},
    {"confluent/type/variant.proto",
     "package confluent.type; message Variant { bytes metadata = 1; bytes value = 2; }"},
    {"confluent/types/decimal.proto", "import public 'confluent/type/decimal.proto';"},
    {"google/type/calendar_period.proto",
     "package google.type; enum CalendarPeriod { CALENDAR_PERIOD_UNSPECIFIED = 0; DAY = 1; WEEK = 2; FORTNIGHT = "
     "3; MONTH = 4; QUARTER = 5; HALF = 6; YEAR = 7; }"},
    {"google/type/color.proto",
     "package google.type; import 'google/protobuf/wrappers.proto'; message Color { float red = 1; float green = "
     "2; float blue = 3; google.protobuf.FloatValue alpha = 4; }"},
    {"google/type/date.proto", "package google.type; message Date { int32 year = 1; int32 month = 2; int32 day = 3; }"},
    {"google/type/datetime.proto",
     "package google.type; import 'google/protobuf/duration.proto'; message DateTime { int32 year = 1; int32 month"
     " = 2; int32 day = 3; int32 hours = 4; int32 minutes = 5; int32 seconds = 6; int32 nanos = 7; oneof "
     "time_offset { google.protobuf.Duration utc_offset = 8; TimeZone time_zone = 9; } } message TimeZone { string"
     " id = 1; string version = 2; }"},
    {"google/type/dayofweek.proto",
     "package google.type; enum DayOfWeek { DAY_OF_WEEK_UNSPECIFIED = 0; MONDAY = 1; TUESDAY = 2; WEDNESDAY = 3; "
     "THURSDAY = 4; FRIDAY = 5; SATURDAY = 6; SUNDAY = 7; }"},
    {"google/type/decimal.proto", "package google.type; message Decimal { string value = 1; }"},
    {"google/type/expr.proto",
     "package google.type; message Expr { string expression = 1; string title = 2; string description = 3; string "
     "location = 4; }"},
    {"google/type/fraction.proto",
     "package google.type; message Fraction { int64 numerator = 1; int64 denominator = 2; }"},
    {"google/type/interval.proto",
     "package google.type; import 'google/protobuf/timestamp.proto'; message Interval { google.protobuf.Timestamp "
     "start_time = 1; google.protobuf.Timestamp end_time = 2; }"},
    {"google/type/latlng.proto", "package google.type; message LatLng { double latitude = 1; double longitude = 2; }"},
    {"google/type/localized_text.proto",
     "package google.type; message LocalizedText { string text = 1; string language_code = 2; }"},
    {"google/type/money.proto",
     "package google.type; message Money { string currency_code = 1; int64 units = 2; int32 nanos = 3; }"},
    {"google/type/month.proto",
     "package google.type; enum Month { MONTH_UNSPECIFIED = 0; JANUARY = 1; FEBRUARY = 2; MARCH = 3; APRIL = 4; "
     "MAY = 5; JUNE = 6; JULY = 7; AUGUST = 8; SEPTEMBER = 9; OCTOBER = 10; NOVEMBER = 11; DECEMBER = 12; }"},
    {"google/type/phone_number.proto",
     "package google.type; message PhoneNumber { message ShortCode { string region_code = 1; string number = 2; } "
     "oneof kind { string e164_number = 1; ShortCode short_code = 2; } string extension = 3; }"},
    {"google/type/postal_address.proto",
     "package google.type; message PostalAddress { int32 revision = 1; string region_code = 2; string "
     "language_code = 3; string postal_code = 4; string sorting_code = 5; string administrative_area = 6; string "
     "locality = 7; string sublocality = 8; repeated string address_lines = 9; repeated string recipients = 10; "
     "string organization = 11; }"},
    {"google/type/quaternion.proto",
     "package google.type; message Quaternion { double x = 1; double y = 2; double z = 3; double w = 4; }"},
    {"google/type/timeofday.proto",
     "package google.type; message TimeOfDay { int32 hours = 1; int32 minutes = 2; int32 seconds = 3; int32 nanos "
     "= 4; }"},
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

absl::Status UsesEditions() {
  return absl::InvalidArgumentError("the Protobuf schema uses an edition, and only proto2 and proto3 are supported");
}

bool BeginsWithEdition(const std::string& text) {
  pb::io::ArrayInputStream input(text.data(), static_cast<int>(text.size()));
  FirstError ignored;
  pb::io::Tokenizer tokenizer(&input, &ignored);
  return tokenizer.Next() && tokenizer.current().text == "edition";
}

}  // namespace

absl::StatusOr<const pb::FileDescriptor*> ProtobufFiles::Add(const SchemaText& source) {
  // One file may have a reference to a built-in file that another has imported without one.
  if (const pb::FileDescriptor* const added = pool_.FindFileByName(source.name)) return added;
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
    if (!parser.Parse(&tokenizer, &file)) return BeginsWithEdition(source.text) ? UsesEditions() : error.status();
    for (const pb::DescriptorProto& type : file.message_type()) NoteImplied(type, file.package());
  }
  if (file.syntax() == "editions") return UsesEditions();
  file.set_name(source.name);
  return Build(file);
}

const pb::Descriptor* ProtobufFiles::FindBuiltIn(const std::string& full_name) {
  if (full_name.starts_with("google.protobuf."))
    return pb::DescriptorPool::generated_pool()->FindMessageTypeByName(full_name);
  static const ProtobufFiles* const kAll = [] {
    auto* const files = new ProtobufFiles;
    for (const auto& [name, text] : kBuiltInFiles) files->AddBuiltIn(name).IgnoreError();
    return files;
  }();
  return kAll->pool_.FindMessageTypeByName(full_name);
}

absl::StatusOr<const pb::FileDescriptor*> ProtobufFiles::Build(const pb::FileDescriptorProto& file) {
  for (const std::string& name : file.dependency()) SYNOD_RETURN_IF_ERROR(AddBuiltIn(name));
  FirstError error;
  const pb::FileDescriptor* const built = pool_.BuildFileCollectingErrors(file, &error);
  if (built == nullptr) return error.status();
  return built;
}

absl::Status ProtobufFiles::AddBuiltIn(const std::string& name) {
  if (pool_.FindFileByName(name) != nullptr) return absl::OkStatus();
  for (const auto& [path, text] : kBuiltInFiles) {
    if (name == path) return Add({name, absl::StrCat("syntax = 'proto3'; ", text)}).status();
  }
  const pb::FileDescriptor* const standard = pb::DescriptorPool::generated_pool()->FindFileByName(name);
  if (standard == nullptr || !name.starts_with("google/protobuf/")) return absl::OkStatus();
  pb::FileDescriptorProto copy;
  standard->CopyTo(&copy);
  return Build(copy).status();
}

// An explicit `option map_entry` is still uninterpreted at this point.
void ProtobufFiles::NoteImplied(const pb::DescriptorProto& type, const std::string& scope) {
  const std::string name = scope.empty() ? type.name() : absl::StrCat(scope, ".", type.name());
  if (type.options().map_entry()) implied_.insert(name);
  for (const pb::DescriptorProto& nested : type.nested_type()) NoteImplied(nested, name);
}

}  // namespace synod::schemas
