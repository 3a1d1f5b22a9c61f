// JAAS text, auth_to_local rules and DIGEST-MD5 responses. The first byte of the input says which.
#include <array>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "coordinator/base/check.h"
#include "coordinator/runtime/auth/digest_md5.h"
#include "coordinator/runtime/auth/jaas.h"
#include "coordinator/runtime/auth/kerberos_names.h"
#include "tests/fuzz/one_of.h"
#include "tests/fuzz/targets.h"

namespace synod::fuzz {
namespace {

std::string JaasQuoted(const std::string& text) {
  std::string quoted = "\"";
  for (const char c : text) {
    if (c == '"' || c == '\\' || c == '\n' || c == '\r') quoted.push_back('\\');
    quoted.push_back(c == '\n' ? 'n' : c == '\r' ? 'r' : c);
  }
  return quoted + "\"";
}

// An entry that was read can be written, and reads the same again.
void CheckJaasEntry(const auth::JaasEntry& entry) {
  std::string text = JaasQuoted(entry.module) + " " + entry.flag;
  for (const auto& [name, value] : entry.options) text += " " + JaasQuoted(name) + "=" + JaasQuoted(value.Reveal());
  const auto again = auth::ParseJaasEntries(text + ";");
  SYNOD_CHECK(again.ok() && again->size() == 1) << text;
  SYNOD_CHECK(again->front().module == entry.module && again->front().options == entry.options) << text;
}

void CheckJaasFile(std::string_view text) {
  const auto sections = auth::ParseJaasFile(text, {{"home", "/h"}});
  SYNOD_CHECK(sections.ok() || absl::IsInvalidArgument(sections.status()));
  for (const auto& [name, entries] : sections.value_or(auth::JaasSections())) {
    for (const auth::JaasEntry& entry : entries) CheckJaasEntry(entry);
  }
}

void CheckJaasEntries(std::string_view text) {
  const auto entries = auth::ParseJaasEntries(text);
  SYNOD_CHECK(entries.ok() ? !entries->empty() : absl::IsInvalidArgument(entries.status()));
  if (entries.ok()) CheckJaasEntry(entries->back());
}

void CheckAuthToLocal(std::string_view text) {
  const auto rules = auth::AuthToLocal::Parse(text, "OWN");
  if (!rules.ok()) return;
  for (const char* principal : {"a@OWN", "b/h@AD"}) {
    const std::string name = rules->ShortName(principal).value_or("refused");
    SYNOD_CHECK(!name.empty() && name.find_first_of("/@") == std::string::npos) << name;
  }
}

// The nonce is new each time, so no input is a right response. '$' stands for it, to get past the library's check.
void CheckDigestResponse(std::string_view text) {
  static const auto* const mechanism = auth::MakeDigestMd5Server({{"a", Secret("b")}}, "r").value().release();
  const std::unique_ptr<auth::Exchange> exchange = mechanism->Begin("");
  const std::string challenge = exchange->Next("").reply;
  const size_t start = challenge.find("nonce=\"") + 7;
  std::string response(text);
  if (const size_t mark = response.find('$'); mark != std::string::npos) {
    response.replace(mark, 1, challenge.substr(start, challenge.find('"', start) - start));
  }
  SYNOD_CHECK(exchange->Next(response).state == auth::Step::State::kFailed);
}

constexpr std::array<Check, 4> kLoginChecks = {CheckJaasFile, CheckJaasEntries, CheckAuthToLocal, CheckDigestResponse};

}  // namespace

void RunZooKeeperLogin(const Target&, std::string_view input) { RunOneOf(kLoginChecks, input); }

std::vector<Seed> ZooKeeperLoginSeeds() {
  std::vector<Seed> seeds = InOrder(
      kLoginChecks,
      {
          {"jaas_file", "// a\nServer { a.B required /* c */ user_a=\"\\101\\n${home}${{x}}\" b='c'; d optional; };"},
          {"jaas_entries", "a.B required username=\"a\" password=b;"},
          {"auth_to_local", "RULE:[2:$1@$0](.*@AD)s/(.)@.*/$1/g/L,DEFAULT"},
          {"digest_response",
           "charset=utf-8,username=\"a\",realm=\"r\",nonce=\"$\",nc=00000001,cnonce=\"c\",digest-uri=\"zookeeper/r\","
           "maxbuf=65536,response=0123456789abcdef0123456789abcdef,qop=auth,authzid=\"a\""},
      });
  seeds.push_back({"digest_without_realm",
                   "\3username=\"a\",nonce=\"$\",nc=00000001,cnonce=\"c\",digest-uri=\"zookeeper/r\","
                   "response=0123456789abcdef0123456789abcdef"});
  return seeds;
}

}  // namespace synod::fuzz
