#include "broker/tools/schemas/formats.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

namespace synod::schemas {
namespace {

using std::string_literals::operator""s;

// The JSON, or the reason why there is none.
std::string Decoded(const Schema& schema, const std::string& payload, JsonStyle style) {
  const absl::StatusOr<ToJson> to_json = CompileSchema(schema, style);
  const absl::StatusOr<std::string> json = to_json.ok() ? (*to_json)(payload) : to_json.status();
  return json.ok() ? *json : std::string(json.status().message());
}

std::string Avro(const std::string& text, const std::string& payload, JsonStyle style = JsonStyle::kForScripts) {
  return Decoded({"AVRO", {{"schema", text}}}, payload, style);
}

// The payload is of the first message type.
std::string Proto(const std::string& text, const std::string& payload, JsonStyle style = JsonStyle::kForScripts) {
  return Decoded({"PROTOBUF", {{"schema", text}}}, '\0' + payload, style);
}

std::string Varint(uint64_t number) {
  std::string bytes;
  for (; number > 127; number >>= 7) bytes += static_cast<char>(number | 128);
  return bytes += static_cast<char>(number);
}

std::string Long(int64_t number) { return Varint(static_cast<uint64_t>(number) << 1 ^ (number >> 63)); }
std::string Sized(const std::string& bytes) { return Long(std::ssize(bytes)) + bytes; }
std::string Number(int field, uint64_t number) { return Varint(field << 3) + Varint(number); }
std::string Nested(int field, const std::string& bytes) {
  return Varint(field << 3 | 2) + Varint(bytes.size()) + bytes;
}

std::string RecordOf(const std::string& fields) { return R"({"type":"record","name":"R","fields":[)" + fields + "]}"; }

std::string Logical(const std::string& base, const std::string& name) {
  return R"({"type":")" + base + R"(","logicalType":")" + name + "\"}";
}

std::string Holding(const std::string& file, const std::string& type) {
  return "syntax = 'proto3'; import '" + file + ".proto'; message M { " + type + " f = 1; } message N { int32 n = 1; }";
}

TEST(AvroJson, DefaultsAndTheSpellingOfNamesDoNotMatter) {
  EXPECT_EQ(
      Avro(RecordOf(R"({"name":"p","default":"\u0000","type":{"type":"bytes","logicalType":"decimal","scale":2}})"),
           Sized("\x04\xe2")),
      R"({"p":"12.50"})");
  EXPECT_EQ(Avro(RecordOf(R"({"name":"NaN\"NaN","type":"int","default":[NaN,-Infinity]})"), Long(1)),
            R"({"NaN\"NaN":1})");
  EXPECT_EQ(Avro(RecordOf(R"({"name":"größe","type":{"type":"enum","name":"Größe","symbols":["süß"]}},
                             {"name":"a-b","type":{"type":"Größe"}})"),
                 Long(0) + Long(0)),
            R"({"größe":"süß","a-b":"süß"})");
}

TEST(AvroJson, NamesAreResolvedInTheirNamespace) {
  const std::string fields = R"({"name":"a","type":{"type":"fixed","name":"T","namespace":"","size":1}},
      {"name":"b","type":{"type":"error","name":"x.E","fields":[{"name":"outer","type":"T"},
         {"name":"own","type":{"type":"enum","name":"T","namespace":null,"symbols":["S"]}},
         {"name":"inner","type":"T"}]}},
      {"name":"c","type":"x.T"})";
  EXPECT_EQ(Avro(RecordOf(fields), "ab\0\0\0"s), R"({"a":"YQ==","b":{"outer":"Yg==","own":"S","inner":"S"},"c":"S"})");
  EXPECT_EQ(Avro("\"x.T\"", ""), "the Avro schema cannot be parsed: it does not define the type x.T");
}

TEST(AvroJson, BytesAloneHaveNoLength) {
  EXPECT_EQ(Avro("\"bytes\"", Sized("abcd")), "\"CGFiY2Q=\"");
  EXPECT_EQ(Avro(R"({"type":"bytes"})", ""), "\"\"");
  EXPECT_EQ(Avro(R"({"type":"bytes","logicalType":"decimal","scale":2})", "\x04\xe2"), "\"12.50\"");
  EXPECT_EQ(Avro(R"(["bytes"])", Long(0) + Sized("abcd")), "\"YWJjZA==\"");
}

