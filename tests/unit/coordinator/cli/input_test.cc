// What people type and save arrives unchanged, or is refused by name.
#include "coordinator/cli/input.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <csignal>
#include <fstream>
#include <future>
#include <streambuf>
#include <thread>

#include "absl/strings/str_replace.h"
#include "coordinator/cli/credential_arguments.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/interrupts.h"
#include "coordinator/cli/json_output.h"
#include "coordinator/cli/operation_text.h"
#include "coordinator/cli/shell.h"
#include "coordinator/cli/words.h"
#include "tests/unit/coordinator/cli/cli_fixture.h"

namespace synod::cli {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

// Input that ends because the user pressed Ctrl-C.
class InterruptedInput : public std::streambuf {
 public:
  explicit InterruptedInput(std::string text) : text_(std::move(text)) {
    setg(text_.data(), text_.data(), text_.data() + text_.size());
  }

 private:
  int_type underflow() override {
    EXPECT_EQ(std::raise(SIGINT), 0);
    return traits_type::eof();
  }

  Interrupts handler_;  // as in the shell, the signal does not end the process
  std::string text_;
};

class InputTest : public CliTest {
 protected:
  std::string Stored(const std::string& path) {
    EXPECT_EQ(Synod({"get", "--raw", path}), 0) << err_;
    return out_;
  }
  int RunWith(std::vector<std::string> arguments, std::streambuf* input, bool terminal) {
    std::istream in(input);
    std::ostringstream out, err;
    const int code =
        RunCommandLine(std::move(arguments), List(), false, {in, out, err, false, terminal, terminal}, AddBrokerVerbs);
    out_ = out.str();
    err_ = err.str();
    return code;
  }
  static std::string WithMark(const std::string& text) { return "\xef\xbb\xbf" + text; }
  static std::string AsUtf16(const std::string& ascii) {
    std::string wide = "\xff\xfe";
    for (const char c : ascii) wide += {c, '\0'};
    return wide;
  }
};

// ---- arguments ----

TEST_F(InputTest, ValuesArriveUnchanged) {
  ASSERT_EQ(Synod({"create", "/a"}), 0);
  for (const char* data : {"[1,2]", "[]", "", " x ", "\"x\"", "++", "%%", "{}", "get", "-5", "-----BEGIN", "0100"}) {
    ASSERT_EQ(Synod({"set", "/a", data}), 0) << data << err_;
    EXPECT_EQ(Stored("/a"), data);
  }
  for (const char* data : {"-v", "--json", "--help", "--"}) {
    ASSERT_EQ(Synod({"set", "/a", "--", data}), 0) << data << err_;
    EXPECT_EQ(Stored("/a"), data);
  }
  ASSERT_EQ(Synod({"create", "/b", "--", "-e"}), 0) << err_;
  EXPECT_EQ(Stored("/b"), "-e");
  ASSERT_EQ(Synod({"create", "--", "/c", "true"}), 0) << err_;
  EXPECT_EQ(Stored("/c"), "true");
  ASSERT_EQ(Synod({"multi", "set /c -- -v"}), 0) << err_;
  EXPECT_EQ(Stored("/c"), "-v");
}

TEST_F(InputTest, AnArgumentThatWouldBeDroppedIsRefusedByName) {
  ASSERT_EQ(Synod({"create", "/a", "kept"}), 0);
  const auto refused = [this](std::vector<std::string> words, const char* text) {
    EXPECT_EQ(Synod(std::move(words)), 2) << text;
    EXPECT_THAT(err_, HasSubstr(text));
  };
  refused({"delete", "/a", "--", "/b"}, "unexpected argument \"/b\"");
  refused({"delete", "/a", "++"}, "unexpected argument \"++\"");
  refused({"delete", "/a", "-v", ""}, "-v has an empty value");
  refused({"set", "/a", "--version=", "0", "x"}, "--version has an empty value");
  refused({"set", "/a", "x", "-v"}, "-v needs a value");
  refused({"set", "/a", "-hello"}, "unknown option -hello");
  refused({"create", "/b", "--acl", ""}, "--acl has an empty value");
  refused({"create", "/b", "two", "words"}, "quote data that contains spaces");
  refused({"import", "--from-line", "-1"}, "\"-1\" is not a non-negative");
  refused({"quota", "set", "/a", "--count", "99999999999999999999"}, "is not a 64-bit integer");
  refused({"bench", "--seconds", "nan"}, "\"nan\" is not a number");
  EXPECT_EQ(Synod({}, "create -e /b -- true\n"), 2);
  EXPECT_EQ(Synod({}, "get /a\nset /a x --servers " + List() + "/other\n"), 2);
  EXPECT_THAT(err_, HasSubstr("start another shell"));
  EXPECT_EQ(Stored("/a"), "kept");
  EXPECT_EQ(state_->nodes.count("/b"), 0u);
}

TEST_F(InputTest, AnEmptyCursorOrTtlMeansNone) {
  ASSERT_EQ(Synod({"create", "/a", "--ttl", ""}), 0) << err_;
  EXPECT_EQ(Synod({"ephemerals", "--session", ""}), 2) << "it would list those of all sessions";
  EXPECT_EQ(Synod({"watch", "no-path", "--from", "", "--until="}), 2);
  EXPECT_THAT(err_, HasSubstr("no-path: ")) << "only the path is refused";
  EXPECT_EQ(Synod({"--timeout", "", "get", "/a"}), 2);
}

TEST_F(InputTest, LeadingZerosAreNotOctal) {
  ASSERT_EQ(Synod({"create", "-p", "/zookeeper/quota"}), 0);
  ASSERT_EQ(Synod({"create", "/a"}), 0);
  ASSERT_EQ(Synod({"quota", "set", "/a", "--count", "0100", "--bytes=089", "--hard-count", "0x10"}), 0) << err_;
  EXPECT_EQ(Stored("/zookeeper/quota/a/zookeeper_limits"), "count=100,bytes=89=;byteHardLimit=-1;countHardLimit=16");
}

TEST_F(InputTest, SizesTakeUnits) {
  ASSERT_EQ(Synod({"create", "-p", "/zookeeper/quota"}), 0);
  ASSERT_EQ(Synod({"create", "/a"}), 0);
  ASSERT_EQ(Synod({"quota", "set", "/a", "--bytes", "1.5K", "--hard-bytes", "10GB"}), 0) << err_;
  EXPECT_EQ(Stored("/zookeeper/quota/a/zookeeper_limits"),
            "count=-1,bytes=1536=;byteHardLimit=10737418240;countHardLimit=-1");
  EXPECT_EQ(Synod({"quota", "set", "/a", "--bytes", "-1"}), 0) << err_;
  EXPECT_EQ(Synod({"quota", "set", "/a", "--count", "1K"}), 2);
  EXPECT_EQ(Synod({"bench", "--size", "1GB"}), 2);
  EXPECT_THAT(err_, HasSubstr("1073741824"));
  EXPECT_EQ(Synod({"bench", "--warmup", "2h"}), 2);
  EXPECT_THAT(err_, HasSubstr("7200"));
}

TEST_F(InputTest, TimesTakeDaysAndWeeks) {
  EXPECT_EQ(ParseTime("0100"), absl::Seconds(100));
  EXPECT_EQ(ParseTime("0d"), std::nullopt);
  EXPECT_EQ(Synod({"--timeout", "2d", "create", "/a", "--ttl", "1w"}), 0) << err_;
  EXPECT_EQ(Synod({"--timeout", "4w", "get", "/a"}), 2);
  EXPECT_THAT(err_, HasSubstr("4w is longer than the limit of 21d"));
}

// ---- the shell's words ----

TEST(ShellWords, DataWrittenForZkCliIsVerbatim) {
  for (const std::string data : {R"({"a":"b"})", R"({"a": [1, "} \" \\ #;"]})", R"(["it's"])", "[1, 2]", "{'a':'b'}",
                                 R"(k={"a":1})", R"(C:\temp\1)", "#00ff00", "[", "{x"}) {
    auto words = SplitWords("set /a " + data + " -v 1");
    ASSERT_TRUE(words.ok()) << data;
    EXPECT_THAT(*words, ElementsAre("set", "/a", data, "-v", "1"));
    auto statements = SplitStatements("then set /a " + data + "; check /a");
    ASSERT_TRUE(statements.ok()) << data;
    ASSERT_EQ(statements->size(), 2u) << data;
    EXPECT_THAT(statements->front().words, ElementsAre("then", "set", "/a", data));
  }
  EXPECT_THAT(SplitWords(R"(set /a {"a":1)").status().ToString(), HasSubstr("{ is not closed"));
}

