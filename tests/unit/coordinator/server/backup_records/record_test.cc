// P10: a continuous backup that has stopped is noticed.
#include "coordinator/server/backup_records/record.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <string>

#include "coordinator/base/printable.h"
#include "coordinator/server/backup_records/verdict.h"

namespace synod::backup_records {
namespace {

constexpr int64_t kMinute = 60'000;
constexpr int64_t kYear = 365 * 24 * 60 * kMinute;
constexpr int64_t kStart = 50 * kYear;

// As the ensemble has the record after a report that the leader dates `mtime_ms`.
Record Reported(const Record& before, int64_t stored_ms, const std::optional<std::string>& problem, int64_t mtime_ms) {
  return Record::Decode(Updated(before, stored_ms, problem).Encode(), mtime_ms);
}

Record Fresh() { return {.store = "s3://b/p", .every_ms = kMinute}; }

TEST(BackupRecord, IsOverdueAfterTwoIntervalsAndThreeMinutes) {
  const Record record = Reported(Fresh(), kStart, "", kStart);
  EXPECT_FALSE(record.IsOverdue(kStart + 5 * kMinute));
  EXPECT_TRUE(record.IsOverdue(kStart + 5 * kMinute + 1));
  EXPECT_FALSE(Reported(record, kStart + 9 * kMinute, "", kStart + 9 * kMinute).IsOverdue(kStart + 10 * kMinute));
}

TEST(BackupRecord, FailuresAndRestartsPostponeNothing) {
  for (const int64_t stored_ms : {int64_t{0}, kStart, kStart + kYear}) {
    Record record = Reported(Fresh(), stored_ms, std::nullopt, kStart);
    EXPECT_FALSE(record.IsOverdue(kStart + kMinute));
    record = Reported(record, 0, "full", kStart + 4 * kMinute);
    record = Reported(record, 0, std::nullopt, kStart + 6 * kMinute);
    EXPECT_TRUE(record.IsOverdue(kStart + 6 * kMinute)) << stored_ms;
    EXPECT_EQ(record.stored_ms, stored_ms);
    EXPECT_EQ(record.problem, "full");
  }
}

TEST(BackupRecord, ASuccessThatDoesNotAdvancePostponesNothing) {
  for (const int64_t stored_ms : {kStart, kStart + kYear}) {
    const Record first = Reported(Fresh(), stored_ms, "", kStart);
    EXPECT_TRUE(Reported(first, stored_ms, "", kStart + 6 * kMinute).IsOverdue(kStart + 6 * kMinute)) << stored_ms;
  }
}

TEST(BackupRecord, OneWrongClockHidesNoStop) {
  const int64_t later = kStart + 6 * kMinute;
  for (const int64_t error : {kYear, -kYear}) {
    EXPECT_TRUE(Reported(Fresh(), kStart + error, "", kStart).IsOverdue(later)) << "the backup's " << error;
    EXPECT_TRUE(Reported(Fresh(), kStart, "", kStart + error).IsOverdue(later)) << "the leader's " << error;
    EXPECT_TRUE(Reported(Fresh(), kStart, "", kStart).IsOverdue(later + error)) << "the judge's " << error;
    EXPECT_TRUE(Reported(Fresh(), kStart, "", kStart + error).IsOverdue(later + error)) << "one server's " << error;
  }
}

TEST(BackupRecord, RecoversFromAClockThatWasAheadAndKeepsTheHighestSuccess) {
  const Record ahead = Reported(Fresh(), kStart + kYear, "", kStart);
  const Record record = Reported(ahead, kStart + 9 * kMinute, "", kStart + 9 * kMinute);
  EXPECT_FALSE(record.IsOverdue(kStart + 10 * kMinute));
  EXPECT_EQ(record.highest_ms, kStart + kYear);
}

TEST(BackupRecord, TextIsBoundedAndPrintable) {
  Record record = Fresh();
  record.store = "a\nstored_ms=7\x1b[2J\xff" + std::string(9000, '\x01');
  record.problem = std::string(9000, '\n');
  EXPECT_LT(record.Encode().size(), 4096u);
  const Record read = Record::Decode(record.Encode(), kStart);
  EXPECT_EQ(read.stored_ms, 0);
  EXPECT_EQ(read.every_ms, kMinute);
  EXPECT_EQ(read.store, Printable(read.store));
  EXPECT_EQ(Record::Decode("store=\x1b\xff\nlater=1", kStart).store, "\\x1b\\xff");
}

TEST(BackupRecord, MalformedDataIsOverdue) {
  EXPECT_TRUE(Record::Decode("{", kStart).IsOverdue(kStart));
  EXPECT_TRUE(Record::Decode("store=a\nevery_ms=9223372036854775807", kStart).IsOverdue(kStart + 4 * kMinute));
}

TEST(BackupRecord, ItsNameTellsItsKindAndChroot) {
  for (const std::string chroot : {"", "/kafka", "/a/b-c", "/a%2Fb", "/%25"}) {
    const std::optional<Subject> subject = SubjectOf(NameOf({true, chroot}, "s3://b"));
    ASSERT_TRUE(subject.has_value()) << chroot;
    EXPECT_TRUE(subject->topics);
    EXPECT_EQ(subject->chroot, chroot);
  }
  EXPECT_FALSE(SubjectOf(NameOf({}, "s3://b")).value().topics);
  EXPECT_NE(NameOf({}, "s3://b"), NameOf({}, "s3://c"));
  for (const char* name : {"", "topics", "topics-1234567", "topics-1234567g", "topicsx-12345678", "topics%-12345678",
                           "topics%2F-12345678", "topics%2F..-12345678", "ensemble%2Fa-12345678", "other-12345678"})
    EXPECT_FALSE(SubjectOf(name).has_value()) << name;
}

TEST(BackupWarning, NamesTheOldestAndQuotesNoError) {
  RecordedBackups recorded;
  recorded.backups = {{"e", {}, Reported(Fresh(), kStart + kMinute, "", kStart + kMinute)},
                      {"t", {true, "/kafka"}, Reported(Fresh(), 0, "private", kStart)}};
  EXPECT_EQ(WarningOf(recorded, kStart + kMinute).summary, "");
  EXPECT_EQ(WarningOf(recorded, kStart + 10 * kMinute).summary,
            "The backup of the topics under /kafka to s3://b/p has not succeeded since it began 10 minutes ago, and "
            "its last attempt failed. In all, 2 backups are overdue.");
  recorded.unread = 1;
  EXPECT_EQ(WarningOf(recorded, kStart + kMinute).summary,
            "More than 64 backups are recorded, so not all are checked.");
}

}  // namespace
}  // namespace synod::backup_records