TEST(AvroJson, AMapKeepsWholeKeysAndAllBlocks) {
  EXPECT_EQ(Avro(R"({"type":"map","values":"int"})",
                 Long(-1) + Long(5) + Sized("a\0b"s) + Long(1) + Long(1) + Sized("a\0c"s) + Long(-2) + Long(0)),
            R"({"a\u0000b":1,"a\u0000c":-2})");
}

TEST(AvroJson, BytesThatDoNotFitAreRefusedWithTheReason) {
  const std::string mismatch = "the bytes do not match the schema: ";
  EXPECT_EQ(Avro(R"({"type":"enum","name":"E","symbols":["A"]})", Long(1)), mismatch + "an enum has no symbol 1");
  EXPECT_EQ(Avro(R"(["null"])", Long(-1)), mismatch + "a union has no branch -1");
  EXPECT_EQ(Avro("\"boolean\"", "\2"), mismatch + "a boolean is neither 0 nor 1");
  EXPECT_EQ(Avro("\"long\"", std::string(9, '\xff') + "\2"), mismatch + "a number has more than 64 bits");
  EXPECT_EQ(Avro("\"long\"", Long(INT64_MIN)), "-9223372036854775808");
  EXPECT_EQ(Avro("\"string\"", Long(-1)), mismatch + "a length is negative");
  EXPECT_EQ(Avro("\"null\"", "x"), mismatch + "some are left over");
  EXPECT_EQ(Avro("\"string\"", Sized("K\xf6ln")), "a string in it is not UTF-8");
  const std::string schema = RecordOf(R"({"name":"a","type":{"type":"array","items":["string","double"]}})");
  const std::string whole = Long(2) + Long(0) + Sized("xy") + Long(1) + "\0\0\0\0\0\0\xf8\x3f"s + Long(0);
  EXPECT_EQ(Avro(schema, whole), R"({"a":["xy",1.5]})");
  for (size_t size = 0; size < whole.size(); ++size)
    EXPECT_EQ(Avro(schema, whole.substr(0, size)), mismatch + "they end too early") << size;
}

TEST(AvroJson, TimesAreTextForPeopleAndNumbersForScripts) {
  const struct {
    std::string schema;
    int64_t number;
    std::string text;  // empty: the number
  } cases[] = {
      {Logical("int", "date"), 19782, "2024-02-29"},
      {Logical("int", "date"), -719162, "0001-01-01"},
      {Logical("int", "date"), 2932896, "9999-12-31"},
      {Logical("int", "date"), 2932897, ""},
      {Logical("int", "time-millis"), 3723004, "01:02:03.004"},
      {Logical("int", "time-millis"), 86400000, ""},
      {Logical("long", "time-micros"), 86399999999, "23:59:59.999999"},
      {Logical("long", "time-micros"), -1, ""},
      {Logical("long", "timestamp-millis"), -1, "1969-12-31T23:59:59.999Z"},
      {Logical("long", "timestamp-millis"), INT64_MIN, ""},
      {Logical("long", "timestamp-micros"), 1700000000000001, "2023-11-14T22:13:20.000001Z"},
      {Logical("long", "timestamp-nanos"), INT64_MAX, "2262-04-11T23:47:16.854775807Z"},
      {Logical("long", "local-timestamp-millis"), 0, "1970-01-01T00:00:00.000"},
      {R"({"type":"long","connect.name":"io.debezium.time.MicroTimestamp"})", 1, "1970-01-01T00:00:00.000001"},
      {R"({"type":"long","connect.name":"other"})", 1, ""},
      {Logical("int", "timestamp-millis"), 1, ""},
      {Logical("long", "unknown"), 1, ""},
  };
  for (const auto& [schema, number, text] : cases) {
    EXPECT_EQ(Avro(schema, Long(number), JsonStyle::kForPeople),
              text.empty() ? std::to_string(number) : '"' + text + '"')
        << schema;
    EXPECT_EQ(Avro(schema, Long(number)), std::to_string(number)) << schema;
  }
}

