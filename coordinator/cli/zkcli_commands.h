// The verbs of ZooKeeper's zkCli.sh that Synod spells differently. AddZkCliVerbs in commands.h registers them.
#pragma once

#include <optional>
#include <string>

namespace synod::cli {

// What to do instead, if `verb` is one of zkCli.sh that is not supported.
std::optional<std::string> ZkCliVerbHint(const std::string& verb);

}  // namespace synod::cli
