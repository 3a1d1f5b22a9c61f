#include "tests/unit/broker/protocol/message_table.h"

#include <algorithm>
#include <fstream>
#include <iterator>
#include <map>
#include <regex>
#include <sstream>

#include "coordinator/base/check.h"
#include "tests/support/places.h"

namespace synod::broker::protocol {
namespace {

int NumberOr(const std::string& text, int otherwise) { return text.empty() ? otherwise : std::stoi(text); }

// name, (type | struct), null, tag, versions, default
TableField ParseField(const std::string& text) {
  static const std::regex kField(
      R"re(~?(\w+)(?::(\[\])?(\w+)|(\[\])?)(\?(?:(\d+)\+)?)?(?:#(\d+))?(?:@(\d+)(\+|-(\d+))?)?(?:=([-\w]+))?)re");
  std::smatch part;
  SYNOD_CHECK(std::regex_match(text, part, kField)) << text;
  TableField field;
  field.name = part[1];
  field.type = part[3];
  field.list = part[2].matched || part[4].matched;
  if (part[5].matched) field.null_from = NumberOr(part[6], 0);
  field.tag = NumberOr(part[7], -1);
  field.first = NumberOr(part[8], 0);
  if (part[8].matched && part[9].str() != "+") field.last = NumberOr(part[10], field.first);
  field.default_value = part[11];
  return field;
}

std::vector<TableField> ParseFields(std::vector<std::string>* words) {
  std::vector<TableField> fields;
  while (!words->empty()) {
    const std::string word = words->back();
    words->pop_back();
    if (word == "}") break;
    if (word == "{") {
      fields.back().fields = ParseFields(words);
    } else {
      fields.push_back(ParseField(word));
    }
  }
  return fields;
}

class BodyWriter {
 public:
  BodyWriter(int version, bool flexible, Random* random) : version_(version), flexible_(flexible), random_(random) {}

  void Struct(const std::vector<TableField>& fields, std::string* out) {
    std::map<int, std::string> tagged;
    for (const TableField& field : fields) {
      if (version_ < field.first || version_ > field.last) continue;
      if (field.tag < 0) {
        Value(field, /*present=*/false, out);
      } else if (random_->OneIn(2)) {
        Value(field, /*present=*/true, &tagged[field.tag]);
      }
    }
    if (!flexible_) return;
    Varint(tagged.size(), out);
    for (const auto& [tag, value] : tagged) {
      Varint(static_cast<uint64_t>(tag), out);
      Varint(value.size(), out);
      *out += value;
    }
  }

 private:
  // `present`: neither null nor empty nor 0, as it would not stand there then.
  void Value(const TableField& field, bool present, std::string* out) {
    const bool nullable = version_ >= field.null_from;
    if (nullable && !field.list && !field.fields.empty()) {
      const bool null = random_->OneIn(4);
      out->push_back(static_cast<char>(null ? -1 : 1));
      return null ? void() : Struct(field.fields, out);
    }
    if (nullable && !present && random_->OneIn(4)) return Length(-1, field.list || field.type != "str" ? 4 : 2, out);
    if (!field.list) return field.fields.empty() ? Scalar(field.type, present, out) : Struct(field.fields, out);
    const int64_t count = static_cast<int64_t>(random_->Below(3)) + (present ? 1 : 0);
    Length(count, 4, out);
    for (int64_t i = 0; i < count; ++i)
      field.fields.empty() ? Scalar(field.type, false, out) : Struct(field.fields, out);
  }

  void Scalar(const std::string& type, bool present, std::string* out) {
    static const std::map<std::string, size_t> kWidths = {{"i8", 1},  {"i16", 2}, {"i32", 4},
                                                          {"i64", 8}, {"f64", 8}, {"uuid", 16}};
    if (type == "bool") {
      out->push_back(present || random_->OneIn(2) ? 1 : 0);
    } else if (const auto width = kWidths.find(type); width != kWidths.end()) {
      // Positive, and hardly any default.
      for (size_t i = 0; i < width->second; ++i) out->push_back(static_cast<char>(random_->Between(1, 127)));
    } else {
      const size_t size = random_->OneIn(8) ? 300 : random_->Below(6) + (present ? 1 : 0);
      const std::string text(size, static_cast<char>('a' + random_->Below(26)));
      Length(static_cast<int64_t>(text.size()), type == "str" ? 2 : 4, out);
      *out += text;
    }
  }

  // Of strings, bytes and lists; -1: null. `width`: in versions that are not flexible.
  void Length(int64_t length, int width, std::string* out) {
    if (flexible_) return Varint(static_cast<uint64_t>(length + 1), out);
    for (int shift = 8 * (width - 1); shift >= 0; shift -= 8) out->push_back(static_cast<char>(length >> shift));
  }

  static void Varint(uint64_t value, std::string* out) {
    for (; value > 127; value /= 128) out->push_back(static_cast<char>(value % 128 + 128));
    out->push_back(static_cast<char>(value));
  }

  const int version_;
  const bool flexible_;
  Random* const random_;
};

}  // namespace

std::vector<TableMessage> ReadMessageTable() {
  std::ifstream file(SourcePath("broker/protocol/messages.txt"));
  SYNOD_CHECK(file.good());
  static const std::regex kApi(R"(api (\w+) key=(\d+) versions=(\d+)-(\d+) flexible=(\w+))");
  std::vector<TableMessage> messages;
  std::vector<std::vector<std::string>> words;
  TableMessage api;
  for (std::string line; std::getline(file, line);) {
    const size_t begin = std::min(line.find_first_not_of(' '), line.size());
    line.erase(0, begin);
    std::smatch part;
    if (line.empty() || line[0] == '#') continue;
    if (std::regex_match(line, part, kApi)) {
      const int flexible = part[5].str() == "never" ? 32767 : std::stoi(part[5]);
      api = {part[1], false, std::stoi(part[2]), std::stoi(part[3]), std::stoi(part[4]), flexible, {}};
    } else if (line == "request:" || line == "response:") {
      api.request = line == "request:";
      messages.push_back(api);
      words.emplace_back();
    } else {
      static const std::regex kWord(R"([{}]|[^\s,{}]+)");
      for (auto it = std::sregex_iterator(line.begin(), line.end(), kWord); it != std::sregex_iterator(); ++it)
        words.back().push_back(it->str());
    }
  }
  for (size_t i = 0; i < messages.size(); ++i) {
    std::reverse(words[i].begin(), words[i].end());
    messages[i].fields = ParseFields(&words[i]);
  }
  return messages;
}

std::string RandomBody(const TableMessage& message, int version, Random* random) {
  std::string body;
  BodyWriter(version, version >= message.flexible, random).Struct(message.fields, &body);
  return body;
}

}  // namespace synod::broker::protocol
