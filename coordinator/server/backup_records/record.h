// What a continuous backup records about itself in the ensemble, and when it is overdue (P10). Pure.
// docs/internals/formats/backup_znodes.md has the format.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace synod::backup_records {

// Outside every chroot, where exports and imports do not look.
inline constexpr char kRootPath[] = "/zookeeper/backups";
// For each Subject. No backup adds a record beyond this number, and the servers read no more.
inline constexpr size_t kRecordsMax = 64;
// Of all subjects together. The servers read no more.
inline constexpr size_t kAllRecordsMax = 16 * kRecordsMax;
// Record::Encode stays below it.
inline constexpr size_t kEncodedBytesMax = 8 << 10;

// What the name of a record's znode says. The servers decide by it who may write the record.
struct Subject {
  bool topics = false;  // otherwise the ensemble
  std::string chroot;   // of the brokers; empty without one

  const char* kind() const { return topics ? "topics" : "ensemble"; }
  auto operator<=>(const Subject&) const = default;
};

// "ensemble-1a2b3c4d", "topics%2Fkafka-1a2b3c4d".
std::string NameOf(const Subject& subject, std::string_view store_id);
// How those names begin. So do the names of a chroot such as /kafka-2.
std::string NamePrefix(const Subject& subject);
// nullopt: NameOf returns no such name, or it is longer than 255 bytes.
std::optional<Subject> SubjectOf(std::string_view name);

struct Record {
  std::string store;  // Decode shortens this text and `problem`, and makes them printable
  int64_t every_ms = 0;
  int64_t stored_ms = 0;             // the last success, by the backup's clocks; 0: none
  int64_t highest_ms = 0;            // the highest stored_ms so far (P7)
  int64_t advanced_ms = 0;           // when stored_ms last changed or the record was created, by the leader's clock
  std::string problem;               // of the last attempt; empty if it succeeded
  std::string pruning_problem = {};  // why old backups cannot be deleted

  // An advanced_ms of 0 stands for the time of this write, which Decode takes from `mtime_ms`.
  std::string Encode() const;
  // Any bytes are accepted: what is not understood is ignored, and data without a store is a record that is overdue.
  static Record Decode(std::string_view data, int64_t mtime_ms);

  // The earlier of its two times, so that one clock that is ahead hides nothing.
  int64_t SinceMs() const;
  // A record from the future is overdue too, because the clock that judges it is behind.
  bool IsOverdue(int64_t now_ms) const;
};

// The record after a report. `stored_ms` is 0 if the report has no success; `problem` is nullopt if it has no attempt.
Record Updated(Record record, int64_t stored_ms, const std::optional<std::string>& problem);

struct RecordedBackup {
  std::string name;
  Subject subject;
  Record record;
};

}  // namespace synod::backup_records
