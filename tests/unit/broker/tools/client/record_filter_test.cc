#include "broker/tools/client/record_filter.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "coordinator/base/random.h"

namespace synod::kafka {
namespace {

using Field = std::optional<std::string>;

bool FieldMeets(const Field& field, const std::string& wanted, bool exact) {
  return field && (exact ? *field == wanted : field->find(wanted) != std::string::npos);
}

// The definition, on whole fields.
bool RecordMeets(const std::vector<Field>& fields, const RecordFilter& filter) {
  bool header = !filter.header;
  for (size_t name = HeaderNameField(0); filter.header && name < fields.size(); name += 2) {
    const size_t equals = filter.header->find('=');
    header = header || (fields[name] == filter.header->substr(0, equals) &&
                        (equals == std::string::npos ||
                         FieldMeets(fields[name + 1], filter.header->substr(equals + 1), filter.exact)));
  }
  return header && (!filter.key || FieldMeets(fields[kKeyField], *filter.key, filter.exact)) &&
         (!filter.value || FieldMeets(fields[kValueField], *filter.value, filter.exact));
}

TEST(RecordMatcher, FindsTheSameRecordsHoweverTheirFieldsAreCut) {
  Random random(1);
  const auto text = [&random](uint64_t max) {
    std::string letters(random.Between(0, max), 'a');
    for (char& letter : letters) letter = static_cast<char>('a' + random.Between(0, 1));
    return letters;
  };
  const auto maybe = [&](const std::string& value) { return random.Between(0, 2) == 0 ? Field() : Field(value); };
  int matches = 0;
  for (int round = 0; round < 2000; ++round) {
    const RecordFilter filter{maybe(text(4)), maybe(text(4)), maybe(text(1) + maybe("=" + text(3)).value_or("")),
                              random.Between(0, 3) == 0};
    RecordMatcher matcher(filter);
    for (int record = 0; record < 20; ++record) {
      std::vector<Field> fields = {maybe(text(8)), maybe(text(8))};
      for (auto count = random.Between(0, 3); count > 0; --count)
        fields.insert(fields.end(), {text(2), maybe(text(5))});
      for (size_t i = 0; i < fields.size(); ++i) {
        for (size_t at = 0, size = 0; fields[i] && (at == 0 || at < fields[i]->size()); at += size) {
          size = random.Between(1, 8);
          matcher.Add(i, std::ssize(*fields[i]), fields[i]->substr(at, size));
        }
      }
      ASSERT_EQ(matcher.Finish(), RecordMeets(fields, filter)) << "round " << round << ", record " << record;
      matches += RecordMeets(fields, filter) ? 1 : 0;
    }
  }
  EXPECT_GT(matches, 2000);
}

// The same for the key, the value and a header's value, in pieces of any size.
void ExpectSearch(const std::string& field, const std::string& wanted, bool exact, bool found) {
  const std::pair<size_t, RecordFilter> searches[] = {{kKeyField, {wanted, {}, {}, exact}},
                                                      {kValueField, {{}, wanted, {}, exact}},
                                                      {HeaderValueField(0), {{}, {}, "h=" + wanted, exact}}};
  for (const auto& [number, filter] : searches) {
    RecordMatcher matcher(filter);
    for (const size_t size : {size_t{1}, size_t{2}, size_t{5}, size_t{13}, field.size()}) {
      if (filter.header) matcher.Add(HeaderNameField(0), 1, "h");
      for (size_t at = 0; at < field.size(); at += size) matcher.Add(number, std::ssize(field), field.substr(at, size));
      EXPECT_EQ(matcher.Finish(), found) << wanted << " in " << field.substr(0, 100) << ", in pieces of " << size;
    }
  }
}

TEST(RecordMatcher, FindsTheTextOfJsonHoweverEitherSideEscapesIt) {
  const std::vector<std::vector<std::string>> spellings = {{"Köln", "K\\u00f6ln", "\\u004b\\u00F6ln"},
                                                           {"5 €", "5 \\u20ac"},
                                                           {"😀", "\\ud83d\\ude00", "\\uD83D\\uDE00"},
                                                           {"a/b", "a\\/b", "a\\u002fb"},
                                                           {"<b>", "\\u003cb\\u003e"},
                                                           {"a\\\"b\\n", "a\\u0022b\\u000a"}};
  for (const auto& same : spellings) {
    for (const std::string& stored : same) {
      for (const std::string& typed : same) {
        ExpectSearch(" \n{\"a\": \"" + stored + "\"}", typed, /*exact=*/false, true);
        ExpectSearch("[\"" + stored + "\"]", typed + "x", /*exact=*/false, false);
        ExpectSearch('"' + stored + '"', '"' + typed + '"', /*exact=*/true, true);
        ExpectSearch('"' + stored + "\" ", '"' + typed + '"', /*exact=*/true, false);
      }
    }
  }
  for (const std::string& prefix : {std::string("\xef\xbb\xbf"), std::string("\0\0\0\0\1", 5)})
    ExpectSearch(prefix + R"(["K\u00f6ln"])", "Köln", /*exact=*/false, true);
  ExpectSearch(R"(["C:\\new"])", R"(C:\new)", /*exact=*/false, true);
  ExpectSearch(R"(["say \"hi\""])", R"(say "hi")", /*exact=*/false, true);
  ExpectSearch("[\"" + std::string((64 << 10) - 6, 'x') + "K\\u00f6ln\"]", "xKöln", /*exact=*/false, true);
}

TEST(RecordMatcher, TakesOnlyEscapesOfJsonForText) {
  ExpectSearch("K\\u00f6ln", "Köln", /*exact=*/false, false);
  ExpectSearch("Köln", "K\\u00f6ln", /*exact=*/false, false);
  ExpectSearch("\n\nplain", "\\n", /*exact=*/false, false);
  ExpectSearch("[\"K\\\\u00f6ln\"]", "Köln", /*exact=*/false, false);
  for (const std::string broken : {"\\ud83d", "\\ude00\\ud83d", "\\u00g6", "\\u-0f6", "\\u00", "\\x", "\\"})
    ExpectSearch("\"\\u00f6" + broken, "\"ö" + broken, /*exact=*/true, true);
}

}  // namespace
}  // namespace synod::kafka
