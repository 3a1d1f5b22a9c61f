#include "coordinator/state/statemachine/operation_codec.h"

#include <iterator>
#include <optional>
#include <string>
#include <type_traits>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "coordinator/base/error_table.h"
#include "coordinator/state/statemachine/command_codec.h"

namespace synod::statemachine {
namespace {

// The least that an element of a list takes: an operation has a kind and two fields or more, and a field takes a byte.
constexpr size_t kTreeOpBytesMin = 3;
template <typename Element>
constexpr size_t kElementBytesMin = 1;
template <>
constexpr size_t kElementBytesMin<Compare> = 5;
template <>
constexpr size_t kElementBytesMin<MirroredSession> = 3;
template <>
constexpr size_t kElementBytesMin<MirroredZnode> = 14;

#define SYNOD_ROW(name, proto, grpc, zookeeper) tree::Error::k##name,
constexpr tree::Error kAllErrors[] = {SYNOD_OPERATION_ERRORS(SYNOD_ROW)};
#undef SYNOD_ROW

// The fields of a Stat in the order of the log format.
void ForEachStatField(auto& stat, auto&& function) {
  auto& [czxid, mzxid, pzxid, ctime_ms, mtime_ms, version, cversion, aversion, ephemeral_owner, data_length,
         num_children] = stat;
  const auto visit = [&function](auto&... fields) { (function(fields), ...); };
  visit(czxid, mzxid, pzxid, ctime_ms, mtime_ms, version, cversion, aversion, ephemeral_owner, data_length,
        num_children);
}

// ---- writing ----

// 0 is null, n + 1 is n bytes.
void WriteData(const NodeData& data, CommandWriter* out) {
  if (!data) return out->Varint(0);
  out->Varint(data->size() + 1);
  out->Append(*data);
}

// 0 is absent, n + 1 is n entries.
void WriteAcl(const WantedAcl& acl, CommandWriter* out) {
  if (!acl) return out->Varint(0);
  out->Varint(acl->size() + 1);
  for (const access::AclEntry& entry : *acl) {
    out->Varint(entry.permissions);
    out->Blob(entry.scheme);
    out->Blob(entry.id);
  }
}

// One overload per type of field. Each takes a pointer, so that a field of a new type is not converted silently.
class FieldWriter {
 public:
  explicit FieldWriter(CommandWriter* out) : out_(out) {}

  void WriteFields(const auto& op) {
    ForEachField(op, [this](const auto& field) { this->Write(&field); });
  }

 private:
  void Write(const bool* field) { out_->Bool(*field); }
  void Write(const int32_t* field) { out_->SignedVarint(*field); }
  void Write(const int64_t* field) { out_->SignedVarint(*field); }
  void Write(const uint32_t* field) { out_->Varint(*field); }
  void Write(const uint64_t* field) { out_->Varint(*field); }
  void Write(const Fixed64<const uint64_t>* fixed) { out_->U64(fixed->field); }
  void Write(const Zxid* field) { out_->SignedVarint(field->value()); }
  void Write(const SessionId* field) { WriteSession(*field, out_); }
  void Write(const OwnerGeneration* field) { out_->Varint(field->value()); }
  void Write(const std::string* field) { out_->Blob(*field); }
  void Write(const NodeData* field) { WriteData(*field, out_); }
  void Write(const WantedAcl* field) { WriteAcl(*field, out_); }
  void Write(const access::IdentitySet* field) { WriteIdentities(*field, out_); }
  template <typename Enum>
  void Write(const Enum* field) {
    static_assert(std::is_enum_v<Enum>, "the log format has no encoding for a field of this type");
    out_->U8(static_cast<uint8_t>(*field));
  }
  void Write(const MirrorPosition* position) {
    Write(&position->zxid);
    out_->U64(position->digest);
  }
  void Write(const std::optional<MirrorPosition>* position) {
    out_->Bool(position->has_value());
    if (*position) Write(&**position);
  }
  void Write(const tree::Stat* stat) {
    ForEachStatField(*stat, [this](const auto& field) { this->Write(&field); });
  }
  void Write(const Compare* compare) { WriteFields(*compare); }
  void Write(const MirroredSession* session) { WriteFields(*session); }
  void Write(const MirroredZnode* znode) { WriteFields(*znode); }
  template <typename Element>
  void Write(const std::vector<Element>* list) {
    out_->Varint(list->size());
    for (const Element& element : *list) Write(&element);
  }
  void Write(const std::vector<TreeOp>* ops);

