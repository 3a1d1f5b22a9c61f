#include "coordinator/server/backup/header.h"

#include "absl/strings/str_cat.h"
#include "coordinator/base/bytes.h"
#include "coordinator/base/status_macros.h"

namespace synod::backup {
namespace {

constexpr uint8_t kBackupVersion = 1;

}  // namespace

std::string Header::Encode() const {
  ByteWriter out;
  out.U8(kBackupVersion);
  out.U64(ensemble.value());
  out.U64(lineage.value());
  out.SignedVarint(zxid.value());
  out.SignedVarint(time_ms);
  out.Bool(local);
  out.Varint(znodes);
  out.Blob(server_version);
  out.Blob(meta.Encode());
  return out.Take();
}

absl::StatusOr<Header> Header::Decode(std::string_view bytes) {
  ByteReader in(bytes);
  if (const int version = in.U8(); version != kBackupVersion)
    return absl::UnimplementedError(absl::StrCat("backup format version ", version, " needs a newer Synod"));
  Header header;
  header.ensemble = EnsembleId(in.U64());
  header.lineage = EnsembleId(in.U64());
  header.zxid = Zxid(in.SignedVarint());
  header.time_ms = in.SignedVarint();
  header.local = in.Bool();
  header.znodes = in.Varint();
  header.server_version = in.Blob();
  const std::string_view meta = in.Blob();
  SYNOD_RETURN_IF_ERROR(in.Finish("backup header"));
  SYNOD_ASSIGN_OR_RETURN(header.meta, interfaces::SnapshotMeta::Decode(meta));
  return header;
}

}  // namespace synod::backup
