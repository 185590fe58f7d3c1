// The callbacks through which OpenSSL calls a session during the handshake.

#include <openssl/err.h>

#include <algorithm>
#include <utility>

#include "net/tls/go_errors.h"
#include "net/tls/session/client_hello.h"
#include "net/tls/session/key_usage.h"
#include "net/tls/session/session_impl.h"
#include "net/tls/x509/chain.h"
#include "net/tls/x509/names.h"

namespace kvorum::tls {
namespace {

constexpr char kNotAllowed[] = "client certificate authentication failed";

// Returns the OpenSSL error that triggers the right alert: bad_certificate, unknown_ca, and so on.
int OpenSslErrorFor(Verdict verdict) {
  switch (verdict) {
    case Verdict::kTrusted:
      return X509_V_OK;
    case Verdict::kUnknownAuthority:
      return X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY;
    case Verdict::kExpired:
      return X509_V_ERR_CERT_HAS_EXPIRED;
    case Verdict::kRefused:
      return X509_V_ERR_CERT_REJECTED;
  }
  return X509_V_ERR_CERT_REJECTED;
}

}  // namespace

struct SessionHooks {
  static SessionImpl* Of(const SSL* ssl) {
    return static_cast<SessionImpl*>(SSL_get_app_data(ssl));
  }

  static int ClientHello(SSL* ssl, int* alert, void*) { return Of(ssl)->OnClientHello(alert); }

  static int Alpn(SSL* ssl, const unsigned char** out, unsigned char* out_length,
                  const unsigned char* in, unsigned in_length, void*) {
    return Of(ssl)->OnAlpn({reinterpret_cast<const char*>(in), in_length}, out, out_length);
  }

  static int Verify(X509_STORE_CTX* chain, void*) {
    const auto* const ssl =
        static_cast<SSL*>(X509_STORE_CTX_get_ex_data(chain, SSL_get_ex_data_X509_STORE_CTX_idx()));
    return Of(ssl)->OnVerify(chain) ? 1 : 0;
  }

