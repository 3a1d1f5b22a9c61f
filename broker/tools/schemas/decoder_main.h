// The child's side of decoder_process.h.
#pragma once

namespace synod::schemas {

inline constexpr char kDecoderArgument[] = "--internal-record-decoder";

// The first statement of main() in a program that uses DecoderProcess. In the child it does not return.
void RunIfDecoderProcess(int argc, char** argv);

}  // namespace synod::schemas
