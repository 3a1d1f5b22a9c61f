// The commands and options of zkCli.sh, kcat, rpk, etcdctl and Kafka's tools that `synod` spells differently.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace synod::cli {

struct OtherToolOption {
  enum class Kind : uint8_t {
    kFlag,      // stands for the flag `text`, or for nothing if that is empty
    kValue,     // stands for the option `text`, with the same value
    kCommand,   // stands for the subcommand `text`
    kArgument,  // its value is the command's only argument; `text` is the advice if there is another
    kAdvice,    // has no exact equivalent; `text` says what to do
  };
  std::string_view verbs;  // comma-separated; "synod" is the place before the command, and "*" is everywhere
  std::string_view names;  // comma-separated
  Kind kind;
  std::string_view text;
};

// For an option that `verb` ("topic create"; empty before the command) does not have. Null: no other tool has it.
const OtherToolOption* FindOtherToolOption(std::string_view verb, std::string_view name);

// What to do instead of a command that does not exist, such as "put" or "topic consume".
std::optional<std::string_view> OtherToolCommandAdvice(std::string_view command);

}  // namespace synod::cli
