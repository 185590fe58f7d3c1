#include "net/tls/files/system_cas.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_split.h>
#include <openssl/err.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/files/env.h"
#include "net/tls/files/files.h"
#include "net/tls/files/pem_blocks.h"

namespace kvorum::tls {
namespace {

constexpr char kDefaultCaDirectories[] = "/etc/ssl/certs:/etc/pki/tls/certs";
// These repeat the CAs that OpenSSL finds by itself, and parsing them would double the load time.
constexpr const char* kDistributionBundles[] = {"/etc/ssl/certs/ca-certificates.crt",
                                                "/etc/pki/tls/certs/ca-bundle.crt"};

std::string VariableOr(const char* name, const char* otherwise) {
  const char* const value = std::getenv(name);
  return value == nullptr || *value == '\0' ? otherwise : value;
}

void AddPemFile(const std::string& path, X509_STORE* store) {
  for (const PemBlock& block : ParsePem(ReadWholeFile(path).value_or("")).whole) {
    if (block.type != "CERTIFICATE") continue;
    const auto* der = reinterpret_cast<const unsigned char*>(block.der.data());
    const X509Ptr ca(d2i_X509(nullptr, &der, static_cast<long>(block.der.size())));
    if (ca) X509_STORE_add_cert(store, ca.get());
  }
}

// Returns true for a name such as "5ed36f99.0", which `openssl rehash` creates.
bool IsHashedName(const std::string& name) {
  return name.size() == 10 && name[8] == '.' && absl::ascii_isdigit(name[9]) &&
         std::all_of(name.begin(), name.begin() + 8, absl::ascii_isxdigit);
}

// OpenSSL loads a file with a hashed name on demand, so only the other files are read here.
void AddCaDirectory(const std::string& directory, bool skip_bundles, X509_STORE* store) {
  const std::vector<std::string> names =
      PosixEnv().List(directory).value_or(std::vector<std::string>());
  if (names.empty()) return;
  X509_STORE_load_path(store, directory.c_str());
  std::set<std::pair<uint64_t, uint64_t>> known;
  const auto is_new = [&known](const std::string& path) {
    const FileStamp stamp = StampsOf({path}).front();
    return known.emplace(stamp.device, stamp.inode).second;
  };
  if (skip_bundles) std::ranges::for_each(kDistributionBundles, is_new);
  for (const std::string& name : names) {
    if (IsHashedName(name)) is_new(JoinPath(directory, name));
  }
  for (const std::string& name : names) {
    const std::string path = JoinPath(directory, name);
    std::error_code ignored;
    if (is_new(path) && std::filesystem::is_regular_file(path, ignored)) AddPemFile(path, store);
  }
}

}  // namespace

void AddSystemCas(X509_STORE* store) {
  // OpenSSL would read a pipe anew for every store.
  if (const std::string file = VariableOr("SSL_CERT_FILE", ""); IsPipe(file)) {
    AddPemFile(file, store);
  } else {
    X509_STORE_set_default_paths(store);
  }
  const std::string directories = VariableOr("SSL_CERT_DIR", kDefaultCaDirectories);
  for (const absl::string_view directory : absl::StrSplit(directories, ':', absl::SkipEmpty())) {
    AddCaDirectory(std::string(directory), directories == kDefaultCaDirectories, store);
  }
  ERR_clear_error();
}

}  // namespace kvorum::tls
