// RFC 4752. After the Kerberos tokens the server sends the security layers that it offers, and the client answers with
// its choice and an authorization id. Both messages are wrapped with the session key.
#include <gssapi/gssapi.h>
#include <gssapi/gssapi_ext.h>
#include <gssapi/gssapi_krb5.h>

#include <cstdint>
#include <optional>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/runtime/auth/kerberos.h"
#include "coordinator/runtime/auth/kerberos_login.h"
#include "coordinator/runtime/auth/kerberos_names.h"

namespace synod::auth {
namespace {

// A bit mask of layers, in which 1 is "none", and a buffer size of 0 in three bytes.
constexpr std::string_view kNoSecurityLayer("\1\0\0\0", 4);

gss_buffer_desc GssView(std::string_view bytes) { return {bytes.size(), const_cast<char*>(bytes.data())}; }

std::string TakeGssBuffer(gss_buffer_desc* buffer) {
  std::string bytes;
  if (buffer->length > 0) bytes.assign(static_cast<const char*>(buffer->value), buffer->length);
  OM_uint32 ignored = 0;
  gss_release_buffer(&ignored, buffer);
  return bytes;
}

absl::Status GssStatus(OM_uint32 major, OM_uint32 minor, const char* what) {
  if (major == GSS_S_COMPLETE || major == GSS_S_CONTINUE_NEEDED) return absl::OkStatus();
  const bool kerberos = minor != 0 && GSS_ROUTINE_ERROR(major) == GSS_S_FAILURE;
  OM_uint32 ignored = 0, more = 0;
  gss_buffer_desc text = GSS_C_EMPTY_BUFFER;
  gss_display_status(&ignored, kerberos ? minor : major, kerberos ? GSS_C_MECH_CODE : GSS_C_GSS_CODE, GSS_C_NO_OID,
                     &more, &text);
  return absl::UnauthenticatedError(absl::StrCat(what, ": ", TakeGssBuffer(&text)));
}

std::string GssNameText(gss_name_t name) {
  OM_uint32 ignored = 0;
  gss_buffer_desc text = GSS_C_EMPTY_BUFFER;
  gss_display_name(&ignored, name, &text, nullptr);
  return TakeGssBuffer(&text);
}

// What both sides have in common. Owns the library's handles.
class GssapiExchange : public Exchange {
 public:
  explicit GssapiExchange(std::shared_ptr<KerberosLogin> login) : login_(std::move(login)) {}
  ~GssapiExchange() override {
    OM_uint32 ignored = 0;
    if (context_ != GSS_C_NO_CONTEXT) gss_delete_sec_context(&ignored, &context_, GSS_C_NO_BUFFER);
    if (credential_ != GSS_C_NO_CREDENTIAL) gss_release_cred(&ignored, &credential_);
    if (service_ != GSS_C_NO_NAME) gss_release_name(&ignored, &service_);
  }

  Step Next(std::string_view message) final {
    if (over_) return {.reason = "the exchange is over"};
    absl::StatusOr<Step> step = Advance(message);
    over_ = !step.ok() || step->state != Step::State::kContinue;
    if (step.ok()) return *std::move(step);
    return {.user = user_, .reason = std::string(step.status().message())};
  }

 protected:
  virtual absl::StatusOr<Step> Advance(std::string_view message) = 0;

  absl::Status SetService(const std::string& principal) {
    OM_uint32 minor = 0;
    gss_buffer_desc text = GssView(principal);
    const OM_uint32 major = gss_import_name(&minor, &text, GSS_KRB5_NT_PRINCIPAL_NAME, &service_);
    return GssStatus(major, minor, "the service's principal is malformed");
  }

  absl::Status Acquire(gss_name_t name, gss_cred_usage_t usage, const char* store_kind, const std::string& store_name) {
    gss_key_value_element_desc element = {store_kind, store_name.c_str()};
    const gss_key_value_set_desc store = {1, &element};
    OM_uint32 minor = 0;
    const OM_uint32 major = gss_acquire_cred_from(&minor, name, GSS_C_INDEFINITE, gss_mech_set_krb5, usage, &store,
                                                  &credential_, nullptr, nullptr);
    return GssStatus(major, minor, "cannot use this server's Kerberos credentials");
  }

