#include "coordinator/tls/material.h"

#include <openssl/x509v3.h>

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/tls/store.h"
#include "coordinator/tls/verification.h"

namespace synod::tls {
namespace {

// All with forward secrecy. The last four, in CBC mode, are among the defaults of older ZooKeeper clients.
constexpr char kDefaultCipherList[] =
    "ECDHE-ECDSA-AES128-GCM-SHA256:ECDHE-RSA-AES128-GCM-SHA256:ECDHE-ECDSA-AES256-GCM-SHA384:"
    "ECDHE-RSA-AES256-GCM-SHA384:ECDHE-ECDSA-CHACHA20-POLY1305:ECDHE-RSA-CHACHA20-POLY1305:"
    "ECDHE-ECDSA-AES128-SHA256:ECDHE-RSA-AES128-SHA256:ECDHE-ECDSA-AES256-SHA384:ECDHE-RSA-AES256-SHA384";
constexpr char kDefaultCipherSuites[] = "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256";

constexpr long kPeerChainBytesMax = 64 << 10;
// Java refuses handshake messages above 32 KB.
constexpr size_t kAnnouncedAuthoritiesMax = 64;

std::string CertificatesToPem(const Certificates& certificates) {
  std::string pem;
  for (const X509Ptr& certificate : certificates) pem += EncodePem("CERTIFICATE", ToDer(certificate.get(), i2d_X509));
  return pem;
}

void FreeBorrowedStack(STACK_OF(X509) * stack) { sk_X509_free(stack); }

int SelectApplicationProtocol(SSL*, const unsigned char** selected, unsigned char* size, const unsigned char* offered,
                              unsigned offered_size, void* protocols) {
  const auto& own = *static_cast<const std::string*>(protocols);
  const int outcome = SSL_select_next_proto(const_cast<unsigned char**>(selected), size,
                                            reinterpret_cast<const unsigned char*>(own.data()),
                                            static_cast<unsigned>(own.size()), offered, offered_size);
  return outcome == OPENSSL_NPN_NEGOTIATED ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_NOACK;
}

}  // namespace

absl::StatusOr<std::shared_ptr<const LoadedMaterial>> LoadedMaterial::Create(const Settings& settings,
                                                                             uint64_t generation) {
  auto material = std::make_shared<LoadedMaterial>();
  material->generation_ = generation;
  for (const std::string& name : settings.application_protocols)
    material->application_protocols_ += static_cast<char>(name.size()) + name;
  SYNOD_RETURN_IF_ERROR(material->ChooseCiphers(settings));
  SYNOD_ASSIGN_OR_RETURN(material->credentials_, ReadCredentials(settings));
  const Credentials& credentials = material->credentials_;
  material->chain_pem_ = CertificatesToPem(credentials.chain);
  material->trusted_pem_ = CertificatesToPem(credentials.trusted);
  if (credentials.key != nullptr) {
    const Owned<PKCS8_PRIV_KEY_INFO, PKCS8_PRIV_KEY_INFO_free> info(EVP_PKEY2PKCS8(credentials.key.get()));
    material->key_pem_ = Secret(EncodePem("PRIVATE KEY", ToDer(info.get(), i2d_PKCS8_PRIV_KEY_INFO)));
  }
  material->trust_.reset(X509_STORE_new());
  // As in Java, every certificate in the store is a trust anchor, whether it is a root or not.
  X509_STORE_set_flags(material->trust_.get(), X509_V_FLAG_PARTIAL_CHAIN);
  for (const X509Ptr& anchor : credentials.trusted) X509_STORE_add_cert(material->trust_.get(), anchor.get());
  SYNOD_ASSIGN_OR_RETURN(material->server_, material->MakeSslContext(settings, Role::kServer));
  SYNOD_ASSIGN_OR_RETURN(material->client_, material->MakeSslContext(settings, Role::kClient));
  return std::shared_ptr<const LoadedMaterial>(std::move(material));
}

// Lists written for Java may name suites that OpenSSL has dropped; those are left out.
absl::Status LoadedMaterial::ChooseCiphers(const Settings& settings) {
  std::vector<std::string> old_suites;
  std::vector<std::string> new_suites;
  for (const std::string& name : settings.cipher_suites) {
    const std::string known = OPENSSL_cipher_name(name.c_str());
    if (known == "(NONE)" || name.ends_with("_SCSV") || name.find("_NULL_") != std::string::npos ||
        name.find("_anon_") != std::string::npos)
      continue;
    (known.starts_with("TLS_") ? new_suites : old_suites).push_back(known);
  }
  const auto enabled = [&settings](const char* version) {
    return settings.protocols.empty() || std::count(settings.protocols.begin(), settings.protocols.end(), version) > 0;
  };
  const bool defaults = settings.cipher_suites.empty();
  if (enabled("TLSv1.2")) cipher_list_ = defaults ? kDefaultCipherList : absl::StrJoin(old_suites, ":");
  if (enabled("TLSv1.3")) cipher_suites_ = defaults ? kDefaultCipherSuites : absl::StrJoin(new_suites, ":");
  if (!cipher_list_.empty() || !cipher_suites_.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      "TLS for ", settings.name, ": none of the cipher suites '", Printable(absl::StrJoin(settings.cipher_suites, ",")),
      "' is supported with the enabled protocols; `openssl ciphers -stdname` lists the suites"));
}

