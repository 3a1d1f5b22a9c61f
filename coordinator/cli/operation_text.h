// The operations of a multi or a transaction as lines of text.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "coordinator/client/types.h"

namespace synod::cli {

// For the help texts.
inline constexpr char kOperationGrammar[] =
    "  create PATH [DATA] [-e] [-s] [--container | --ttl TIME] [--acl ACL] [--if-absent | --or-set]\n"
    "  set PATH DATA [-v N]\n"
    "  delete PATH [-v N] [--if-there]\n"
    "  rm PATH [-v N] [--max NODES]       (deletes the whole subtree)\n"
    "  check PATH [-v N]\n"
    "  acl PATH ACL [-v N]\n"
    "With --hex, DATA is hexadecimal. Omitted DATA is null. Quoting works as in a Unix shell, but JSON needs no "
    "quotes.\n"
    "Arguments after -- are never options.\n";

// One operation from the words of its line. InvalidArgument: what is wrong, without the line.
absl::StatusOr<client::Operation> ParseOperation(const std::vector<std::string>& words);
// "create", "delete", "set", "check", "acl", "rm".
std::string_view OperationName(client::Operation::Kind kind);

// Of the flags -e -s --container --ttl; nullopt: no such kind of node.
std::optional<client::CreateMode> ModeOf(bool ephemeral, bool sequential, bool container, bool ttl);
// ParseDuration, for where zero makes no sense.
std::optional<absl::Duration> ParseTime(const std::string& text);
// The message for a text that ParseTime refuses.
std::string NotATime(const std::string& text);

}  // namespace synod::cli
