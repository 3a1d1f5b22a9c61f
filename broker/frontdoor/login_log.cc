#include "broker/frontdoor/login_log.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/log.h"
#include "coordinator/base/printable.h"

namespace synod::broker::frontdoor {

void LoginLog::Record(const handlers::Client& client, const Login& login) {
  const std::string mechanism = login.mechanism.empty() ? "none" : login.mechanism;
  ++counts_[{client.listener, mechanism, login.succeeded()}];
  if (login.succeeded()) {
    SLOG_DEBUG("authenticated {} as {} on listener {} ({})", client.host, Printable(login.principal), client.listener,
               mechanism);
  } else {
    SLOG_WARN_LIMITED("failed authentication from {} on listener {} (mechanism {}): {}", client.host, client.listener,
                      mechanism, Printable(login.failure));
  }
  if (audit_ == nullptr) return;
  audit::Record record{.operation = "login", .address = client.host, .resource = client.listener, .detail = mechanism};
  if (login.succeeded()) {
    record.identities = {login.principal};
  } else {
    record.result = audit::Result::kDenied;
    absl::StrAppend(&record.detail, ": ", login.failure);
  }
  audit_->Write(std::move(record));
}

}  // namespace synod::broker::frontdoor