TEST(AvroJson, LogicalBytesAreTextForPeople) {
  const std::string duration = R"({"type":"fixed","name":"D","size":12,"logicalType":"duration"})";
  const std::string span = "\1\0\0\0\2\0\0\0\xe9\3\0\0"s;
  EXPECT_EQ(Avro(duration, span, JsonStyle::kForPeople), "\"P1M2DT1.001S\"");
  EXPECT_EQ(Avro(duration, span), "\"AQAAAAIAAADpAwAA\"");
  EXPECT_EQ(
      Avro(R"({"type":"fixed","name":"U","size":16,"logicalType":"uuid"})", "0123456789abcdef", JsonStyle::kForPeople),
      "\"30313233-3435-3637-3839-616263646566\"");
  const std::string big = Logical("bytes", "big-decimal");
  EXPECT_EQ(Avro(big, Sized("\xfb") + Long(3), JsonStyle::kForPeople), "\"-0.005\"");
  EXPECT_EQ(Avro(big, Sized("\5") + Long(-2), JsonStyle::kForPeople), "\"500\"");
  EXPECT_EQ(Avro(big, "abc", JsonStyle::kForPeople), "\"YWJj\"");
}

TEST(ProtobufJson, AnUnknownFieldIsNamedAtAnyDepth) {
  const std::string schema =
      "syntax = 'proto3'; message M { N one = 1; repeated N many = 2; map<int32, N> map = 3; } message N { int32 n = "
      "1; }";
  const std::string reason = "the bytes have a field 9, which the message N lacks";
  EXPECT_EQ(Proto(schema, Nested(1, Number(9, 1))), reason);
  EXPECT_EQ(Proto(schema, Nested(2, "") + Nested(2, Number(9, 1))), reason);
  EXPECT_EQ(Proto(schema, Nested(3, Nested(2, Number(9, 1)))), reason);
  EXPECT_EQ(Proto(schema, Nested(3, Number(9, 1))), "the bytes have a field 9, which the message M.MapEntry lacks");
  EXPECT_EQ(Proto(schema, Nested(1, Nested(1, "x"))), "the field N.n has a value that its type does not allow");
  EXPECT_EQ(Proto(Holding("google/protobuf/timestamp", "google.protobuf.Timestamp"), Nested(1, Number(9, 1))),
            "the bytes have a field 9, which the message google.protobuf.Timestamp lacks");
  for (const std::string& payload : {Nested(1, Number(1, 1)), Number(1, 1)})
    EXPECT_EQ(Proto(Holding("missing", "a.B"), payload), "neither the schema nor its references define the type a.B");
}

TEST(ProtobufJson, FieldsKeepTheOrderOfTheLibrarysPrinter) {
  const std::string schema = R"(syntax = "proto3"; import "google/protobuf/duration.proto";
      message M { oneof o { int32 a = 4; } google.protobuf.Duration b = 3; int32 c = 2; optional int32 d = 1; })";
  EXPECT_EQ(Proto(schema, Number(1, 1) + Nested(3, "") + Number(4, 4)), R"({"c":0,"d":1,"b":"0s","a":4})");
}

TEST(ProtobufJson, Proto2LosesNothing) {
  const std::string schema = R"(syntax = "proto2"; package p;
      message M { required int32 id = 1; optional group G = 2 { optional string s = 3; }
                  optional E e = 4; extensions 10 to 20; }
      enum E { A = 1; } extend M { repeated int64 more = 10; })";
  EXPECT_EQ(Proto(schema, Number(1, 7) + "\x13" + Nested(3, "x") + "\x14" + Number(10, 5)),
            R"({"id":7,"g":{"s":"x"},"e":"A","[p.more]":["5"]})");
  EXPECT_EQ(Proto(schema, ""), "the bytes lack the required field p.M.id");
  EXPECT_EQ(Proto(schema, Number(1, 7) + Number(4, 2)), "the field p.M.e has a value that its type does not allow");
  EXPECT_EQ(Proto(schema, Number(1, 7) + "\x13" + Nested(3, "K\xf6ln") + "\x14"), "a string in it is not UTF-8");
}

