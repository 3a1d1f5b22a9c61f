#include "coordinator/tls/connection.h"

#include <openssl/x509v3.h>

#include <utility>

#include "coordinator/base/check.h"
#include "coordinator/tls/openssl.h"
#include "coordinator/tls/verification.h"

namespace synod::tls {
namespace {

// The other values are OpenSSL's SSL_R_* codes.
constexpr int kTrustWithdrawn = -1;

class TlsErrorCategory final : public std::error_category {
 public:
  const char* name() const noexcept override { return "tls"; }
  std::string message(int value) const override {
    if (value != kTrustWithdrawn) return DescribeSslReason(value);
    return "the other side's certificate is no longer trusted";
  }
};

const std::error_category& TlsErrors() {
  static const auto* const kCategory = new TlsErrorCategory;
  return *kCategory;
}

std::error_code TakeTlsError() {
  const unsigned long error = ERR_peek_last_error();
  ERR_clear_error();
  return {ERR_GET_LIB(error) == ERR_LIB_SSL ? ERR_GET_REASON(error) : ERR_R_INTERNAL_ERROR, TlsErrors()};
}

}  // namespace

// Lets OpenSSL read and write the caller's buffers. A memory BIO would copy once more, and keep its memory.
struct ConnectionBio {
  static Connection& Of(BIO* bio) { return *static_cast<Connection*>(BIO_get_data(bio)); }

  static int Read(BIO* bio, char* buffer, size_t size, size_t* done) {
    std::string_view* input = Of(bio).input_;
    BIO_clear_retry_flags(bio);
    if (input == nullptr || input->empty()) {
      *done = 0;
      BIO_set_retry_read(bio);
      return 0;
    }
    *done = input->copy(buffer, size);
    input->remove_prefix(*done);
    return 1;
  }

  static int Write(BIO* bio, const char* bytes, size_t size, size_t* done) {
    Of(bio).output_->append(bytes, size);
    *done = size;
    return 1;
  }

  static long Control(BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1 : 0; }

  static BIO* New(Connection* connection) {
    static const BIO_METHOD* const kMethod = [] {
      BIO_METHOD* method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "synod");
      BIO_meth_set_read_ex(method, Read);
      BIO_meth_set_write_ex(method, Write);
      BIO_meth_set_ctrl(method, Control);
      return method;
    }();
    BIO* bio = BIO_new(kMethod);
    SYNOD_CHECK(bio != nullptr);
    BIO_set_data(bio, connection);
    BIO_set_init(bio, 1);
    return bio;
  }
};

std::error_code TrustWithdrawnError() { return {kTrustWithdrawn, TlsErrors()}; }

bool IsTlsError(std::error_code error) { return error.category() == TlsErrors(); }

Connection::Connection(const Material& material, Role role, const std::string& host, PeerCheck check)
    : ssl_(SSL_new(material.ssl_context(role))) {
  SYNOD_CHECK(ssl_ != nullptr);
  BIO* bio = ConnectionBio::New(this);
  SSL_set_bio(ssl_, bio, bio);
  SetPeerCheck(ssl_, std::move(check));
  if (role == Role::kServer) {
    SSL_set_accept_state(ssl_);
    return;
  }
  SSL_set_connect_state(ssl_);
  const bool is_name =
      host.find(':') == std::string::npos && host.find_first_not_of("0123456789.") != std::string::npos;
  // Java refuses a name with a trailing dot or an underscore.
  if (is_name && !host.ends_with('.') && host.find('_') == std::string::npos)
    SSL_set_tlsext_host_name(ssl_, host.c_str());
}

Connection::~Connection() { SSL_free(ssl_); }

absl::StatusOr<bool> Connection::Handshake(std::string_view* input, std::string* output) {
  input_ = input;
  output_ = output;
  ERR_clear_error();
  const int result = SSL_do_handshake(ssl_);
  if (result == 1) {
    SSL_free_buffers(ssl_);
    return true;
  }
  if (SSL_get_error(ssl_, result) == SSL_ERROR_WANT_READ) return false;
  return absl::UnauthenticatedError(DescribeHandshakeFailure(ssl_));
}

std::string Connection::application_protocol() const {
  const unsigned char* name = nullptr;
  unsigned size = 0;
  SSL_get0_alpn_selected(ssl_, &name, &size);
  return size == 0 ? "" : std::string(reinterpret_cast<const char*>(name), size);
}

Connection::Decrypted Connection::Decrypt(std::string_view* input, absl::Span<char> plain, std::string* output) {
  input_ = input;
  output_ = output;
  ERR_clear_error();
  Decrypted result;
  while (result.bytes < plain.size() && (!input->empty() || has_plaintext())) {
    size_t bytes = 0;
    if (SSL_read_ex(ssl_, plain.data() + result.bytes, plain.size() - result.bytes, &bytes) == 1) {
      result.bytes += bytes;
      continue;
    }
    const int error = SSL_get_error(ssl_, 0);
    result.closed = error == SSL_ERROR_ZERO_RETURN;
    if (error != SSL_ERROR_WANT_READ && !result.closed) result.error = TakeTlsError();
    break;
  }
  return result;
}

bool Connection::has_plaintext() const { return SSL_pending(ssl_) > 0; }

std::error_code Connection::Encrypt(std::string_view plain, std::string* output) {
  input_ = nullptr;
  output_ = output;
  size_t bytes = 0;
  return SSL_write_ex(ssl_, plain.data(), plain.size(), &bytes) == 1 ? std::error_code() : TakeTlsError();
}

void Connection::CloseNotify(std::string* output) {
  input_ = nullptr;
  output_ = output;
  SSL_shutdown(ssl_);
  ERR_clear_error();
}

}  // namespace synod::tls
