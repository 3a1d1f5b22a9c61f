// The codecs, beside what clients make and what attackers do.
#include "broker/log/compression/compression.h"

#include <gtest/gtest.h>

#include <string>

#include "absl/strings/str_cat.h"
#include "coordinator/base/random.h"
#include "tests/support/hex.h"

namespace synod::broker::log {
namespace {

constexpr Codec kCodecs[] = {Codec::kNone, Codec::kGzip, Codec::kSnappy, Codec::kLz4, Codec::kZstd};

TEST(Compression, EveryCodecGivesBackWhatItTook) {
  std::string text;
  for (int i = 0; i < 30000; ++i) absl::StrAppend(&text, "record ", i % 977, ";");
  for (Codec codec : kCodecs) {
    for (const std::string& in : {std::string(), std::string("x"), text}) {
      std::string out;
      const std::string packed = Compress(codec, in);
      ASSERT_TRUE(Decompress(codec, packed, in.size(), &out).ok()) << CodecName(codec) << " " << in.size();
      EXPECT_EQ(out, in);
      EXPECT_TRUE(codec == Codec::kNone || in.size() < 1000 || packed.size() < in.size() / 3);
    }
  }
}

TEST(Compression, BombsAreRefusedBeforeTheyGoOff) {
  const std::string large(20 << 20, 'a');
  for (Codec codec : kCodecs) {
    std::string out;
    const std::string packed = Compress(codec, large);
    EXPECT_EQ(Decompress(codec, packed, large.size() - 1, &out).code(), absl::StatusCode::kResourceExhausted)
        << CodecName(codec);
    EXPECT_LT(out.capacity(), 3 * large.size());
  }
}

TEST(Compression, BareSnappyBlocksAreRead) {  // as librdkafka sends them
  std::string out;
  // "hello": length 5, then a literal of 5 bytes.
  ASSERT_TRUE(Decompress(Codec::kSnappy, BytesOfHex("051068656c6c6f"), 100, &out).ok());
  EXPECT_EQ(out, "hello");
}

TEST(Compression, DamagedInputIsAnErrorAtMost) {
  Random random(3);
  std::string text;
  for (int i = 0; i < 500; ++i) absl::StrAppend(&text, "record ", i % 77, ";");
  for (Codec codec : kCodecs) {
    const std::string packed = Compress(codec, text);
    for (int round = 0; round < 2000; ++round) {
      std::string bad = packed;
      for (uint64_t n = random.Between(1, 4); n > 0; --n)
        bad[random.Below(bad.size())] = static_cast<char>(random.Next());
      if (random.OneIn(2)) bad.resize(random.Below(bad.size()));
      std::string out;
      Decompress(codec, bad, 1 << 20, &out).IgnoreError();
      ASSERT_LE(out.size(), (1u << 20) + 1);
    }
  }
}

}  // namespace
}  // namespace synod::broker::log