  absl::StatusOr<Step> Wrapped(Step::State state, std::string_view message) {
    OM_uint32 minor = 0;
    gss_buffer_desc in = GssView(message), out = GSS_C_EMPTY_BUFFER;
    const OM_uint32 major = gss_wrap(&minor, context_, /*conf_req_flag=*/0, GSS_C_QOP_DEFAULT, &in, nullptr, &out);
    std::string reply = TakeGssBuffer(&out);
    SYNOD_RETURN_IF_ERROR(GssStatus(major, minor, "cannot sign the security layer message"));
    return Step{.state = state, .reply = std::move(reply)};
  }

  // Returns at least the four bytes of the layers and the buffer size.
  absl::StatusOr<std::string> Unwrap(std::string_view message) {
    OM_uint32 minor = 0;
    gss_buffer_desc in = GssView(message), out = GSS_C_EMPTY_BUFFER;
    const OM_uint32 major = gss_unwrap(&minor, context_, &in, &out, nullptr, nullptr);
    std::string layers = TakeGssBuffer(&out);
    SYNOD_RETURN_IF_ERROR(GssStatus(major, minor, "cannot verify the security layer message"));
    if (layers.size() < kNoSecurityLayer.size()) return absl::UnauthenticatedError("a short security layer message");
    return layers;
  }

  const std::shared_ptr<KerberosLogin> login_;
  gss_cred_id_t credential_ = GSS_C_NO_CREDENTIAL;
  gss_ctx_id_t context_ = GSS_C_NO_CONTEXT;
  gss_name_t service_ = GSS_C_NO_NAME;
  bool established_ = false;  // the Kerberos tokens have been exchanged
  std::string user_;          // on a server, once established_

 private:
  bool over_ = false;
};

class GssapiServerExchange final : public GssapiExchange {
 public:
  using GssapiExchange::GssapiExchange;

 private:
  absl::StatusOr<Step> Advance(std::string_view message) override {
    if (!established_) return AcceptToken(message);
    if (!offered_) return OfferLayers();
    SYNOD_ASSIGN_OR_RETURN(const std::string choice, Unwrap(message));
    if (choice[0] != kNoSecurityLayer[0]) {
      return absl::UnauthenticatedError("the client asks for a SASL security layer; use the QOP \"auth\" and TLS");
    }
    if (!IsOwnAuthorizationId(choice.substr(kNoSecurityLayer.size()))) {
      return absl::UnauthenticatedError("the authorization id is not the authenticated principal");
    }
    return Step{.state = Step::State::kSucceeded, .user = user_};
  }

  absl::StatusOr<Step> AcceptToken(std::string_view token) {
    if (token.empty()) return absl::UnauthenticatedError("the client sent no Kerberos token; it may use DIGEST-MD5");
    if (credential_ == GSS_C_NO_CREDENTIAL) {
      if (!login_->principal().empty()) SYNOD_RETURN_IF_ERROR(SetService(login_->principal()));
      SYNOD_RETURN_IF_ERROR(Acquire(service_, GSS_C_ACCEPT, "keytab", login_->keytab()));
    }
    OM_uint32 minor = 0, flags = 0;
    gss_buffer_desc in = GssView(token), out = GSS_C_EMPTY_BUFFER;
    const OM_uint32 major = gss_accept_sec_context(&minor, &context_, credential_, &in, GSS_C_NO_CHANNEL_BINDINGS,
                                                   nullptr, nullptr, &out, &flags, nullptr, nullptr);
    Step step{.state = Step::State::kContinue, .reply = TakeGssBuffer(&out)};
    SYNOD_RETURN_IF_ERROR(GssStatus(major, minor, "the Kerberos ticket was refused"));
    if (major == GSS_S_CONTINUE_NEEDED) {
      // The library may ask for another round in answer to a token of another mechanism.
      return absl::UnauthenticatedError("the client's token is not a plain Kerberos request");
    }
    SYNOD_RETURN_IF_ERROR(ReadNames());
    if ((flags & GSS_C_ANON_FLAG) != 0) return absl::UnauthenticatedError("anonymous tickets are not accepted");
    established_ = true;
    // Without mutual authentication, which Java clients do not ask for, there is no token to return.
    if (step.reply.empty()) return OfferLayers();
    return step;
  }

  absl::Status ReadNames() {
    OM_uint32 minor = 0;
    gss_name_t client = GSS_C_NO_NAME, server = GSS_C_NO_NAME;
    const OM_uint32 major =
        gss_inquire_context(&minor, context_, &client, &server, nullptr, nullptr, nullptr, nullptr, nullptr);
    SYNOD_RETURN_IF_ERROR(GssStatus(major, minor, "cannot read the client's principal"));
    user_ = GssNameText(client);
    target_ = KerberosName::Parse(GssNameText(server));
    gss_release_name(&minor, &client);
    gss_release_name(&minor, &server);
    return absl::OkStatus();
  }