  CommandWriter* const out_;
};

void FieldWriter::Write(const std::vector<TreeOp>* ops) {
  out_->Varint(ops->size());
  const auto write = [this]<typename Op>(const Op& op) {
    Op::Fields(op, [](const auto&... fields) {
      static_assert(1 + sizeof...(fields) >= kTreeOpBytesMin, "an operation of a multi needs two fields or more");
    });
    out_->U8(Op::kTraits.kind);
    this->WriteFields(op);
  };
  for (const TreeOp& op : *ops) std::visit(write, op);
}

// ---- reading ----

void ReadString(ByteReader* in, std::string* out) { out->assign(in->Blob()); }

// A number of a closed range from 0.
template <typename Enum>
Enum ReadEnum(ByteReader* in, Enum max) {
  uint8_t v = in->U8();
  if (v > static_cast<uint8_t>(max)) in->Fail();
  return static_cast<Enum>(v);
}

// How many elements follow, of `bytes_min` bytes at least each: no memory for a count that lies.
size_t ReadCount(ByteReader* in, size_t bytes_min) {
  uint64_t count = in->Varint();
  if (count > in->remaining() / bytes_min) in->Fail();
  return in->ok() ? static_cast<size_t>(count) : 0;
}

void ReadData(ByteReader* in, NodeData* out) {
  uint64_t n = in->Varint();
  if (n == 0) return out->reset();
  if (n - 1 > in->remaining()) return in->Fail();
  std::string_view bytes = in->Take(static_cast<size_t>(n - 1));
  if (*out) {
    (*out)->assign(bytes);
  } else {
    out->emplace(bytes);
  }
}

void ReadAcl(ByteReader* in, WantedAcl* out) {
  uint64_t n = in->Varint();
  if (n == 0) return out->reset();
  if (n - 1 > in->remaining() / 3) return in->Fail();
  if (!*out) out->emplace();
  (*out)->resize(static_cast<size_t>(n - 1));
  for (access::AclEntry& entry : **out) {
    entry.permissions = ReadU32(in);
    ReadString(in, &entry.scheme);
    ReadString(in, &entry.id);
  }
}

// The alternative T of `variant`; the old one's memory is kept if it is already a T.
template <typename T, typename Variant>
T* Become(Variant* variant) {
  if (T* same = std::get_if<T>(variant)) return same;
  return &variant->template emplace<T>();
}

// The counterpart of FieldWriter. Malformed input fails the ByteReader.
class FieldReader {
 public:
  explicit FieldReader(ByteReader* in) : in_(in) {}

  // Makes `operation` the alternative that has this kind, and reads its fields.
  template <typename... Ops>
  void ReadOperation(uint8_t kind, std::variant<Ops...>* operation) {
    if ((ReadIfKind<Ops>(kind, operation) || ...)) return;
    unknown_kind_ = kind;
    in_->Fail();
  }

  // The kind at which reading stopped, if no operation has it.
  std::optional<uint8_t> unknown_kind() const { return unknown_kind_; }

 private:
  template <typename Op, typename Variant>
  bool ReadIfKind(uint8_t kind, Variant* operation) {
    if (kind != Op::kTraits.kind) return false;
    ReadFields(Become<Op>(operation));
    return true;
  }
  void ReadFields(auto* op) {
    ForEachField(*op, [this](auto& field) { this->Read(&field); });
  }

