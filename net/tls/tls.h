#pragma once
// tls: the TLS implementation of the client, peer and metrics listeners and of outgoing peer
// connections.
//
// Each subfolder may use only those above it:
//   files/    reads certificates, keys, CRLs and the system's CAs.
//   x509/     has Go's rules for certificate chains and host names.
//   verify/   checks a peer outside a Session: a client's address, or the server of a gRPC client.
//   session/  runs connections. A Context holds the settings of one kind of port, and provides each
//             handshake with the current contents of its files. A Session runs TLS over one
//             socket, without blocking and without an event loop. A Stream adapts a Session or a
//             plaintext socket to Asio and Beast.
//   inspect/  examines a configuration for the operator: expiry, mistakes, differences from etcd.
//
// Guarantees to callers:
//   1. A changed certificate, key, CA bundle or CRL takes effect at the next handshake. (etcd does
//      not reload the CA bundle.) An unusable key pair or CA bundle leaves the previous one in use,
//      and an unusable CRL rejects certificates. An established connection is closed only if a
//      valid CRL or CA bundle withdraws its peer's certificate (session/open_sessions.h).
//   2. A handshake never blocks on the network or on DNS. The checks that need DNS are in verify/.
//   3. Any invalid input results in an error with the Go message that etcd logs (go_errors.h).
//   4. Session resumption is disabled, so every connection's certificate is verified.
//   5. The peer receives the same alert that Go sends, so clients print the same errors as with
//      etcd.
//
// Users of this folder need not use OpenSSL directly.
// Follows etcd client/pkg/transport and client/pkg/tlsutil.

#include <string>
#include <vector>

namespace kvorum::tls {

enum class Version { kTls12 = 12, kTls13 = 13 };

// The TLS flags of one kind of port (client, peer or metrics). cmd/kvorum/flags validates them.
struct Options {
  std::string cert_file;
  std::string key_file;
  // The key pair for outgoing connections. If it is empty, the pair above is used.
  std::string client_cert_file;
  std::string client_key_file;
  // The CA bundle. If it is set, clients must present a certificate signed by one of these CAs
  // (mTLS), and so must the servers that we connect to.
  std::string trusted_ca_file;
  std::string crl_file;  // A CRL in DER format, for both incoming and outgoing connections.
  // Requires a client certificate. Without trusted_ca_file, it is verified against the system CAs.
  bool client_cert_auth = false;
  // At most one of these two may be set. The peer's certificate must have one of the listed names,
  // on both incoming and outgoing connections.
  std::vector<std::string> allowed_cns;
  std::vector<std::string> allowed_hostnames;
  // Checks the SANs of a client certificate against the client's address (verify.h).
  bool verify_client_san = false;
  // Disables the verification of server certificates, for servers that use self-signed ones.
  bool skip_server_verification = false;
  // TLS 1.2 suites by their Go names, in any order. Empty selects Go's defaults (ciphers.h).
  std::vector<std::string> cipher_suites;
  Version min_version = Version::kTls12;
  Version max_version = Version::kTls13;
  // The protocols that the server accepts, with "h2" first if it serves gRPC. Empty disables ALPN.
  std::vector<std::string> alpn;
  // The protocols that outgoing connections offer. Empty disables ALPN. Peer connections never
  // offer "h2", because an etcd member would select it and then speak HTTP/1.1.
  std::vector<std::string> client_alpn;

  bool empty() const { return cert_file.empty() && key_file.empty(); }
};

// The identity in the peer's certificate. Empty if the peer sent no certificate.
struct PeerIdentity {
  bool verified = false;  // True if the certificate was verified against the trusted CAs.
  std::string common_name;
  std::vector<std::string> dns_names;
  std::vector<std::string> ip_addresses;  // In text form.
};

}  // namespace kvorum::tls
