#include "coordinator/migration/zkdata/txn.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/migration/zkdata/image.h"
#include "coordinator/migration/zkdata/jute.h"

namespace synod::zkdata {
namespace {

enum class TxnType : int32_t {
  kCloseSession = -11,
  kCreateSession = -10,
  kError = -1,
  kCreate = 1,
  kDelete = 2,
  kSetData = 5,
  kSetAcl = 7,
  kCheck = 13,
  kMulti = 14,
  kCreate2 = 15,
  kReconfig = 16,
  kCreateContainer = 19,
  kDeleteContainer = 20,
  kCreateTtl = 21,
};

constexpr size_t kTxnDigestBytes = 12;

std::string PathBelowRoot(JuteReader& in) {
  std::string path = in.Path();
  if (path == "/") in.Fail("the root is created or deleted");
  return path;
}

TxnPart ParseCreate(TxnType type, int64_t session, JuteReader& in) {
  TxnPart part;
  part.path = PathBelowRoot(in);
  part.data = in.Buffer();
  part.acl = in.Acl();
  if ((type == TxnType::kCreate || type == TxnType::kCreate2) && in.Bool()) part.stored_owner = session;
  // ZooKeeper 3.3 did not log the parent's cversion.
  part.number = type == TxnType::kCreate && in.Peek(1).empty() ? -1 : in.Int();
  if (type == TxnType::kCreateContainer) part.stored_owner = StoredOwner({.kind = Lifetime::Kind::kContainer});
  if (type == TxnType::kCreateTtl) {
    const int64_t ttl_ms = in.Long();
    if (ttl_ms <= 0 || ttl_ms >> 40 != 0) in.Fail(absl::StrCat("impossible TTL ", ttl_ms));
    part.stored_owner = StoredOwner({.kind = Lifetime::Kind::kTtl, .ttl_ms = static_cast<uint64_t>(ttl_ms)});
  }
  return part;
}

std::vector<std::string> ParseClosedPaths(JuteReader& in) {
  // The list is optional, and so is the digest behind it. Two paths do not fit into the 12 bytes of a digest.
  const std::string_view rest = in.Peek(kTxnDigestBytes + 1);
  if (rest.empty() || (rest.size() == kTxnDigestBytes && JuteReader(rest).Int() >= 2)) return {};
  std::vector<std::string> paths;
  for (int32_t count = in.Length(); count > 0 && in.ok(); --count) paths.push_back(PathBelowRoot(in));
  return paths;
}

// Any body but that of a multi.
void ParseBody(TxnType type, JuteReader& in, Txn* txn) {
  TxnPart part;
  switch (type) {
    case TxnType::kCreate:
    case TxnType::kCreate2:
    case TxnType::kCreateContainer:
    case TxnType::kCreateTtl:
      part = ParseCreate(type, txn->session, in);
      break;
    case TxnType::kDelete:
    case TxnType::kDeleteContainer:
      part.kind = TxnPart::Kind::kDelete;
      part.path = PathBelowRoot(in);
      break;
    case TxnType::kSetData:
    case TxnType::kReconfig:
      part.kind = TxnPart::Kind::kSetData;
      part.path = in.Path();
      part.data = in.Buffer();
      part.number = in.Int();
      break;
    case TxnType::kSetAcl:
      part.kind = TxnPart::Kind::kSetAcl;
      part.path = in.Path();
      part.acl = in.Acl();
      part.number = in.Int();
      break;
    case TxnType::kCreateSession:
      part.kind = TxnPart::Kind::kCreateSession;
      part.number = in.Int();
      break;
    case TxnType::kCloseSession:
      part.kind = TxnPart::Kind::kCloseSession;
      part.paths = ParseClosedPaths(in);
      break;
    case TxnType::kCheck:
      in.Text();
      [[fallthrough]];
    case TxnType::kError:
      in.Int();
      return;
    default:
      return in.Fail(absl::StrCat("unknown transaction type ", static_cast<int32_t>(type)));
  }
  txn->parts.push_back(std::move(part));
}

void ParseMulti(JuteReader& in, Txn* txn) {
  bool failed = false;
  for (int32_t count = in.Length(); count > 0 && in.ok(); --count) {
    const uint64_t start = in.offset();
    const auto type = static_cast<TxnType>(in.Int());
    JuteReader body(in.Text());
    if (type == TxnType::kCreateSession || type == TxnType::kCloseSession) body.Fail("it opens or closes a session");
    ParseBody(type, body, txn);
    if (!body.Peek(1).empty()) body.Fail("unexpected bytes at the end");
    if (!body.ok()) in.FailAt(start, absl::StrCat("part of a multi: ", body.status().message()));
    failed |= type == TxnType::kError;
  }
  if (failed) txn->parts.clear();
}

}  // namespace

absl::StatusOr<Txn> ParseTxn(std::string_view payload) {
  JuteReader in(payload);
  Txn txn;
  txn.session = in.Long();
  in.Int();  // the client's xid
  txn.zxid = in.Long();
  txn.time_ms = in.Long();
  const auto type = static_cast<TxnType>(in.Int());
  if (txn.zxid < 0) in.Fail("the zxid is negative");
  if (type == TxnType::kMulti) {
    ParseMulti(in, &txn);
  } else {
    ParseBody(type, in, &txn);
  }
  if (!in.Peek(1).empty()) {
    const int32_t version = in.Int();
    const auto digest = static_cast<uint64_t>(in.Long());
    if (version == 2) txn.digest = digest;
  }
  if (!in.Peek(1).empty()) in.Fail("unexpected bytes at the end");
  if (in.ok()) return txn;
  return absl::DataLossError(absl::StrCat("malformed transaction ", ZxidText(txn.zxid), ": ", in.status().message()));
}

bool Follows(int64_t last, int64_t next) {
  if (next <= last) return false;
  return next - 1 == last || (next >> 32 > last >> 32 && static_cast<uint32_t>(next) == 1);
}

std::string ZxidText(int64_t zxid) { return absl::StrCat("0x", absl::Hex(static_cast<uint64_t>(zxid))); }

}  // namespace synod::zkdata