  void Read(bool* field) { *field = in_->Bool(); }
  void Read(int32_t* field) { *field = ReadI32(in_); }
  void Read(int64_t* field) { *field = in_->SignedVarint(); }
  void Read(uint32_t* field) { *field = ReadU32(in_); }
  void Read(uint64_t* field) { *field = in_->Varint(); }
  void Read(Fixed64<uint64_t>* fixed) { fixed->field = in_->U64(); }
  void Read(Zxid* field) { *field = Zxid(in_->SignedVarint()); }
  void Read(SessionId* field) { *field = ReadSession(in_); }
  void Read(OwnerGeneration* field) { *field = OwnerGeneration(in_->Varint()); }
  void Read(std::string* field) { ReadString(in_, field); }
  void Read(NodeData* field) { ReadData(in_, field); }
  void Read(WantedAcl* field) { ReadAcl(in_, field); }
  void Read(access::IdentitySet* field) { access::DecodeIdentities(in_, field); }
  // The reason for a refusal, which cannot be kOk.
  void Read(tree::Error* field) {
    *field = ReadError(in_);
    if (*field == tree::Error::kOk) in_->Fail();
  }
  template <typename Enum>
  void Read(Enum* field) {
    *field = ReadEnum(in_, MaxValue(Enum()));
  }
  void Read(MirrorPosition* position) {
    Read(&position->zxid);
    position->digest = in_->U64();
  }
  void Read(std::optional<MirrorPosition>* position) {
    position->reset();
    if (in_->Bool()) Read(&position->emplace());
  }
  void Read(tree::Stat* stat) {
    ForEachStatField(*stat, [this](auto& field) { this->Read(&field); });
  }
  void Read(Compare* compare) { ReadFields(compare); }
  void Read(MirroredSession* session) { ReadFields(session); }
  void Read(MirroredZnode* znode) { ReadFields(znode); }
  template <typename Element>
  void Read(std::vector<Element>* list) {
    list->resize(ReadCount(in_, kElementBytesMin<Element>));
    for (Element& element : *list) Read(&element);
  }
  void Read(std::vector<TreeOp>* ops);

  ByteReader* const in_;
  std::optional<uint8_t> unknown_kind_;
};

void FieldReader::Read(std::vector<TreeOp>* ops) {
  ops->resize(ReadCount(in_, kTreeOpBytesMin));
  for (TreeOp& op : *ops) {
    const uint8_t kind = in_->U8();
    if (!in_->ok()) return;
    ReadOperation(kind, &op);
  }
}

}  // namespace

uint32_t ReadU32(ByteReader* in) {
  uint64_t v = in->Varint();
  if (v > UINT32_MAX) in->Fail();
  return static_cast<uint32_t>(v);
}

int32_t ReadI32(ByteReader* in) {
  int64_t v = in->SignedVarint();
  if (v > INT32_MAX || v < INT32_MIN) in->Fail();
  return static_cast<int32_t>(v);
}

SessionId ReadSession(ByteReader* in) { return SessionId(static_cast<int64_t>(in->Varint())); }

tree::Error ReadError(ByteReader* in) { return ReadEnum(in, *std::rbegin(kAllErrors)); }

void WriteIdentities(const access::IdentitySet& identities, CommandWriter* out) {
  ByteWriter encoded;
  access::EncodeIdentities(identities, &encoded);
  out->Append(encoded.bytes());
}

void EncodeOperation(const Operation& operation, CommandWriter* out) {
  std::visit([out](const auto& op) { FieldWriter(out).WriteFields(op); }, operation);
}

absl::Status DecodeOperation(uint8_t kind, ByteReader* in, Operation* operation) {
  FieldReader reader(in);
  reader.ReadOperation(kind, operation);
  if (!reader.unknown_kind()) return absl::OkStatus();
  return absl::UnimplementedError(absl::StrCat("command: unknown operation ", static_cast<int>(*reader.unknown_kind()),
                                               "; this server supports state-machine version ", kVersionKnown));
}

}  // namespace synod::statemachine
