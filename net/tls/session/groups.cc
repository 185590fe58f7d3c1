#include "net/tls/session/groups.h"

#include <absl/strings/str_join.h>

#include <vector>

namespace kvorum::tls {

std::string OpenSslGroups(absl::FunctionRef<bool(const char* list)> accepts) {
  std::vector<std::string> groups;
  for (const char* const group : {"X25519", "P-256", "P-384", "P-521"}) {
    if (accepts(group)) groups.emplace_back(group);
  }
  const std::string classical = absl::StrJoin(groups, ":");
  // As in Go, a client sends key shares for the starred groups, and a server prefers the
  // post-quantum group even if that costs a round trip. It and this syntax need OpenSSL 3.5.
  return accepts("*X25519MLKEM768") ? "*X25519MLKEM768/*" + classical : classical;
}

}  // namespace kvorum::tls
