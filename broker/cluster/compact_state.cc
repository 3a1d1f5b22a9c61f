#include "broker/cluster/compact_state.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <string>

namespace synod::broker::cluster {
namespace {

// Each method consumes what it matches.
class StateScanner {
 public:
  explicit StateScanner(std::string_view data) : rest_(data) {}

  bool Literal(std::string_view text) {
    if (!rest_.starts_with(text)) return false;
    rest_.remove_prefix(text.size());
    return true;
  }
  // Not negative, and without the leading zeros that JSON forbids.
  template <typename Integer>
  bool Number(Integer* out) {
    const auto [end, error] = std::from_chars(rest_.data(), rest_.data() + rest_.size(), *out);
    const auto digits = static_cast<size_t>(end - rest_.data());
    if (error != std::errc() || rest_.front() == '-' || (rest_.front() == '0' && digits > 1)) return false;
    rest_.remove_prefix(digits);
    return true;
  }
  template <typename Id>
  bool Identifier(Id* out) {
    int32_t number = 0;
    if (!Number(&number)) return false;
    *out = Id(number);
    return true;
  }
  // Up to the closing quote.
  bool String(std::string* out) {
    *out = rest_.substr(0, rest_.find('"'));
    rest_.remove_prefix(out->size());
    return NeedsNoEscapes(*out);
  }
  bool OnlySpacesFollow() const { return rest_.find_first_not_of(' ') == std::string_view::npos; }

 private:
  std::string_view rest_;
};

}  // namespace

bool NeedsNoEscapes(std::string_view text) {
  return std::all_of(text.begin(), text.end(), [](char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; });
}

std::optional<PartitionState> ParseCompactState(std::string_view data) {
  StateScanner in(data);
  PartitionState state;
  if (!(in.Literal(R"({"version":1,"leader":)") && in.Identifier(&state.leader) && in.Literal(R"(,"leader_epoch":)") &&
        in.Identifier(&state.leader_epoch) && in.Literal(R"(,"controller_epoch":)") &&
        in.Number(&state.controller_epoch) && in.Literal(R"(,"isr":[)"))) {
    return std::nullopt;
  }
  BrokerId id;
  do {
    if (!in.Identifier(&id) || Contains(state.isr, id)) return std::nullopt;
    state.isr.push_back(id);
  } while (in.Literal(","));
  if (!in.Literal(R"(],"registrations":{)")) return std::nullopt;
  do {
    if (!in.Literal("\"") || !in.Identifier(&id)) return std::nullopt;
    Registration& registration = state.registrations[id];
    if (!(in.Literal(R"(":{"czxid":)") && in.Number(&registration.czxid) && in.Literal(R"(,"log_dir_id":")") &&
          in.String(&registration.log_dir_id) && in.Literal("\"}"))) {
      return std::nullopt;
    }
  } while (in.Literal(","));
  if (!in.Literal("}") || (in.Literal(R"(,"unclean_epoch":)") && !in.Identifier(&state.unclean_epoch)))
    return std::nullopt;
  if (in.Literal(R"(,"history":)") && !in.Number(&state.history)) return std::nullopt;
  if (in.Literal(R"(,"alone_epoch":)") && !(in.Identifier(&state.alone_at.epoch) && in.Literal(R"(,"alone_offset":)") &&
                                            in.Number(&state.alone_at.offset))) {
    return std::nullopt;
  }
  if (in.Literal(R"(,"start_offset":)")) {
    AgreedStart& start = state.start.emplace();
    if (!in.Number(&start.offset) || !in.Literal(R"(,"deleted_offset":)") || !in.Number(&start.deleted) ||
        start.deleted > start.offset) {
      return std::nullopt;
    }
    if (in.Literal(R"(,"handover":[)")) {
      if (!in.Identifier(&state.successor)) return std::nullopt;
      state.successor_is_ready = in.Literal(",1]");
      if (!state.successor_is_ready && !in.Literal(",0]")) return std::nullopt;
    }
  }
  if (!in.Literal("}") || !in.OnlySpacesFollow()) return std::nullopt;
  return state;
}

}  // namespace synod::broker::cluster