TEST(ProtobufJson, OnlyTheContentOfAnUnknownAnyStaysBytes) {
  const auto any = [](const std::string& type, const std::string& bytes) {
    return Proto(Holding("google/protobuf/any", "google.protobuf.Any"),
                 Nested(1, Nested(1, "t/" + type) + Nested(2, bytes)));
  };
  EXPECT_EQ(any("N", Number(1, 2)), R"({"f":{"@type":"t/N","n":2}})");
  EXPECT_EQ(any("M", ""), R"({"f":{"@type":"t/M"}})");
  EXPECT_EQ(any("google.protobuf.Duration", Number(1, 2)),
            R"({"f":{"@type":"t/google.protobuf.Duration","value":"2s"}})");
  EXPECT_EQ(any("google.type.Decimal", Nested(1, "1.5")), R"({"f":{"@type":"t/google.type.Decimal","value":"1.5"}})");
  EXPECT_EQ(
      any("Other", Number(1, 1)),
      R"({"f":{"@type":"t/Other","@bytes":"CAE=","@error":"neither the schema nor its references define this type"}})");
  EXPECT_EQ(any("N", Number(2, 1)),
            R"({"f":{"@type":"t/N","@bytes":"EAE=","@error":"the bytes have a field 2, which the message N lacks"}})");
}

TEST(ProtobufJson, AValueWithoutAStandardFormShowsItsFields) {
  EXPECT_EQ(
      Proto(Holding("google/protobuf/timestamp", "google.protobuf.Timestamp"), Nested(1, Number(1, 1700000000000))),
      R"({"f":{"seconds":"1700000000000","nanos":0}})");
  EXPECT_EQ(Proto(Holding("google/protobuf/field_mask", "google.protobuf.FieldMask"), Nested(1, Nested(1, "aB"))),
            R"({"f":{"paths":["aB"]}})");
  EXPECT_EQ(Proto("syntax = 'proto3'; package google.protobuf; message Any { int32 n = 1; }", Number(1, 1)),
            R"({"n":1})");
}

TEST(ProtobufJson, ConfluentsDecimalIsTextForPeople) {
  const std::string payload = Nested(1, Nested(1, "\x04\xe2") + Number(3, 2));
  for (const char* const file : {"confluent/type/decimal", "confluent/types/decimal"}) {
    const std::string schema = Holding(file, "confluent.type.Decimal");
    EXPECT_EQ(Proto(schema, payload, JsonStyle::kForPeople), R"({"f":"12.50"})");
    EXPECT_EQ(Proto(schema, payload), R"({"f":{"value":"BOI=","precision":0,"scale":2}})");
  }
}

TEST(ProtobufJson, AMessageAfterAMapIsFoundByEitherNumbering) {
  const auto nested = [](const std::string& map, int index, const std::string& bytes) {
    const std::string text =
        "syntax = 'proto3'; message M { " + map + " message A { int32 a = 1; } message B { int32 b = 2; } }";
    return Decoded({"PROTOBUF", {{"schema", text}}}, Long(2) + Long(0) + Long(index) + bytes, JsonStyle::kForScripts);
  };
  const std::string map = "map<int32, int32> m = 1;";
  EXPECT_EQ(nested(map, 0, Number(1, 5)), R"({"a":5})");
  EXPECT_EQ(nested(map, 1, Number(1, 5)), R"({"a":5})");
  EXPECT_EQ(nested(map, 1, Number(2, 5)), R"({"b":5})");
  EXPECT_EQ(nested(map, 2, Number(2, 5)), R"({"b":5})");
  EXPECT_TRUE(nested(map, 1, "").starts_with("the bytes may be a message M.B or M.A,"));
  EXPECT_EQ(nested("repeated MEntry m = 1; message MEntry { option map_entry = true; int32 key = 1; int32 value = 2; }",
                   1, ""),
            R"({"a":0})");
}

TEST(ProtobufJson, AnEditionIsNamedAsTheReason) {
  EXPECT_EQ(Proto("// new\nedition = '2023'; message M {}", ""),
            "the Protobuf schema uses an edition, and only proto2 and proto3 are supported");
}

}  // namespace
}  // namespace synod::schemas
