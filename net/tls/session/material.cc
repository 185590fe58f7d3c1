#include "net/tls/session/material.h"

#include <absl/strings/escaping.h>
#include <openssl/err.h>

#include <utility>
#include <vector>

#include "net/tls/files/pem.h"
#include "net/tls/files/system_cas.h"
#include "net/tls/go_errors.h"
#include "net/tls/session/ciphers.h"
#include "net/tls/session/client_hello.h"
#include "net/tls/session/groups.h"
#include "net/tls/session/key_usage.h"
#include "net/tls/session/session_impl.h"
#include "net/tls/x509/chain.h"
#include "net/tls/x509/names.h"

namespace kvorum::tls {
namespace {

bool SetGroups(SSL_CTX* ctx) {
  const auto set = [ctx](const char* list) { return SSL_CTX_set1_groups_list(ctx, list) == 1; };
  const std::string groups = OpenSslGroups(set);
  ERR_clear_error();
  return set(groups.c_str());
}

Status OpenSslFailure(std::string_view what) {
  return absl::InternalError("tls: " + std::string(what) + ": " + TakeOpenSslError());
}

// Applies the security level, except to the signatures and CA keys of our own chain. Only the other
// side can judge those, because it does not check its trust anchor or the certificates beyond it.
void SetSecurityLevel(SSL_CTX* ctx) {
  static const auto by_level = SSL_CTX_get_security_callback(ctx);
  // As in Go, RSA keys need at least 1024 bits, and SHA-1 signatures are rejected.
  SSL_CTX_set_security_level(ctx, 1);
  SSL_CTX_set_security_callback(ctx, [](const SSL* ssl, const SSL_CTX* context, int operation,
                                        int bits, int nid, void* other, void* data) {
    if (operation == SSL_SECOP_CA_MD || operation == SSL_SECOP_CA_KEY) return 1;
    return by_level(ssl, context, operation, bits, nid, other, data);
  });
}

void SetBehaviour(SSL_CTX* ctx) {
  SSL_CTX_set_options(ctx, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION | SSL_OP_NO_TICKET |
                               SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_PRIORITIZE_CHACHA);
  SSL_CTX_set_mode(ctx, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                            SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
  // Read-ahead fetches a record's header and body, or several records, in one system call.
  SSL_CTX_set_read_ahead(ctx, 1);
  SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(ctx, 0);
}

// Sets the TLS versions, cipher suites and key exchange groups.
Status SetAlgorithms(const Options& options, Material* material) {
  SSL_CTX* const ctx = material->ctx.get();
  SetSecurityLevel(ctx);
  std::vector<std::string> unsupported;
  ASSIGN_OR_RETURN(const std::string list, OpenSslCiphers(options.cipher_suites, &unsupported));
  material->has_tls12_ciphers = !list.empty();
  const bool good =
      SSL_CTX_set_min_proto_version(ctx, WireNumber(options.min_version)) == 1 &&
      SSL_CTX_set_max_proto_version(ctx, WireNumber(options.max_version)) == 1 &&
      (list.empty() || SSL_CTX_set_cipher_list(ctx, list.c_str()) == 1) &&
      SSL_CTX_set_ciphersuites(ctx, std::string(OpenSslTls13Ciphers()).c_str()) == 1 &&
      SetGroups(ctx);
  return good ? absl::OkStatus() : OpenSslFailure("algorithms");
}

Status UsePair(SSL_CTX* ctx, const KeyPair& pair) {
  const X509Ptr leaf(X509_dup(pair.leaf.get()));
  if (!leaf) return OpenSslFailure("certificate");
  AssumeDigitalSignature(leaf.get());
  if (SSL_CTX_use_certificate(ctx, leaf.get()) != 1 ||
      SSL_CTX_use_PrivateKey(ctx, pair.key.get()) != 1) {
    return absl::InvalidArgumentError("tls: certificate cannot be used: " + TakeOpenSslError());
  }
  for (const X509Ptr& certificate : pair.chain) {
    if (SSL_CTX_add1_chain_cert(ctx, certificate.get()) != 1) return OpenSslFailure("chain");
  }
  return absl::OkStatus();
}

// Advertises the accepted CA names, so that a client with several certificates can choose one.
Status RequestClientCas(SSL_CTX* ctx, const std::vector<X509Ptr>& cas) {
  for (const X509Ptr& authority : cas) {
    if (SSL_CTX_add_client_CA(ctx, authority.get()) != 1) return OpenSslFailure("authorities");
  }
  return absl::OkStatus();
}

// `kvorum-certs new-ca` names a CA after the current time, and puts it before its predecessors.
// Other bundles do not tell a rotation from CAs that coexist permanently.
StorePtr LastingCas(const std::vector<X509Ptr>& cas) {
  std::vector<X509Ptr> lasting;
  std::string newest;
  for (const X509Ptr& authority : cas) {
    const std::string name = CommonName(authority.get());
    if (name.starts_with("kvorum authority ")) {
      if (name < newest) continue;
      newest = name;
    }
    X509_up_ref(authority.get());
    lasting.emplace_back(authority.get());
  }
  return lasting.size() < cas.size() ? NewStore(lasting) : nullptr;
}

Status UseCaBundle(const std::vector<X509Ptr>& cas, Material* material) {
  SSL_CTX* const ctx = material->ctx.get();
  if (material->options->trusted_ca_file.empty()) {
    AddSystemCas(SSL_CTX_get_cert_store(ctx));
    return absl::OkStatus();
  }
  for (const X509Ptr& authority : cas) {
    if (X509_STORE_add_cert(SSL_CTX_get_cert_store(ctx), authority.get()) != 1) {
      return OpenSslFailure("authorities");
    }
  }
  if (material->server) material->lasting_cas = LastingCas(cas);
  return material->server ? RequestClientCas(ctx, cas) : absl::OkStatus();
}

}  // namespace

bool Material::checks_peer() const { return ChecksPeer(*options, server); }

std::string Material::RevocationOf(X509* certificate) const {
  const std::string serial = SerialBytes(X509_get0_serialNumber(certificate));
  if (!revoked_serials.contains(serial)) return "";
  return "transport: certificate serial " + absl::BytesToHexString(serial) + " revoked";
}

bool ChecksPeer(const Options& options, bool server) {
  if (server) return !options.trusted_ca_file.empty() || options.client_cert_auth;
  return !options.skip_server_verification;
}

Status CheckUsable(const KeyPair& pair) {
  const SslCtxPtr ctx(SSL_CTX_new(TLS_method()));
  if (!ctx) return OpenSslFailure("context");
  SetSecurityLevel(ctx.get());
  return UsePair(ctx.get(), pair);
}

StatusOr<std::shared_ptr<const Material>> BuildMaterial(Material material, const KeyPair& pair,
                                                        const std::vector<X509Ptr>& cas) {
  material.ctx.reset(SSL_CTX_new(material.server ? TLS_server_method() : TLS_client_method()));
  if (!material.ctx) return OpenSslFailure("context");
  SetBehaviour(material.ctx.get());
  RETURN_IF_ERROR(SetAlgorithms(*material.options, &material));
  if (material.checks_peer()) RETURN_IF_ERROR(UseCaBundle(cas, &material));
  if (pair.leaf) RETURN_IF_ERROR(UsePair(material.ctx.get(), pair));
  SessionImpl::InstallHooks(&material);
  return std::make_shared<const Material>(std::move(material));
}

}  // namespace kvorum::tls
