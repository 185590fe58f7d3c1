// Prints kvorum's verdict for each certificate chain on stdin, for the comparison with Go in
// tests/compat/tls/chains_test.go.
//
// An input line has four fields, separated by tabs: "client" or "server", the host name, the
// trusted certificates and the presented ones. Certificates are DER in base64, separated by spaces.
// An output line is "trusted", or "rejected" followed by a space and the error.

#include <absl/strings/escaping.h>
#include <absl/strings/str_split.h>

#include <iostream>
#include <string>
#include <vector>

#include "base/check.h"
#include "net/tls/x509/chain.h"

namespace kvorum::tls {
namespace {

std::vector<X509Ptr> DecodeList(const std::string& field) {
  std::vector<X509Ptr> all;
  for (const absl::string_view word : absl::StrSplit(field, ' ', absl::SkipEmpty())) {
    std::string der;
    CHECK(absl::Base64Unescape(word, &der));
    const auto* bytes = reinterpret_cast<const unsigned char*>(der.data());
    all.emplace_back(d2i_X509(nullptr, &bytes, static_cast<long>(der.size())));
    CHECK(all.back() != nullptr);
  }
  return all;
}

std::string VerdictOf(const std::string& line) {
  const std::vector<std::string> fields = absl::StrSplit(line, '\t');
  CHECK(fields.size() == 4);
  const StorePtr trusted = NewStore(DecodeList(fields[2]));
  const std::vector<X509Ptr> presented = DecodeList(fields[3]);
  const Usage usage = fields[0] == "client" ? Usage::kClientAuth : Usage::kServerAuth;
  const ChainResult result =
      VerifyChain(ChainContext(trusted.get(), presented).get(), usage, fields[1]);
  return result.verdict == Verdict::kTrusted ? "trusted" : "rejected " + result.error;
}

}  // namespace
}  // namespace kvorum::tls

int main() {
  for (std::string line; std::getline(std::cin, line);) {
    std::cout << kvorum::tls::VerdictOf(line) << '\n';
  }
  return 0;
}
