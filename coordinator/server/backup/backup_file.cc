#include "coordinator/server/backup/backup_file.h"

#include <openssl/evp.h>

#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/bytes.h"
#include "coordinator/base/check.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/server/backup/frame_file.h"
#include "coordinator/state/statemachine/snapshot_codec.h"
#include "coordinator/state/statemachine/state_machine.h"

namespace synod::backup {

class Sha256 {
 public:
  Sha256() : context_(EVP_MD_CTX_new(), &EVP_MD_CTX_free) {
    SYNOD_CHECK(context_ != nullptr && EVP_DigestInit_ex(context_.get(), EVP_sha256(), nullptr) == 1);
  }
  void Add(std::string_view bytes) { SYNOD_CHECK(EVP_DigestUpdate(context_.get(), bytes.data(), bytes.size()) == 1); }
  std::string Finish() {
    unsigned char digest[EVP_MAX_MD_SIZE];
    unsigned size = 0;
    SYNOD_CHECK(EVP_DigestFinal_ex(context_.get(), digest, &size) == 1);
    return {reinterpret_cast<const char*>(digest), size};
  }

 private:
  const std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> context_;
};

namespace {

constexpr std::string_view kBackupMagic = "SYNODBAK";
constexpr char kHeaderFrame = 'H';
constexpr char kRecordsFrame = 'R';
constexpr char kHashFrame = 'S';
// One large sync at the end would delay the log syncs of a server on the same disk.
constexpr uint64_t kSyncEveryBytes = 4 << 20;

absl::Status InFile(const std::string& path, const absl::Status& status) {
  if (status.ok()) return status;
  return {status.code(), absl::StrCat(path, absl::IsDataLoss(status) ? " is damaged: " : ": ", status.message())};
}

absl::StatusOr<Header> ReadHeaderFrame(FrameReader* reader, Sha256* hash) {
  SYNOD_ASSIGN_OR_RETURN(const Frame frame, reader->Next());
  if (frame.kind != kHeaderFrame) return reader->Damaged("it has no header");
  hash->Add(kBackupMagic);
  hash->Add(frame.bytes);
  absl::StatusOr<Header> header = Header::Decode(frame.payload);
  SYNOD_RETURN_IF_ERROR(InFile(reader->path(), header.status()));
  return header;
}

// Splits chunks into records and checks their order and the zxid.
class RecordSplitter {
 public:
  RecordSplitter(Zxid zxid, interfaces::RecordSink* sink) : zxid_(zxid), sink_(sink) {}

  absl::Status Add(std::string_view records) {
    std::string_view previous = last_key_;
    for (ByteReader in(records); in.remaining() > 0;) {
      const std::string_view key = in.Blob();
      const std::string_view value = in.Blob();
      if (!in.ok() || key <= previous) return absl::DataLossError("a record is malformed or out of order");
      previous = key;
      if (key.size() == 1 && key[0] == statemachine::kCountersKey) {
        SYNOD_ASSIGN_OR_RETURN(const statemachine::Counters counters, statemachine::DecodeCounters(value));
        if (counters.zxid != zxid_) return absl::DataLossError("the zxid of the records differs from the header's");
      }
      if (sink_ != nullptr) SYNOD_RETURN_IF_ERROR(sink_->Add(key, value));
    }
    last_key_ = std::string(previous);
    return absl::OkStatus();
  }

 private:
  const Zxid zxid_;
  interfaces::RecordSink* const sink_;
  std::string last_key_;
};

}  // namespace

absl::StatusOr<Header> ReadHeader(storage::FileSystem* fs, const std::string& path) {
  SYNOD_ASSIGN_OR_RETURN(FrameReader reader, FrameReader::Open(fs, path, kBackupMagic, "a Synod backup"));
  Sha256 hash;
  return ReadHeaderFrame(&reader, &hash);
}

absl::StatusOr<Header> ReadBackup(storage::FileSystem* fs, const std::string& path, interfaces::RecordSink* sink,
                                  const ReadProgress& progress) {
  SYNOD_ASSIGN_OR_RETURN(FrameReader reader, FrameReader::Open(fs, path, kBackupMagic, "a Synod backup"));
  Sha256 hash;
  SYNOD_ASSIGN_OR_RETURN(Header header, ReadHeaderFrame(&reader, &hash));
  RecordSplitter splitter(header.zxid, sink);
  while (true) {
    if (progress && !progress(reader.offset(), reader.size()))
      return absl::CancelledError(absl::StrCat("the reading of ", path, " was interrupted"));
    SYNOD_ASSIGN_OR_RETURN(const Frame frame, reader.Next());
    if (frame.kind == kHashFrame) {
      if (frame.payload != hash.Finish()) return reader.Damaged("its SHA-256 does not match");
      if (!reader.at_end()) return reader.Damaged("there are bytes after its end");
      return header;
    }
    if (frame.kind != kRecordsFrame) return reader.Damaged("it has a frame of an unknown kind");
    hash.Add(frame.bytes);
    SYNOD_RETURN_IF_ERROR(InFile(path, splitter.Add(frame.payload)));
  }
}

absl::StatusOr<Header> LoadBackup(storage::FileSystem* fs, const std::string& path, interfaces::StateMachine* machine,
                                  const ReadProgress& progress) {
  // First, because the records of a newer version would be reported as damage.
  SYNOD_ASSIGN_OR_RETURN(Header header, ReadHeader(fs, path));
  if (header.meta.state_machine_version > machine->version_known()) {
    return absl::FailedPreconditionError(absl::StrCat(path, " has state-machine version ",
                                                      header.meta.state_machine_version, ", and this program supports ",
                                                      machine->version_known(), "; use a newer Synod"));
  }
  std::unique_ptr<interfaces::StateLoader> loader = machine->NewLoader();
  SYNOD_ASSIGN_OR_RETURN(header, ReadBackup(fs, path, loader.get(), progress));
  SYNOD_RETURN_IF_ERROR(InFile(path, loader->Finish(header.meta)));
  machine->Install(std::move(loader), header.meta);
  return header;
}

absl::StatusOr<Header> VerifyBackup(storage::FileSystem* fs, const std::string& path, const ReadProgress& progress) {
  statemachine::StateMachine machine;
  return LoadBackup(fs, path, &machine, progress);
}

BackupWriter::BackupWriter(storage::File* file) : file_(file), hash_(std::make_unique<Sha256>()) {}
BackupWriter::~BackupWriter() = default;

absl::Status BackupWriter::Begin(const Header& header) {
  buffer_ = kBackupMagic;
  return Write(kHeaderFrame, header.Encode());
}

absl::Status BackupWriter::Add(std::string_view records) {
  SYNOD_RETURN_IF_ERROR(Write(kRecordsFrame, records));
  if (size_ - synced_ < kSyncEveryBytes) return absl::OkStatus();
  synced_ = size_;
  return file_->Sync();
}

absl::Status BackupWriter::Finish() {
  SYNOD_RETURN_IF_ERROR(Write(kHashFrame, hash_->Finish()));
  return file_->Sync();
}

absl::Status BackupWriter::Write(char kind, std::string_view payload) {
  AppendFrame(kind, payload, &checksum_, &buffer_);
  if (kind != kHashFrame) hash_->Add(buffer_);
  SYNOD_RETURN_IF_ERROR(file_->WriteAt(size_, buffer_));
  size_ += buffer_.size();
  buffer_.clear();
  return absl::OkStatus();
}

}  // namespace synod::backup
