#include "base/net/lookup_host.h"

#include <netdb.h>
#include <sys/socket.h>

#include <memory>

#include "base/net/hosts_file.h"
#include "base/strings.h"

namespace kvorum {

std::vector<std::string> LookUpAbsoluteNameInHostsFile(const std::string& host) {
  if (!host.ends_with('.')) return {};
  return AddressesInHostsFile(ReadHostsFile(), host);
}

StatusOr<std::vector<std::string>> LookUpHost(const std::string& host) {
  if (auto listed = LookUpAbsoluteNameInHostsFile(host); !listed.empty()) return listed;
  addrinfo hints = {};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const int error = getaddrinfo(host.c_str(), nullptr, &hints, &found);
  if (error != 0) return absl::UnavailableError(StrCat("lookup ", host, ": ", gai_strerror(error)));
  const std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> owner(found, &freeaddrinfo);
  std::vector<std::string> addresses;
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
    char text[NI_MAXHOST];
    if (getnameinfo(one->ai_addr, one->ai_addrlen, text, sizeof(text), nullptr, 0,
                    NI_NUMERICHOST) == 0) {
      addresses.emplace_back(text);
    }
  }
  if (addresses.empty()) return absl::UnavailableError(StrCat("lookup ", host, ": no address"));
  return addresses;
}

}  // namespace kvorum
