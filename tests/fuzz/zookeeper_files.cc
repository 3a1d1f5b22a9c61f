// ZooKeeper's snapshots and transaction logs. The first byte says which form the rest has.
//   snapshot: 0 the body alone, which has no checksum; 1 a file; 2 a .gz file; 3 a .snappy file
//   log:      0 a file; 1 payloads, each behind its length, which get the right checksums
#include "tests/support/zookeeper_files.h"

#include <string>
#include <utility>
#include <vector>

#include "coordinator/base/check.h"
#include "coordinator/migration/zkdata/compression.h"
#include "coordinator/migration/zkdata/replay.h"
#include "coordinator/migration/zkdata/txn_log.h"
#include "tests/fuzz/targets.h"

namespace synod::fuzz {
namespace {

namespace zk = zkdata::sample;

// Reading computes the digest afresh, so this also checks the incremental one.
void CheckImageSurvivesASnapshot(const zkdata::Image& image) {
  if (!image.CheckSettled().ok()) return;
  const std::string bytes = zk::Snapshot(image);
  const auto again = zkdata::ReadSnapshotFile(zk::SourceOf(bytes));
  SYNOD_CHECK(again.ok()) << again.status().ToString();
  const zkdata::Changes changes = zkdata::Difference(image, again->image);
  SYNOD_CHECK(changes.paths.empty() && changes.sessions.empty() && image.digest() == again->image.digest());
}

std::vector<std::string> ZooKeeperHistory() {
  using zkdata::JuteWriter;
  const access::Acl acl = {{1, "ip", "::1"}};
  std::vector<std::string> payloads;
  for (const zk::Body& body :
       {zk::OpenSession(), zk::Multi({zk::Create("/a", 1), zk::Create("/a/e", 1, true), zk::SetData("/a", 1)}),
        zk::Body{19, JuteWriter().Text("/c").Text("").Acl(acl).Int(2)},
        zk::Body{21, JuteWriter().Text("/t").Int(-1).Acl(acl).Int(3).Long(500)},
        zk::Body{7, JuteWriter().Text("/a").Acl(acl).Int(1)}, zk::Delete("/c"),
        zk::Multi({zk::Delete("/t"), zk::Error()}), zk::Body{-11, JuteWriter().Int(1).Text("/a/e")}}) {
    payloads.push_back(zk::Payload(static_cast<int64_t>(payloads.size() + 1), body));
  }
  return payloads;
}

}  // namespace

void RunZooKeeperSnapshot(const Target&, std::string_view input) {
  if (input.empty()) return;
  const int form = input[0] & 3;
  input.remove_prefix(1);
  if (form == 0) {
    auto image = zkdata::ReadSnapshotBody([&input](char* buffer, size_t size) {
      if (size > input.size()) return absl::DataLossError("the end");
      input.remove_prefix(input.copy(buffer, size));
      return absl::OkStatus();
    });
    if (!image.ok()) return;
    image->DropOrphans(nullptr);
    return CheckImageSurvivesASnapshot(*image);
  }
  zkdata::JuteReader::Source source = zk::SourceOf(input, 100);
  if (form > 1) source = form == 2 ? zkdata::FromGzip(std::move(source)) : zkdata::FromSnappy(std::move(source));
  const absl::Status status = zkdata::ReadSnapshotFile(std::move(source)).status();
  SYNOD_CHECK(status.ok() || (absl::IsDataLoss(status) && status.message().find("offset ") == 0)) << status.ToString();
}

std::vector<Seed> ZooKeeperSnapshotSeeds() {
  zkdata::Image image = zk::NewTree();
  std::vector<std::string> payloads = ZooKeeperHistory();
  payloads.resize(5);
  for (const std::string& payload : payloads) image.Apply(zkdata::ParseTxn(payload).value(), nullptr);
  const std::string file = zk::Snapshot(image);
  return {{"body", '\0' + file.substr(16)},
          {"plain", '\1' + file},
          {"gzip", '\2' + zk::Gzip(file)},
          {"snappy", '\3' + zk::Snappy(file)}};
}

void RunZooKeeperLog(const Target&, std::string_view input) {
  if (input.empty()) return;
  std::string log(input.substr(1));
  if ((input[0] & 1) != 0) {
    log = zk::LogHeader();
    for (zkdata::JuteReader in(input.substr(1)); !in.Peek(1).empty();) log += zk::Record(in.Text());
  }
  // The replay stops at what does not belong to a history. The image takes any transaction in any order.
  zkdata::Replay replay;
  bool replays = true;
  zkdata::Image image = zk::NewTree();
  const auto torn = zkdata::ReadTxnLog(zk::SourceOf(log, 100), [&](const zkdata::LogRecord& record) {
    replays = replays && replay.Add("log", record).ok();
    if (auto txn = zkdata::ParseTxn(record.payload); txn.ok()) image.Apply(*std::move(txn), nullptr);
    return absl::OkStatus();
  });
  SYNOD_CHECK(torn.ok() || torn.status().message().find("offset ") == 0) << torn.status().ToString();
  image.DropOrphans(nullptr);
  CheckImageSurvivesASnapshot(image);
  if (!replays) return;
  const auto loaded = std::move(replay).Finish();
  SYNOD_CHECK(!loaded.ok() || loaded->image.CheckSettled().ok());
}

std::vector<Seed> ZooKeeperLogSeeds() {
  std::string file = zk::LogHeader();
  zkdata::JuteWriter payloads;
  for (const std::string& payload : ZooKeeperHistory()) {
    file += zk::Record(payload);
    payloads.Text(payload);
  }
  payloads.Text(zk::Payload(0x100000001, zk::OpenSession(), 7));
  return {{"file", '\0' + file + std::string(40, '\0')}, {"payloads", '\1' + payloads.bytes()}};
}

}  // namespace synod::fuzz
