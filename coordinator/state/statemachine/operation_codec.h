// The operations of commands as bytes. The header around them is command_codec's. Grammar:
// docs/internals/formats/command.md.
#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "coordinator/base/bytes.h"
#include "coordinator/state/statemachine/command.h"
#include "coordinator/state/statemachine/command_writer.h"

namespace synod::statemachine {

// Writes the body, without the kind.
void EncodeOperation(const Operation& operation, CommandWriter* out);
// As access::EncodeIdentities.
void WriteIdentities(const access::IdentitySet& identities, CommandWriter* out);
// Reads the body of an operation of this kind into an old one, whose memory is reused. Unimplemented: a kind this code
// does not know. A malformed body fails the reader.
absl::Status DecodeOperation(uint8_t kind, ByteReader* in, Operation* operation);

// What other codecs of this folder share.
SessionId ReadSession(ByteReader* in);
tree::Error ReadError(ByteReader* in);
uint32_t ReadU32(ByteReader* in);
int32_t ReadI32(ByteReader* in);
inline void WriteSession(SessionId id, CommandWriter* out) { out->Varint(static_cast<uint64_t>(id.value())); }

}  // namespace synod::statemachine
