#include <gtest/gtest.h>

#include <string>

#include "absl/strings/match.h"
#include "coordinator/migration/zkdata/compression.h"
#include "coordinator/migration/zkdata/snapshot.h"
#include "coordinator/migration/zkdata/txn.h"
#include "coordinator/migration/zkdata/txn_log.h"
#include "tests/support/zookeeper_files.h"

namespace synod::zkdata::sample {
namespace {

TEST(ZooKeeperTxn, ReadsTheRecordsOfEveryVersion) {
  const auto parse = [](const Body& body, std::optional<uint64_t> digest = std::nullopt) {
    Txn txn = ParseTxn(Payload(7, body, digest)).value();
    EXPECT_EQ(txn.digest, digest);
    return txn.parts;
  };
  EXPECT_EQ(parse(Create("/a", 3, true), 9).at(0).stored_owner, kSession);
  const TxnPart old = parse({1, JuteWriter().Text("/a").Int(-1).Int(-1).Bool(false)}).at(0);
  EXPECT_TRUE(old.number == -1 && !old.data && old.acl == OpenAcl());
  EXPECT_EQ(parse({19, JuteWriter().Text("/a").Text("").Int(0).Int(1)}).at(0).stored_owner, INT64_MIN);
  EXPECT_EQ(parse({21, JuteWriter().Text("/a").Text("").Int(0).Int(1).Long(5)}).at(0).stored_owner,
            static_cast<int64_t>(0xff00000000000005));
  EXPECT_EQ(parse(SetData("", 1)).at(0).path, "/");
  // A close can have a list, a digest, both or neither. The list of "/abc" is as long as a digest.
  for (const std::optional<uint64_t> digest : {std::optional<uint64_t>(), std::optional<uint64_t>(9)}) {
    EXPECT_TRUE(parse({-11, {}}, digest).at(0).paths.empty());
    EXPECT_EQ(parse({-11, JuteWriter().Int(1).Text("/abc")}, digest).at(0).paths.size(), 1u);
  }
  EXPECT_EQ(parse(Multi({Create("/a", 1), {13, JuteWriter().Text("/a").Int(1)}, Delete("/a")})).size(), 2u);
  EXPECT_TRUE(parse(Multi({Create("/a", 1), Error()}), 9).empty());
}

TEST(ZooKeeperTxn, RefusesMalformedRecords) {
  for (const Body& body :
       {Body{99, {}}, Create("a", 1), Create("/a//b", 1), Create("/a/", 1), Create("/", 1), Delete(""),
        Multi({Multi({})}), Multi({OpenSession()}), Body{14, JuteWriter().Int(1 << 30)}, Body{2, JuteWriter().Int(-2)},
        Body{7, JuteWriter().Text("/a").Int(1 << 30)}, Body{2, JuteWriter().Text("/a").Bool(true)},
        Body{21, JuteWriter().Text("/a").Text("").Int(0).Int(1).Long(0)}}) {
    EXPECT_TRUE(absl::IsDataLoss(ParseTxn(Payload(7, body)).status())) << body.type << body.fields.bytes();
  }
}

TEST(ZooKeeperTxn, FollowsWithinAndAcrossEpochs) {
  EXPECT_TRUE(Follows(0, 1) && Follows(0x100000000, 0x100000001) && Follows(0x100000009, 0x400000001));
  EXPECT_TRUE(Follows(0xffffffff, 0x100000000));  // a standalone server counts on
  EXPECT_FALSE(Follows(1, 1) || Follows(1, 3) || Follows(5, 0x100000002) || Follows(0x200000000, 0x100000001));
}

Image VariedImage(size_t data_bytes) {
  Image image = NewTree();
  image.PutSession(kSession, 4'000);
  image.Put("/a", {std::nullopt, image.Intern({{1, "ip", "::1"}}), 1, 2, 3, 4, 5, kSession, 6, 7, 8});
  image.Put("/b", {.data = std::string(data_bytes, 'x'), .acl = image.Intern({}), .stored_owner = INT64_MIN});
  image.set_zxid(0x200000009);
  return image;
}

bool Same(const Image& a, const Image& b) {
  const Changes changes = Difference(a, b);
  return changes.paths.empty() && changes.sessions.empty() && a.digest() == b.digest();
}

TEST(ZooKeeperSnapshot, ReadsWhatWasWritten) {
  Image image = VariedImage(600'000);
  for (size_t size = 1; size < 30; ++size) image.Put("/b/" + std::string(size, 'n'), image.nodes().at("/"));
  const std::string bytes = Snapshot(image);
  const SnapshotFile file = ReadSnapshotFile(SourceOf(bytes, 1'000)).value();
  EXPECT_TRUE(Same(file.image, image));
  EXPECT_TRUE(file.digest == image.digest() && file.fuzzy_until == image.zxid());

  // On the wire, what follows the body is not the parser's.
  std::string_view rest = std::string_view(bytes).substr(16);
  const ReadExactly read = [&rest](char* buffer, size_t size) {
    if (size > rest.size()) return absl::UnavailableError("closed");
    rest.remove_prefix(rest.copy(buffer, size));
    return absl::OkStatus();
  };
  EXPECT_TRUE(Same(ReadSnapshotBody(read).value(), image));
  EXPECT_EQ(rest.size(), 13u + 33 + 21);
  rest = std::string_view(bytes).substr(16, 100);
  EXPECT_TRUE(absl::IsUnavailable(ReadSnapshotBody(read).status()));
}

TEST(ZooKeeperSnapshot, RefusesEveryCutAndEveryChangedByte) {
  const Image image = VariedImage(3);
  const std::string plain = Snapshot(image);
  for (const std::string& whole : {plain, Gzip(plain), Snappy(plain)}) {
    const auto is_read = [&](std::string_view bytes) {
      JuteReader::Source source = SourceOf(bytes);
      if (whole != plain) source = whole[0] == '\x1f' ? FromGzip(source) : FromSnappy(source);
      const absl::StatusOr<SnapshotFile> file = ReadSnapshotFile(source);
      EXPECT_TRUE(file.ok() ? Same(file->image, image) : absl::StartsWith(file.status().message(), "offset "));
      return file.ok();
    };
    EXPECT_TRUE(is_read(whole));
    EXPECT_FALSE(is_read(whole + "x"));
    for (size_t at = 0; at < whole.size(); ++at) {
      // Older versions end at one of the earlier seals.
      const size_t cut = whole.size() - at;
      EXPECT_EQ(is_read(whole.substr(0, at)), whole == plain && (cut == 21 || cut == 54)) << at;
      std::string changed = whole;
      changed[at] ^= 4;
      EXPECT_TRUE(!is_read(changed) || (whole != plain && at < 16)) << at;
    }
  }
}

// Z1
TEST(ZooKeeperLog, AcceptsOnlyATornTail) {
  const std::string record = Record(Payload(1, Create("/B", 1)));
  const std::string log = LogHeader() + record + record + record;
  const std::string zeros(70'000, '\0');
  size_t records = 0;
  const auto read = [&records](std::string_view bytes) {
    records = 0;
    return ReadTxnLog(SourceOf(bytes), [&records](const LogRecord&) {
      ++records;
      return absl::OkStatus();
    });
  };
  for (size_t at = 0; at <= log.size(); ++at) {
    for (const std::string& tail : {std::string(), zeros}) {
      const absl::StatusOr<std::optional<uint64_t>> torn = read(log.substr(0, at) + tail);
      ASSERT_TRUE(torn.ok()) << at << torn.status();
      if (at < 16) continue;
      EXPECT_EQ(records, (at - 16) / record.size());
      // A record starts with four zeros.
      const size_t start = 16 + records * record.size();
      EXPECT_EQ(*torn, at - start > 4 ? std::optional<uint64_t>(start) : std::nullopt) << at;
    }
    // Damage is refused in the last record too. Bytes 8 to 15 have no meaning.
    if (at == log.size() || (at >= 8 && at < 16)) continue;
    for (const int bit : {1, 16}) {
      std::string changed = log + zeros;
      changed[at] ^= bit;
      EXPECT_TRUE(absl::IsDataLoss(read(changed).status())) << at;
    }
  }
  EXPECT_FALSE(read(log + zeros + record).ok());
  const std::string false_header = JuteWriter().Long(1).Int(1'000).bytes();
  EXPECT_FALSE(read(LogHeader() + false_header + log.substr(28) + zeros).ok());
}

}  // namespace
}  // namespace synod::zkdata::sample
