#include "coordinator/migration/zkdata/replay.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/status_macros.h"

namespace synod::zkdata {

std::string Replay::Place::Text() const {
  return absl::StrCat(file, ": offset ", offset, ": transaction ", ZxidText(zxid));
}

Replay::Replay(SnapshotFile snapshot, std::string file, int64_t zxid, std::set<int64_t> skipped)
    : start_(zxid),
      fuzzy_until_(std::max(zxid, snapshot.fuzzy_until)),
      snapshot_digest_(snapshot.digest),
      snapshot_digest_zxid_(snapshot.digest_zxid),
      unreached_(std::move(skipped)) {
  result_.image = std::move(snapshot.image);
  result_.image.set_zxid(zxid);
  result_.snapshot = std::move(file);
  unreached_.erase(zxid);
}

Replay::Replay() {
  for (const char* path : {"/", "/zookeeper", "/zookeeper/quota"})
    result_.image.Put(path, {.data = "", .acl = result_.image.Intern(OpenAcl())});
  result_.notes.emplace_back(
      "there is no snapshot, so the logs were replayed from an empty tree; that is right only if the server never "
      "wrote one, as with a young ZooKeeper 3.4");
}

absl::Status Replay::Add(const std::string& file, const LogRecord& record) {
  Image& image = result_.image;
  JuteReader header(record.payload);
  header.Take(12);
  // The snapshot's own zxid is replayed too: ZooKeeper 3.4 can have applied only a part of it.
  if (const int64_t zxid = header.Long(); header.ok() && zxid < start_ && checksums_.empty()) return absl::OkStatus();
  SYNOD_ASSIGN_OR_RETURN(Txn txn, ParseTxn(record.payload));
  const int64_t zxid = txn.zxid;
  if (zxid <= image.zxid() && !checksums_.empty()) return CheckRepeat(txn, record.checksum);
  if (zxid != start_ && !Follows(image.zxid(), zxid)) {
    if (result_.snapshot.empty() && checksums_.empty())
      return absl::DataLossError(absl::StrCat("there is no snapshot, and the logs start only at ", ZxidText(zxid)));
    return absl::DataLossError(
        absl::StrCat("transactions are missing between ", ZxidText(image.zxid()), " and ", ZxidText(zxid)));
  }
  if (zxid - 1 != image.zxid()) checksums_.clear();
  checksums_.push_back(record.checksum);
  unreached_.erase(zxid);
  if (zxid != start_) ++result_.replayed;

  const std::optional<uint64_t> digest = txn.digest;
  const bool has_effect = !txn.parts.empty();
  if (!image.Apply(std::move(txn), nullptr)) {
    if (result_.snapshot.empty()) {
      return absl::DataLossError(
          absl::StrCat("there is no snapshot, and transaction ", ZxidText(zxid), " needs znodes from before the logs"));
    }
    // Without digests, this is the only sign of a hole at the end of an epoch.
    if (zxid >> 32 > fuzzy_until_ >> 32 && !first_misfit_) first_misfit_ = {file, record.offset, zxid};
  }
  if (!digest && !has_effect) return absl::OkStatus();
  result_.digest_verified = digest && image.MatchesDigest(*digest);
  if (!digest || result_.digest_verified) {
    wrong_since_.reset();
    return absl::OkStatus();
  }
  if (!wrong_since_ || wrong_since_->zxid <= fuzzy_until_) wrong_since_ = {file, record.offset, zxid};
  if (!first_wrong_ && zxid > fuzzy_until_) first_wrong_ = wrong_since_;
  return absl::OkStatus();
}

// A follower can log a proposal again after it has synchronized, and a request that cannot be parsed is logged as an
// error with the zxid of its predecessor.
absl::Status Replay::CheckRepeat(const Txn& txn, uint32_t checksum) {
  const auto back = static_cast<uint64_t>(result_.image.zxid() - txn.zxid);
  if (back == 0 && txn.parts.empty()) return absl::OkStatus();
  const bool in_snapshot = txn.zxid < start_ && txn.zxid >> 32 == result_.image.zxid() >> 32;
  if (in_snapshot || (back < checksums_.size() && checksums_[checksums_.size() - 1 - back] == checksum)) {
    ++repeats_;
    return absl::OkStatus();
  }
  return absl::DataLossError(absl::StrCat("transaction ", ZxidText(txn.zxid), " comes after ",
                                          ZxidText(result_.image.zxid()), ", so the logs are of different histories"));
}

absl::Status Replay::CheckReach() const {
  const int64_t last = result_.image.zxid();
  if (last < fuzzy_until_) {
    return absl::DataLossError(absl::StrCat(result_.snapshot, " was written while transactions up to ",
                                            ZxidText(fuzzy_until_), " were applied, but the logs end at ",
                                            ZxidText(last)));
  }
  for (const int64_t zxid : unreached_) {
    // The start of an epoch is in no log. Only a later digest shows that nothing is missing before it.
    if (static_cast<uint32_t>(zxid) == 0 && last > zxid && result_.digest_verified) continue;
    return absl::DataLossError(
        absl::StrCat("the logs do not provably lead from ", result_.snapshot, " to ", ZxidText(zxid)));
  }
  return absl::OkStatus();
}

// A record's digest is what the leader predicted before it applied the transaction. The prediction can be wrong while
// other requests are in flight, and is right again afterwards. A tree that is wrong stays wrong, so the last one
// counts.
absl::Status Replay::CheckDigest() {
  constexpr char kRemedy[] =
      " (ZooKeeper sometimes logs a wrong digest: start it, make one write, stop it and try again; add "
      "-Dfile.encoding=UTF-8 if paths are not ASCII)";
  if (wrong_since_) {
    return absl::DataLossError(
        absl::StrCat(wrong_since_->Text(), ": from here on the tree does not match ZooKeeper's digest", kRemedy));
  }
  if (!result_.digest_verified && snapshot_digest_ && result_.image.zxid() == fuzzy_until_) {
    result_.digest_verified = result_.image.MatchesDigest(*snapshot_digest_);
    if (!result_.digest_verified && snapshot_digest_zxid_ == fuzzy_until_) {
      return absl::DataLossError(
          absl::StrCat(result_.snapshot, ": the tree does not match the digest at the end of the file", kRemedy));
    }
  }
  if (first_wrong_) {
    result_.notes.push_back(
        absl::StrCat(first_wrong_->Text(), " has a digest that differs from the tree's; ",
                     result_.digest_verified ? "the last digest matches" : "the last transactions have no digest"));
  }
  if (first_misfit_ && !result_.digest_verified) {
    return absl::DataLossError(
        absl::StrCat(first_misfit_->Text(), " does not fit the tree, so transactions are missing before it"));
  }
  return absl::OkStatus();
}

void Replay::DropOrphans() {
  constexpr size_t kMaxNamed = 10;
  const std::vector<std::string> orphans = result_.image.DropOrphans(nullptr);
  if (orphans.empty()) return;
  std::string note = absl::StrCat(
      "ephemeral znodes whose sessions no longer exist were left out, as ZooKeeper deletes "
      "them when it starts (",
      orphans.size(), "):");
  for (size_t i = 0; i < std::min(orphans.size(), kMaxNamed); ++i) absl::StrAppend(&note, " ", Printable(orphans[i]));
  if (orphans.size() > kMaxNamed) note += " ...";
  result_.notes.push_back(std::move(note));
}

absl::StatusOr<LoadedDirectory> Replay::Finish() && {
  SYNOD_RETURN_IF_ERROR(CheckReach());
  SYNOD_RETURN_IF_ERROR(CheckDigest());
  if (repeats_ > 0) result_.notes.push_back(absl::StrCat("records that were logged twice were skipped: ", repeats_));
  DropOrphans();
  if (const absl::Status settled = result_.image.CheckSettled(); !settled.ok())
    return absl::DataLossError(absl::StrCat(result_.snapshot, result_.snapshot.empty() ? "" : ": ", settled.message()));
  return std::move(result_);
}

}  // namespace synod::zkdata
