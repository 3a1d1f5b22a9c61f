// One read fails, at every place in turn: the log reports it or goes on, and never loses a record (B27).
#include "broker/log/read_error.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "tests/unit/broker/log/log_harness.h"

namespace synod::broker::log {
namespace {

// Several segments, and synced records after the checkpoint.
void FillAndCrash(LogHarness* h) {
  h->settings.segment_bytes = 2000;
  h->Open();
  for (int i = 0; i < 30; ++i) h->Append(MakeBatch(1, std::string(100, 'x'), kNow, From(7, 0, i)));
  ASSERT_TRUE(h->log->CloseCleanly().ok());
  h->Append(MakeBatch(1, "tail", kNow, From(7, 0, 30)));
  h->Sync();
  h->Crash();
}

TEST(ReadError, B27InRecoveryTruncatesNothing) {
  int failed = 0;
  for (uint64_t skip = 0; skip < 12; ++skip) {
    LogHarness h;
    FillAndCrash(&h);
    h.disk.FailRead(skip);
    const absl::Status opened = h.TryOpen();
    h.disk.ClearFaults();
    if (!opened.ok()) {
      ++failed;
      EXPECT_TRUE(IsReadError(opened)) << opened;
      h.Open();
    }
    EXPECT_EQ(h.log->damaged_from(), -1) << skip;
    EXPECT_EQ(h.Ranges(0).size(), 31u) << skip;
  }
  EXPECT_GE(failed, 2);
}

TEST(ReadError, B27InATruncationRemovesNoMoreThanWasAsked) {
  int failed = 0;
  for (uint64_t skip = 0; skip < 6; ++skip) {
    LogHarness h;
    FillAndCrash(&h);
    h.Open();
    h.disk.FailRead(skip);
    const absl::Status cut = h.log->TruncateTo(17);
    h.disk.ClearFaults();
    if (!cut.ok()) {
      ++failed;
      if (!IsReadError(cut)) h.Open();
      ASSERT_TRUE(h.log->TruncateTo(17).ok());
    }
    EXPECT_EQ(h.Ranges(0).size(), 17u) << skip;
    EXPECT_TRUE(h.Append(MakeBatch(1, std::string(100, 'x'), kNow, From(7, 0, 16))).duplicate) << skip;
  }
  EXPECT_GE(failed, 2);
}

TEST(ReadError, B27InAFetchOrAnIndexRebuildIsForgotten) {
  int failed = 0;
  for (uint64_t skip = 0; skip < 6; ++skip) {
    LogHarness h;
    FillAndCrash(&h);
    h.Open();
    for (const std::string& path : h.disk.Files(h.path)) {
      if (path.ends_with(".index")) h.disk.Put(path, "");
    }
    h.Ranges(0);  // loads the page cache
    h.disk.FailRead(skip);
    std::string out;
    failed += IsReadError(h.log->Read(5, INT64_MAX, 1 << 20, true, &out).status()) ? 1 : 0;
    h.disk.ClearFaults();
    EXPECT_EQ(h.log->damaged_from(), -1) << skip;
    EXPECT_EQ(h.Ranges(5).size(), 26u) << skip;
  }
  EXPECT_GE(failed, 2);
}

}  // namespace
}  // namespace synod::broker::log
