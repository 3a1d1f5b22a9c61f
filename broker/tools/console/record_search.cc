#include "broker/tools/console/record_search.h"

#include <utility>

#include "broker/tools/console/record_json.h"

namespace synod::console::topics {
namespace {

// Enough for the decoder to see that a field is too large.
constexpr size_t kKeptForDecoder = schemas::kMaxPayloadBytes + 64;

}  // namespace

RecordSearch::RecordSearch(const kafka::RecordFilter& filter, schemas::RecordDecoder* decoder)
    : decoder_(decoder), headers_({{}, {}, filter.header, filter.exact}) {
  if (filter.key) conditions_[kafka::kKeyField].matcher.emplace(kafka::RecordFilter{filter.key, {}, {}, filter.exact});
  if (filter.value)
    conditions_[kafka::kValueField].matcher.emplace(kafka::RecordFilter{{}, filter.value, {}, filter.exact});
}

void RecordSearch::Add(size_t field, int64_t size, std::string_view piece) {
  if (field >= conditions_.size()) return headers_.Add(field, size, piece);
  auto& [matcher, bytes] = conditions_[field];
  if (!matcher) return;
  matcher->Add(field, size, piece);
  if (decoder_ != nullptr) bytes.append(piece.substr(0, kKeptForDecoder - bytes.size()));
}

bool RecordSearch::Matches(const Record& record) {
  bool matches = headers_.Finish(), undecoded = false;
  for (const size_t field : {kafka::kKeyField, kafka::kValueField}) {
    auto& [matcher, bytes] = conditions_[field];
    if (!matcher) continue;
    bool found = matcher->Finish();
    const std::optional<Excerpt>& excerpt = field == kafka::kKeyField ? record.key : record.value;
    const auto framed =
        matches && excerpt ? FramingOf(record, field, decoder_ != nullptr ? bytes : excerpt->bytes) : std::nullopt;
    bytes.clear();
    if (framed) {
      const absl::StatusOr<std::string> json =
          decoder_ != nullptr ? decoder_->ToJson(*framed) : absl::StatusOr<std::string>();
      undecoded = undecoded || !json.ok();
      if (json.ok()) {
        matcher->Add(field, std::ssize(*json), *json);
        found = matcher->Finish();
      }
    }
    matches = matches && found;
  }
  undecoded_ += undecoded ? 1 : 0;
  return matches;
}

}  // namespace synod::console::topics
