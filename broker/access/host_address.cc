#include "broker/access/host_address.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "coordinator/base/absl_view.h"

namespace synod::broker::access {
namespace {

using Numbers = std::vector<uint32_t>;

constexpr size_t kGroupBits = 16;

// Appends the numbers between the separators.
bool ParseNumbers(std::string_view text, char separator, int base, uint32_t max, Numbers* out) {
  const char* const end = text.data() + text.size();
  for (const char* at = text.data();; ++at) {
    uint32_t number = 0;
    const auto [next, error] = std::from_chars(at, end, number, base);
    if (error != std::errc() || number > max) return false;
    out->push_back(number);
    at = next;
    if (at == end || *at != separator) return at == end;
  }
}

// An IPv4 address as two groups of 16 bits.
bool ParseDotted(std::string_view text, Numbers* groups) {
  Numbers bytes;
  if (!ParseNumbers(text, '.', 10, 0xff, &bytes) || bytes.size() != 4) return false;
  groups->insert(groups->end(), {bytes[0] << 8 | bytes[1], bytes[2] << 8 | bytes[3]});
  return true;
}

// Groups without "::"; the last two may be written as an IPv4 address.
bool ParseGroups(std::string_view text, Numbers* groups) {
  if (text.find('.') == std::string_view::npos) return text.empty() || ParseNumbers(text, ':', 16, 0xffff, groups);
  const size_t colon = text.rfind(':');
  if (colon == std::string_view::npos) return ParseDotted(text, groups);
  return ParseNumbers(text.substr(0, colon), ':', 16, 0xffff, groups) && ParseDotted(text.substr(colon + 1), groups);
}

std::string Dotted(uint32_t high, uint32_t low) {
  return absl::StrCat(high >> 8, ".", high & 0xff, ".", low >> 8, ".", low & 0xff);
}

// Two groups for an IPv4 address, even if it is written as an IPv6 address, and otherwise eight.
std::optional<Numbers> ParseAddress(std::string_view text) {
  constexpr size_t kGroups = 8;
  Numbers groups;
  if (text.find(':') == std::string_view::npos)
    return ParseDotted(text, &groups) ? std::optional(groups) : std::nullopt;
  text = text.substr(0, text.find('%'));
  const size_t gap = text.find("::");
  if (!ParseGroups(text.substr(0, gap), &groups)) return std::nullopt;
  if (gap != std::string_view::npos) {
    Numbers tail;
    if (!ParseGroups(text.substr(gap + 2), &tail) || groups.size() + tail.size() >= kGroups) return std::nullopt;
    groups.resize(kGroups - tail.size());
    groups.insert(groups.end(), tail.begin(), tail.end());
  }
  if (groups.size() != kGroups) return std::nullopt;
  const bool mapped = std::count(groups.begin(), groups.begin() + 5, 0U) == 5 && groups[5] == 0xffff;
  return mapped ? Numbers{groups[6], groups[7]} : groups;
}

}  // namespace

std::optional<std::string> CanonicalAddress(std::string_view text) {
  const std::optional<Numbers> groups = IsRange(text) ? std::nullopt : ParseAddress(text);
  if (!groups.has_value()) return std::nullopt;
  if (groups->size() == 2) return Dotted(groups->front(), groups->back());
  std::string out;
  for (const uint32_t group : *groups) absl::StrAppend(&out, out.empty() ? "" : ":", absl::Hex(group));
  return out;
}

std::optional<AddressRange> AddressRange::OfAddress(std::string_view text) {
  const std::optional<Numbers> numbers = ParseAddress(text);
  if (!numbers.has_value()) return std::nullopt;
  AddressRange range{.prefix_bits = static_cast<uint8_t>(numbers->size() * kGroupBits), .ipv6 = numbers->size() > 2};
  std::ranges::transform(*numbers, range.groups.begin(), [](uint32_t group) { return static_cast<uint16_t>(group); });
  return range;
}

// Kafka's two parsers differ in what they tolerate. Both refuse a range of IPv4-mapped addresses.
std::optional<AddressRange> AddressRange::Parse(std::string_view text) {
  if (!IsRange(text)) return std::nullopt;
  std::string_view address = text.substr(0, text.find('/')), length = text.substr(address.size() + 1);
  const bool ipv6 = address.find(':') != std::string_view::npos;
  if (ipv6) {
    if (address.starts_with('[') && address.ends_with(']')) address = address.substr(1, address.size() - 2);
    if (length.starts_with('+') || (length.starts_with('-') && length.find_first_not_of('0', 1) == length.npos))
      length.remove_prefix(1);
    if (address.ends_with('%')) return std::nullopt;
    address = address.substr(0, address.find('%'));
    if (address.find(':', address.find('.')) != std::string_view::npos) return std::nullopt;
  } else {
    for (const auto number : absl::StrSplit(Sv(address), '.')) {
      if (number.size() > 3 || length.size() > 2) return std::nullopt;
    }
  }
  std::optional<AddressRange> range = OfAddress(address);
  Numbers bits;
  if (!range.has_value() || range->ipv6 != ipv6 || !ParseNumbers(length, '/', 10, range->prefix_bits, &bits) ||
      bits.size() != 1)
    return std::nullopt;
  range->prefix_bits = static_cast<uint8_t>(bits.front());
  return range;
}

bool AddressRange::Contains(const AddressRange& other) const {
  if (ipv6 != other.ipv6 || prefix_bits > other.prefix_bits) return false;
  const size_t whole = prefix_bits / kGroupBits, rest = prefix_bits % kGroupBits;
  return std::equal(groups.begin(), groups.begin() + whole, other.groups.begin()) &&
         (rest == 0 || (groups[whole] ^ other.groups[whole]) >> (kGroupBits - rest) == 0);
}

}  // namespace synod::broker::access