TEST(ShellWords, UnixQuotingStillWorks) {
  for (const char* quoted : {R"('{"a":1}')", R"("{\"a\":1}")", R"({\"a\":1})", R"({'"a"':1})", R"(\{\"a\":1\})"})
    EXPECT_THAT(*SplitWords(quoted), ElementsAre(R"({"a":1})")) << quoted;
  EXPECT_THAT(*SplitWords(R"(--key="a b" [a\ b] x[0]='y z')"), ElementsAre("--key=a b", "[a b]", "x[0]=y z"));
  EXPECT_THAT(*SplitWords("create /a # no data"), ElementsAre("create", "/a"));
  EXPECT_THAT(*SplitWords("set /a x #why"), ElementsAre("set", "/a", "x"));
}

TEST(ShellWords, PastedTextIsSplitAtNewlinesOutsideQuotes) {
  EXPECT_THAT(SplitPastedLines("set /a x\nset /b 'y\nz'\nquit"), ElementsAre("set /a x", "set /b 'y\nz'", "quit"));
}

TEST(ShellWords, IndentedJsonIsOneWordOrIsRefused) {
  for (const std::string json : {"{\n  \"a\": [\n    1\n  ]\n}", "[\n  1,\n  2\n]", "[1,\n 2\n]", "{ \"a\": 1\n}"}) {
    EXPECT_THAT(SplitPastedLines("set /a " + json + "\nquit"), ElementsAre("set /a " + json, "quit"));
    EXPECT_THAT(SplitWords("set /a " + json).value_or(std::vector<std::string>()), ElementsAre("set", "/a", json));
    const std::string first_line = json.substr(0, json.find('\n'));
    EXPECT_THAT(SplitWords("set /a " + first_line).status().ToString(), HasSubstr("is not closed")) << first_line;
  }
}

TEST(ShellWords, DataThatStartsWithAHashMayFollowOptions) {
  EXPECT_THAT(*SplitWords("create /a -e --ttl 5 #fff"), ElementsAre("create", "/a", "-e", "--ttl", "5", "#fff"));
  EXPECT_THAT(*SplitWords("set /a -5 -v 3 #why"), ElementsAre("set", "/a", "-5", "-v", "3"));
}

TEST(ShellHistory, LinesWithPasswordsAreRecognized) {
  for (const char* line :
       {"addauth digest a:b", " auth digest 'a:b", "--json addauth digest a:b", "ls --auth=digest:a:b",
        "setAcl /a digest-password:a:b:r", "import --zookeeper-auth digest:a:b", "get /a --user a:b", "--user='a:b' ls",
        "ls -u a:b", "ls -ua:b", "ls --user a --password b", "ls --auth-file a:b", "topic list -X pass=b",
        "user add a b", "user add a:b", "--json user add a b", "user passwd a b --iterations 4096",
        "user add a --new-user-password=b", "acl user create a -p b"})
    EXPECT_TRUE(MayHoldPassword(line)) << line;
  for (const char* line :
       {"get /auth", "setAcl /a auth::r", "certs tls --user a --host ::1", "user add a --password-file f --json",
        "user add a --mechanism=SCRAM-SHA-256", "user add", "user add a --iterations"})
    EXPECT_FALSE(MayHoldPassword(line)) << line;
}

// ---- Ctrl-C and failed reads ----

TEST_F(InputTest, InterruptedInputIsNotWritten) {
  ASSERT_EQ(Synod({"create", "/a", "kept"}), 0);
  ASSERT_EQ(Synod({"export", "/a"}), 0);
  const std::vector<std::pair<std::vector<std::string>, std::string>> commands = {
      {{"set", "/a", "-"}, "half"},         {{"create", "/b", "-"}, "half"},    {{"multi"}, "set /a half\n"},
      {{"txn", "-"}, "then set /a half\n"}, {{"import", "--into", "/b"}, out_},
  };
  for (const auto& [words, text] : commands) {
    InterruptedInput input(text);
    EXPECT_EQ(RunWith(words, &input, false), 128 + SIGINT) << words[0] << ": " << err_;
  }
  EXPECT_EQ(Stored("/a"), "kept");
  EXPECT_EQ(state_->nodes.count("/b"), 0u);
}

TEST_F(InputTest, CtrlCInAWatchStopsTheScript) {
  auto script = std::async(std::launch::async, [this] { return Synod({}, "watch /\ncreate /after\n"); });
  for (bool watching = false; !watching; std::this_thread::yield()) {
    std::lock_guard lock(state_->mutex);
    for (const auto& server : servers_) watching = watching || server->watch_streams > 0;
  }
  ASSERT_EQ(std::raise(SIGINT), 0);
  EXPECT_EQ(script.get(), 128 + SIGINT);
  EXPECT_EQ(state_->nodes.count("/after"), 0u);
}

TEST_F(InputTest, AFailedReadIsNotEmptyData) {
  std::ifstream directory(::testing::TempDir());
  EXPECT_EQ(RunWith({"create", "/a", "-"}, directory.rdbuf(), false), 2);
  EXPECT_THAT(err_, HasSubstr("standard input: cannot be read: Is a directory"));
  EXPECT_EQ(state_->nodes.count("/a"), 0u);
}

// ---- files saved on Windows ----

TEST_F(InputTest, AByteOrderMarkAndCrlfAreSkippedInFilesButNotInData) {
  EXPECT_EQ(Synod({}, WithMark("create /a {\"k\":1}\r\ncreate /b x\r\n")), 0) << err_;
  EXPECT_EQ(Stored("/a"), "{\"k\":1}");
  EXPECT_EQ(Synod({"multi"}, WithMark("set /a m\r\n\r\nset /b n\r\n")), 0) << err_;
  EXPECT_EQ(Synod({"txn", "-"}, WithMark("if value /a = m\r\nthen set /a t\r\n")), 0) << err_;
  ASSERT_EQ(Synod({"export", "/a"}), 0);
  const std::string saved = WithMark("\r\n" + absl::StrReplaceAll(out_, {{"\n", "\r\n"}}) + "\r\n");
  EXPECT_EQ(Synod({"import", "--into", "/copy"}, saved), 0) << err_;
  EXPECT_EQ(Stored("/copy"), "t");
  for (const std::string& data : {WithMark("x\r\n"), AsUtf16("x")}) {
    ASSERT_EQ(Synod({"set", "/a", "-"}, data), 0);
    EXPECT_EQ(Stored("/a"), data);
  }
}

TEST_F(InputTest, Utf16IsRefusedByName) {
  for (const auto& words : std::vector<std::vector<std::string>>{{}, {"multi"}, {"txn", "-"}, {"import"}}) {
    EXPECT_NE(Synod(words, AsUtf16("create /a\r\n")), 0);
    EXPECT_THAT(err_, HasSubstr("UTF-16"));
  }
}

TEST_F(InputTest, LinesThatEndWithCrAloneAreRefusedByName) {
  for (const auto& words : std::vector<std::vector<std::string>>{{}, {"multi"}, {"txn", "-"}}) {
    for (const char* text : {"# first\rcreate /a\r", "create /a\rquit\r"}) {
      EXPECT_EQ(Synod(words, text), 2);
      EXPECT_THAT(err_, HasSubstr("ends with CR alone"));
    }
  }
}

// ---- output ----

TEST_F(InputTest, ATerminalGetsEscapesAndAScriptGetsTheBytes) {
  const std::string data = "one\x1b[2J\n\ttwo";
  ASSERT_EQ(Synod({"create", "/a", data, "--acl", "world:anyone:cdrwa,digest:x\ny:tpUq/4Pn5A64fVZyQ0gOJ8ZWqkY=:r"}), 0)
      << err_;
  std::stringbuf nothing;
  EXPECT_EQ(RunWith({"get", "/a"}, &nothing, true), 0);
  EXPECT_EQ(out_, "one\\x1b[2J\n\ttwo\n");
  EXPECT_EQ(RunWith({"get", "--raw", "/a"}, &nothing, true), 0);
  EXPECT_EQ(out_, data);
  EXPECT_EQ(RunWith({"get", "/a"}, &nothing, false), 0);
  EXPECT_EQ(out_, data + "\n");
  EXPECT_EQ(RunWith({"acl", "get", "/a"}, &nothing, true), 0);
  EXPECT_THAT(out_, HasSubstr("digest:x\\ny:tpUq/4Pn5A64fVZyQ0gOJ8ZWqkY=:r\n"));
  EXPECT_NE(Synod({"get", "/b\x1b[2J"}), 0);
  EXPECT_THAT(err_, AllOf(HasSubstr("/b\\x1b[2J"), Not(HasSubstr("\x1b"))));
}

TEST(EscapedOutput, TablesAndJsonHoldNoControlCharacters) {
  EXPECT_EQ(AlignedTable({{"ID", "STATE"}, {"a\nb\xff", "x"}}), "ID        STATE\na\\nb\\xff  x\n");
  EXPECT_EQ(JsonText("\x7f\xc2\x9b\xe2\x80\x8f"), "\"\\u007f\\u009b\\u200f\"");
}

}  // namespace
}  // namespace synod::cli