  absl::StatusOr<Step> OfferLayers() {
    offered_ = true;
    return Wrapped(Step::State::kContinue, kNoSecurityLayer);
  }

  // kafka-python sends SERVICE@HOST of the server here, which asks for no other identity.
  bool IsOwnAuthorizationId(const std::string& id) const {
    if (id.empty() || id == user_ || id == user_.substr(0, user_.rfind('@'))) return true;
    return target_ && target_->host && absl::EqualsIgnoreCase(id, absl::StrCat(target_->primary, "@", *target_->host));
  }

  std::optional<KerberosName> target_;
  bool offered_ = false;
};

class GssapiClientExchange final : public GssapiExchange {
 public:
  GssapiClientExchange(std::shared_ptr<KerberosLogin> login, std::string service_name, std::string_view host)
      : GssapiExchange(std::move(login)), service_name_(std::move(service_name)), host_(host) {}

 private:
  absl::StatusOr<Step> Advance(std::string_view message) override {
    if (established_) {
      SYNOD_ASSIGN_OR_RETURN(const std::string offer, Unwrap(message));
      if ((offer[0] & 1) == 0) return absl::UnauthenticatedError("the server requires a SASL security layer");
      return Wrapped(Step::State::kSucceeded, kNoSecurityLayer);
    }
    Step step{.state = Step::State::kContinue};
    if (context_ != GSS_C_NO_CONTEXT) {
      SYNOD_RETURN_IF_ERROR(Initiate(message, &step.reply));
      return step;
    }
    const auto begin = [&](const std::string& cache, const std::string& target) -> absl::Status {
      SYNOD_RETURN_IF_ERROR(SetService(target));
      SYNOD_RETURN_IF_ERROR(Acquire(GSS_C_NO_NAME, GSS_C_INITIATE, "ccache", cache));
      return Initiate({}, &step.reply);
    };
    SYNOD_RETURN_IF_ERROR(login_->WithTicket(service_name_, host_, begin));
    return step;
  }

  // Asks for mutual authentication, so the server proves its identity too.
  absl::Status Initiate(std::string_view token, std::string* reply) {
    OM_uint32 minor = 0;
    gss_buffer_desc in = GssView(token), out = GSS_C_EMPTY_BUFFER;
    const OM_uint32 major =
        gss_init_sec_context(&minor, credential_, &context_, service_, gss_mech_krb5,
                             GSS_C_MUTUAL_FLAG | GSS_C_SEQUENCE_FLAG | GSS_C_INTEG_FLAG, GSS_C_INDEFINITE,
                             GSS_C_NO_CHANNEL_BINDINGS, &in, nullptr, &out, nullptr, nullptr);
    *reply = TakeGssBuffer(&out);
    established_ = major == GSS_S_COMPLETE;
    return GssStatus(major, minor, "Kerberos authentication with the server failed");
  }

  const std::string service_name_;
  const std::string host_;
};

class GssapiMechanism final : public Mechanism {
 public:
  // A client has a service name.
  GssapiMechanism(std::shared_ptr<KerberosLogin> login, std::optional<std::string> service_name)
      : login_(std::move(login)), service_name_(std::move(service_name)) {}

  std::unique_ptr<Exchange> Begin(std::string_view server_host) const override {
    if (!service_name_) return std::make_unique<GssapiServerExchange>(login_);
    return std::make_unique<GssapiClientExchange>(login_, *service_name_, server_host);
  }

 private:
  const std::shared_ptr<KerberosLogin> login_;
  const std::optional<std::string> service_name_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<Mechanism>> MakeGssapiServer(const JaasEntry& entry, const KerberosOptions& options) {
  SYNOD_ASSIGN_OR_RETURN(auto login, KerberosLogin::Open(entry, options, KerberosLogin::Use::kServer));
  return std::make_unique<GssapiMechanism>(std::move(login), std::nullopt);
}

absl::StatusOr<std::unique_ptr<Mechanism>> MakeGssapiClient(const JaasEntry& entry, std::string service_name,
                                                            const KerberosOptions& options) {
  SYNOD_ASSIGN_OR_RETURN(auto login, KerberosLogin::Open(entry, options, KerberosLogin::Use::kClient));
  return std::make_unique<GssapiMechanism>(std::move(login), std::move(service_name));
}

}  // namespace synod::auth
