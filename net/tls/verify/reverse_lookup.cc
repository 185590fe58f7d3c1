#include "net/tls/verify/reverse_lookup.h"

#include <absl/strings/str_split.h>
#include <ares.h>
#include <arpa/inet.h>
#include <netdb.h>
#include <resolv.h>

#include <algorithm>
#include <optional>

#include "base/net/ip_address.h"
#include "base/strings.h"

namespace kvorum::tls {
namespace {

// Returns the name under which DNS has the PTR records of an address of 4 or 16 bytes.
std::string ArpaName(const unsigned char* address, int size) {
  std::string name;
  for (int i = size - 1; i >= 0; --i) {
    const int byte = address[i];
    if (size == 4) {
      StrAppend(&name, byte, ".");
    } else {
      StrAppend(&name, absl::Hex(byte & 15), ".", absl::Hex(byte >> 4), ".");
    }
  }
  return name + (size == 4 ? "in-addr.arpa." : "ip6.arpa.");
}

// Uses the C library's resolver, so that the query takes the same route as getnameinfo's.
std::vector<unsigned char> QueryPtr(const std::string& name, const sockaddr_in* server) {
  struct __res_state resolver = {};
  if (res_ninit(&resolver) != 0) return {};
  if (server != nullptr) {
    resolver.nsaddr_list[0] = *server;
    resolver.nscount = 1;
  }
  std::vector<unsigned char> response(NS_MAXMSG);
  const int size =
      res_nquery(&resolver, name.c_str(), ns_c_in, ns_t_ptr, response.data(), NS_MAXMSG);
  res_nclose(&resolver);
  response.resize(static_cast<size_t>(std::clamp(size, 0, NS_MAXMSG)));
  return response;
}

}  // namespace

std::vector<std::string> NamesInHostsFile(const std::string& text, const std::string& ip) {
  const std::optional<std::string> wanted = CanonicalIp(ip);
  std::vector<std::string> names;
  for (const absl::string_view line : absl::StrSplit(text, '\n')) {
    const std::vector<std::string> words =
        absl::StrSplit(line.substr(0, line.find('#')), absl::ByAnyChar(" \t\r"), absl::SkipEmpty());
    if (!wanted || words.empty() || CanonicalIp(words.front()) != wanted) continue;
    names.insert(names.end(), words.begin() + 1, words.end());
  }
  return names;
}

std::vector<std::string> LookUpPtrRecords(const std::string& ip, const sockaddr_in* server) {
  unsigned char address[16];
  const int family = ip.find(':') == std::string::npos ? AF_INET : AF_INET6;
  const int size = family == AF_INET ? 4 : 16;
  if (inet_pton(family, ip.c_str(), address) != 1) return {};
  const std::vector<unsigned char> response = QueryPtr(ArpaName(address, size), server);
  hostent* host = nullptr;
  if (response.empty() || ares_parse_ptr_reply(response.data(), static_cast<int>(response.size()),
                                               address, size, family, &host) != ARES_SUCCESS) {
    return {};
  }
  std::vector<std::string> names;  // c-ares lists every record as an alias.
  for (char** alias = host->h_aliases; *alias != nullptr; ++alias) names.emplace_back(*alias);
  ares_free_hostent(host);
  return names;
}

}  // namespace kvorum::tls
