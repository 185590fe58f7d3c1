#include "net/tls/go_errors.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <openssl/err.h>
#include <openssl/sslerr.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <array>
#include <cstdio>
#include <cstring>

namespace kvorum::tls {
namespace {

struct NamedAlert {
  int alert;
  std::string_view text;
};

constexpr auto kAlerts = std::to_array<NamedAlert>({
    {0, "close notify"},
    {10, "unexpected message"},
    {20, "bad record MAC"},
    {21, "decryption failed"},
    {22, "record overflow"},
    {30, "decompression failure"},
    {40, "handshake failure"},
    {42, "bad certificate"},
    {43, "unsupported certificate"},
    {44, "revoked certificate"},
    {45, "expired certificate"},
    {46, "unknown certificate"},
    {47, "illegal parameter"},
    {48, "unknown certificate authority"},
    {49, "access denied"},
    {50, "error decoding message"},
    {51, "error decrypting message"},
    {60, "export restriction"},
    {70, "protocol version not supported"},
    {71, "insufficient security level"},
    {80, "internal error"},
    {86, "inappropriate fallback"},
    {90, "user canceled"},
    {100, "no renegotiation"},
    {109, "missing extension"},
    {110, "unsupported extension"},
    {111, "certificate unobtainable"},
    {112, "unrecognized name"},
    {113, "bad certificate status response"},
    {114, "bad certificate hash value"},
    {115, "unknown PSK identity"},
    {116, "certificate required"},
    {120, "no application protocol"},
    {121, "encrypted client hello required"},
});

struct NamedReason {
  int reason;
  std::string_view by_server;
  std::string_view by_client;
};

constexpr auto kReasons = std::to_array<NamedReason>({
    {SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE, "tls: client didn't provide a certificate",
     "tls: received empty certificates message"},
    {SSL_R_NO_SUITABLE_KEY_SHARE, "tls: no key exchanges supported by both client and server",
     "tls: server selected unsupported group"},
    {SSL_R_NO_SUITABLE_GROUPS, "tls: no key exchanges supported by both client and server",
     "tls: server selected unsupported curve"},
    {SSL_R_NO_SHARED_GROUPS, "tls: no key exchanges supported by both client and server",
     "tls: server selected unsupported curve"},
    {SSL_R_WRONG_CURVE, "tls: invalid client key share", "tls: server selected unoffered curve"},
    {SSL_R_BAD_KEY_SHARE, "tls: invalid client key share",
     "tls: server selected unsupported group"},
    {SSL_R_INAPPROPRIATE_FALLBACK, "tls: client using inappropriate protocol fallback",
     "tls: downgrade attempt detected, possibly due to a MitM attack or a broken middlebox"},
    {SSL_R_BAD_SIGNATURE, "tls: invalid signature by the client certificate",
     "tls: invalid signature by the server certificate"},
    {SSL_R_WRONG_SIGNATURE_TYPE, "tls: client certificate used with invalid signature algorithm",
     "tls: certificate used with invalid signature algorithm"},
    {SSL_R_NO_SUITABLE_SIGNATURE_ALGORITHM,
     "tls: peer doesn't support any of the certificate's signature algorithms",
     "tls: peer doesn't support any of the certificate's signature algorithms"},
    {SSL_R_NO_SHARED_SIGNATURE_ALGORITHMS,
     "tls: peer doesn't support any of the certificate's signature algorithms",
     "tls: peer doesn't support any of the certificate's signature algorithms"},
    {SSL_R_DIGEST_CHECK_FAILED, "tls: client's Finished message is incorrect",
     "tls: server's Finished message was incorrect"},
    {SSL_R_WRONG_CIPHER_RETURNED, "tls: server chose an unconfigured cipher suite",
     "tls: server chose an unconfigured cipher suite"},
    {SSL_R_UNKNOWN_CIPHER_RETURNED, "tls: server chose an unconfigured cipher suite",
     "tls: server chose an unconfigured cipher suite"},
    {SSL_R_PROTOCOL_IS_SHUTDOWN, "tls: protocol is shutdown", "tls: protocol is shutdown"},
    {SSL_R_NO_PROTOCOLS_AVAILABLE, "tls: no supported versions satisfy MinVersion and MaxVersion",
     "tls: no supported versions satisfy MinVersion and MaxVersion"},
    {SSL_R_TOO_MANY_WARN_ALERTS, "tls: too many ignored records", "tls: too many ignored records"},
    {SSL_R_TOO_MANY_KEY_UPDATES, "tls: too many non-advancing records",
     "tls: too many non-advancing records"},
});

// Returns "127.0.0.1:2379" or "[::1]:2379". For a unix socket, returns the path, or "@" if unnamed.
std::string AddressText(const sockaddr_storage& address, socklen_t length) {
  char host[INET6_ADDRSTRLEN];
  if (address.ss_family == AF_INET) {
    const auto& in = reinterpret_cast<const sockaddr_in&>(address);
    inet_ntop(AF_INET, &in.sin_addr, host, sizeof(host));
    return std::string(host) + ":" + std::to_string(ntohs(in.sin_port));
  }
  if (address.ss_family == AF_INET6) {
    const auto& in = reinterpret_cast<const sockaddr_in6&>(address);
    if (IN6_IS_ADDR_V4MAPPED(&in.sin6_addr)) {
      inet_ntop(AF_INET, in.sin6_addr.s6_addr + 12, host, sizeof(host));
      return std::string(host) + ":" + std::to_string(ntohs(in.sin6_port));
    }
    inet_ntop(AF_INET6, &in.sin6_addr, host, sizeof(host));
    return "[" + std::string(host) + "]:" + std::to_string(ntohs(in.sin6_port));
  }
  const auto& un = reinterpret_cast<const sockaddr_un&>(address);
  const size_t path_length = length - offsetof(sockaddr_un, sun_path);
  if (length <= offsetof(sockaddr_un, sun_path) || un.sun_path[0] == '\0') return "@";
  return std::string(un.sun_path, strnlen(un.sun_path, path_length));
}

}  // namespace

std::string TakeOpenSslError() {
  const unsigned long code = ERR_get_error();
  ERR_clear_error();
  char text[256];
  ERR_error_string_n(code, text, sizeof(text));
  return text;
}

std::string AlertText(int alert) {
  for (const NamedAlert& named : kAlerts) {
    if (named.alert == alert) return std::string(named.text);
  }
  return "alert(" + std::to_string(alert) + ")";
}

std::string SocketText(std::string_view operation, int fd) {
  sockaddr_storage local{};
  sockaddr_storage remote{};
  socklen_t local_length = sizeof(local);
  socklen_t remote_length = sizeof(remote);
  std::string text(operation);
  if (getsockname(fd, reinterpret_cast<sockaddr*>(&local), &local_length) != 0) return text;
  text += local.ss_family == AF_UNIX ? " unix " : " tcp ";
  text += AddressText(local, local_length);
  if (getpeername(fd, reinterpret_cast<sockaddr*>(&remote), &remote_length) != 0) return text;
  return text + "->" + AddressText(remote, remote_length);
}

std::string HexList(const std::vector<uint16_t>& numbers) {
  std::string text = "[";
  for (const uint16_t number : numbers) {
    char hex[8];
    std::snprintf(hex, sizeof(hex), "%x", number);
    if (text.size() > 1) text += ' ';
    text += hex;
  }
  return text + "]";
}

std::string_view ReasonText(int reason, bool server) {
  for (const NamedReason& named : kReasons) {
    if (named.reason == reason) return server ? named.by_server : named.by_client;
  }
  return {};
}

}  // namespace kvorum::tls
