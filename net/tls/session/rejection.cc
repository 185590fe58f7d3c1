#include "net/tls/session/rejection.h"

#include "base/log/log.h"
#include "base/strings.h"

namespace kvorum::tls {
namespace {

bool HasCertificate(const PeerIdentity& peer) {
  return peer.verified || !peer.common_name.empty() || !peer.dns_names.empty() ||
         !peer.ip_addresses.empty();
}

}  // namespace

void LogRejected(std::string_view port, const std::string& remote_address, const Session* session,
                 std::string_view error) {
  const log::Level level = error == "EOF" ? log::Level::kDebug : log::Level::kWarn;
  if (!log::Enabled(level)) return;
  const std::string text = StrCat("rejected connection on ", port, " endpoint");
  const std::string_view name = session == nullptr ? "" : session->server_name();
  if (session == nullptr || !HasCertificate(session->peer())) {
    log::Write(level, text,
               {{"remote-addr", remote_address}, {"server-name", name}, {"error", error}});
    return;
  }
  log::Write(level, text,
             {{"remote-addr", remote_address},
              {"server-name", name},
              {"ip-addresses", session->peer().ip_addresses},
              {"dns-names", session->peer().dns_names},
              {"error", error}});
}

}  // namespace kvorum::tls
