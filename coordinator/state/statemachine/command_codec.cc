#include "coordinator/state/statemachine/command_codec.h"

#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/state/statemachine/operation_codec.h"

namespace synod::statemachine {
namespace {

void WriteHeader(const Command& c, CommandWriter* out) {
  out->U8(static_cast<uint8_t>(c.version));
  out->U8(TraitsOf(c.operation).kind);
  WriteSession(c.session, out);
  out->Varint(c.generation.value());
  out->Varint(c.sequence.value());
  out->Varint(c.confirmed_below.value());
  WriteIdentities(c.identities, out);
  out->Varint(c.max_data_bytes);
  out->Varint(c.origin.server.value());
  out->U64(c.origin.incarnation);
  out->Varint(c.origin.request);
}

// Reads up to the body; the kind may be unknown.
absl::Status ReadHeader(ByteReader* in, Command* c, uint8_t* kind) {
  c->version = in->U8();
  if (in->ok() && c->version == 0) return absl::DataLossError("command: version 0");
  if (in->ok() && c->version > kVersionKnown) return VersionUnknown(c->version, kVersionKnown);
  *kind = in->U8();
  c->session = ReadSession(in);
  c->generation = OwnerGeneration(in->Varint());
  c->sequence = Sequence(in->Varint());
  c->confirmed_below = Sequence(in->Varint());
  access::DecodeIdentities(in, &c->identities);
  c->max_data_bytes = ReadU32(in);
  c->origin.server = ServerId(ReadU32(in));
  c->origin.incarnation = in->U64();
  c->origin.request = in->Varint();
  if (!in->ok()) return absl::DataLossError("command: truncated or malformed header");
  return absl::OkStatus();
}

}  // namespace

absl::Status VersionUnknown(uint32_t needed, uint32_t known) {
  return absl::UnimplementedError(
      absl::StrCat("command: needs state-machine version ", needed, "; this server supports ", known));
}

std::string EncodeCommand(const Command& command) {
  CommandWriter out;
  WriteHeader(command, &out);
  EncodeOperation(command.operation, &out);
  return out.Take();
}

absl::Status DecodeCommandInto(std::string_view bytes, Command* command) {
  ByteReader in(bytes);
  uint8_t kind = 0;
  SYNOD_RETURN_IF_ERROR(ReadHeader(&in, command, &kind));
  SYNOD_RETURN_IF_ERROR(DecodeOperation(kind, &in, &command->operation));
  return in.Finish("command");
}

absl::StatusOr<Command> DecodeCommand(std::string_view bytes) {
  Command command;
  SYNOD_RETURN_IF_ERROR(DecodeCommandInto(bytes, &command));
  return command;
}

std::string_view PeekPath(std::string_view bytes) {
  ByteReader in(bytes);
  Command header;
  uint8_t kind = 0;
  if (!ReadHeader(&in, &header, &kind).ok()) return {};
  const bool path_first =
      kind == CreateOp::kTraits.kind || kind == DeleteOp::kTraits.kind || kind == SetDataOp::kTraits.kind;
  return path_first ? in.Blob() : std::string_view();
}

CommandGrowth PeekGrowth(std::string_view bytes) {
  if (bytes.size() < 2 || PeekVersion(bytes) == 0 || PeekVersion(bytes) > kVersionKnown)
    return CommandGrowth::kMalformed;
  const OperationTraits* traits = FindTraits(static_cast<uint8_t>(bytes[1]));
  if (traits == nullptr || traits->growth == Growth::kNever) return CommandGrowth::kNone;
  if (traits->growth == Growth::kAlways) return CommandGrowth::kGrows;
  absl::StatusOr<Command> command = DecodeCommand(bytes);
  if (!command.ok()) return CommandGrowth::kMalformed;
  return Grows(command->operation) ? CommandGrowth::kGrows : CommandGrowth::kNone;
}

std::optional<std::string> EncodeRefusalOf(std::string_view bytes, tree::Error error) {
  ByteReader in(bytes);
  Command command;
  uint8_t kind = 0;
  if (!ReadHeader(&in, &command, &kind).ok()) return std::nullopt;
  command.operation = RefusedOp{error};
  command.version = 1;
  return EncodeCommand(command);
}

}  // namespace synod::statemachine