absl::StatusOr<LoadedMaterial::SslContextPtr> LoadedMaterial::MakeSslContext(const Settings& settings,
                                                                             Role role) const {
  SslContextPtr owned(SSL_CTX_new(role == Role::kServer ? TLS_server_method() : TLS_client_method()));
  SSL_CTX* context = owned.get();
  if (context == nullptr || (!cipher_list_.empty() && SSL_CTX_set_cipher_list(context, cipher_list_.c_str()) != 1) ||
      SSL_CTX_set_ciphersuites(context, cipher_suites_.c_str()) != 1)
    return absl::InvalidArgumentError(absl::StrCat("TLS for ", settings.name, ": ", TakeOpenSslError()));
  SSL_CTX_set_min_proto_version(context, cipher_list_.empty() ? TLS1_3_VERSION : TLS1_2_VERSION);
  SSL_CTX_set_max_proto_version(context, cipher_suites_.empty() ? TLS1_2_VERSION : TLS1_3_VERSION);
  // A resumed session would skip the check of the certificate, which may have expired or lost its trust.
  SSL_CTX_set_options(context, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION | SSL_OP_CIPHER_SERVER_PREFERENCE);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(context, 0);
  SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
  SSL_CTX_set_dh_auto(context, 1);
  SSL_CTX_set_max_cert_list(context, kPeerChainBytesMax);
  SSL_CTX_set1_cert_store(context, trust_.get());
  SSL_CTX_set_cert_verify_callback(context, VerifyDuringHandshake, nullptr);
  int verify = SSL_VERIFY_PEER;
  if (role == Role::kServer) {
    if (settings.client_auth == ClientAuth::kNone) verify = SSL_VERIFY_NONE;
    if (settings.client_auth == ClientAuth::kNeed) verify |= SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
    if (!application_protocols_.empty())
      SSL_CTX_set_alpn_select_cb(context, SelectApplicationProtocol, const_cast<std::string*>(&application_protocols_));
    // Java clients choose among their keys by these names.
    if (verify != SSL_VERIFY_NONE && credentials_.trusted.size() <= kAnnouncedAuthoritiesMax) {
      for (const X509Ptr& anchor : credentials_.trusted) SSL_CTX_add_client_CA(context, anchor.get());
    }
  }
  SSL_CTX_set_verify(context, verify, nullptr);
  const Certificates& chain = credentials_.chain;
  if (chain.empty()) return owned;
  bool usable = SSL_CTX_use_certificate(context, chain.front().get()) == 1 &&
                SSL_CTX_use_PrivateKey(context, credentials_.key.get()) == 1;
  for (size_t i = 1; usable && i < chain.size(); ++i) {
    // The other side has the root already, and would spend time on decoding it.
    if (X509_self_signed(chain[i].get(), 0) != 1) usable = SSL_CTX_add1_chain_cert(context, chain[i].get()) == 1;
  }
  if (usable) return owned;
  return AboutStore(settings.key_store, absl::InvalidArgumentError(absl::StrCat(
                                            Mention(chain.front().get()), " cannot be used: ", TakeOpenSslError())));
}

