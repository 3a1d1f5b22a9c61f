// Durations, points in time and sizes on the command lines of all three programs. Each parser accepts what the
// programs and the console print, and returns nullopt for anything else. Configuration files have plain numbers.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/time/time.h"

namespace synod {

// "500ms", "1h30m", "2w3d", "1.5 s" or "3 days". A bare number is in seconds. Never negative or infinite.
std::optional<absl::Duration> ParseDuration(std::string_view text);

// In ms since 1970. An earlier time becomes 0, because Kafka's protocol gives negative times other meanings.
//  - "2026-12-19", "2026-12-19T08:30" or "2026-12-19 08:30:15.250", in UTC unless a zone such as "+01:00" follows.
//  - A Unix time: 13 digits or kcat's "s@N" in ms, or rpk's "@N", which is in seconds if it has at most 10 digits.
//  - Only if `now` is given: "now", "-2h" or "2h ago", and "08:30:15" or "12-19 08:30:15", which mean the latest such
//    time up to `now`.
std::optional<int64_t> ParseMoment(std::string_view text, std::optional<absl::Time> now = std::nullopt);

// In bytes: "4096", "512K", "10GB" or "1.5 GiB". Every unit is a power of 1,024, in either case. A fraction is rounded
// to the nearest byte, but never to 0, which often means "no limit".
std::optional<int64_t> ParseSize(std::string_view text);
// A size, optionally followed by "/s".
std::optional<int64_t> ParseByteRate(std::string_view text);

}  // namespace synod