  static void Info(const SSL* ssl, int where, int value) {
    if ((where & SSL_CB_ALERT) == 0) return;
    const bool received = (where & SSL_CB_READ) != 0;
    const bool fatal = (value >> 8) == SSL3_AL_FATAL || SSL_version(ssl) == TLS1_3_VERSION;
    if (fatal) Of(ssl)->OnAlert(received, value & 0xff);
  }
};

void SessionImpl::InstallHooks(Material* material) {
  SSL_CTX* const ctx = material->ctx.get();
  SSL_CTX_set_info_callback(ctx, SessionHooks::Info);
  SSL_CTX_set_cert_verify_callback(ctx, SessionHooks::Verify, nullptr);
  const bool verifies_peer = !material->server || material->checks_peer();
  SSL_CTX_set_verify(
      ctx, verifies_peer ? SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT : SSL_VERIFY_NONE,
      nullptr);
  if (!material->server) return;
  SSL_CTX_set_client_hello_cb(ctx, SessionHooks::ClientHello, nullptr);
  SSL_CTX_set_alpn_select_cb(ctx, SessionHooks::Alpn, nullptr);
}

int SessionImpl::OnClientHello(int* alert) {
  const Options& options = *material_->options;
  const std::vector<uint16_t> versions = OfferedVersions(ssl_.get());
  const uint16_t version = PickVersion(versions, options.min_version, options.max_version);
  if (version == 0) {
    refusal_ = "tls: client offered only unsupported versions: " + HexList(versions);
    *alert = SSL_AD_PROTOCOL_VERSION;
    return SSL_CLIENT_HELLO_ERROR;
  }
  ciphers_offered_ = OfferedCiphers(ssl_.get());
  if (version == TLS1_2_VERSION && !material_->has_tls12_ciphers) {
    refusal_ = "tls: no cipher suite supported by both client and server; client offered: " +
               HexList(ciphers_offered_);
    *alert = SSL_AD_HANDSHAKE_FAILURE;
    return SSL_CLIENT_HELLO_ERROR;
  }
  return SSL_CLIENT_HELLO_SUCCESS;
}

int SessionImpl::OnAlpn(std::string_view offered, const unsigned char** picked,
                        unsigned char* length) {
  const StatusOr<std::string_view> name = PickAlpn(material_->options->alpn, offered);
  if (!name.ok()) {
    refusal_ = std::string(name.status().message());
    return SSL_TLSEXT_ERR_ALERT_FATAL;
  }
  if (name->empty()) return SSL_TLSEXT_ERR_NOACK;
  *picked = reinterpret_cast<const unsigned char*>(name->data());
  *length = static_cast<unsigned char>(name->size());
  return SSL_TLSEXT_ERR_OK;
}

void SessionImpl::OnAlert(bool received, int alert) {
  if (alert == SSL_AD_CLOSE_NOTIFY || alert == SSL_AD_USER_CANCELLED) return;
  std::optional<int>& kept = received ? alert_received_ : alert_sent_;
  if (!kept.has_value()) kept = alert;
}

bool SessionImpl::OnVerify(X509_STORE_CTX* chain) {
  const bool good = CheckPeer(chain);
  ERR_clear_error();
  return good;
}

bool SessionImpl::Refuse(X509_STORE_CTX* chain, int openssl_error, std::string why) {
  refusal_ = std::move(why);
  X509_STORE_CTX_set_error(chain, openssl_error);
  return false;
}

bool SessionImpl::CheckPeer(X509_STORE_CTX* chain) {
  const bool server = material_->server;
  X509* const leaf = X509_STORE_CTX_get0_cert(chain);
  if (!server && SSL_version(ssl_.get()) == TLS1_2_VERSION) AssumeDigitalSignature(leaf);
  if (material_->checks_peer()) {
    const Usage usage = server ? Usage::kClientAuth : Usage::kServerAuth;
    const ChainResult result = VerifyChain(chain, usage, host_);
    if (result.verdict != Verdict::kTrusted) {
      // Go's client sends the same alert for every verification failure.
      return Refuse(chain, server ? OpenSslErrorFor(result.verdict) : X509_V_ERR_CERT_REJECTED,
                    "tls: failed to verify certificate: " + result.error);
    }
  }
  peer_ = IdentityOf(leaf);
  peer_.verified = material_->checks_peer();
  if (!CheckAllowed()) {
    return Refuse(chain, X509_V_ERR_CERT_REJECTED, kNotAllowed);
  }
  X509_STORE_CTX_set_error(chain, X509_V_OK);
  return CheckRevoked(chain);
}

bool SessionImpl::CheckAllowed() const {
  const Options& options = *material_->options;
  if (options.allowed_cns.empty() && options.allowed_hostnames.empty()) return true;
  if (!peer_.verified) return false;
  const std::vector<std::string>& cns = options.allowed_cns;
  return std::find(cns.begin(), cns.end(), peer_.common_name) != cns.end() ||
         std::any_of(options.allowed_hostnames.begin(), options.allowed_hostnames.end(),
                     [&](const std::string& host) { return IsGoodFor(peer_, host); });
}

bool SessionImpl::CheckRevoked(X509_STORE_CTX* chain) {
  if (!material_->revoked_status.ok()) {
    return Refuse(chain, X509_V_ERR_CERT_REJECTED,
                  std::string(material_->revoked_status.message()));
  }
  if (material_->revoked_serials.empty()) return true;
  const auto revoked = [&](X509* certificate) {
    std::string revocation = material_->RevocationOf(certificate);
    if (revocation.empty()) return false;
    Refuse(chain, X509_V_ERR_CERT_REJECTED, std::move(revocation));
    return true;
  };
  if (revoked(X509_STORE_CTX_get0_cert(chain))) return false;
  const STACK_OF(X509)* const shown = X509_STORE_CTX_get0_untrusted(chain);
  for (int i = 0; i < sk_X509_num(shown); ++i) {
    if (revoked(sk_X509_value(shown, i))) return false;
  }
  return true;
}

}  // namespace kvorum::tls
