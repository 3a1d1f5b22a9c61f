#include "coordinator/cli/environment.h"

#include <filesystem>
#include <istream>
#include <ostream>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/hex.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/system_file.h"
#include "coordinator/base/text_file.h"
#include "coordinator/cli/acl_text.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/input.h"
#include "coordinator/cli/json_output.h"
#include "coordinator/cli/password_prompt.h"
#include "coordinator/client/host_names.h"
#include "coordinator/client/server_list.h"

namespace synod::cli {
namespace {

// False after a message.
bool HasServers(Environment& env) {
  if (!env.settings.servers.empty() || env.profile.name.empty()) return true;
  env.UsageError(absl::StrCat("the profile ", env.profile.name,
                              " has no servers, and this command needs the ensemble; ",
                              "add them with `synod profile set ", env.profile.name, " --servers HOST:PORT`"));
  return false;
}

}  // namespace

std::unique_ptr<client::BlockingClient> Environment::Make(client::ClientOptions options, bool session) {
  options.servers = settings.servers;
  options.session = session;
  options.session_timeout = settings.session_timeout;
  options.request_timeout = settings.timeout;
  if (!FillCredentials(&options.credentials)) return nullptr;
  options.tls_context = tls_;
  auto made = client::BlockingClient::Create(std::move(options));
  if (made.ok()) return *std::move(made);
  UsageError(std::string(made.status().message()));
  return nullptr;
}

bool Environment::LoadTls() {
  if (tls_ != nullptr) return true;
  const auto wanted = TlsSettingsOf(settings.tls);
  const absl::StatusOr<client::TlsContext> loaded = wanted.ok() ? client::LoadTls(*wanted) : wanted.status();
  if (loaded.ok()) {
    tls_ = *loaded;
  } else {
    UsageError(std::string(loaded.status().message()) + profile.file_advice);
  }
  return loaded.ok();
}

// Scripts are not asked: for them a digest without a password is an identity of its own, as in ZooKeeper.
bool Environment::AskForPassword(std::string* digest) {
  if (digest->empty() || digest->find(':') != std::string::npos || !(io.in_is_terminal || io.err_is_terminal))
    return true;
  const absl::StatusOr<std::string> password = PromptPassword("Password for " + Printable(*digest) + ": ");
  if (absl::IsCancelled(password.status())) {
    UsageError("no password was entered");
    return false;
  }
  if (password.ok() && !password->empty()) *digest += ":" + *password;
  return true;
}

bool Environment::FillCredentials(std::vector<client::Credential>* out) {
  if (!HasServers(*this) || !LoadTls()) return false;
  *out = credentials_;
  for (const std::string& text : settings.auth) {
    auto credential = ParseCredential(text);
    if (!credential.ok()) {
      UsageError("--auth: " + std::string(credential.status().message()));
      return false;
    }
    out->push_back(*std::move(credential));
  }
  for (const std::string& path : std::vector(settings.auth_files)) {
    auto credential = ReadCredentialFile(path);
    if (!credential.ok()) {
      // USER:PASSWORD in place of the file's name (A18).
      const size_t colon = path.find(':');
      const std::string shown = colon == std::string::npos ? path : path.substr(0, colon) + ":***";
      UsageError("--auth-file " + shown + ": " + std::string(credential.status().message()) + profile.file_advice);
      return false;
    }
    if (absl::StripAsciiWhitespace(*credential).size() != credential->size())
      Notice("--auth-file: the white space at the start or end of the line is part of the credential");
    out->push_back({"digest", *std::move(credential)});
    // A pipe can be read only once.
    if (std::error_code ignored; std::filesystem::is_regular_file(path, ignored)) continue;
    settings.auth.push_back("digest:" + out->back().credential);
    std::erase(settings.auth_files, path);
  }
  return true;
}

absl::Status Environment::AddCredential(const std::string& text) {
  auto credential = ParseCredential(text);
  if (credential.ok()) credentials_.push_back(*std::move(credential));
  return credential.status();
}

std::optional<client::FollowOptions> Environment::FollowOptions() {
  client::FollowOptions options;
  options.servers = settings.servers;
  if (!FillCredentials(&options.credentials)) return std::nullopt;
  options.tls_context = tls_;
  return options;
}

std::string Environment::Chroot() const {
  const size_t slash = settings.servers.find('/');
  if (slash == std::string::npos || slash + 1 == settings.servers.size()) return "";
  return settings.servers.substr(slash);
}

void Environment::OnSession(client::SessionState state) {
  if (state != client::SessionState::kExpired && state != client::SessionState::kClosed) return;
  session_over_ = true;
  std::lock_guard lock(wake_mutex_);
  if (wake_ != nullptr) wake_->Wake();
}

void Environment::WakeOnSessionEnd(Interrupts* interrupts) {
  std::lock_guard lock(wake_mutex_);
  wake_ = interrupts;
}

client::BlockingClient* Environment::Reader() {
  if (shell || session_ != nullptr) return Session();
  if (unary_ == nullptr) unary_ = Make({}, false);
  return unary_.get();
}

client::BlockingClient* Environment::Session() {
  if (shell_servers.has_value() && settings.servers != *shell_servers) {
    UsageError("--servers " + settings.servers + ": this shell is connected to " + *shell_servers +
               "; start another shell for other coordinators");
    return nullptr;
  }
  // A shell whose session expired goes on with a new one.
  if (session_over_) session_.reset();
  if (session_ == nullptr) {
    client::ClientOptions options;
    session_over_ = false;
    options.on_session = [this](client::SessionState state) { OnSession(state); };
    session_ = Make(std::move(options), true);
  }
  return session_.get();
}

std::vector<std::string> Environment::Addresses() {
  if (!HasServers(*this)) return {};
  auto list = client::ServerList::Parse(settings.servers);
  // In a list each name is taken for one server, which may have several addresses.
  if (list.ok()) return list->addresses.size() == 1 ? client::ServersBehind(list->addresses[0]) : list->addresses;
  UsageError(std::string(list.status().message()));
  return {};
}

void Environment::CloseSession() {
  if (session_ == nullptr) return;
  // Not answered: the session ends by its timeout. Whoever just waited in vain does not wait for this too.
  if (!unreachable_) (void)session_->Close();
  session_.reset();
}

int Environment::Fail(const client::Error& error, std::string_view path) {
  io.out.flush();
  if (settings.json) {
    const JsonValue json = {{"error", client::ErrorCodeName(error.code)},
                            {"path", path},
                            {"message", ErrorText(error, path)},
                            {"may_have_been_done", error.effect == client::Effect::kMayHaveBeenDone}};
    io.err << JsonText(json) << std::endl;
  } else {
    io.err << "synod: " << Printable(ErrorText(error, path)) << std::endl;
  }
  const int code = ExitCodeOf(error);
  unreachable_ = code == kExitUnavailable || code == kExitUnknown;
  return code;
}

int Environment::Fail(const absl::Status& status) {
  // What nobody answered may go through later; anything else is an answer.
  const bool refused =
      status.code() != absl::StatusCode::kUnavailable && status.code() != absl::StatusCode::kDeadlineExceeded;
  Print(refused ? "Refused" : "Unavailable", std::string(status.message()));
  return refused ? kExitRefused : kExitUnavailable;
}

int Environment::UsageError(std::string_view what) {
  Print("Usage", what);
  return kExitUsage;
}

int Environment::Refuse(std::string_view what) {
  Print("Refused", what);
  return kExitRefused;
}

void Environment::Notice(std::string_view what) {
  io.out.flush();
  if (!settings.json) io.err << "synod: " << Printable(what) << std::endl;
}

bool Environment::Confirm(std::string_view question) {
  io.out.flush();
  io.err << Printable(question) << " [y/N] " << std::flush;
  std::string answer;
  std::getline(io.in, answer);
  return !interrupted() && (answer == "y" || answer == "Y" || answer == "yes");
}

void Environment::Print(std::string_view error, std::string_view what) {
  io.out.flush();
  if (settings.json) {
    io.err << JsonText({{"error", error}, {"message", what}}) << std::endl;
  } else {
    io.err << "synod: " << Printable(what) << std::endl;
  }
}

std::string Environment::Shown(std::string_view text, std::string_view keep) const {
  return io.out_is_terminal ? Printable(text, keep) : std::string(text);
}

int Environment::Interrupted(std::string_view outcome) {
  Print("Interrupted", "interrupted; " + std::string(outcome));
  return 128 + command_start.signal();
}

int Environment::CheckInput(std::string_view source, const absl::Status& read) {
  if (interrupted()) return Interrupted();
  return read.ok() ? kExitOk : UsageError(std::string(source) + ": " + std::string(read.message()));
}

int Environment::ReadData(const std::string& argument, bool hex, client::Data* out) {
  absl::StatusOr<std::string> read = argument;
  if (argument == "-") read = ReadToEnd(io.in);
  if (const int code = CheckInput("standard input", read.status()); code != kExitOk) return code;
  if (!hex) {
    *out = *std::move(read);
    return kExitOk;
  }
  const absl::StatusOr<std::string_view> digits = SkipByteOrderMark(*read);
  if (!digits.ok()) return CheckInput("--hex", digits.status());
  std::string text(*digits);
  while (!text.empty() && (text.back() == '\n' || text.back() == '\r' || text.back() == ' ')) text.pop_back();
  *out = FromHex(text);
  return out->has_value() ? kExitOk : UsageError("--hex needs an even number of hex digits");
}

}  // namespace synod::cli