bool LoadedMaterial::SameAs(const LoadedMaterial& other) const {
  return chain_pem_ == other.chain_pem_ && trusted_pem_ == other.trusted_pem_;
}

absl::Status LoadedMaterial::CheckReplaces(const LoadedMaterial& old, const Settings& settings) const {
  const Certificates& chain = credentials_.chain;
  const Certificates& old_chain = old.credentials_.chain;
  if (chain.empty()) return absl::OkStatus();
  if (chain_pem_ != old.chain_pem_) {
    for (const X509Ptr& certificate : chain)
      SYNOD_RETURN_IF_ERROR(AboutStore(settings.key_store, CheckDates(certificate.get())));
    if (chain.size() == 1 && old_chain.size() > 1 && X509_self_signed(old_chain[1].get(), 0) != 1 &&
        X509_check_issued(old_chain[1].get(), chain[0].get()) == X509_V_OK) {
      return AboutStore(settings.key_store,
                        absl::InvalidArgumentError("the chain lacks its intermediate, " + Mention(old_chain[1].get())));
    }
  }
  if (!settings.shared_trust) return absl::OkStatus();
  for (const std::optional<Role> role :
       {std::optional<Role>(), std::optional(Role::kServer), std::optional(Role::kClient)}) {
    if (old.VerifyChain(old_chain, role).ok())
      SYNOD_RETURN_IF_ERROR(AboutStore(settings.key_store, VerifyChain(chain, role).status()));
  }
  if (!settings.verify_host_name || chain_pem_ == old.chain_pem_ || ShareHostName(chain[0].get(), old_chain[0].get()))
    return absl::OkStatus();
  return AboutStore(settings.key_store, absl::InvalidArgumentError(absl::StrCat(
                                            Mention(chain[0].get()), " is for ", HostNamesOf(chain[0].get()),
                                            ", but the one in use is for ", HostNamesOf(old_chain[0].get()),
                                            "; restart the server if that is intended")));
}

absl::Time LoadedMaterial::not_after() const {
  absl::Time earliest = absl::InfiniteFuture();
  for (const X509Ptr& certificate : credentials_.chain) earliest = std::min(earliest, NotAfter(certificate.get()));
  return earliest;
}

absl::StatusOr<PeerCertificate> LoadedMaterial::VerifyChain(const Certificates& chain, std::optional<Role> peer) const {
  const Owned<STACK_OF(X509), FreeBorrowedStack> presented(sk_X509_new_null());
  for (const X509Ptr& certificate : chain) sk_X509_push(presented.get(), certificate.get());
  const Owned<X509_STORE_CTX, X509_STORE_CTX_free> verification(X509_STORE_CTX_new());
  if (chain.empty() || X509_STORE_CTX_init(verification.get(), trust_.get(), chain.front().get(), presented.get()) != 1)
    return absl::UnauthenticatedError("there is no certificate");
  if (peer) {
    X509_STORE_CTX_set_default(verification.get(), *peer == Role::kServer ? "ssl_server" : "ssl_client");
    X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(verification.get()),
                                     SSL_CTX_get_security_level(server_.get()));
  } else {
    X509_STORE_CTX_set_flags(verification.get(), X509_V_FLAG_NO_CHECK_TIME);
  }
  const bool verified = X509_verify_cert(verification.get()) == 1;
  ERR_clear_error();
  if (!verified) return absl::UnauthenticatedError(DescribeVerifyFailure(verification.get()));
  return ToPeerCertificate(X509_STORE_CTX_get0_chain(verification.get()));
}

absl::StatusOr<PeerCertificate> LoadedMaterial::Verify(std::string_view chain_pem, Role peer) const {
  const absl::StatusOr<Certificates> chain = DecodePemCertificates(chain_pem);
  if (!chain.ok()) return absl::UnauthenticatedError(chain.status().message());
  return VerifyChain(*chain, peer);
}

bool LoadedMaterial::StillTrusts(const PeerCertificate& peer) const {
  const absl::StatusOr<Certificates> chain = DecodeCertificates(peer.chain);
  return chain.ok() && VerifyChain(*chain, std::nullopt).ok();
}

}  // namespace synod::tls
