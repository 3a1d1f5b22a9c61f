// Keeps the credentials in a command's arguments out of the process list, the history and error messages (A18).
#pragma once

#include <string>

namespace synod::cli {

// Overwrites the credentials in the program's arguments, which `ps` shows to every user.
void HideCredentialArguments(int argc, char** argv);

// Whether a line of the shell must be kept out of the history.
bool MayHoldPassword(const std::string& line);

}  // namespace synod::cli
